//! The candidates of a hunt: each kind of fault once for each call path of each test function.
//!
//! What is planned for a test does not depend on measured times, and other tests cannot remove it.

use std::collections::{BTreeMap, BTreeSet};

use meridian_chaos::{Effect, UNAVAILABLE};
use meridian_harness::trace::{Client, Trace, TracedRequest};
use meridian_kms::Operation;
use meridian_scenario::test_fault::OperatorAction;
use meridian_scenario::{TestEffect, TestFault};
use serde::{Deserialize, Serialize};

use crate::finding::Severity;
use crate::gaps::Reason;
use crate::kind::{Kind, OnFailure};
use crate::merging::{ErrorAtPath, Reactions};
use crate::race::KnownRace;
use crate::rules::network::{long_outage, outage};
use crate::rules::{self, THROTTLED, Variant};
use crate::suite::{Call, Site, Suite, TestId, by_test, hash, shape, shapes};

/// The faults that are tried at a call which only another fault has caused.
const SECOND_KINDS: [Kind; 5] = [
    Kind::ShortPages,
    Kind::PersistentErrors,
    Kind::StaleRead,
    Kind::LostResponse,
    Kind::RefusedCalls,
];

/// How much later a fault is tried that seldom shows anything new.
const SECONDARY_PRIORITY: u8 = 3;

/// A fault at a call, which any one of the equivalent cases of its test function can try.
#[derive(Clone, Serialize, Deserialize)]
pub struct Candidate {
    pub kind: Kind,
    /// The kind of each fault of a placement, which says what it means. They differ from `kind` for
    /// combined faults.
    pub fault_kinds: Vec<Kind>,
    pub site: Site,
    /// One for each of those cases. The first one tries it.
    pub placements: Vec<Placement>,
    pub state: State,
    /// How often a test did not make the call.
    pub misses: usize,
    /// How often a test passed although the application swallowed the error.
    pub swallowed: usize,
    /// It needs a run of its own.
    pub runs_alone: bool,
    /// Whether its test can get other such faults in the same run. Unknown until its client has been
    /// seen to retry through one.
    pub shares_test: Option<bool>,
    /// A failure can only be a warning.
    pub is_rare: bool,
    /// Lower numbers are tried earlier: a new line, then a new path to it, then a new test. A
    /// fault that fits any request comes one step later.
    pub priority: u8,
    /// Equal for the same fault on the same path, where the application makes the same requests.
    pub path: u64,
    pub client: Client,
    /// The race that it is planned for, and the IDs of those that its last run has tested.
    pub race: Option<KnownRace>,
    pub tested_races: BTreeSet<u64>,
    /// The hunt is incomplete if the fault changes no answer.
    pub is_required: bool,
    /// Set if it can be merged with other errors at its call path.
    pub error: Option<ErrorAtPath>,
    /// No such error has been tried there yet, so one run should have only one of them.
    pub is_first_error: bool,
    /// Equal for one second fault at a call path to which different tests or lasting errors lead.
    pub follow_up: Option<u64>,
}

/// A candidate in one test.
#[derive(Clone, Serialize, Deserialize)]
pub struct Placement {
    /// Two for a second fault, and otherwise one.
    pub faults: Vec<TestFault>,
    /// It would break other tests of the same run.
    pub is_exclusive: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    Waiting,
    Running,
    Survived,
    Failed(Severity),
    NotTried(Reason),
    /// It was planned from another fault's run, and its call did not come again. Or another test has
    /// shown what its path does.
    Dropped,
    /// Its client treats it like an error that was tried at its call path.
    Merged,
}

