//! Chooses the faults of the next run: one trial for each of many tests.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use meridian_harness::trace::Trace;
use meridian_scenario::{TestEffect, TestFault};
use serde::{Deserialize, Serialize};

use crate::kind::{Kind, OnFailure};
use crate::plan::{Candidate, State};
use crate::rules::longest_delay::is_longest_delay;
use crate::runner::Run;
use crate::suite::TestId;

/// How many faults of a kind that combines one test gets at most.
const COMBINED_MAX: usize = 16;

/// A test is slow if it takes this many times as long as a run of a typical one. Its faults then
/// come so many priorities later.
const SLOW_FACTOR: u32 = 3;
const SLOW_PRIORITY: u8 = 2;

/// About how long an SDK sleeps until it gives up, unless a plugin removes that.
const SDK_BACKOFF: Duration = Duration::from_secs(2);

/// How long a client waits for a response, if that is unknown. boto3's 60 s is the longest default.
pub const HANG_TIME: Duration = Duration::from_secs(75);

/// Within a priority, these kinds come before all others. One run can lose many responses.
const LEADING_KINDS: [Kind; 3] = [Kind::LostResponse, Kind::ReplicationLag, Kind::StaleRead];

/// A candidate in a trial.
#[derive(Clone, Serialize, Deserialize)]
pub struct Member {
    /// Its index in the plan.
    pub candidate: usize,
    pub faults: Vec<TestFault>,
}

/// The faults of one test that are judged together. Never empty.
#[derive(Clone, Serialize, Deserialize)]
pub struct Trial(pub Vec<Member>);

impl Trial {
    pub fn test(&self) -> &TestId {
        &self.0[0].faults[0].test
    }

    pub fn faults(&self) -> Vec<TestFault> {
        self.0.iter().flat_map(|it| it.faults.clone()).collect()
    }
}

/// How long a fault delays an application that survives it, not counting the SDK's backoff.
pub fn delay_of(fault: &TestFault) -> Duration {
    let span = match (&fault.effect, &fault.until) {
        (TestEffect::Delay(by), _) => Some(*by),
        (TestEffect::BreakStream { reopen_delay, .. }, _) => *reopen_delay,
        (TestEffect::Refuse { .. }, _) => None,
        // It is planned only where its time is skipped.
        _ if fault.is_timed_outage() || is_longest_delay(fault) => None,
        (_, None) => fault.lasting,
        (_, Some(_)) => None,
    };
    Duration::from_millis(span.unwrap_or_default().ms().unsigned_abs())
}

/// What runs are expected to take, from the fault-free run.
pub struct Costs<'a> {
    trace: &'a Trace,
    /// A run without any test.
    pub start: Duration,
    /// A test that takes longer than this is slow.
    slow: Duration,
    skips_waits: bool,
}

/// What the waiting candidates will take, without the faults and repeats that they lead to.
#[derive(Clone, Copy, Default)]
pub struct Estimate {
    pub time: Duration,
    /// The part of it that needs no CPU.
    pub waiting: Duration,
}

