//! Which stale answers a trial has delivered.

use std::collections::BTreeSet;

use meridian_harness::trace::{Race, TracedRequest};
use meridian_scenario::{Span, TestEffect};

use super::Evidence;
use crate::cause::Rule;
use crate::kind::OnFailure;
use crate::race::{KnownRace, RacingRequest};
use crate::rules::longest_delay::is_longest_delay;
use crate::suite::is_write;

impl<'a> Evidence<'a> {
    /// The requests after a fault's trigger that it has reached.
    fn reached(&self, fault: usize) -> impl Iterator<Item = &'a TracedRequest> {
        let requests = self.requests().into_iter();
        requests.filter(move |it| self.notices(it, fault) && Some(it.index) != self.trigger(fault))
    }

    /// The IDs of the races that the last fault has tested. It was planned for `planned`.
    pub fn tested_races(&self, planned: &KnownRace) -> BTreeSet<u64> {
        let fault = self.faults.len() - 1;
        let seen = &self.trigger_request(fault).races;
        let mut tested = BTreeSet::new();
        for request in self.reached(fault) {
            tested.extend(request.missed.as_ref().map(|it| it.id));
            let mut codes = request.attempts.iter().map(|it| it.end.code());
            let is_as_planned = match planned.is_error {
                true => codes.any(|it| it == Some(&planned.stale_answer)),
                // Where lag has kept the write away, there is nothing to hide, and so no race.
                false => {
                    codes.any(|it| it.is_none())
                        && (request.missed.is_some()
                            || seen.iter().all(|it| it.request != request.index))
                }
            };
            if is_as_planned && request.call_path == planned.request.call_path {
                tested.insert(planned.id);
            }
        }
        tested
    }

    /// The request that a finding's ID starts from. Released IDs of a write that misses another
    /// name only the second.
    pub(super) fn request_for_id(&self, fault: usize) -> &'a TracedRequest {
        let is_hidden = matches!(self.faults[fault].effect, TestEffect::Hide(_));
        let second_write = self.reached(fault).find(|it| is_hidden && is_write(it));
        second_write.unwrap_or(self.trigger_request(fault))
    }

    /// The write and the request behind a failure under lag, with both answers.
    pub(super) fn race_of(&self, fault: usize, fatal: &TracedRequest) -> Option<KnownRace> {
        let OnFailure::Is(Rule::StaleRead | Rule::ReplicationLag) =
            self.properties(fault).on_failure
        else {
            return None;
        };
        let write = self.trigger_request(fault);
        let up_to_fatal = self.reached(fault).take_while(|it| it.index <= fatal.index);
        if let Some(missed) = up_to_fatal
            .filter_map(|it| Some((it.missed.as_ref()?, it)))
            .last()
        {
            return Some(KnownRace::new(write, missed, self.suite));
        }
        // Under lag between regions, the true answer is that of the fault-free run.
        let request = match fatal.index == write.index {
            true => self.reached(fault).last()?,
            false => fatal,
        };
        let fault_free = &self.fault_free.trace.requests;
        let same_call = fault_free
            .iter()
            .rfind(|it| it.call_path == request.call_path)?;
        let mut same_writes = fault_free
            .iter()
            .filter(|it| it.call_path == write.call_path);
        let (answer, stale_answer) = match (same_call.end().code(), request.end().code()) {
            (None, None) => {
                let is_same_call =
                    |it: &&Race| fault_free[it.request].call_path == request.call_path;
                let race = same_writes.find_map(|it| it.awaited_by.values().find(is_same_call))?;
                (race.answer.as_str(), race.stale_answer.as_str())
            }
            (answer, stale_answer) if answer == stale_answer => return None,
            (answer, stale_answer) => (
                answer.unwrap_or("success"),
                stale_answer.unwrap_or("success"),
            ),
        };
        Some(KnownRace {
            id: 0,
            test: write.scope.test.clone(),
            write: RacingRequest::new(write, self.suite),
            request: RacingRequest::new(request, self.suite),
            answer: answer.to_owned(),
            stale_answer: stale_answer.to_owned(),
            is_error: request.end().code().is_some(),
        })
    }

    /// Under the longest delay: the time from the write to the last request, or that on a stream, in whole seconds.
    pub(super) fn waited(&self, fault: usize) -> Option<Span> {
        let last_request_ms = self
            .reached(fault)
            .last()
            .and_then(|it| Some(it.attempts.last()?.at_ms));
        let stream = self.unanswered_wait().filter(|it| it.wait.is_stream());
        let began_ms = self.trigger_request(fault).attempts.first()?.at_ms;
        let seconds = stream
            .map(|it| it.wait.duration_ms() + 500)
            .or(last_request_ms.map(|it| it - began_ms))?
            / 1_000;
        (is_longest_delay(&self.faults[fault]) && seconds > 0).then(|| Span::of_ms(seconds * 1_000))
    }
}
