//! What the judge says.

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_kms::{KeyRef, Operation, RegionName};
use serde::Serialize;

use crate::causes::Cause;
use crate::disturbances::Disturbances;
use crate::durations::Durations;
use crate::history::{HistoryEvent, Invoked};
use crate::key_snapshot::KeySnapshot;

/// The result of judging a history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Verdict {
    /// The first broken promise.
    pub violation: Option<Violation>,
    /// How often each promise was checked.
    pub checked: CheckCounts,
    /// How long things took.
    pub timings: Timings,
}

/// A promise that was broken, and by what.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Violation {
    pub promise: &'static str,
    /// What happened, in words.
    pub what: String,
    /// When, in milliseconds since the history began.
    pub at_ms: i64,
    /// The key that it is about, if it is about one.
    pub key: Option<KeyRef>,
    /// What led to it, in order. The last one broke the promise. Empty if the history was not kept.
    pub causes: Vec<Cause>,
}

/// How often each promise was really tested. Zero is not a pass.
pub type CheckCounts = BTreeMap<&'static str, u64>;

/// How long things took, over one history or many.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Timings {
    /// From the first region that encrypts under a new material to the last.
    pub mixed_window: Durations,
    /// The same from the first region to each other one, as `FIRST → OTHER`.
    pub mixed_window_by_pair: BTreeMap<String, Durations>,
    /// From a change at the author of a key set to the last member that has it.
    pub convergence: Durations,
    /// The same for changes that had not arrived when the last fault ended, counted from there.
    pub convergence_after_healing: Durations,
}

impl Timings {
    /// Adds those of another history.
    pub fn add(&mut self, other: &Timings) {
        self.mixed_window.add(&other.mixed_window);
        for (pair, durations) in &other.mixed_window_by_pair {
            let sum = self.mixed_window_by_pair.entry(pair.clone()).or_default();
            sum.add(durations);
        }
        self.convergence.add(&other.convergence);
        self.convergence_after_healing
            .add(&other.convergence_after_healing);
    }
}

/// Calls by their IDs. Boxed, because each call that ends moves those after it.
pub(crate) type OpenCalls = BTreeMap<u64, Box<Invoked>>;

/// What a promise reads and reports while it checks an event.
pub(crate) struct PromiseContext<'a> {
    pub(crate) checked: &'a mut CheckCounts,
    pub(crate) timings: &'a mut Timings,
    pub(crate) regions: &'a [RegionName],
    /// The faults that are active.
    pub(crate) disturbances: &'a Disturbances,
    /// Calls that have not ended, and the one that ends now.
    pub(crate) open: &'a OpenCalls,
    /// Every key as it was last seen in each region.
    pub(crate) keys: &'a BTreeMap<(KeyRef, usize), Arc<KeySnapshot>>,
    /// The time of what is seen, in virtual milliseconds.
    pub(crate) now_ms: i64,
}

impl<'a> PromiseContext<'a> {
    /// A promise was looked at.
    pub(crate) fn checked(&mut self, promise: &'static str) {
        *self.checked.entry(promise).or_default() += 1;
    }

    /// A call that has not ended before, if it is one of these operations.
    pub(crate) fn call(&self, call: u64, operations: &[Operation]) -> Option<&'a Invoked> {
        let call = self.open.get(&call).map(Box::as_ref);
        call.filter(|it| operations.contains(&it.operation))
    }

    pub(crate) fn name(&self, region: usize) -> &RegionName {
        &self.regions[region]
    }

    pub(crate) fn place(&self, name: &RegionName) -> Option<usize> {
        self.regions.iter().position(|it| it == name)
    }
}

/// What broke a promise.
#[derive(Debug)]
pub(crate) struct Objection {
    pub(crate) what: String,
    /// The key that it is about, where what was seen does not say so.
    pub(crate) key: Option<KeyRef>,
    /// The regions that it is about, where what was seen does not say so.
    pub(crate) regions: Vec<usize>,
}

impl Objection {
    /// The same, about a key in some regions.
    pub(crate) fn about(self, key: KeyRef, regions: impl IntoIterator<Item = usize>) -> Objection {
        Objection {
            key: Some(key),
            regions: regions.into_iter().collect(),
            ..self
        }
    }
}

impl From<String> for Objection {
    fn from(what: String) -> Objection {
        Objection {
            what,
            key: None,
            regions: Vec::new(),
        }
    }
}

/// Whether a promise was kept; if not, what broke it.
pub(crate) type CheckResult = Result<(), Objection>;

pub(crate) trait Promise: Copied {
    /// Its number and name.
    fn name(&self) -> &'static str;

    /// Takes the next event. `last` is the snapshot before it of the same key in the same region.
    fn see(
        &mut self,
        seen: &HistoryEvent,
        last: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult;

    /// Takes a `Saw` event for a key that a region starts with. How the key got into this state is
    /// not in the history, so it is not checked.
    fn restored(&mut self, seen: &HistoryEvent, context: &mut PromiseContext<'_>) {
        let _ = self.see(seen, None, context);
    }

    /// A region has come back in an earlier state, so what is remembered of it counts no more.
    /// Whether the promise holds all the same; one about what clients have been told cannot.
    fn outlives_put_back(&mut self, _region: usize) -> bool {
        false
    }
}

/// Gives every promise that is `Clone` a copy of itself behind the trait.
pub(crate) trait Copied {
    fn copied(&self) -> Box<dyn Promise>;
}

impl<P: Promise + Clone + 'static> Copied for P {
    fn copied(&self) -> Box<dyn Promise> {
        Box::new(self.clone())
    }
}

impl Clone for Box<dyn Promise> {
    fn clone(&self) -> Box<dyn Promise> {
        (**self).copied()
    }
}
