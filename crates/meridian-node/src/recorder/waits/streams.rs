//! Follows a WatchKeySet stream from its opening to its end.

use std::sync::Arc;
use std::time::{Duration, Instant};

use meridian_api::{CallError, OutcomeSlot};
use meridian_judge::wait::{POLL_COUNT, Wait, WaitEnd};
use meridian_kms::{Caller, KmsArn, RegionName, WATCH_KEY_SET};
use meridian_proto::v1::KeySetState;

use super::{CONTINUABLE_MAX, REACTION_MS, WaitLog, is_application};
use crate::recorder::Recorder;
use crate::recorder::open_waits::{OpenWait, Stream};

/// Dropping it records that the client has closed the stream.
pub struct RecordedStream {
    recorder: Arc<Recorder>,
    number: u64,
}

/// A client's timer starts before the request arrives, and `grpc-timeout` may be rounded up.
fn earliest_expiry(timeout: Duration) -> Instant {
    let tolerance = timeout / 50 + (timeout / 4).min(Duration::from_millis(250));
    // real time: the client's own timer.
    Instant::now() + (timeout - tolerance)
}

impl Stream {
    fn has_expired(&self) -> bool {
        // real time: the client's own timer.
        self.deadline.is_some_and(|it| it <= Instant::now())
    }
}

impl Recorder {
    /// Nothing unless the waits of this caller are recorded.
    pub fn begin_stream(
        self: Arc<Self>,
        region: &RegionName,
        caller: &Caller,
        key_name: &str,
        outcome: &OutcomeSlot,
    ) -> Option<RecordedStream> {
        let mut state = self.state();
        let mut log = state.wait_log().filter(|_| is_application(caller))?;
        let is_same = |it: &OpenWait| {
            it.wait.region == region.as_str() && it.wait.key_name.as_deref() == Some(key_name)
        };
        // A new stream can arrive before the cancellation of the one that it replaces.
        let is_replaced = |_: &u64, it: &mut Stream| is_same(&it.open) && it.has_expired();
        let replaced = log.waits.streams.extract_if(.., is_replaced).next();
        if let Some((_, stream)) = replaced {
            log.end_stream(stream, WaitEnd::DeadlineExceeded, None);
        }
        let mut open = match log.waits.ended_streams.iter().position(is_same) {
            Some(index) => log.waits.ended_streams.remove(index),
            None => log.begin(Wait {
                region: region.to_string(),
                operation: WATCH_KEY_SET.to_owned(),
                key: log.agreed[self.place(region)]
                    .region()
                    .meant(caller, key_name),
                key_name: Some(key_name.to_owned()),
                ..Wait::default()
            }),
        };
        open.wait.requests += 1;
        open.wait.last_request_id.clone_from(&caller.request_id);
        open.add_prolonging_faults();
        log.extend(&mut open);
        let timeout = caller
            .client
            .timeout_ms
            .map(|it| Duration::from_millis(it.get().into()));
        let stream = Stream {
            open,
            last_message_ms: None,
            has_seen_change: false,
            deadline: timeout.map(earliest_expiry),
            outcome: outcome.clone(),
        };
        log.waits.streams_opened += 1;
        let number = log.waits.streams_opened;
        log.waits.streams.insert(number, stream);
        drop(state);
        Some(RecordedStream {
            recorder: self,
            number,
        })
    }
}

