//! The socket through which the plugins follow the clock.

use std::sync::Arc;

use anyhow::Context as _;
use meridian_node::EmulatedClock;
use serde_json::json;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

use super::processes::Report;
use super::{SkipWaits, WaitSkipper};

/// Skips waits until it is dropped. For a service it skips none, and only passes on the time.
pub(crate) struct ClockServer {
    pub skipper: Arc<WaitSkipper>,
    pub directory: TempDir,
    _tasks: JoinSet<()>,
}

impl ClockServer {
    pub fn start(mode: SkipWaits, clock: EmulatedClock) -> anyhow::Result<ClockServer> {
        let bind = |directory: TempDir| {
            Ok((
                UnixListener::bind(directory.path().join("socket"))?,
                directory,
            ))
        };
        // The path of a socket has at most about 100 bytes.
        let bound = tempfile::tempdir()
            .and_then(bind)
            .or_else(|_| tempfile::tempdir_in("/tmp").and_then(bind));
        let (listener, directory) = bound.context("creating the socket for --skip-waits")?;
        let skipper = Arc::new(WaitSkipper::new(mode, clock));
        let (mut tasks, skipping) = (JoinSet::new(), skipper.clone());
        tasks.spawn(async move {
            tokio::select! {
                () = skipping.skip_for_processes(), if mode != SkipWaits::Never => {}
                () = skipping.skip_for_streams(), if mode == SkipWaits::All => {}
                error = accept(listener, &skipping) => tracing::warn!(%error, "waits are no longer skipped"),
            }
        });
        Ok(ClockServer {
            skipper,
            directory,
            _tasks: tasks,
        })
    }
}

async fn accept(listener: UnixListener, skipper: &Arc<WaitSkipper>) -> std::io::Error {
    let mut connections = JoinSet::new();
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => return error,
        };
        while connections.try_join_next().is_some() {}
        let (number, jumps) = skipper.change(|it| it.processes.connect());
        let skipper = skipper.clone();
        connections.spawn(async move {
            if let Err(error) = serve(stream, &skipper, number, jumps).await {
                tracing::debug!(%error, "a process no longer follows the clock");
            }
            skipper.change(|it| it.processes.disconnect(number));
        });
    }
}

async fn serve(
    stream: UnixStream,
    skipper: &WaitSkipper,
    number: u64,
    mut jumps: watch::Receiver<i64>,
) -> anyhow::Result<()> {
    let (reader, mut writer) = stream.into_split();
    let mut lines = BufReader::new(reader).lines();
    loop {
        let message = tokio::select! {
            biased;
            line = lines.next_line() => {
                let Some(line) = line? else { return Ok(()) };
                // What is not understood counts as running.
                let report: Report = serde_json::from_str(&line).unwrap_or_default();
                let id = report.id;
                if let Some(ms) = report.idle_ms {
                    skipper.advance_clients(ms.into());
                }
                skipper.change(|it| it.processes.update(number, report));
                let Some(id) = id else { continue };
                json!({"id": id, "is_service": skipper.mode == SkipWaits::Never, "skipped_ms": *jumps.borrow()})
            }
            Ok(()) = jumps.changed() => json!({"skipped_ms": *jumps.borrow_and_update()}),
        };
        writer.write_all(format!("{message}\n").as_bytes()).await?;
    }
}
