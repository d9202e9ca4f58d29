//! `Judge` gives each event of a history to every promise.

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_chaos::Fault;
use meridian_kms::Fact;
use meridian_kms::{KeyRef, Region, RegionName};

use crate::acknowledged::Acknowledged;
use crate::ambiguous_replica::AmbiguousReplica;
use crate::bounded_time::BoundedTime;
use crate::bytes_stay_home::BytesStayHome;
use crate::causes::Causes;
use crate::consistency::Consistency;
use crate::convergence::Convergence;
use crate::decryptable::Decryptable;
use crate::disturbances::Disturbances;
use crate::freshness::Freshness;
use crate::history::{HistoryEvent, Returned};
use crate::import_before_rotate::ImportBeforeRotate;
use crate::independence::Independence;
use crate::key_snapshot::KeySnapshot;
use crate::key_states::KeyStates;
use crate::materials::Materials;
use crate::mixed_window::MixedWindow;
use crate::never_backwards::NeverBackwards;
use crate::one_id::OneId;
use crate::one_primary::OnePrimary;
use crate::reused_ids::ReusedIds;
use crate::sessions::Sessions;
use crate::verdict::{
    CheckCounts, Objection, OpenCalls, Promise, PromiseContext, Timings, Verdict, Violation,
};

/// The promise that only the simulator and the recorder can check: nodes of one region compute the
/// same state from the same log.
pub const ONE_STATE_PER_INDEX: &str = "one state per index";

/// Judges one history while it is made. Where a history can go on in several ways, each of them gets
/// a clone.
#[derive(Clone)]
pub struct Judge {
    regions: Vec<RegionName>,
    promises: Vec<Box<dyn Promise>>,
    open: OpenCalls,
    keys: BTreeMap<(KeyRef, usize), Arc<KeySnapshot>>,
    disturbances: Disturbances,
    reused_ids: ReusedIds,
    verdict: Verdict,
    /// The regions that the violation names.
    violated: Vec<usize>,
    now_ms: i64,
    /// How many of the next events describe a restored state.
    restoring: usize,
    /// All events so far, if the history is to be kept.
    kept: Option<Vec<HistoryEvent>>,
}

impl Judge {
    /// A judge of these regions.
    pub fn new(regions: Vec<RegionName>) -> Judge {
        let promises = all_promises();
        // A promise that was never checked is not kept: it shows as zero.
        let checked = promises.iter().map(|it| (it.name(), 0)).collect();
        Judge {
            regions,
            promises,
            open: BTreeMap::new(),
            keys: BTreeMap::new(),
            disturbances: Disturbances::default(),
            reused_ids: ReusedIds::default(),
            verdict: Verdict {
                violation: None,
                checked,
                timings: Timings::default(),
            },
            violated: Vec::new(),
            now_ms: 0,
            restoring: 0,
            kept: None,
        }
    }

