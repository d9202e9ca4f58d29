//! The calls that an application makes when nothing goes wrong.

use std::collections::{BTreeMap, BTreeSet};

use meridian_judge::History;
use meridian_judge::call::BYSTANDER;
use meridian_judge::history::HistoryEvent;
use meridian_kms::{KeyRef, Operation, RegionName};
use meridian_scenario::NthCall;

/// One of the calls.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeenCall {
    pub region: RegionName,
    pub operation: Operation,
    /// Which call of the operation it is in its region, counted from 1.
    pub number: usize,
    pub key: Option<KeyRef>,
    /// The other region that it names.
    pub to: Option<RegionName>,
}

/// All of them, and what is known of their keys.
pub struct Calls {
    /// In the order in which they came.
    pub all: Vec<SeenCall>,
    /// The keys that have encrypted under a material which can be rotated.
    pub symmetric: BTreeSet<KeyRef>,
    /// The keys with imported material.
    pub imported: BTreeSet<KeyRef>,
    /// The regions that have a key, its primary region first.
    pub regions: BTreeMap<KeyRef, Vec<RegionName>>,
}

impl SeenCall {
    /// Names the call to those who wait for it.
    pub fn name(&self) -> NthCall {
        NthCall {
            region: Some(self.region.clone()),
            operation: self.operation,
            number: self.number,
        }
    }
}

impl Calls {
    /// Reads them out of the history of a run without faults.
    pub fn of(history: &History) -> Calls {
        let mut calls = Calls {
            all: Vec::new(),
            symmetric: BTreeSet::new(),
            imported: BTreeSet::new(),
            regions: BTreeMap::new(),
        };
        let (mut numbers, mut invocations) = (BTreeMap::new(), BTreeSet::new());
        let mut keys = BTreeMap::new();
        for seen in &history.seen {
            match seen {
                HistoryEvent::Invoke(call) => {
                    keys.extend(call.key.map(|key| (call.call, key)));
                    let invocation = call.invocation.as_deref();
                    let is_retry = invocation.is_some_and(|id| !invocations.insert(id));
                    if is_retry || invocation == Some(BYSTANDER) {
                        continue;
                    }
                    let number = numbers.entry((call.region, call.operation)).or_insert(0);
                    *number += 1;
                    calls.all.push(SeenCall {
                        region: history.regions[call.region].clone(),
                        operation: call.operation,
                        number: *number,
                        key: call.key,
                        to: call.to.map(|to| history.regions[to].clone()),
                    });
                }
                HistoryEvent::Ok(returned) if returned.material.is_some() => {
                    calls.symmetric.extend(keys.get(&returned.call));
                }
                HistoryEvent::Saw { region, key, .. } => {
                    let regions = calls.regions.entry(key.key).or_default();
                    let region = &history.regions[*region];
                    if !regions.contains(region) {
                        regions.push(region.clone());
                    }
                    if key.external {
                        calls.imported.insert(key.key);
                    }
                }
                _ => {}
            }
        }
        calls
    }

    /// Another region that has the key of this call, where the application never uses it: it can
    /// only be there for the day on which this region fails.
    pub fn spare(&self, call: &SeenCall) -> Option<&RegionName> {
        let key = call.key.filter(|_| call.operation.is_use())?;
        let uses = |region: &&RegionName| {
            let mut uses = self.all.iter().filter(|it| it.operation.is_use());
            uses.any(|it| it.key == Some(key) && it.region == **region)
        };
        let mut others = self.regions.get(&key)?.iter();
        others.find(|region| **region != call.region && !uses(region))
    }

    /// Whether the key of this call was used before it.
    pub fn is_used_before(&self, call: &SeenCall) -> bool {
        let before = self.all.iter().take_while(|it| *it != call);
        let mut uses = before.filter(|it| it.operation.is_use());
        call.key.is_some() && uses.any(|it| it.key == call.key)
    }
}
