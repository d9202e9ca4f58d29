//! `RequestBody`: the body of a request while it arrives. Its sender is not authenticated yet, so it
//! has a timeout and counts against the body budget.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use hyper::body::Incoming;
use tokio::time::{Sleep, sleep};
use tower::BoxError;

use crate::server::body_budget::Reservation;
use crate::server::connection_limiter::{DropReason, READ_TIMEOUT, RequestCounts};

/// What a request holds beside its body: the head, buffers, a task.
const OWN_BYTES: usize = 16 << 10;

/// No handler buffers more. A longer body is rejected, or forwarded as it arrives.
const KEPT_BYTES_MAX: usize = 4 << 20;

/// A part of a body, however short, may keep a buffer of this size from being freed.
const PART_BYTES_MIN: usize = 8 << 10;

pub(super) struct RequestBody {
    incoming: Incoming,
    /// `None` for other nodes, which have no limits.
    client: Option<Arc<RequestCounts>>,
    /// Set once there was nothing to read.
    waiting: Option<(Reservation, Pin<Box<Sleep>>)>,
    length: usize,
    /// What its short parts hold beyond their length.
    waste: usize,
}

impl RequestBody {
    pub(super) fn new(incoming: Incoming, client: Option<Arc<RequestCounts>>) -> RequestBody {
        RequestBody {
            incoming,
            client,
            waiting: None,
            length: 0,
            waste: 0,
        }
    }

    /// Ready when the request has timed out or was evicted.
    fn poll_dropped(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let Some(client) = &self.client else {
            return Poll::Pending;
        };
        let begin = || {
            (
                client.limiter.body_budget.reserve(),
                Box::pin(sleep(READ_TIMEOUT)),
            )
        };
        let (reservation, timeout) = self.waiting.get_or_insert_with(begin);
        let held = OWN_BYTES + self.length.min(KEPT_BYTES_MAX) + self.waste;
        let why = match reservation.resize(held, cx.waker()) {
            true => timeout.as_mut().poll(cx).map(|()| DropReason::Slow),
            false => Poll::Ready(DropReason::NoRoom),
        };
        why.map(|why| client.limiter.count_drop(why))
    }
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        // hyper would say so only on its next turn, and nearly every request would have to wait.
        if self.incoming.is_end_stream() {
            return Poll::Ready(None);
        }
        let Poll::Ready(frame) = Pin::new(&mut self.incoming).poll_frame(cx) else {
            ready!(self.poll_dropped(cx));
            return Poll::Ready(Some(Err(io::Error::from(io::ErrorKind::TimedOut).into())));
        };
        if let Some(Ok(frame)) = &frame {
            let length = frame.data_ref().map_or(0, Bytes::len);
            self.length += length;
            self.waste += PART_BYTES_MIN.saturating_sub(length);
        }
        Poll::Ready(frame.map(|frame| frame.map_err(Into::into)))
    }

    fn is_end_stream(&self) -> bool {
        self.incoming.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.incoming.size_hint()
    }
}