impl Placement {
    pub fn test(&self) -> &TestId {
        &self.faults[0].test
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Plan {
    pub candidates: Vec<Candidate>,
    pub kinds: Vec<Kind>,
    /// The races of the fault-free run at which faults may begin.
    pub races: Vec<KnownRace>,
    /// The paths that have waited out a short lag.
    pub waiters: BTreeSet<u64>,
    /// The sites of those that could not get the longest delay.
    pub untried_waiters: BTreeSet<Site>,
    pub reactions: Reactions,
    index: BTreeMap<u64, usize>,
    /// The faults at lines, and those on paths, that some candidate has.
    covered: BTreeSet<u64>,
}

impl Plan {
    pub fn new(kinds: Vec<Kind>, suite: &Suite, fault_free: &Trace) -> Plan {
        let mut plan = Plan {
            candidates: Vec::new(),
            kinds: kinds.clone(),
            races: Vec::new(),
            waiters: BTreeSet::new(),
            untried_waiters: BTreeSet::new(),
            reactions: Reactions::default(),
            index: BTreeMap::new(),
            covered: BTreeSet::new(),
        };
        for requests in by_test(fault_free).values() {
            plan.add_test(&suite.calls(requests), suite);
        }
        for requests in suite.with_streams(fault_free) {
            let mut calls = suite.calls(&requests);
            calls.retain(|it| it.request.stream.is_some());
            plan.add_test(&calls, suite);
        }
        let mut distinct = BTreeSet::new();
        plan.races
            .retain(|it| distinct.insert((it.write.call_path, it.id)));
        // Spreads the faults over the cases. Those that combine stay together.
        for (key, &index) in &plan.index {
            let Candidate {
                kind, placements, ..
            } = &mut plan.candidates[index];
            let choice = if kind.properties().combines {
                *kind as u64
            } else {
                *key
            } % placements.len() as u64;
            placements.rotate_left(usize::try_from(choice).unwrap_or_default());
        }
        plan
    }

    fn add_test(&mut self, calls: &[Call<'_>], suite: &Suite) {
        let mut variants = Vec::new();
        // Races are reported whichever kinds are selected.
        let is_needed = |it: &Kind| {
            self.kinds.contains(it) || matches!(it, Kind::StaleRead | Kind::RareStaleness)
        };
        for call in calls {
            let applies = |it: &Kind| {
                it.applies_to_fixtures(call.request.is_from_test_code())
                    || !suite.is_in_fixture(call.request)
            };
            for kind in Kind::ALL.into_iter().filter(is_needed).filter(applies) {
                let of_kind = rules::variants(kind, call, suite);
                variants.extend(of_kind.into_iter().map(|it| (kind, it, call)));
            }
        }
        // Each stale answer is tried once at each call path, by a kind that gives an error if one can.
        let of_other_kinds = variants.iter().filter(|it| it.0 != Kind::RareStaleness);
        let mut planned: BTreeSet<u64> = of_other_kinds
            .filter_map(|it| Some(it.1.race.as_ref()?.id))
            .collect();
        for (kind, variant, call) in variants {
            self.races.extend(variant.race.clone());
            let is_repeat = variant
                .race
                .as_ref()
                .is_some_and(|it| !planned.insert(it.id));
            if kind != Kind::RareStaleness || !is_repeat {
                self.add((kind, kind), variant, None, call, suite);
            }
        }
    }

    /// Plans another fault at the call of a candidate. A failure under it is only a warning.
    pub fn add_rare_follow_up(
        &mut self,
        index: usize,
        kind: Kind,
        fault: TestFault,
    ) -> &mut Candidate {
        let first = self.candidates[index].clone();
        let placement = Placement {
            faults: vec![fault],
            is_exclusive: first.placements[0].is_exclusive,
        };
        self.candidates.push_mut(Candidate {
            kind,
            fault_kinds: vec![kind],
            placements: vec![placement],
            state: State::Waiting,
            is_rare: true,
            is_required: false,
            priority: first.priority + SECONDARY_PRIORITY,
            ..first
        })
    }

    /// `first` is the fault that has caused the call, if one has. The two are then combined faults.
    fn add(
        &mut self,
        (kind, fault_kind): (Kind, Kind),
        variant: Variant,
        first: Option<(Kind, &TestFault)>,
        call: &Call<'_>,
        suite: &Suite,
    ) {
        if !self.kinds.contains(&kind) {
            return;
        }
        let (request, (first_kind, first)) = (call.request, first.unzip());
        let is_in_fixture =
            suite.is_in_fixture(request) && variant.fault.effect != TestEffect::Expire;
        let fault = (
            kind,
            &variant.label,
            is_in_fixture,
            first.map(|it| std::mem::discriminant(&it.effect)),
        );
        let at_line = hash((fault, &call.site));
        let on_path = hash((at_line, shape(request)));
        let key = match kind {
            _ if is_in_fixture => hash((on_path, &request.stack)),
            // A hang takes long, and the line that opens a stream sets its deadline.
            _ if matches!(variant.fault.effect, TestEffect::StallStream { .. }) => {
                hash((fault, request.stack.first()))
            }
            // These take time, so other tests get them only if a timeout is swallowed.
            Kind::SlowCalls | Kind::HungCalls | Kind::Streams => on_path,
            _ if variant.fault.is_timed_outage() => on_path,
            _ => hash((
                on_path,
                &request.stack,
                suite.signature(&request.scope.test),
            )),
        };
        // One line can write twice, for different readers.
        let key = variant.race.as_ref().map_or(key, |it| hash((key, it.id)));
        let is_lasting_error =
            first.is_none() && fault_kind.properties().on_failure == OnFailure::Outage;
        let error = (is_lasting_error && !variant.fault.is_timed_outage())
            .then(|| ErrorAtPath::new(kind, &variant.fault, call, suite));
        let first_kind_except_outages =
            first_kind.filter(|it| it.properties().on_failure != OnFailure::Outage);
        let follow_up = first.map(|it| {
            hash((
                first_kind_except_outages,
                &it.operation,
                &variant.label,
                &call.site,
                shape(request),
                variant.race.as_ref().map(|it| &it.request.operation),
            ))
        });
        let placement = Placement {
            is_exclusive: request.scope.shared
                || request.scope.test.is_none()
                || outlasts_test(&variant.fault, call),
            faults: first.cloned().into_iter().chain([variant.fault]).collect(),
        };
        let index = *self.index.entry(key).or_insert(self.candidates.len());
        if let Some(known) = self.candidates.get_mut(index) {
            let is_new_test = known
                .placements
                .last()
                .is_some_and(|it| it.test() != placement.test());
            if is_new_test && known.state == State::Waiting {
                known.placements.push(placement);
            }
            return;
        }
        let tier = match kind {
            // Without a second region, it teaches little more than the refusal at the same line.
            Kind::RegionsDown if suite.spare_regions(request).is_empty() => 2,
            _ => u8::from(!kind.properties().is_targeted),
        };
        let can_share = is_lasting_error && suite.spare_regions(request).is_empty()
            || kind == Kind::RareStaleness && variant.race.is_some();
        let mut is_repeat = |place| u8::from(!self.covered.insert(hash((place, tier))));
        let repeats = is_repeat(at_line) + is_repeat(on_path);
        self.candidates.push(Candidate {
            kind,
            fault_kinds: first_kind.into_iter().chain([fault_kind]).collect(),
            site: call.site.clone(),
            placements: vec![placement],
            state: State::Waiting,
            misses: 0,
            swallowed: 0,
            runs_alone: false,
            shares_test: (!can_share).then_some(false),
            is_rare: variant.is_rare,
            priority: repeats
                + SECONDARY_PRIORITY * u8::from(variant.is_secondary || is_in_fixture)
                + u8::from(variant.is_rare)
                + tier,
            path: hash((
                on_path,
                shapes(call.same_call()),
                suite.spare_regions(request),
            )),
            client: request.client.clone(),
            race: variant.race,
            tested_races: BTreeSet::new(),
            is_required: !variant.is_rare,
            error,
            is_first_error: false,
            follow_up,
        });
    }

    /// Plans what the run of a first fault has made possible. `trigger` is its request in `trace`.
    pub fn add_follow_ups(
        &mut self,
        (kind, first): (Kind, &TestFault),
        trigger: usize,
        trace: &Trace,
        suite: &Suite,
    ) {
        let trigger = &trace.requests[trigger];
        if suite.is_in_fixture(trigger) || first.is_timed_outage() {
            return;
        }
        let in_test = trace
            .requests
            .iter()
            .filter(|it| it.scope.test == first.test);
        let requests: Vec<&TracedRequest> = in_test.collect();
        let calls = suite.calls(&requests);
        let mut calls = calls
            .iter()
            .skip_while(|it| it.request.index != trigger.index);
        let Some(call) = calls.next() else { return };
        if let Some(long) = long_outage(first, call, suite).filter(|_| kind == Kind::RegionsDown) {
            self.add((kind, kind), long, None, call, suite);
        }
        let has_gone_on = call.later().next().is_some();
        match &first.effect {
            TestEffect::Outage { .. } if has_gone_on => {
                let brief = Variant::new(&first.region, outage(UNAVAILABLE, true, call));
                self.add((Kind::Recovery, kind), brief, None, call, suite);
            }
            TestEffect::Disconnect if has_gone_on && trigger.client.can_time_out => {
                let silence = Variant::new(
                    &format!("{} silent", first.region),
                    call.fault(TestEffect::Silence),
                );
                return self.add((kind, kind), silence, None, call, suite);
            }
            TestEffect::Disconnect | TestEffect::Silence => return,
            TestEffect::Refuse { code, .. } if code == THROTTLED && is_retried(call) => {
                let endless = Variant::new("retries", outage(THROTTLED, false, call));
                self.add((Kind::CombinedFaults, kind), endless, None, call, suite);
            }
            TestEffect::Lose => {
                if let Some(delay) = rules::lag::delay_beyond_rotation(call) {
                    let lose = Variant::new("late retry", first.clone()).rare_if(true);
                    self.add(
                        (Kind::CombinedFaults, kind),
                        lose,
                        Some((Kind::SlowCalls, &delay)),
                        call,
                        suite,
                    );
                }
                for stale in rules::staleness::stale_reads(call, suite) {
                    self.add(
                        (Kind::CombinedFaults, Kind::StaleRead),
                        stale,
                        Some((kind, first)),
                        call,
                        suite,
                    );
                }
            }
            _ => {}
        }
        for new in calls.filter(|it| {
            it.request.shares_faults_with(trigger) && !suite.has_seen(it) && !is_resumed_retry(it)
        }) {
            for second in SECOND_KINDS {
                // The first variant is enough here.
                if let Some(mut variant) = rules::variants(second, new, suite).into_iter().next() {
                    variant.label = format!("{} {}", second.name(), variant.fault.region);
                    self.add(
                        (Kind::CombinedFaults, second),
                        variant,
                        Some((kind, first)),
                        new,
                        suite,
                    );
                }
            }
        }
    }

    /// Takes out the waiting errors whose reaction is already known.
    pub fn merge_errors(&mut self) {
        let survived = self
            .candidates
            .iter()
            .filter(|it| it.state == State::Survived);
        let follow_ups: BTreeSet<u64> = survived.filter_map(|it| it.follow_up).collect();
        for candidate in self
            .candidates
            .iter_mut()
            .filter(|it| it.state == State::Waiting)
        {
            candidate.is_first_error = candidate
                .error
                .is_some_and(|it| !self.reactions.has_path_of(it));
            if candidate.error.is_some_and(|it| self.reactions.imply(it))
                || candidate
                    .follow_up
                    .is_some_and(|it| follow_ups.contains(&it))
            {
                candidate.state = State::Merged;
            }
        }
    }

    /// A client has retried through a lasting refusal, so one run of a test can try many of them.
    pub fn share_tests_of_client(&mut self, index: usize) {
        let client = self.candidates[index].client.clone();
        for it in self.candidates.iter_mut().filter(|it| it.client == client) {
            it.shares_test.get_or_insert(true);
        }
    }

    /// A path has passed an error on unchanged, has only retried, or waits for longer than the hunt. It
    /// does so in other tests too.
    pub fn drop_same_path(&mut self, index: usize) {
        let path = self.candidates[index].path;
        for it in self
            .candidates
            .iter_mut()
            .filter(|it| it.path == path && it.state == State::Waiting)
        {
            it.state = State::Dropped;
        }
    }
}

impl Candidate {
    /// Leaves the fault to the other tests that reach the site. Returns false if there is none.
    pub fn avoid(&mut self, test: &TestId) -> bool {
        let has_other_test = self.placements.iter().any(|it| it.test() != test);
        if has_other_test {
            self.placements.retain(|it| it.test() != test);
        }
        has_other_test
    }
}

/// Whether a fault can break the later tests of its run.
fn outlasts_test(fault: &TestFault, call: &Call<'_>) -> bool {
    let changes_key = match &fault.effect {
        TestEffect::Operator(OperatorAction::AwaitExpiry)
        | TestEffect::Expire
        | TestEffect::StallStream { .. } => return true,
        TestEffect::Operator(_) => true,
        TestEffect::Fault(it) => matches!(it.0.effect, Some(Effect::ExpireMaterial(()))),
        TestEffect::OtherClient { operation, .. } => operation == Operation::DisableKey.name(),
        _ => false,
    };
    changes_key && !creates_key(call)
}

/// Whether the key of a call belongs to its test alone.
fn creates_key(call: &Call<'_>) -> bool {
    let mut own = call.earlier.iter().filter(|it| !it.scope.shared);
    own.any(|it| it.kms_operation() == Some(Operation::CreateKey) && it.key == call.request.key)
}

/// Whether a call only looks new, because its stack has lost frames since the first attempt.
fn is_resumed_retry(call: &Call<'_>) -> bool {
    let request = call.request;
    call.earlier
        .iter()
        .any(|it| request.repeats(it) && request.stack != it.stack)
}

/// Whether the application itself repeats a request.
fn is_retried(call: &Call<'_>) -> bool {
    let request = call.request;
    call.later()
        .next()
        .is_some_and(|it| it.operation == request.operation && it.region == request.region)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::describe::sentence;
    use crate::fixture::trace;

    fn plan(only: &[Kind], fault_free: &str) -> (Plan, Suite) {
        let (fault_free, kinds) = (trace(fault_free), Kind::selected(only));
        let suite = Suite::of(&fault_free);
        (Plan::new(kinds, &suite, &fault_free), suite)
    }

    fn planned(plan: &Plan) -> Vec<String> {
        let line = |it: &Candidate| format!("{}: {}", it.site, sentence(&it.placements[0].faults));
        plan.candidates.iter().map(line).collect()
    }

    #[test]
    fn a_path_is_tried_once_for_each_test_function() {
        let (plan, _) = plan(
            &[Kind::RefusedCalls],
            "a[1] us Encrypt app:1; a[1] us Encrypt app:1; a[2] us Encrypt app:1; b us Encrypt app:1",
        );
        let tests = plan.candidates.iter().map(|it| it.placements.len());
        assert_eq!(tests.collect::<Vec<_>>(), [2, 1]);
    }

    #[test]
    fn the_callers_of_a_generic_helper_are_the_sites() {
        let fault_free =
            "a us Encrypt retry:9<app:1; a us Decrypt retry:9<app:2; a us Decrypt retry:9<app:3";
        let (plan, _) = plan(&[Kind::RefusedCalls], fault_free);
        let sites = plan.candidates.iter().map(|it| it.site.to_string());
        let expected = ["Encrypt at app:1", "Decrypt at app:2", "Decrypt at app:3"];
        assert_eq!(sites.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn a_test_s_own_calls_are_targets_only_without_application_code() {
        let fault_free = "a us CreateAlias test:1; a us Encrypt app:1; b us Decrypt test:2";
        let expected = [
            "Encrypt at app:1: Encrypt in us-test-1 is throttled once",
            "Decrypt at test:2: Decrypt in us-test-1 is throttled once",
        ];
        assert_eq!(
            planned(&plan(&[Kind::RefusedCalls], fault_free).0),
            expected
        );
    }

    #[test]
    fn a_health_check_in_the_second_region_hides_no_outage() {
        let (both, _) = plan(
            &[Kind::RegionsDown],
            "a eu DescribeKey app:1; a us Encrypt app:2 replicated",
        );
        let expected = [
            "DescribeKey at app:1: eu-test-1 goes down at DescribeKey",
            "DescribeKey at app:1: eu-test-1 closes every connection, starting at DescribeKey",
            "Encrypt at app:2: us-test-1 goes down at Encrypt",
            "Encrypt at app:2: us-test-1 closes every connection, starting at Encrypt",
        ];
        assert_eq!(planned(&both), expected);
        assert!(
            plan(&[Kind::RegionsDown], "a us Encrypt app:2")
                .0
                .candidates
                .is_empty()
        );
    }

    #[test]
    fn a_write_is_seen_late_only_where_the_application_reads_it() {
        let fault_free = "a us CreateAlias app:1; a us Encrypt test:1; b us CreateAlias app:1; b us Encrypt app:2";
        let (plan, _) = plan(&[Kind::StaleRead], fault_free);
        let [only] = &plan.candidates[..] else {
            panic!("{:?}", planned(&plan))
        };
        assert_eq!(only.placements[0].test().as_deref(), Some("b"));
    }

    #[test]
    fn a_failover_gets_second_faults_and_an_outage_that_ends() {
        let (mut plan, suite) = plan(
            &[Kind::Recovery, Kind::CombinedFaults],
            "a us Encrypt app:1 replicated",
        );
        let outage = plan.candidates[0].placements[0].faults[0].clone();
        plan.candidates.clear();
        plan.index.clear();
        let run = trace("a us Encrypt app:1 refused; a eu Encrypt app:1");
        plan.add_follow_ups((Kind::RegionsDown, &outage), 0, &run, &suite);
        let expected = [
            "us-test-1 goes down at Encrypt and then recovers",
            "us-test-1 goes down at Encrypt, and Encrypt in eu-test-1 is throttled for longer than the SDK retries",
            "us-test-1 goes down at Encrypt, and Encrypt in eu-test-1 is throttled once",
        ];
        assert_eq!(
            planned(&plan),
            expected.map(|it| format!("Encrypt at app:1: {it}"))
        );
    }
}