    /// The names of all promises.
    pub fn promises() -> Vec<&'static str> {
        let mut names: Vec<&str> = Judge::new(Vec::new()).verdict.checked.into_keys().collect();
        names.extend(crate::guarantees::OUTSIDE_HISTORY);
        names
    }

    /// Checks only these promises.
    pub fn look_only_at(&mut self, names: &[String]) {
        let wanted = |name: &str| names.iter().any(|it| it == name);
        self.promises.retain(|it| wanted(it.name()));
        self.verdict.checked.retain(|name, _| wanted(name));
    }

    pub fn keep_history(&mut self) {
        self.kept = Some(Vec::new());
    }

    /// Whether a call has begun and not ended.
    pub fn is_open(&self, call: u64) -> bool {
        self.open.contains_key(&call)
    }

    pub fn keeps_history(&self) -> bool {
        self.kept.is_some()
    }

    /// Has a promise been broken?
    pub fn has_objected(&self) -> bool {
        self.verdict.violation.is_some()
    }

    /// The first broken promise so far.
    pub fn violation(&self) -> Option<&Violation> {
        self.verdict.violation.as_ref()
    }

    /// The verdict, and the history if it was kept.
    pub fn close(mut self) -> (Verdict, Vec<HistoryEvent>) {
        let seen = self.kept.take().unwrap_or_default();
        (self.verdict, seen)
    }

    /// Takes the next event. After a violation nothing more is checked, because it may only follow
    /// from the first.
    pub fn see(&mut self, seen: &HistoryEvent) {
        if self.has_objected() {
            return;
        }
        if let Some(kept) = &mut self.kept {
            kept.push(seen.clone());
        }
        if let HistoryEvent::Outcome { .. }
        | HistoryEvent::OtherRequest { .. }
        | HistoryEvent::Waited { .. }
        | HistoryEvent::RunEnded { .. } = seen
        {
            // No guarantee depends on them.
            return;
        }
        self.now_ms = seen.at_ms().unwrap_or(self.now_ms);
        if self.restoring > 0
            && let HistoryEvent::Saw { region, key, .. } = seen
        {
            self.restoring -= 1;
            self.keys.insert((key.key, *region), key.clone());
            return self.restore(seen);
        }
        self.restoring = 0;
        self.disturbances.see(seen);
        if self.reused_ids.hides(seen, &mut self.keys, &mut self.open) {
            return;
        }
        if let HistoryEvent::PutBack { region, .. } = seen {
            self.promises.retain_mut(|it| it.outlives_put_back(*region));
            self.keys.retain(|(_, it), _| it != region);
        }
        let last = match seen {
            HistoryEvent::Saw { region, key, .. } => self.keys.get(&(key.key, *region)),
            HistoryEvent::Gone { region, key, .. } => self.keys.get(&(*key, *region)),
            _ => None,
        };
        let mut context = PromiseContext {
            checked: &mut self.verdict.checked,
            timings: &mut self.verdict.timings,
            regions: &self.regions,
            disturbances: &self.disturbances,
            open: &self.open,
            keys: &self.keys,
            now_ms: self.now_ms,
        };
        let mut broken = None;
        for promise in &mut self.promises {
            if let Err(objection) = promise.see(seen, last.map(Arc::as_ref), &mut context) {
                broken = Some((promise.name(), objection));
                break;
            }
        }
        if let Some((promise, objection)) = broken {
            return self.broken(promise, objection);
        }
        match seen {
            HistoryEvent::Invoke(call) => {
                self.open.insert(call.call, Box::new(call.clone()));
            }
            HistoryEvent::Ok(Returned { call, .. })
            | HistoryEvent::Fail { call, .. }
            | HistoryEvent::Unknown { call, .. } => {
                self.open.remove(call);
            }
            HistoryEvent::Saw { region, key, .. } => {
                self.keys.insert((key.key, *region), key.clone());
            }
            HistoryEvent::Gone { region, key, .. } => {
                self.keys.remove(&(*key, *region));
            }
            HistoryEvent::RegionAdded { name, .. } if !self.regions.contains(name) => {
                self.regions.push(name.clone());
            }
            HistoryEvent::Reset { .. } => self.reset(),
            HistoryEvent::Restored { keys, .. } => self.restoring = *keys,
            _ => {}
        }
    }

    /// Forgets everything but the regions, the counts and the timings.
    fn reset(&mut self) {
        self.promises = all_promises();
        // `look_only_at` has removed the counts of the promises that are left out.
        let checked = &self.verdict.checked;
        self.promises.retain(|it| checked.contains_key(it.name()));
        self.open.clear();
        self.keys.clear();
        self.disturbances = Disturbances::default();
        self.reused_ids = ReusedIds::default();
    }

    /// Shows every promise a key that a region starts with. This does not count as a check.
    fn restore(&mut self, seen: &HistoryEvent) {
        let mut context = PromiseContext {
            checked: &mut CheckCounts::new(),
            timings: &mut Timings::default(),
            regions: &self.regions,
            disturbances: &self.disturbances,
            open: &self.open,
            keys: &self.keys,
            now_ms: self.now_ms,
        };
        for promise in &mut self.promises {
            promise.restored(seen, &mut context);
        }
    }

    /// Reports a violation that the caller has found.
    pub fn object(&mut self, promise: &'static str, what: String) {
        let mut objection = Objection::from(what);
        objection.regions.extend(0..self.regions.len());
        self.broken(promise, objection);
    }

    fn broken(&mut self, promise: &'static str, objection: Objection) {
        if self.has_objected() {
            return;
        }
        self.verdict.violation = Some(Violation {
            promise,
            what: objection.what,
            at_ms: self.now_ms,
            key: objection.key,
            causes: Vec::new(),
        });
        self.violated = objection.regions;
        if let Some(kept) = self.kept.take() {
            self.find_causes(&kept);
            self.kept = Some(kept);
        }
    }

    /// Finds what led to the violation among the events before it.
    pub(crate) fn find_causes(&mut self, past: &[HistoryEvent]) {
        if let Some(violation) = &mut self.verdict.violation {
            let causes = Causes::new(&self.regions, past);
            (violation.key, violation.causes) = causes.of_last(violation.key, &self.violated);
        }
    }

    /// Takes in every key that a commit has changed.
    pub fn observe(&mut self, now_ms: i64, region: usize, before: &Region, after: &Region) {
        for seen in HistoryEvent::of_commit(now_ms, region, before, after) {
            self.see(&seen);
        }
    }

    /// Takes in a fact that came from another region. `canary` says that bytes of an imported
    /// material are in it.
    pub fn told(&mut self, at_ms: i64, from: usize, to: usize, fact: &Fact, canary: bool) {
        self.see(&HistoryEvent::of_fact(at_ms, from, to, fact, canary));
    }

    /// A fault begins. Its details are for readers of the history only.
    pub fn fault_began(&mut self, at_ms: i64, fault: &Fault) {
        let details = self.kept.as_ref().map(|_| fault.details());
        let details = details.unwrap_or_default();
        self.see(&HistoryEvent::fault_began(
            at_ms,
            fault,
            details,
            &self.regions,
        ));
    }

    /// A region has come back in an earlier state, which is this one.
    pub fn put_back(&mut self, at_ms: i64, region: usize, state: &Region) {
        self.see(&HistoryEvent::PutBack { at_ms, region });
        self.observe(at_ms, region, &Region::new(state.name().clone()), state);
    }

    /// A node starts again.
    pub fn restarted(&mut self, region: usize, node: usize) {
        self.see(&HistoryEvent::Restarted { region, node });
    }
}

fn all_promises() -> Vec<Box<dyn Promise>> {
    vec![
        Box::new(OnePrimary::default()),
        Box::new(Acknowledged::default()),
        Box::new(NeverBackwards::default()),
        Box::new(ImportBeforeRotate::default()),
        Box::new(Decryptable::default()),
        Box::new(BytesStayHome::default()),
        Box::new(MixedWindow::default()),
        Box::new(BoundedTime::default()),
        Box::new(AmbiguousReplica::default()),
        Box::new(Convergence),
        Box::new(Independence::default()),
        Box::new(Materials::default()),
        Box::new(OneId::default()),
        Box::new(KeyStates),
        Box::new(Sessions::default()),
        Box::new(Freshness::default()),
        Box::new(Consistency::default()),
    ]
}
