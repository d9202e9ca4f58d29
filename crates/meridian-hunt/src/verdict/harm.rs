//! Harm that no test asserts: keys that are left over, material that replicas lack, and bad retries.

use meridian_harness::trace::balance::Balance;
use meridian_harness::trace::{AttemptEnd, Trace, TracedRequest};
use meridian_kms::Operation;
use meridian_scenario::test_fault::Item;
use meridian_scenario::{TestEffect, TestFault};

use super::{Evidence, Problem};
use crate::cause::Rule;
use crate::kind::Kind;
use crate::runner::Run;

/// So many retries, each sooner than this after the last, are a loop without backoff.
const IMMEDIATE_RETRIES: usize = 10;
const PAUSE_MIN_MS: i64 = 40;

const KEY_LEFT: &str = "an unused key was left behind";
const CACHE_HIT: &str = "the same function ran again without a request to KMS";
const OUTAGE_ENDED: &str = "the test passes only because the outage ended";

impl Evidence<'_> {
    /// What a test that passes does not notice.
    pub(super) fn unnoticed_harm(
        &self,
        fault: usize,
        requests: &[&TracedRequest],
    ) -> Option<Problem> {
        let trigger = self.trigger_request(fault);
        let effect = &self.faults[fault].effect;
        let is_key_left = *effect == TestEffect::Lose && self.leaves_key(&self.faults[fault]);
        let is_cached = Balance::of([trigger].into_iter()).count((Item::StaleCacheHits, true)) > 0;
        let found = match is_key_left {
            true => Some((Rule::KeyLeftOver, trigger, KEY_LEFT.to_owned())),
            false if is_cached => Some((Rule::StaleCache, trigger, CACHE_HIT.to_owned())),
            false => self.bad_retries(trigger, requests),
        };
        if let Some((rule, request, error)) = found {
            let mut problem = self.problem(rule, fault, request, false, error);
            (problem.is_direct, problem.real_time_needed) = (true, None);
            return Some(problem);
        }
        if self.fault_kinds[fault] == Kind::ExpiredMaterial
            || matches!(effect, TestEffect::Operator(_))
            || missing_material(self.fault_free).is_some()
        {
            return None;
        }
        let (error, request) = missing_material(self.run)?;
        let is_own = requests.iter().any(|it| it.index == request.index);
        let in_fixture = self.suite.is_in_fixture(trigger);
        is_own.then(|| self.problem(Rule::MissingMaterial, fault, trigger, in_fixture, error))
    }

    /// An outage ends for an application that keeps retrying, and its test then passes.
    fn bad_retries<'r>(
        &'r self,
        trigger: &'r TracedRequest,
        requests: &[&TracedRequest],
    ) -> Option<(Rule, &'r TracedRequest, String)> {
        let mut spares = self.suite.spare_regions(trigger);
        spares.retain(|_| self.kind == Kind::RegionsDown);
        let is_served = |it: &&TracedRequest| it.is_like(trigger) && !it.end().is_injected();
        if let Some(fallback) = self.rejected_fallback(trigger)
            && spares.contains(&&fallback.region)
            && requests.iter().any(is_served)
        {
            return Some((Rule::ErrorHandling, fallback, OUTAGE_ENDED.to_owned()));
        }
        let refused = requests
            .iter()
            .take_while(|it| it.repeats(trigger))
            .position(is_served)?;
        if let Some(spare) = spares.first().filter(|_| refused > 0) {
            let error = format!(
                "{OUTAGE_ENDED}: after {refused} failed requests, it had not tried {spare}"
            );
            return Some((Rule::SlowFailover, trigger, error));
        }
        let attempts: Vec<_> = requests[..=refused]
            .iter()
            .flat_map(|it| &it.attempts)
            .collect();
        let immediate = attempts
            .windows(2)
            .filter(|it| it[1].at_ms - it[0].at_ms < PAUSE_MIN_MS)
            .count();
        // An SDK's own retries have a backoff, which the plugins remove.
        let has_sdk_retries = trigger.client.is_sdk && trigger.attempts.len() > 1;
        let error = format!("the test passes, but it retried {immediate} times without a pause");
        let is_loop = immediate >= IMMEDIATE_RETRIES && !has_sdk_retries;
        is_loop.then_some((Rule::NoBackoff, trigger, error))
    }

    /// Whether the calls of a fault created more keys than in the fault-free run, and nobody deleted them.
    fn leaves_key(&self, fault: &TestFault) -> bool {
        let (run, fault_free) = (&self.run.trace, &self.fault_free.trace);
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
        created(run) > created(fault_free)
            && deleted(run) <= deleted(fault_free)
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
    let (keys, words) = run.missing_material.clone()?;
    let has_replicas = |it: &&TracedRequest| {
        it.key_facts
            .as_ref()
            .is_some_and(|it| !it.others.is_empty())
    };
    let on_key = run
        .trace
        .requests
        .iter()
        .filter(|it| it.key.is_some_and(|key| keys.contains(&key)));
    let changes_material = |it: &&TracedRequest| {
        matches!(
            it.kms_operation(),
            Some(Operation::ImportKeyMaterial | Operation::DeleteImportedKeyMaterial)
        )
    };
    let request = on_key.max_by_key(|it| (has_replicas(it), changes_material(it)))?;
    Some((words, request))
}
