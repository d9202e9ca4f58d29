//! Closes a connection only after the other side has closed it too.
//!
//! Data that arrives at a closed socket causes a TCP reset. The sender's next write then fails before
//! it has read the last responses, or the GOAWAY frame that says which requests it can safely retry.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

/// How long the other side may take to close. A node that stops has its own, shorter limit.
const LINGER_TIMEOUT: Duration = Duration::from_secs(10);

/// A stream whose shutdown discards incoming data until the end of the stream.
pub struct LingeringClose<S> {
    stream: S,
    /// Set once the writing half is closed.
    deadline: Option<Pin<Box<Sleep>>>,
}

impl<S> LingeringClose<S> {
    pub fn new(stream: S) -> LingeringClose<S> {
        LingeringClose {
            stream,
            deadline: None,
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for LingeringClose<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for LingeringClose<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let LingeringClose { stream, deadline } = self.get_mut();
        if deadline.is_none() {
            ready!(Pin::new(&mut *stream).poll_shutdown(cx))?;
        }
        let deadline = deadline.get_or_insert_with(|| Box::pin(sleep(LINGER_TIMEOUT)));
        let mut discarded = [0; 4096];
        while deadline.as_mut().poll(cx).is_pending() {
            let mut buffer = ReadBuf::new(&mut discarded);
            let read = ready!(Pin::new(&mut *stream).poll_read(cx, &mut buffer));
            if read.is_err() || buffer.filled().is_empty() {
                break;
            }
        }
        Poll::Ready(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt as _;
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_shutdown_ends_when_the_other_side_closes_or_at_the_timeout() {
        for (closes, expected) in [(true, Duration::ZERO), (false, LINGER_TIMEOUT)] {
            let (near, mut far) = tokio::io::duplex(64);
            far.write_all(b"unread").await.unwrap();
            if closes {
                far.shutdown().await.unwrap();
            }
            let began = Instant::now();
            LingeringClose::new(near).shutdown().await.unwrap();
            assert_eq!(began.elapsed(), expected);
        }
    }
}
