//! `Socket`: a connection, encrypted or not, that is written from one buffer at a time.
//!
//! An HTTP/2 stack that may hand several buffers to the system in one call does
//! not copy a body of a few hundred bytes behind its headers; it sends both at
//! once, and every such answer by itself. Copied into one buffer, the frames of
//! an answer, and the answers of all streams that are ready, leave in one
//! system call.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures::FutureExt as _;
use futures::future::BoxFuture;
use meridian_tls::ServerTls;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

use crate::server::connection_limiter::READ_TIMEOUT;

/// The first byte of a client that speaks TLS. No HTTP request begins with it.
const HANDSHAKE: u8 = 0x16;

/// Bytes both ways.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// See the module. It leaves out the vectored writes of the one it wraps.
pub enum Socket {
    /// Not encrypted.
    Plain(TcpStream),
    /// Encrypted.
    Tls(Box<TlsStream<TcpStream>>),
    /// Of any other kind.
    Other(Box<dyn Duplex>),
    /// The client decides, and has not sent anything yet.
    Undecided(BoxFuture<'static, io::Result<Socket>>),
}

impl Socket {
    /// For a port that speaks TLS with those who want to.
    pub(super) fn of(stream: TcpStream, tls: Option<ServerTls>) -> Socket {
        match tls {
            None => Socket::Plain(stream),
            Some(tls) => Socket::Undecided(decided(stream, tls).boxed()),
        }
    }
}

/// Looks at the first byte, and agrees on an encryption if the client wants one.
async fn decided(stream: TcpStream, tls: ServerTls) -> io::Result<Socket> {
    let mut first = [0];
    stream.peek(&mut first).await?;
    if first != [HANDSHAKE] {
        return Ok(Socket::Plain(stream));
    }
    let address = stream.local_addr()?.ip();
    let encrypted = tokio::time::timeout(READ_TIMEOUT, tls.accept(stream, address)).await??;
    Ok(Socket::Tls(Box::new(encrypted)))
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match &mut *self {
            Socket::Plain(stream) => Pin::new(stream).poll_read(cx, buffer),
            Socket::Tls(stream) => Pin::new(stream).poll_read(cx, buffer),
            Socket::Other(stream) => Pin::new(stream).poll_read(cx, buffer),
            Socket::Undecided(decision) => {
                *self = ready!(decision.as_mut().poll(cx))?;
                self.poll_read(cx, buffer)
            }
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match &mut *self {
            Socket::Plain(stream) => Pin::new(stream).poll_write(cx, bytes),
            Socket::Tls(stream) => Pin::new(stream).poll_write(cx, bytes),
            Socket::Other(stream) => Pin::new(stream).poll_write(cx, bytes),
            Socket::Undecided(decision) => {
                *self = ready!(decision.as_mut().poll(cx))?;
                self.poll_write(cx, bytes)
            }
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut *self {
            Socket::Plain(stream) => Pin::new(stream).poll_flush(cx),
            Socket::Tls(stream) => Pin::new(stream).poll_flush(cx),
            Socket::Other(stream) => Pin::new(stream).poll_flush(cx),
            // Nothing was written.
            Socket::Undecided(_) => Poll::Ready(Ok(())),
        }
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut *self {
            Socket::Plain(stream) => Pin::new(stream).poll_shutdown(cx),
            Socket::Tls(stream) => Pin::new(stream).poll_shutdown(cx),
            Socket::Other(stream) => Pin::new(stream).poll_shutdown(cx),
            Socket::Undecided(_) => Poll::Ready(Ok(())),
        }
    }
}
