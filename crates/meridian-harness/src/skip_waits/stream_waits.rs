//! Expires the deadlines of streams in emulated time, and lets time pass while a program without a
//! plugin waits on a stream.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::FutureExt as _;
use meridian_node::{ArrivingCall, Interception, TimerKind};

use super::awaited_change::is_in_progress;
use super::{EVENT_HORIZON_MS, EVENT_POLL, State, WaitSkipper};

/// A program without a plugin counts as waiting once it has not reacted to a response for this long.
const REACTION_TIME: Duration = Duration::from_millis(100);

struct OpenStream {
    skipper: Arc<WaitSkipper>,
    request_id: String,
    /// Only a plugin sends one.
    invocation: Option<String>,
    sent: u64,
}

impl OpenStream {
    fn report(&self) {
        self.skipper.change(|state| {
            state
                .sent
                .extend(self.invocation.clone().map(|it| (it, Some(self.sent))));
            state.streams.note_traffic();
        });
    }
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        let streams = &mut self.skipper.state().streams;
        streams.without_plugin.remove(&self.request_id);
        streams.note_traffic();
    }
}

impl WaitSkipper {
    pub fn open_stream(
        self: Arc<Self>,
        cluster: usize,
        call: &ArrivingCall,
        interception: &mut Interception,
    ) {
        let (clock, due) = self.change(|State { streams, .. }| {
            let due = if call.invocation.is_some() {
                call.timeout.map(|it| streams.deadlines.elapsed() + it)
            } else {
                streams
                    .without_plugin
                    .insert(call.request_id.clone(), (cluster, call.key));
                // real time: the program's own.
                let arrived = Instant::now();
                call.timeout
                    .map(|it| streams.due_without_plugin(arrived, it))
            };
            (streams.deadlines.clone(), due)
        });
        interception.deadline =
            due.map(|due| async move { clock.sleep_until(due, TimerKind::Deadline).await }.boxed());
        let mut stream = OpenStream {
            skipper: self,
            request_id: call.request_id.clone(),
            invocation: call.invocation.clone(),
            sent: 0,
        };
        stream.report();
        interception.listeners.push(Box::new(move |_| {
            stream.sent += 1;
            stream.report();
        }));
    }

    /// Runs until it is dropped.
    pub(super) async fn skip_for_streams(&self) {
        loop {
            if self.step_for_streams_ms(&self.state()).is_none() {
                // real time: waits for the program to react.
                tokio::time::sleep(EVENT_POLL).await;
                continue;
            }
            self.finish_due_work().await;
            let mut state = self.state();
            if let Some(step_ms) = self.step_for_streams_ms(&state) {
                let clients_follow = state.processes.has_any_except(None);
                state.streams.skipped_ms += self.jump(&state, step_ms, clients_follow);
            }
        }
    }

    /// The program may have other work beside its stream. So time passes only while the stream's key
    /// is changing, and never just to reach a deadline.
    fn step_for_streams_ms(&self, state: &State) -> Option<u64> {
        if state.open_requests > 0 || state.streams.last_traffic?.elapsed() < REACTION_TIME {
            return None;
        }
        let idle_ms = state
            .processes
            .idle_ms(self.clock.client_now_ms(), &state.sent, None)?;
        let events = state
            .streams
            .without_plugin
            .values()
            .filter_map(|(cluster, key)| {
                let cluster = state.clusters.get(*cluster)?;
                let is_changing = cluster
                    .all_states()
                    .iter()
                    .any(|it| is_in_progress(it, key.as_ref()));
                cluster
                    .clock()
                    .next_event_ms()
                    .filter(|ms| is_changing && *ms <= EVENT_HORIZON_MS)
            });
        Some(events.min()?.min(idle_ms))
    }
}