impl RecordedStream {
    pub fn add(&self, item: Result<&KeySetState, &CallError>) {
        self.take(|mut log, mut stream| match item {
            Ok(state) => {
                let wait = &mut stream.open.wait;
                wait.key = wait.key.or_else(|| KmsArn::parse(&state.arn).ok()?.key());
                let is_first = stream.last_message_ms.is_none();
                // The first message comes at once, unless the region has to get the key.
                let mut here = stream
                    .open
                    .cluster
                    .states
                    .iter()
                    .filter(|it| it.name().as_str() == wait.region);
                if !is_first || !here.any(|it| wait.key.is_some_and(|key| it.key(&key).is_some())) {
                    stream.open.add_prolonging_faults();
                }
                log.extend(&mut stream.open);
                let now_ms = log.waits.faults.clock.client_now_ms();
                (stream.last_message_ms, stream.has_seen_change) = (Some(now_ms), !is_first);
                let last_state = &mut stream.open.last_state;
                if last_state.as_ref().is_none_or(|it| *it.0 != *state) {
                    *last_state = Some((Box::new(state.clone()), now_ms));
                }
                log.waits.streams.insert(self.number, stream);
            }
            Err(CallError::DeadlineExceeded) => {
                log.end_stream(stream, WaitEnd::DeadlineExceeded, None)
            }
            Err(error) => log.end_stream(stream, WaitEnd::Failed, Some(error.code())),
        });
    }

    /// Does nothing once the stream or the run has ended.
    fn take(&self, then: impl FnOnce(WaitLog<'_>, Stream)) {
        if let Some(log) = self.recorder.state().wait_log()
            && let Some(stream) = log.waits.streams.remove(&self.number)
        {
            then(log, stream);
        }
    }
}

impl Drop for RecordedStream {
    fn drop(&mut self) {
        self.take(|mut log, stream| log.close_stream(stream, WaitEnd::GaveUp));
    }
}

impl WaitLog<'_> {
    /// Call this when a key changes or faults begin, which may hold up a stream's next message.
    pub fn refresh_streams(&mut self, is_affected: impl Fn(&Wait) -> bool) {
        let mut streams = std::mem::take(&mut self.waits.streams);
        let mut cluster = None;
        for Stream { open, .. } in streams.values_mut().filter(|it| is_affected(&it.open.wait)) {
            open.add_prolonging_faults();
            open.cluster = cluster.get_or_insert_with(|| self.cluster()).clone();
        }
        self.waits.streams = streams;
    }

    pub(super) fn end_open_streams(&mut self) {
        for stream in std::mem::take(&mut self.waits.streams).into_values() {
            self.close_stream(stream, WaitEnd::Open);
        }
    }

    /// gRPC does not say why a client closes a stream.
    fn close_stream(&mut self, mut stream: Stream, otherwise: WaitEnd) {
        if stream.has_expired() {
            return self.end_stream(stream, WaitEnd::DeadlineExceeded, None);
        }
        let open = &mut stream.open;
        let is_stalled = stream
            .outcome
            .get()
            .is_some_and(|it| it.explanation.is_some());
        if stream.has_seen_change && !is_stalled && !open.cause().is_pending {
            // Many clients leave the stream open once the key has come to rest.
            (open.wait.end, open.wait.error) = (WaitEnd::Answered, None);
            return self.write([stream.open.finish()]);
        }
        // As with reads, it takes several streams with the same state to make a poll.
        let is_single_read = open.wait.end == WaitEnd::Answered && open.wait.requests < POLL_COUNT;
        let answered_ms = match is_single_read {
            true => stream.last_message_ms,
            false => open.last_state.as_ref().map(|it| it.1),
        };
        let now_ms = self.waits.faults.clock.client_now_ms();
        let end = match answered_ms {
            Some(ms) if now_ms - ms < REACTION_MS => WaitEnd::Answered,
            _ => otherwise,
        };
        self.end_stream(stream, end, None);
    }

    fn end_stream(&mut self, stream: Stream, end: WaitEnd, error: Option<&str>) {
        let mut open = stream.open;
        self.extend(&mut open);
        (open.wait.end, open.wait.error) = (end, error.map(str::to_owned));
        open.explanation = stream.outcome.get().and_then(|it| it.explanation);
        if end == WaitEnd::Answered && (stream.has_seen_change || !open.cause().is_pending) {
            return self.write([open.finish()]);
        }
        self.waits.ended_streams.push(open);
        if self.waits.ended_streams.len() > CONTINUABLE_MAX {
            let oldest = self.waits.ended_streams.remove(0);
            self.write([oldest.finish()]);
        }
    }
}
