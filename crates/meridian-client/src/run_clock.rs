//! Inside `meridian test --skip-waits`, a `key` command reports its waits as the plugins do, so that
//! time passes for the whole run. `plugins/clock.md` in `meridian-harness` has the protocol.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use meridian_kms::Timestamp;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::net::UnixStream;
use tokio::sync::{Mutex, watch};

use crate::clock::CommandClock;

pub const CLOCK_VARIABLE: &str = "MERIDIAN_CLOCK";

pub(crate) struct RunClock {
    connection: Mutex<Connection>,
    clock: CommandClock,
    /// The invocation ID of the command's last request.
    pub last_request: watch::Sender<String>,
}

struct Connection {
    lines: Lines<BufReader<UnixStream>>,
    skipped_ms: i64,
}

impl RunClock {
    /// `None` outside such a run.
    pub async fn connect(clock: CommandClock) -> Option<Arc<RunClock>> {
        let socket = Path::new(&std::env::var_os(CLOCK_VARIABLE)?).join("socket");
        let lines = BufReader::new(UnixStream::connect(socket).await.ok()?).lines();
        let mut connection = Connection {
            lines,
            skipped_ms: 0,
        };
        connection.resume().await?;
        let (connection, last_request) = (Mutex::new(connection), watch::Sender::default());
        Some(Arc::new(RunClock {
            connection,
            clock,
            last_request,
        }))
    }

    /// Goes on if it is dropped, so that the command does not count as waiting afterwards.
    pub async fn sleep(self: Arc<Self>, duration: Duration) {
        let _ = tokio::spawn(async move {
            let mut connection = self.connection.lock().await;
            let (before, request) = (connection.skipped_ms, self.last_request.borrow().clone());
            if connection.wait(duration, request).await.is_none() {
                tokio::time::sleep(duration).await;
            }
            let skipped = Duration::from_millis(connection.skipped_ms.abs_diff(before));
            self.clock.skipped.send_modify(|it| *it += skipped);
        })
        .await;
    }
}

impl Connection {
    async fn wait(&mut self, duration: Duration, request: String) -> Option<()> {
        let until_ms = self.now_ms() + i64::try_from(duration.as_millis()).ok()?;
        self.send(json!({"state": "waiting", "until_ms": until_ms, "requests": [request]}))
            .await?;
        while let left_ms @ 1.. = until_ms - self.now_ms() {
            let left = Duration::from_millis(left_ms.unsigned_abs());
            if let Ok(message) = tokio::time::timeout(left, self.receive()).await {
                message?;
            }
        }
        self.resume().await
    }

    async fn resume(&mut self) -> Option<()> {
        let pids = [std::process::id(), std::os::unix::process::parent_id()];
        self.send(json!({"state": "running", "id": 1, "pids": pids}))
            .await?;
        while self.receive().await?.get("id").is_none() {}
        Some(())
    }

    async fn send(&mut self, message: Value) -> Option<()> {
        self.lines
            .get_mut()
            .write_all(format!("{message}\n").as_bytes())
            .await
            .ok()
    }

    async fn receive(&mut self) -> Option<Value> {
        let message: Value = serde_json::from_str(&self.lines.next_line().await.ok()??).ok()?;
        self.skipped_ms = message["skipped_ms"].as_i64()?;
        Some(message)
    }

    fn now_ms(&self) -> i64 {
        Timestamp::from_proto(&SystemTime::now().into()).0 + self.skipped_ms
    }
}
