//! `RequestBody`: the body of a request while it comes in. Nobody knows yet whose it is, so it has
//! limits in time, and all of them together in bytes.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use hyper::body::Incoming;
use tokio::time::{Sleep, sleep};
use tower::BoxError;

use crate::crowd::{Asked, Dropped, FINISH_WITHIN};
use crate::unfinished::Room;

/// What a request holds beside its body: the head, buffers, a task.
const OWN_BYTES: usize = 16 << 10;

/// Nobody keeps more of a body. A longer one is refused, or passed on as it comes.
const KEPT_BYTES_MAX: usize = 4 << 20;

/// A part of a body, however short, may keep a buffer of this size from being freed.
const PART_BYTES_MIN: usize = 8 << 10;

pub(crate) struct RequestBody {
    incoming: Incoming,
    /// Other nodes are no clients, and have no limits.
    client: Option<Arc<Asked>>,
    /// Set once there was nothing to read.
    waiting: Option<(Room, Pin<Box<Sleep>>)>,
    length: usize,
    /// What its short parts hold beyond their length.
    waste: usize,
}

impl RequestBody {
    pub(crate) fn new(incoming: Incoming, client: Option<Arc<Asked>>) -> RequestBody {
        RequestBody {
            incoming,
            client,
            waiting: None,
            length: 0,
            waste: 0,
        }
    }

    /// Ready when the rest of the body is not waited for any longer.
    fn poll_given_up(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let Some(client) = &self.client else {
            return Poll::Pending;
        };
        let begin = || {
            (
                client.crowd.unfinished.add(),
                Box::pin(sleep(FINISH_WITHIN)),
            )
        };
        let (room, late) = self.waiting.get_or_insert_with(begin);
        let held = OWN_BYTES + self.length.min(KEPT_BYTES_MAX) + self.waste;
        let why = match room.hold(held, cx.waker()) {
            true => late.as_mut().poll(cx).map(|()| Dropped::Slow),
            false => Poll::Ready(Dropped::NoRoom),
        };
        why.map(|why| client.crowd.count(why))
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
            ready!(self.poll_given_up(cx));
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
