//! Judges a test whose stream was broken or stalled, and finds the waits of a test.

use std::collections::BTreeSet;

use meridian_analysis::WaitSummary;
use meridian_harness::trace::{TestFailure, TracedRequest};
use meridian_scenario::TestEffect;

use super::{Evidence, Verdict, error_text};
use crate::cause::Rule;

impl<'a> Evidence<'a> {
    /// Those of the test that had not ended when the first fault began.
    pub fn waits(&self) -> impl Iterator<Item = &'a WaitSummary> {
        let (trace, test) = (&self.run.trace, &self.faults[0].test);
        let own = trace
            .requests
            .iter()
            .chain(&trace.streams)
            .filter(|it| it.scope.test == *test);
        let ids: BTreeSet<&String> = own
            .flat_map(|it| &it.attempts)
            .map(|it| &it.request_id)
            .collect();
        let since_ms = self
            .requests()
            .first()
            .and_then(|it| it.attempts.first())
            .map_or(0, |it| it.at_ms);
        self.run.waits.iter().filter(move |it| {
            ids.contains(&it.wait.last_request_id) && it.wait.ended_ms >= since_ms
        })
    }

    /// The test's last wait, if that got no new answer.
    pub(super) fn unanswered_wait(&self) -> Option<&'a WaitSummary> {
        self.waits()
            .max_by_key(|it| it.wait.ended_ms)
            .filter(|it| it.wait.cause.is_some())
    }

    pub(super) fn verdict_on_stream(
        &self,
        error: &TestFailure,
        requests: &[&TracedRequest],
    ) -> Verdict {
        let trigger = requests[0];
        let has_hung = error.timed_out || self.run.was_stopped_in(&trigger.scope.test);
        let mut reopened = requests[1..].iter().filter(|it| it.is_like(trigger));
        let is_reopened = reopened.clone().next().is_some();
        let has_new_message = reopened.any(|it| it.stream.is_some_and(|it| it.messages > 0));
        let cause = self.unanswered_wait().and_then(|it| it.wait.cause.as_ref());
        let rule = match self.faults[0].effect {
            TestEffect::StallStream { .. } if has_hung && !is_reopened => Rule::NoDeadline,
            // A timer of its own has ended the wait.
            TestEffect::StallStream { .. } => return Verdict::Survived,
            _ if !trigger.end().is_injected() => Rule::Undecided,
            _ if !is_reopened => Rule::NoReconnect,
            _ if has_new_message && cause.is_some_and(|it| !it.ends_by_itself) => Rule::MissedState,
            _ if error.timed_out => return Verdict::TestTimedOut,
            _ => Rule::Undecided,
        };
        let mut problem = self.problem(rule, 0, trigger, false, error_text::summary(error));
        problem.is_direct = rule != Rule::Undecided && cause.is_some();
        Verdict::Problem(Box::new(problem))
    }
}
