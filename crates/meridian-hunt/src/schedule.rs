//! Chooses the faults of the next run: one trial for each of many tests.

use std::collections::BTreeMap;
use std::time::Duration;

use meridian_harness::trace::Trace;
use meridian_scenario::{TestEffect, TestFault};

use crate::kind::Kind;
use crate::plan::{Candidate, Placement, State};
use crate::suite::TestId;

/// How many faults of a kind that combines one test gets at most.
const COMBINED_MAX: usize = 16;

/// A candidate in a trial.
#[derive(Clone)]
pub struct Member {
    /// Its index in the plan.
    pub candidate: usize,
    pub faults: Vec<TestFault>,
}

/// What one test gets in one run. Never empty.
#[derive(Clone)]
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
        (TestEffect::Refuse { .. }, _) => None,
        (_, None) => fault.lasting,
        (_, Some(_)) => None,
    };
    Duration::from_millis(span.unwrap_or_default().ms().unsigned_abs())
}

fn duration_of(test: &TestId, calm: &Trace) -> Duration {
    let record = test.as_ref().and_then(|it| calm.tests.get(it));
    record.map(|it| it.duration).unwrap_or_default()
}

/// The waiting candidates. Within a priority, every kind gets a turn before any gets a second one.
fn in_turns(candidates: &[Candidate]) -> Vec<usize> {
    let mut turns: BTreeMap<(u8, Kind), usize> = BTreeMap::new();
    let mut waiting = Vec::new();
    for (index, candidate) in candidates.iter().enumerate() {
        let turn = turns
            .entry((candidate.priority, candidate.kind))
            .or_default();
        *turn += 1;
        if candidate.state == State::Waiting {
            waiting.push((candidate.priority, *turn, candidate.kind, index));
        }
    }
    waiting.sort();
    waiting.into_iter().map(|it| it.3).collect()
}

/// Takes waiting candidates for one run that lasts about `time` at most, and marks them as running.
pub fn next_run(candidates: &mut [Candidate], calm: &Trace, time: Duration) -> Vec<Trial> {
    let waiting = in_turns(candidates);
    let mut trials: BTreeMap<TestId, (Kind, Trial)> = BTreeMap::new();
    let (mut cost, mut is_closed) = (Duration::ZERO, false);
    for index in waiting {
        let candidate = &mut candidates[index];
        let joins = |it: &Placement| {
            trials.get(it.test()).is_some_and(|(kind, trial)| {
                *kind == candidate.kind && kind.combines() && trial.0.len() < COMBINED_MAX
            })
        };
        let fits = |it: &Placement| match (trials.len(), is_closed || it.is_exclusive) {
            (0, _) => true,
            _ if candidate.runs_alone => false,
            (1, true) => it.test().is_none() && joins(it),
            (_, true) => false,
            (_, false) => joins(it) || !trials.contains_key(it.test()),
        };
        if !fits(&candidate.placements[0]) {
            continue;
        }
        let placement = candidate.placements[0].clone();
        if !joins(&placement) {
            cost += duration_of(placement.test(), calm);
        }
        cost += placement.faults.iter().map(delay_of).sum::<Duration>();
        is_closed |= placement.is_exclusive;
        candidate.state = State::Running;
        let trial = trials.entry(placement.test().clone());
        let (_, Trial(members)) = trial.or_insert((candidate.kind, Trial(Vec::new())));
        members.push(Member {
            candidate: index,
            faults: placement.faults,
        });
        if candidate.runs_alone || cost >= time {
            break;
        }
    }
    trials.into_values().map(|(_, trial)| trial).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::trace;
    use crate::plan::Plan;
    use crate::suite::Suite;

    /// The kind of each trial of each run, with its number of faults.
    fn runs(only: &[Kind], calm: &str) -> Vec<Vec<(Kind, usize)>> {
        let calm = trace(calm);
        let mut plan = Plan::new(Kind::selected(only), &Suite::of(&calm), &calm);
        let next = || {
            let trials = next_run(&mut plan.candidates, &calm, Duration::MAX);
            let kind = |it: &Trial| (plan.candidates[it.0[0].candidate].kind, it.0.len());
            (!trials.is_empty()).then(|| trials.iter().map(kind).collect())
        };
        std::iter::from_fn(next).collect()
    }

    #[test]
    fn every_kind_gets_a_turn_before_any_gets_a_second_and_outages_come_first() {
        use Kind::{LastingRefusals, RefusedCalls, RegionsDown};
        let calm = "a us Encrypt app:1 replicated; a us Decrypt app:2 replicated";
        let runs = runs(&[RefusedCalls, LastingRefusals, RegionsDown], calm).concat();
        let first = [
            (RegionsDown, 1),
            (LastingRefusals, 1),
            (RefusedCalls, 2),
            (RegionsDown, 1),
        ];
        assert_eq!(runs[..4], first);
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
