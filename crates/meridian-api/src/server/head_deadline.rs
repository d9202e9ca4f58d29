//! `HeadDeadline`: ends a connection whose client has begun the head of a request and does not
//! finish it. hyper's own time limit would also close idle connections, under clients that are about
//! to use them again.
//!
//! It reads no HTTP: a head is what the client has sent since the last answer. The beginning of one
//! that came before that answer counts as an idle connection.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

use crate::server::connection_limiter::{DropReason, READ_TIMEOUT, RequestCounts};
use crate::server::socket::Socket;

/// How a client of HTTP/2 begins. Its bytes need not belong to a request, and it has no more than one
/// unfinished head.
const HTTP_2: &[u8] = b"PRI";

pub(super) struct HeadDeadline {
    socket: Socket,
    /// `None` if there is no limit.
    client: Option<Arc<RequestCounts>>,
    turn: Turn,
}

/// Who has sent something last.
enum Turn {
    Nobody,
    /// With a deadline, once there was no more to read.
    Client(Option<Pin<Box<Sleep>>>),
    Server,
}

impl HeadDeadline {
    pub(super) fn new(socket: Socket, client: Option<Arc<RequestCounts>>) -> HeadDeadline {
        HeadDeadline {
            socket,
            client,
            turn: Turn::Nobody,
        }
    }
}

impl AsyncRead for HeadDeadline {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let read = Pin::new(&mut this.socket).poll_read(cx, buffer);
        let Some(client) = &this.client else {
            return read;
        };
        match (&mut this.turn, read.is_ready()) {
            (Turn::Nobody, true) if buffer.filled().starts_with(HTTP_2) => this.client = None,
            (Turn::Nobody | Turn::Server, true) => this.turn = Turn::Client(None),
            (Turn::Client(deadline), false) if client.is_idle() => {
                let deadline = deadline.get_or_insert_with(|| Box::pin(sleep(READ_TIMEOUT)));
                ready!(deadline.as_mut().poll(cx));
                client.limiter.count_drop(DropReason::Slow);
                return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
            }
            _ => {}
        }
        read
    }
}

impl AsyncWrite for HeadDeadline {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.turn = Turn::Server;
        Pin::new(&mut self.socket).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}
