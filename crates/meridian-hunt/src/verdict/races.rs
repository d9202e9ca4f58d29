//! Which stale answers a trial has delivered.

use std::collections::BTreeSet;

use meridian_harness::trace::TracedRequest;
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
        let stale_answer = fatal.end().code().filter(|_| fatal.index != write.index)?;
        let mut fault_free = self.fault_free.trace.requests.iter();
        let same_call = fault_free.rfind(|it| it.call_path == fatal.call_path)?;
        Some(KnownRace {
            id: 0,
            test: write.scope.test.clone(),
            write: RacingRequest::new(write, self.suite),
            request: RacingRequest::new(fatal, self.suite),
            answer: same_call.end().code().unwrap_or("success").to_owned(),
            stale_answer: stale_answer.to_owned(),
            is_error: true,
        })
    }

    /// Under the longest delay: the time from the write to the last request, in whole seconds.
    pub(super) fn waited(&self, fault: usize) -> Option<Span> {
        let last = self.reached(fault).last()?.attempts.last()?;
        let seconds = (last.at_ms - self.trigger_request(fault).attempts.first()?.at_ms) / 1_000;
        (is_longest_delay(&self.faults[fault]) && seconds > 0).then(|| Span::of_ms(seconds * 1_000))
    }
}
