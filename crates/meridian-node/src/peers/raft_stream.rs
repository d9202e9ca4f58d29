//! A connection that carries only Raft messages, as plain frames over TLS. Every write waits for
//! one such message, and as a gRPC call it costs more CPU: see the benchmark `raft-stream`.
//!
//! A stream is only a shortcut. It has no errors of its own: whatever goes wrong closes it, and the
//! sender repeats the message over gRPC, which reports the cause and checks idle connections.
//!
//! The caller begins with [`PREFACE`]. Each frame has three big-endian `u32` (length of the payload,
//! ID, kind of message) and the payload. An answer has the ID of its message, in any order.

use std::collections::HashMap;
use std::io;
use std::pin::pin;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use bytes::{BufMut as _, Bytes};
use futures::future::BoxFuture;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use meridian_api::Duplex;
use meridian_kms::{CommitResult, RegionName};
use meridian_raft::{Group, HandleError};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::{mpsc, oneshot};
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::Instant;

use crate::topology::node_name::NodeName;

/// Tells a stream from HTTP, which never begins with it.
pub const PREFACE: u8 = 0;

/// Longer messages would hold up the heartbeats behind them.
const PAYLOAD_BYTES_MAX: usize = 128 * 1024;

/// A stream is closed if a whole period of this length passes without an answer, even if nothing
/// was asked. So no election begins on a connection that broke long ago.
const SILENCE_PERIOD: Duration = Duration::from_secs(1);

/// How long a closed stream is not replaced.
const REOPEN_AFTER: Duration = Duration::from_secs(1);

/// How many messages of one stream are handled at once.
const IN_FLIGHT_MAX: usize = 64;

/// When the receiver gives up on a message, as it would with a full disk. The caller has by then.
const HANDLED_WITHIN: Duration = Duration::from_secs(5);

/// The streams that other nodes have opened, after their preface.
pub type IncomingStreams = mpsc::Receiver<(NodeName, Box<dyn Duplex>)>;

struct Frame {
    id: u32,
    kind: u32,
    payload: Bytes,
}

impl Frame {
    async fn read(reader: &mut (impl AsyncRead + Unpin)) -> io::Result<Frame> {
        let mut head = [[0; 4]; 3];
        reader.read_exact(head.as_flattened_mut()).await?;
        let [length, id, kind] = head.map(u32::from_be_bytes);
        if length as usize > PAYLOAD_BYTES_MAX {
            return Err(io::Error::other(format!("a frame has {length} bytes")));
        }
        let mut payload = vec![0; length as usize];
        reader.read_exact(&mut payload).await?;
        let payload = payload.into();
        Ok(Frame { id, kind, payload })
    }

    /// Writes it as one TLS record.
    async fn write(self, writer: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
        let mut bytes = Vec::with_capacity(12 + self.payload.len());
        bytes.put_u32(u32::try_from(self.payload.len()).map_err(io::Error::other)?);
        bytes.put_u32(self.id);
        bytes.put_u32(self.kind);
        bytes.extend_from_slice(&self.payload);
        writer.write_all(&bytes).await?;
        writer.flush().await
    }
}

struct Call {
    kind: u32,
    payload: Bytes,
    answer: oneshot::Sender<Bytes>,
}

/// The calling end of a stream. Dropping it closes the connection.
pub struct RaftStream {
    /// Set once it is connected: no message waits for that.
    calls: Arc<OnceLock<mpsc::UnboundedSender<Call>>>,
    task: JoinHandle<()>,
}

impl RaftStream {
    /// Connects in the background.
    pub fn open(
        connect: impl Future<Output = io::Result<Box<dyn Duplex>>> + Send + 'static,
    ) -> RaftStream {
        let calls = Arc::<OnceLock<_>>::default();
        let connected = calls.clone();
        let task = tokio::spawn(async move {
            let (sender, receiver) = mpsc::unbounded_channel();
            let used = async {
                let mut connection = connect.await?;
                connection.write_all(&[PREFACE]).await?;
                connection.flush().await?;
                connected.get_or_init(|| sender);
                send_calls(connection, receiver).await
            };
            if let Err(error) = used.await {
                tracing::debug!(%error, "an outgoing Raft stream has ended");
            }
            tokio::time::sleep(REOPEN_AFTER).await;
        });
        RaftStream { calls, task }
    }

