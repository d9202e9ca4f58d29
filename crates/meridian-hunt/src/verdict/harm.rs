//! Harm that no test asserts: keys that are left over, material that replicas lack, and waiting
//! through an outage.

use meridian_chaos::Effect;
use meridian_harness::limits;
use meridian_harness::trace::{AttemptEnd, Trace, TracedRequest};
use meridian_kms::Operation;
use meridian_scenario::{TestEffect, TestFault};

use super::{Evidence, Problem};
use crate::cause::Rule;
use crate::kind::Kind;
use crate::runner::Run;

impl Evidence<'_> {
    /// What a test that passes does not notice.
    pub(super) fn unnoticed_harm(
        &self,
        fault: usize,
        requests: &[&TracedRequest],
    ) -> Option<Problem> {
        let trigger = self.trigger_request(fault);
        let effect = &self.faults[fault].effect;
        if *effect == TestEffect::Lose && self.leaves_key(&self.faults[fault]) {
            let error = "an unused key was left behind".to_owned();
            let problem = self.problem(Rule::KeyLeftOver, fault, trigger, false, error);
            return Some(Problem {
                is_direct: true,
                ..problem
            });
        }
        if let Some(problem) = self.waits_through_outage(fault, requests) {
            return Some(problem);
        }
        let expires = matches!(effect, TestEffect::Fault(it) if matches!(it.0.effect, Some(Effect::ExpireMaterial(()))));
        if expires
            || matches!(effect, TestEffect::Operator(_))
            || missing_material(self.calm).is_some()
        {
            return None;
        }
        let (error, request) = missing_material(self.run)?;
        let is_own = requests.iter().any(|it| std::ptr::eq(*it, request));
        is_own.then(|| {
            self.problem(
                Rule::MissingMaterial,
                fault,
                trigger,
                self.suite.is_in_fixture(trigger),
                error,
            )
        })
    }

    /// An outage ends for an application that keeps retrying, and its test then passes. This is only
    /// a warning, since it might have failed over later.
    fn waits_through_outage(&self, fault: usize, requests: &[&TracedRequest]) -> Option<Problem> {
        let trigger = self.trigger_request(fault);
        let spare = *self.suite.spare_regions(trigger).first()?;
        let is_outage = self.kind == Kind::RegionsDown
            && matches!(self.faults[fault].effect, TestEffect::Outage { .. });
        let mut retries = requests
            .iter()
            .take_while(|it| it.is_like(trigger) && it.stack == trigger.stack);
        let refused = retries
            .position(|it| !it.end().is_injected())
            .filter(|it| is_outage && *it > 0)?;
        let error = format!(
            "the test passes only because the outage ended: after {refused} failed requests, it had not tried {spare}"
        );
        Some(Problem {
            is_direct: true,
            ..self.problem(Rule::SlowFailover, fault, trigger, false, error)
        })
    }

    /// Whether the calls of a fault created more keys than in the calm run, and nobody deleted them.
    fn leaves_key(&self, fault: &TestFault) -> bool {
        let (run, calm) = (&self.run.trace, &self.calm.trace);
        let created = |trace| {
            let creates =
                calls_of(trace, Operation::CreateKey).filter(|it| it.is_counted_by(fault));
            let attempts = creates.flat_map(|it| &it.attempts);
            attempts
                .filter(|it| matches!(it.end, AttemptEnd::Succeeded | AttemptEnd::Lost(_)))
                .count()
        };
        let deleted = |trace| {
            let deletes = calls_of(trace, Operation::ScheduleKeyDeletion);
            deletes
                .filter(|it| it.scope.test == fault.test && it.scope.phase == fault.phase)
                .count()
        };
        // A clean-up may find the key later. No response has named it.
        let is_unnamed =
            |it: &TracedRequest| calls_of(run, Operation::CreateKey).all(|new| new.key != it.key);
        created(run) > created(calm)
            && deleted(run) <= deleted(calm)
            && !calls_of(run, Operation::ScheduleKeyDeletion).any(is_unnamed)
    }
}

fn calls_of(trace: &Trace, operation: Operation) -> impl Iterator<Item = &TracedRequest> {
    let requests = trace.requests.iter();
    requests.filter(move |it| it.operation == operation.name())
}

/// Ciphertexts that the replicas of their key cannot decrypt at the end of a run: in words, and the
/// last request that imported or deleted material of such a key.
pub fn missing_material(run: &Run) -> Option<(String, &TracedRequest)> {
    let (risk, words) = limits::missing_material(&run.application)?;
    let has_replicas = |it: &&TracedRequest| {
        it.key_facts
            .as_ref()
            .is_some_and(|it| !it.others.is_empty())
    };
    let on_key = run
        .trace
        .requests
        .iter()
        .filter(|it| it.key.is_some_and(|key| risk.keys.contains(&key)));
    let changes_material = |it: &&TracedRequest| {
        matches!(
            it.kms_operation(),
            Some(Operation::ImportKeyMaterial | Operation::DeleteImportedKeyMaterial)
        )
    };
    let request = on_key.max_by_key(|it| (has_replicas(it), changes_material(it)))?;
    Some((words, request))
}
