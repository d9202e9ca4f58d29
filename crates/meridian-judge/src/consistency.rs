//! The management calls of one region are linearizable for each key.
//!
//! Three properties of a key count: its description, whether it was last enabled or disabled, and
//! whether its deletion is scheduled. Other regions and time can hide these, but not change them. A
//! read from an older view may take effect as early as that view was the newest.
//!
//! The requests that apply a seed file are not in the history. So the model takes a seeded key's
//! properties from its region, until a client first writes to it there.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{KeyRef, Operation};

use crate::history::{HistoryEvent, Invoked, Returned};
use crate::key_model::{Action, Descriptions, KeyModel};
use crate::key_snapshot::KeySnapshot;
use crate::linearizable::{Ends, Interval, first_unexplained};
use crate::verdict::{CheckResult, Objection, Promise, PromiseContext};

/// Calls of each key in each region.
#[derive(Clone, Default)]
pub struct Consistency {
    /// The moments at which calls began that have not ended.
    open: BTreeMap<u64, u64>,
    calls: BTreeMap<(usize, KeyRef), Vec<Interval<Action>>>,
    alive: BTreeSet<(usize, KeyRef)>,
    /// The keys that were restored, or that a client has created or written to.
    past_seeding: BTreeSet<(usize, KeyRef)>,
    moment: u64,
    now_ms: i64,
    /// For each time at which an interval ended, the first such moment.
    times: Vec<(i64, u64)>,
    /// Whether there are calls that were not checked yet.
    has_unchecked: bool,
}

const UNKNOWN: Ends = Ends::Unknown {
    shown_until: u64::MAX,
};

impl Promise for Consistency {
    fn name(&self) -> &'static str {
        "linearizable per key"
    }

    fn see(
        &mut self,
        seen: &HistoryEvent,
        _: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        self.moment += 1;
        self.now_ms = context.now_ms;
        if let HistoryEvent::Invoke(call) = seen
            && let Some(key) = call.key.filter(|_| call.operation.is_write())
        {
            let regions = call.to.into_iter().chain([call.region]);
            self.past_seeding.extend(regions.map(|it| (it, key)));
        }
        match seen {
            HistoryEvent::Invoke(call) if matters(call.operation) => {
                let begins = call.as_of_ms.map(|ms| self.moment_at(ms));
                let begins = begins.unwrap_or(self.moment);
                self.open.insert(call.call, begins);
            }
            HistoryEvent::Ok(returned) => {
                self.ended(
                    returned.call,
                    Some(returned),
                    Ends::At(self.moment),
                    context,
                );
            }
            HistoryEvent::Fail { call, .. } => {
                self.open.remove(call);
            }
            HistoryEvent::Unknown { call, .. } => {
                self.ended(*call, None, UNKNOWN, context);
            }
            HistoryEvent::Saw { region, key, .. } => {
                self.saw(*region, key, context);
            }
            HistoryEvent::Gone { region, key, .. } => {
                self.alive.remove(&(*region, *key));
                self.begin((*region, *key), Action::begin_enabled(""));
            }
            HistoryEvent::Healed { .. } => return self.judge(context),
            HistoryEvent::Reset { .. } if self.has_unchecked => return self.judge(context),
            _ => {}
        }
        Ok(())
    }

    fn restored(&mut self, seen: &HistoryEvent, _: &mut PromiseContext<'_>) {
        let HistoryEvent::Saw { region, key, .. } = seen else {
            return;
        };
        let place = (*region, key.key);
        self.moment += 1;
        self.alive.insert(place);
        self.past_seeding.insert(place);
        self.begin(place, Action::begin_as(key));
    }
}

impl Consistency {
    fn record(&mut self, place: (usize, KeyRef), interval: Interval<Action>) {
        if self.times.last().is_none_or(|(ms, _)| *ms < self.now_ms) {
            self.times.push((self.now_ms, self.moment));
        }
        self.calls.entry(place).or_default().push(interval);
    }

    /// A moment that follows exactly the intervals that ended before this time.
    fn moment_at(&self, ms: i64) -> u64 {
        let index = self.times.partition_point(|(at_ms, _)| *at_ms < ms);
        self.times
            .get(index)
            .map_or(self.moment, |(_, moment)| *moment)
    }

    fn saw(&mut self, region: usize, key: &KeySnapshot, context: &PromiseContext<'_>) {
        let place = (region, key.key);
        let is_new = self.alive.insert(place);
        let mut open = context.open.values();
        if is_new && open.any(|it| it.operation == Operation::CreateKey && it.region == region) {
            self.past_seeding.insert(place);
        }
        if !self.past_seeding.contains(&place) {
            self.begin(place, Action::begin_as(key));
        } else if is_new {
            self.begin(place, Action::begin_enabled(&key.description));
        }
    }

    fn begin(&mut self, place: (usize, KeyRef), action: Action) {
        self.record(
            place,
            Interval {
                action,
                begins: self.moment,
                ends: Ends::At(self.moment),
            },
        );
    }

    fn ended(
        &mut self,
        call: u64,
        returned: Option<&Returned>,
        ends: Ends,
        context: &PromiseContext<'_>,
    ) {
        let begins = self.open.remove(&call);
        let Some((begins, call)) = begins.zip(context.open.get(&call)) else {
            return;
        };
        let Some((key, action)) = call.key.zip(action(call, returned)) else {
            return;
        };
        self.has_unchecked = true;
        self.record(
            (call.region, key),
            Interval {
                action,
                begins,
                ends,
            },
        );
    }

    fn judge(&mut self, context: &mut PromiseContext<'_>) -> CheckResult {
        while let Some(call) = self.open.keys().next().copied() {
            self.ended(call, None, UNKNOWN, context);
        }
        self.has_unchecked = false;
        for ((region, key), calls) in &self.calls {
            context.checked("linearizable per key");
            let descriptions = Descriptions::of(calls);
            let steps = calls.iter().enumerate();
            let steps = steps.filter_map(|(index, call)| Some((index, descriptions.step(call)?)));
            let (places, steps): (Vec<usize>, Vec<_>) = steps.unzip();
            if let Some(index) = first_unexplained(&KeyModel, descriptions.initial(), &steps) {
                let what = format!(
                    "no sequential order of requests explains {:?} on key {key} in {}",
                    calls[places[index]].action,
                    context.name(*region)
                );
                return Err(Objection::from(what).about(*key, [*region]));
            }
        }
        Ok(())
    }
}

/// Whether the answer of an operation depends on these properties.
fn matters(operation: Operation) -> bool {
    matches!(
        operation,
        Operation::DescribeKey
            | Operation::UpdateKeyDescription
            | Operation::EnableKey
            | Operation::DisableKey
            | Operation::ScheduleKeyDeletion
            | Operation::CancelKeyDeletion
            | Operation::ImportKeyMaterial
    )
}

/// What a call did to its key, if anything.
fn action(call: &Invoked, returned: Option<&Returned>) -> Option<Action> {
    Some(match call.operation {
        Operation::DescribeKey => {
            let returned = returned?;
            Action::Describe {
                description: returned.description.clone().unwrap_or_default(),
                state: returned.state.clone()?,
            }
        }
        Operation::UpdateKeyDescription => {
            Action::UpdateDescription(call.description.clone().unwrap_or_default())
        }
        Operation::EnableKey => Action::Enable,
        Operation::DisableKey => Action::Disable,
        Operation::ScheduleKeyDeletion => Action::Schedule,
        Operation::CancelKeyDeletion => Action::Cancel,
        Operation::ImportKeyMaterial => Action::Import,
        _ => return None,
    })
}
