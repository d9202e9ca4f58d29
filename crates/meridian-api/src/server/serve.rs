//! Serving a [`Port`]: HTTP/1.1 and HTTP/2 with prior knowledge on the same connections.

use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use axum::response::Response;
use futures::StreamExt as _;
use futures::future::{BoxFuture, Either, select};
use futures::stream::FuturesUnordered;
use http::{Extensions, Request, Version};
use hyper::body::Incoming;
use hyper::service::Service;
use hyper_util::rt::{TokioExecutor, TokioIo};
use hyper_util::server::conn::auto;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::error::call_error::ResetConnection;
use crate::request::connection_closer::ConnectionCloser;
use crate::request::protocol::KEY_SETS;
use crate::routing::port::Port;
use crate::server::connection::{Connection, Connections};
use crate::server::connection_limiter::{InFlightGuard, Permit, RequestCounts};
use crate::server::head_deadline::HeadDeadline;
use crate::server::request_body::RequestBody;

/// How long the head of a request may be in HTTP/1.1.
const HEAD_BYTES_MAX: usize = 32 << 10;

/// Requests that one HTTP/2 connection may have in flight.
const STREAMS_MAX: u32 = 4096;

/// What a client may send ahead on one HTTP/2 stream, in bytes: a whole request
/// of any size that is accepted.
const STREAM_WINDOW_BYTES: u32 = 1 << 20;

/// The same for all streams of a connection.
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// How long requests in flight may take after the shutdown.
const DRAIN_TIME_MAX: Duration = Duration::from_secs(2);

/// How long closing an idle connection may take.
const CLOSE_TIME_MAX: Duration = Duration::from_secs(1);

/// Serves connections until `shutdown` is ready. Requests in flight then get a short time to finish,
/// because a stream may never end by itself.
///
/// Dropping the future closes all connections at once. Boxed, so that all that a connection needs
/// is compiled here, once.
pub fn serve(
    mut incoming: Connections,
    port: Port,
    mut shutdown: BoxFuture<'static, ()>,
) -> BoxFuture<'static, ()> {
    Box::pin(async move {
        let builder = connection_builder();
        let stopping = watch::Sender::new(false);
        let mut connections = JoinSet::new();
        loop {
            tokio::select! {
                _ = &mut shutdown => break,
                Some(accepted) = incoming.next() => {
                    let (builder, port) = (builder.clone(), port.clone());
                    connections.spawn(serve_connection(builder, accepted, port, stopping.subscribe()));
                }
                Some(_) = connections.join_next() => {}
            }
        }
        drop(incoming);
        stopping.send_replace(true);
        let drained = async { while connections.join_next().await.is_some() {} };
        if tokio::time::timeout(DRAIN_TIME_MAX, drained).await.is_err() {
            tracing::debug!("stopped with requests in flight");
        }
    })
}

/// Serves a connection until its client closes it, the port stops, or its permit is revoked.
async fn serve_connection(
    builder: auto::Builder<TokioExecutor>,
    accepted: Connection,
    port: Port,
    mut stopping: watch::Receiver<bool>,
) {
    let permit = accepted.permit;
    let closer = ConnectionCloser::default();
    let service = ConnectionService {
        closer: closer.clone(),
        port,
        extensions: accepted.extensions,
        counts: permit.as_ref().map(Permit::counts),
    };
    let socket = HeadDeadline::new(accepted.socket, service.counts.clone());
    let connection = builder.serve_connection(TokioIo::new(socket), service);
    let mut connection = pin!(connection);
    let must_close = async {
        let revoked = async {
            match &permit {
                Some(permit) => permit.revoked().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = closer.requested() => Close::Reset,
            () = revoked => Close::Idle,
            () = is_set(&mut stopping) => Close::Stopping,
        }
    };
    // The signals take locks, some shared by all connections, whenever they are polled. In this set they
    // are polled only after they have fired, and not for every request.
    let mut must_close = FuturesUnordered::from_iter([must_close]);
    let ended = match select(must_close.next(), connection.as_mut()).await {
        Either::Right((ended, _)) => ended,
        Either::Left((Some(Close::Reset), _)) => Ok(()),
        Either::Left((why, mut connection)) => {
            connection.as_mut().graceful_shutdown();
            match why {
                Some(Close::Idle) => {
                    let ended = tokio::time::timeout(CLOSE_TIME_MAX, connection).await;
                    ended.unwrap_or(Ok(()))
                }
                _ => connection.await,
            }
        }
    };
    if let Err(error) = ended {
        tracing::debug!(error, "a connection ended early");
    }
}

/// Why the server closes a connection.
enum Close {
    Idle,
    Reset,
    Stopping,
}

async fn is_set(flag: &mut watch::Receiver<bool>) {
    // A dropped sender counts as set.
    let _ = flag.wait_for(|is_set| *is_set).await;
}

/// The requests of one connection.
struct ConnectionService {
    closer: ConnectionCloser,
    port: Port,
    extensions: Extensions,
    counts: Option<Arc<RequestCounts>>,
}

impl Service<Request<Incoming>> for ConnectionService {
    type Response = Response;
    type Error = io::Error;
    type Future = InFlight;

    fn call(&self, mut request: Request<Incoming>) -> Self::Future {
        request.extensions_mut().extend(self.extensions.clone());
        if request.uri().path().starts_with(KEY_SETS) {
            request.extensions_mut().insert(self.closer.clone());
        }
        let in_flight = self.counts.clone().map(InFlightGuard::new);
        let request = request.map(|body| RequestBody::new(body, self.counts.clone()));
        InFlight {
            closer: (request.version() == Version::HTTP_2).then(|| self.closer.clone()),
            response: self.port.answer(request, or_reset),
            guard: in_flight,
        }
    }
}

/// The future of a response. Unlike an async block, it needs no second box.
struct InFlight {
    response: BoxFuture<'static, io::Result<Response>>,
    guard: Option<InFlightGuard>,
    /// Only for HTTP/2.
    closer: Option<ConnectionCloser>,
}

impl Future for InFlight {
    type Output = io::Result<Response>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let response = ready!(self.response.as_mut().poll(cx));
        self.guard = None;
        if let (Err(_), Some(closer)) = (&response, &self.closer) {
            // An error would reach the client first, as a reset of this one stream.
            closer.close();
            self.response = Box::pin(std::future::pending());
            return Poll::Pending;
        }
        Poll::Ready(response)
    }
}

/// A service that fails ends its connection.
fn or_reset(response: Response) -> io::Result<Response> {
    match response.extensions().get::<ResetConnection>() {
        Some(ResetConnection) => Err(io::ErrorKind::ConnectionReset.into()),
        None => Ok(response),
    }
}

fn connection_builder() -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    // The C library of MongoDB's drivers knows `Content-Length` only as AWS writes it.
    builder.http1().title_case_headers(true);
    // `HeadDeadline` stands in for it.
    builder.http1().header_read_timeout(None);
    builder.http1().max_buf_size(HEAD_BYTES_MAX);
    builder
        .http2()
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        .max_concurrent_streams(STREAMS_MAX);
    builder
}