impl<'a> Costs<'a> {
    pub fn new(fault_free: &'a Run) -> Costs<'a> {
        let mut times: Vec<Duration> = fault_free
            .trace
            .tests
            .values()
            .map(|it| it.duration)
            .collect();
        times.sort();
        // Tests may have run in parallel, so their times can add up to more than the run's.
        let start = fault_free
            .took
            .saturating_sub(times.iter().sum())
            .max(fault_free.took / 10);
        let median = times
            .get(times.len().saturating_sub(1) / 2)
            .copied()
            .unwrap_or_default();
        Costs {
            trace: &fault_free.trace,
            start,
            slow: (start + median) * SLOW_FACTOR,
            skips_waits: fault_free.time.has_plugin,
        }
    }

    fn of_test(&self, test: &TestId) -> Duration {
        let record = test.as_ref().and_then(|it| self.trace.tests.get(it));
        record.map(|it| it.duration).unwrap_or_default()
    }

    fn of_faults(&self, candidate: &Candidate) -> Duration {
        let of_fault = |(fault, kind): (&TestFault, &Kind)| match fault.effect {
            TestEffect::Delay(by) if !candidate.client.can_skip_delay(by.ms().unsigned_abs()) => {
                delay_of(fault)
            }
            TestEffect::Hang => candidate
                .client
                .timeout_ms
                .map_or(HANG_TIME, Duration::from_millis),
            _ if self.skips_waits => Duration::ZERO,
            _ if kind.properties().on_failure == OnFailure::Outage
                && candidate.client.name.is_none() =>
            {
                SDK_BACKOFF
            }
            _ => delay_of(fault),
        };
        candidate.placements[0]
            .faults
            .iter()
            .zip(&candidate.fault_kinds)
            .map(of_fault)
            .sum()
    }

    fn priority(&self, candidate: &Candidate) -> u8 {
        let is_slow = self.of_test(candidate.placements[0].test()) > self.slow;
        candidate.priority + SLOW_PRIORITY * u8::from(is_slow)
    }

    pub fn estimate(&self, candidates: &[Candidate]) -> Estimate {
        let mut estimate = Estimate::default();
        // A test gets one trial in each run, and an exclusive one has the run to itself.
        let mut trials: BTreeMap<(&TestId, bool), u32> = BTreeMap::new();
        let mut combined: BTreeMap<(&TestId, Kind), usize> = BTreeMap::new();
        for candidate in candidates.iter().filter(|it| it.state == State::Waiting) {
            let placement = &candidate.placements[0];
            let count = combined
                .entry((placement.test(), candidate.kind))
                .or_default();
            if !candidate.kind.properties().combines || count.is_multiple_of(COMBINED_MAX) {
                *trials
                    .entry((placement.test(), placement.is_exclusive))
                    .or_default() += 1;
                estimate.time += self.of_test(placement.test());
            }
            *count += 1;
            estimate.waiting += self.of_faults(candidate);
        }
        let counts = |is_exclusive| {
            trials
                .iter()
                .filter(move |it| it.0.1 == is_exclusive)
                .map(|it| *it.1)
        };
        let runs = counts(true).sum::<u32>() + counts(false).max().unwrap_or_default();
        estimate.time += self.start * runs + estimate.waiting;
        estimate
    }
}

/// The waiting candidates with their priorities. Among the leading kinds of a priority, and then among
/// the others, every kind gets a turn before any gets a second one.
fn in_turns(candidates: &[Candidate], costs: &Costs<'_>) -> Vec<(u8, usize)> {
    let mut turns: BTreeMap<(u8, Kind), usize> = BTreeMap::new();
    let mut waiting = Vec::new();
    for (index, candidate) in candidates.iter().enumerate() {
        let priority = costs.priority(candidate);
        let turn = turns.entry((priority, candidate.kind)).or_default();
        *turn += 1;
        if candidate.state == State::Waiting {
            let lead = LEADING_KINDS.iter().position(|it| *it == candidate.kind);
            waiting.push((
                priority,
                (lead.is_none(), *turn, lead),
                candidate.kind,
                index,
            ));
        }
    }
    waiting.sort();
    waiting.into_iter().map(|it| (it.0, it.3)).collect()
}

/// Takes waiting candidates for one run that lasts about `time` at most, and marks them as running.
pub fn next_run(candidates: &mut [Candidate], costs: &Costs<'_>, time: Duration) -> Vec<Trial> {
    let waiting = in_turns(candidates, costs);
    let top = waiting.first().map_or(0, |it| it.0);
    // Less promising faults use the run too, as long as they at most double its time.
    let mut spare = costs.start;
    let mut tests: BTreeMap<TestId, Vec<Trial>> = BTreeMap::new();
    let (mut cost, mut is_closed) = (Duration::ZERO, false);
    let mut paths_with_error = BTreeSet::new();
    for (priority, index) in waiting {
        let candidate = &candidates[index];
        let placement = &candidate.placements[0];
        let first_of = |trial: &Trial| &candidates[trial.0[0].candidate];
        let own = tests.get(placement.test()).map_or(&[][..], Vec::as_slice);
        let joins = matches!(own, [trial] if first_of(trial).kind == candidate.kind
            && candidate.kind.properties().combines
            && trial.0.len() < COMBINED_MAX);
        let has_room = joins
            || own.len() < COMBINED_MAX
                && own.iter().all(|it| can_share_test(first_of(it), candidate));
        // A day passes for all tests of such a run.
        let is_idle = |it: &Candidate| it.kind == Kind::Caches;
        let fits = tests.values().next().is_none_or(|others| {
            let is_whole_command =
                tests.len() == 1 && !own.is_empty() && placement.test().is_none();
            has_room
                && !candidate.runs_alone
                && is_idle(first_of(&others[0])) == is_idle(candidate)
                && (is_whole_command || !is_closed && !placement.is_exclusive)
        });
        let new_path = candidate
            .error
            .filter(|_| candidate.is_first_error)
            .map(|it| it.call_path);
        if !fits || new_path.is_some_and(|it| paths_with_error.contains(&it)) {
            continue;
        }
        let mut added = costs.of_faults(candidate);
        if own.is_empty() {
            added += costs.of_test(placement.test());
        }
        spare = match spare.checked_sub(added) {
            _ if priority == top => spare + added,
            Some(left) => left,
            None => continue,
        };
        cost += added;
        paths_with_error.extend(new_path);
        is_closed |= placement.is_exclusive;
        let member = Member {
            candidate: index,
            faults: placement.faults.clone(),
        };
        let own = tests.entry(placement.test().clone()).or_default();
        match joins {
            true => own[0].0.push(member),
            false => own.push(Trial(vec![member])),
        }
        candidates[index].state = State::Running;
        if candidates[index].runs_alone || cost >= time {
            break;
        }
    }
    tests.into_values().flatten().collect()
}

/// The retries of one request must not count towards the trigger of another fault.
fn can_share_test(one: &Candidate, other: &Candidate) -> bool {
    let [first, second] = [one, other].map(|it| {
        let fault = &it.placements[0].faults[0];
        match &it.race {
            Some(race) => (&race.request.region, &race.request.operation, &None),
            None => (&fault.region, &fault.operation, &fault.function),
        }
    });
    [one.shares_test, other.shares_test] == [Some(true); 2]
        && one.race.is_some() == other.race.is_some()
        && first != second
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{run, trace};
    use crate::plan::Plan;
    use crate::suite::Suite;

    /// The kind of each trial of each run, with its number of faults. A run takes 10 s to start, and
    /// the test `slow` a minute.
    fn runs(only: &[Kind], fault_free: &str) -> Vec<Vec<(Kind, usize)>> {
        let mut fault_free = run(trace(fault_free));
        fault_free.took = Duration::from_secs(10);
        if let Some(slow) = fault_free.trace.tests.get_mut("slow") {
            slow.duration = Duration::from_secs(60);
            fault_free.took += slow.duration;
        }
        let (trace, costs) = (&fault_free.trace, Costs::new(&fault_free));
        let mut plan = Plan::new(Kind::selected(only), &Suite::of(trace), trace);
        let next = || {
            let trials = next_run(&mut plan.candidates, &costs, Duration::MAX);
            let kind = |it: &Trial| (plan.candidates[it.0[0].candidate].kind, it.0.len());
            (!trials.is_empty()).then(|| trials.iter().map(kind).collect())
        };
        std::iter::from_fn(next).collect()
    }

    #[test]
    fn faults_at_a_dependency_come_before_refusals_and_kinds_take_turns() {
        use Kind::{PersistentErrors, RefusedCalls, ShortPages};
        let fault_free = "a us ListKeys app:1; a us ListKeys app:2";
        let runs = runs(&[RefusedCalls, PersistentErrors, ShortPages], fault_free).concat();
        let first = [
            (ShortPages, 1),
            (ShortPages, 1),
            (PersistentErrors, 1),
            (RefusedCalls, 2),
        ];
        assert_eq!(runs[..4], first);
    }

    #[test]
    fn a_slow_test_waits_for_the_others() {
        use Kind::{LostResponse, ShortPages};
        let fault_free = "slow us CreateKey app:1; z us ListKeys app:2; z us ListKeys app:3";
        let expected = [[(ShortPages, 1)], [(ShortPages, 1)], [(LostResponse, 1)]];
        assert_eq!(runs(&[LostResponse, ShortPages], fault_free), expected);
    }

    #[test]
    fn the_estimate_counts_starts_tests_and_delays() {
        let mut fault_free = run(trace(
            "a us ListKeys app:1; a us ListKeys app:2; b us ListKeys app:3",
        ));
        fault_free.took = Duration::from_secs(12);
        fault_free
            .trace
            .tests
            .values_mut()
            .for_each(|it| it.duration = Duration::from_secs(1));
        let trace = &fault_free.trace;
        let plan = Plan::new(
            vec![Kind::SlowCalls, Kind::ShortPages],
            &Suite::of(trace),
            trace,
        );
        let estimate = Costs::new(&fault_free).estimate(&plan.candidates);
        assert_eq!(estimate.waiting.as_millis(), 3 * 1_200);
        assert_eq!((estimate.time - estimate.waiting).as_secs(), 3 * 10 + 5);
    }

    #[test]
    fn the_faults_of_one_site_are_spread_over_its_tests() {
        let tests: Vec<String> = (0..50)
            .map(|it| format!("t[{it}] us Encrypt app:1 replicated"))
            .collect();
        let runs = runs(&[], &tests.join(";"));
        assert_eq!(runs.concat().len(), 6);
        assert!(runs.len() <= 3, "{runs:?}");
    }
}
