//! The test fault `hide`: requests get the answer that they would get without one write.

use meridian_node::{InjectedState, Injection, RequestPreview};

use super::ActiveFault;
use crate::races::Comparison;
use crate::trace::{Race, TracedRequest};

impl ActiveFault {
    /// Hides the trigger's effect from the newest attempt of a request, if that changes its answer.
    pub fn hide_from(
        &mut self,
        requests: &[TracedRequest],
        (index, preview): (usize, &RequestPreview),
        injection: &mut Injection,
    ) -> Option<Race> {
        let (trigger, request) = (&requests[self.trigger], &requests[index]);
        let hide = self.planned.hide.as_ref()?;
        let region = hide.region.as_deref().unwrap_or(trigger.region.as_str());
        let is_selected = match &hide.from {
            Some(operation) => *operation == request.operation,
            None => !preview.is_write(),
        };
        let is_in_scope = index > self.trigger
            && request.region.as_str() == region
            && request.shares_faults_with(trigger);
        if self.is_over || !is_selected || !is_in_scope {
            return None;
        }
        let comparison = Comparison::new(preview);
        let stale = self
            .hidden_writes
            .iter()
            .find_map(|it| comparison.without(it, |_| true))?;
        // Call paths are counted instead of requests, because a loop polls more or less often.
        let is_new = self.racing_places.insert(stale.place(request));
        if self.racing_places.len() <= self.planned.skip || (hide.again && is_new) {
            return None;
        }
        // A client's own retry policy may repeat a request, so every attempt counts.
        let limit = self.planned.end.until.as_ref().map(|it| it.requests);
        self.is_over = limit.is_some_and(|it| self.attempts >= it as u64);
        if self.is_over {
            return None;
        }
        self.attempts += 1;
        let race = stale.race(trigger, request);
        injection.stale = Some(InjectedState {
            fault: self.scoped.clone()?,
            state: stale.state,
            missed_write: trigger.operation.clone(),
            authenticates: true,
        });
        Some(race)
    }
}
