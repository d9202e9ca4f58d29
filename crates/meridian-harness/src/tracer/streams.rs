//! Records the messages and the ends of streams in the trace.

use std::sync::Arc;

use meridian_node::{ArrivingCall, Interception, StreamListener};

use super::Tracer;
use crate::trace::{AttemptEnd, Trace, TracedRequest};

impl Tracer {
    /// Nothing if the stream's test has a fault at a stream. It is then a request like any other.
    pub(super) fn record_unaffected_stream(
        self: &Arc<Self>,
        call: &ArrivingCall,
    ) -> Option<Interception> {
        let mut state = self.state();
        state.read_events();
        if self.stream_tests.contains(&state.builder.test_of(call)) {
            return None;
        }
        let index = state.builder.add_stream(call);
        let listener = self
            .clone()
            .listener(move |it| &mut it.streams[index], AttemptEnd::Failed);
        Some(Interception {
            listeners: vec![listener],
            ..Interception::default()
        })
    }

    pub(super) fn listener(
        self: Arc<Self>,
        find: impl Fn(&mut Trace) -> &mut TracedRequest + Send + 'static,
        failure: fn(String) -> AttemptEnd,
    ) -> StreamListener {
        Box::new(move |message| {
            let mut state = self.state();
            let request = find(&mut state.builder.trace);
            if let Some((stream, attempt)) =
                request.stream.as_mut().zip(request.attempts.last_mut())
                && attempt.end.code().is_none()
            {
                stream.messages += u64::from(message.is_ok());
                attempt.end = message
                    .map_or_else(|code| failure(code.to_owned()), |()| AttemptEnd::Succeeded);
            }
        })
    }
}