    /// Whether it is time to open another one.
    pub fn has_ended(&self) -> bool {
        self.task.is_finished()
    }

    /// Sends a message, if the stream is open and the message is short and quickly answered. The
    /// receiver fails if the stream closes first.
    pub fn send(
        &self,
        kind: u32,
        payload: &Bytes,
        timeout: Duration,
    ) -> Option<oneshot::Receiver<Bytes>> {
        let fits = payload.len() <= PAYLOAD_BYTES_MAX && timeout <= SILENCE_PERIOD;
        let calls = self.calls.get().filter(|_| fits)?;
        let (answer, answered) = oneshot::channel();
        let call = Call {
            kind,
            payload: payload.clone(),
            answer,
        };
        calls.send(call).ok().map(|()| answered)
    }
}

impl Drop for RaftStream {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Writes the calls and hands out their answers, until the connection fails or falls silent.
async fn send_calls(
    connection: Box<dyn Duplex>,
    mut calls: mpsc::UnboundedReceiver<Call>,
) -> io::Result<()> {
    let (mut reader, mut writer) = tokio::io::split(connection);
    let waiting = Mutex::new(HashMap::new());
    let waiting = || waiting.lock().unwrap_or_else(PoisonError::into_inner);
    let sending = async {
        let mut id = 0_u32;
        while let Some(call) = calls.recv().await {
            id = id.wrapping_add(1);
            waiting().insert(id, call.answer);
            let (kind, payload) = (call.kind, call.payload);
            Frame { id, kind, payload }.write(&mut writer).await?;
        }
        io::Result::Ok(())
    };
    let receiving = async {
        // One timer for many answers: setting a timer can wake another thread.
        let mut period = pin!(tokio::time::sleep(SILENCE_PERIOD));
        let mut has_answered = false;
        loop {
            let mut read = pin!(Frame::read(&mut reader));
            let frame = loop {
                tokio::select! {
                    biased;
                    frame = &mut read => break frame?,
                    () = &mut period => match std::mem::take(&mut has_answered) {
                        true => period.as_mut().reset(Instant::now() + SILENCE_PERIOD),
                        false => return io::Result::Err(io::ErrorKind::TimedOut.into()),
                    },
                }
            };
            has_answered = true;
            if frame.id == 1 {
                tracing::debug!("an outgoing Raft stream is in use");
            }
            if let Some(answer) = waiting().remove(&frame.id) {
                // The caller may have timed out.
                let _ = answer.send(frame.payload);
            }
        }
    };
    tokio::select! {
        biased;
        ended = sending => ended,
        ended = receiving => ended,
    }
}

/// Answers the streams of the other nodes of `region`, until it is dropped.
pub async fn serve(
    mut incoming: IncomingStreams,
    region: RegionName,
    group: Arc<Group<CommitResult>>,
) {
    let mut streams = JoinSet::new();
    loop {
        tokio::select! {
            Some((sender, connection)) = incoming.recv() => {
                if sender.region != region {
                    continue;
                }
                let group = group.clone();
                streams.spawn(async move {
                    let handle = |kind, payload| group.handle(kind, payload);
                    if let Err(error) = answer_calls(connection, handle).await {
                        tracing::debug!(%sender, %error, "an incoming Raft stream has ended");
                    }
                });
            }
            Some(_) = streams.join_next() => {}
            else => return,
        }
    }
}

/// Answers messages side by side, so that a heartbeat need not wait for a sync.
fn answer_calls<'a, F: Future<Output = Result<Bytes, HandleError>> + Send + 'a>(
    connection: impl Duplex + 'a,
    handle: impl Fn(u32, Bytes) -> F + Send + 'a,
) -> BoxFuture<'a, io::Result<()>> {
    let (reader, mut writer) = tokio::io::split(connection);
    let messages = stream::try_unfold(reader, |mut reader| async move {
        io::Result::Ok(Some((Frame::read(&mut reader).await?, reader)))
    });
    let answers = messages.map_ok(move |Frame { id, kind, payload }| {
        let handled = tokio::time::timeout(HANDLED_WITHIN, handle(kind, payload));
        async move {
            let payload = handled.await?.map_err(io::Error::other)?;
            io::Result::Ok(Frame { id, kind, payload })
        }
    });
    let mut answers = answers.try_buffer_unordered(IN_FLIGHT_MAX).boxed();
    Box::pin(async move {
        while let Some(answer) = answers.try_next().await? {
            answer.write(&mut writer).await?;
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_millis(600);
    const FAILS: u32 = u32::MAX;

    /// A stream to a node that echoes each payload after as many milliseconds as its kind says.
    async fn stream_to_echo() -> RaftStream {
        let (near, mut far) = tokio::io::duplex(64);
        let stream = RaftStream::open(async { Ok(Box::new(near) as Box<dyn Duplex>) });
        assert_eq!(far.read_u8().await.unwrap(), PREFACE);
        tokio::spawn(answer_calls(far, |kind, payload| async move {
            if kind == FAILS {
                return Err(HandleError::Stopped);
            }
            tokio::time::sleep(Duration::from_millis(kind.into())).await;
            Ok(payload)
        }));
        stream
    }

    #[tokio::test(start_paused = true)]
    async fn a_quick_answer_overtakes_a_slow_one_and_each_reaches_its_caller() {
        let stream = stream_to_echo().await;
        let long = Bytes::from(vec![7; PAYLOAD_BYTES_MAX]);
        let mut slow = stream.send(500, &long, TIMEOUT).unwrap();
        let quick = stream.send(1, &"quick".into(), TIMEOUT).unwrap();
        assert_eq!(quick.await.unwrap(), "quick");
        assert!(slow.try_recv().is_err());
        assert_eq!(slow.await.unwrap(), long);
    }

    #[tokio::test(start_paused = true)]
    async fn a_failed_message_closes_the_stream_and_fails_all_that_wait() {
        let stream = stream_to_echo().await;
        let waiting = stream.send(500, &Bytes::new(), TIMEOUT).unwrap();
        let failing = stream.send(FAILS, &Bytes::new(), TIMEOUT).unwrap();
        assert!(failing.await.is_err() && waiting.await.is_err());
        assert!(stream.send(1, &Bytes::new(), TIMEOUT).is_none());
        assert!(!stream.has_ended());
        tokio::time::sleep(2 * REOPEN_AFTER).await;
        assert!(stream.has_ended());
    }

    #[tokio::test(start_paused = true)]
    async fn a_stream_stays_open_only_while_answers_come() {
        let stream = stream_to_echo().await;
        for _ in 0..50 {
            let answer = stream.send(100, &Bytes::new(), TIMEOUT).unwrap();
            answer.await.unwrap();
        }
        let began = Instant::now();
        let unanswered = stream.send(60_000, &Bytes::new(), TIMEOUT).unwrap();
        assert!(unanswered.await.is_err());
        assert!(began.elapsed() <= 2 * SILENCE_PERIOD);
    }

    #[tokio::test(start_paused = true)]
    async fn long_or_slow_messages_and_those_before_the_connection_are_not_taken() {
        let connecting = RaftStream::open(std::future::pending());
        assert!(connecting.send(1, &Bytes::new(), TIMEOUT).is_none());
        let stream = stream_to_echo().await;
        let long = Bytes::from(vec![0; PAYLOAD_BYTES_MAX + 1]);
        assert!(stream.send(1, &long, TIMEOUT).is_none());
        assert!(stream.send(1, &Bytes::new(), 2 * SILENCE_PERIOD).is_none());
    }

    #[tokio::test]
    async fn an_oversized_frame_is_refused_before_its_payload_is_read() {
        let error = Frame::read(&mut &[0xff; 12][..]).await.err().unwrap();
        assert_eq!(error.to_string(), "a frame has 4294967295 bytes");
    }
}
