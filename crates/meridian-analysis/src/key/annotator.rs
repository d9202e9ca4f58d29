//! Follows the events of a cluster, and adds to each what it means for keys. The page displays these
//! members, also when it goes back in time.

use std::collections::{BTreeMap, BTreeSet};

use meridian_chaos::{At, Fault, brief_words, place_of, words};
use meridian_judge::history::HistoryEvent;
use meridian_kms::{KeyRef, RegionName};
use meridian_proto::proto_json::from_json;
use meridian_proto::v1;
use serde::Serialize;

use super::{Action, KeyByRegion, KeyChange, KeyStatus, actions, changes, key_status};

/// An event with its annotations as additional members.
#[derive(Clone, Debug, Serialize)]
pub struct Annotated<E> {
    #[serde(flatten)]
    pub event: E,
    #[serde(flatten)]
    pub annotations: Annotations,
}

/// What is added to an event. A history does not store it.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Annotations {
    /// Of `saw`: what happened to the key in that region.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<KeyChange>,
    /// Of `fault_began`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub words: Option<FaultWords>,
    /// The keys that have another status from this event on.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub statuses: BTreeMap<KeyRef, KeyStatus>,
    /// What can be done with keys now. Reports have none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub actions: BTreeMap<KeyRef, Vec<Action>>,
}

/// A fault in the words of `meridian chaos list`.
#[derive(Clone, Debug, Serialize)]
pub struct FaultWords {
    pub place: String,
    pub effect: String,
    /// The effect without the distribution of its delay, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub brief: Option<String>,
}

/// The keys and the faults of a cluster, as far as its events have told.
#[derive(Default)]
pub struct Annotator {
    regions: Vec<RegionName>,
    silent: BTreeSet<RegionName>,
    keys: BTreeMap<KeyRef, KeyByRegion>,
    faults: Vec<Fault>,
    /// The statuses that were given out last, except for default ones.
    statuses: BTreeMap<KeyRef, KeyStatus>,
    /// Keys whose status may have changed since.
    stale_statuses: BTreeSet<KeyRef>,
    stale_actions: BTreeSet<KeyRef>,
    repeats_statuses: bool,
}

impl Annotator {
    /// For a cluster whose events name these regions by their index.
    pub fn new(regions: Vec<RegionName>) -> Annotator {
        Annotator {
            regions,
            ..Annotator::default()
        }
    }

    /// Annotates events in their order. Each comes with whether it only repeats an earlier state. A
    /// status that is replaced within the same millisecond is left out.
    pub fn annotate(&mut self, events: &[(&HistoryEvent, bool)]) -> Vec<Annotations> {
        let mut all = Vec::with_capacity(events.len());
        for (index, &(event, is_earlier)) in events.iter().enumerate() {
            let mut annotations = self.learn(event, is_earlier);
            let is_replaced = events
                .get(index + 1)
                .is_some_and(|&(next, is_next_earlier)| {
                    next.at_ms() == event.at_ms() || (is_earlier && is_next_earlier)
                });
            if !is_replaced {
                annotations.statuses = self.take_statuses();
            }
            all.push(annotations);
        }
        all
    }

    fn learn(&mut self, event: &HistoryEvent, is_earlier: bool) -> Annotations {
        let mut annotations = Annotations::default();
        match event {
            HistoryEvent::Saw { region, key, .. } => {
                if let Some(region) = self.regions.get(*region).cloned() {
                    let old = self.touch(key.key).insert(region, key.clone());
                    if old.is_some() || !is_earlier {
                        annotations.changes = changes(old.as_deref(), key);
                    }
                }
            }
            HistoryEvent::Gone { region, key, .. } => self.remove(*key, *region),
            HistoryEvent::PutBack { region, .. } => self.keep_only(*region, &BTreeSet::new()),
            HistoryEvent::FaultBegan {
                id, kind, fault, ..
            } => {
                let fault = from_json::<v1::Fault>("Fault", &fault.to_string()).ok();
                annotations.words = Some(fault_words(fault.clone(), kind));
                self.replace_fault(id, fault);
            }
            HistoryEvent::FaultEnded { id, .. } => self.replace_fault(id, None),
            _ => {}
        }
        annotations
    }

    fn touch(&mut self, key: KeyRef) -> &mut KeyByRegion {
        self.stale_statuses.insert(key);
        self.stale_actions.insert(key);
        self.keys.entry(key).or_default()
    }

    fn remove(&mut self, key: KeyRef, region: usize) {
        if let Some(region) = self.regions.get(region).cloned() {
            self.touch(key).remove(&region);
        }
    }

    fn replace_fault(&mut self, id: &str, fault: Option<v1::Fault>) {
        self.faults.retain(|it| it.id != id);
        let fault = fault.and_then(|it| Fault::from_proto(it, id.to_owned(), 0).ok());
        // A key with the default status gets another only if the fault separates its regions.
        if fault
            .as_ref()
            .is_some_and(|it| !matches!(it.at, At::Calls(_) | At::Node(_)))
        {
            let replicated = self.keys.iter().filter(|(_, it)| it.len() > 1);
            self.stale_statuses.extend(replicated.map(|(key, _)| *key));
        }
        self.faults.extend(fault);
        self.stale_statuses.extend(self.statuses.keys());
    }

    /// The cluster has one more region.
    pub fn add_region(&mut self, name: RegionName) {
        self.regions.push(name);
        self.stale_actions.extend(self.keys.keys().copied());
    }

    /// A region has lost all keys but these.
    pub fn keep_only(&mut self, region: usize, kept: &BTreeSet<KeyRef>) {
        let lost = self.keys.keys().filter(|it| !kept.contains(it));
        for key in lost.copied().collect::<Vec<_>>() {
            self.remove(key, region);
        }
    }

    /// A region has stopped answering, or answers again.
    pub fn set_contact(&mut self, region: usize, answers: bool) {
        let has_changed = self.regions.get(region).is_some_and(|it| match answers {
            true => self.silent.remove(it),
            false => self.silent.insert(it.clone()),
        });
        if has_changed {
            self.stale_statuses.extend(self.keys.keys().copied());
        }
    }

    /// From now on a status is given out even if it is unchanged, because the reader may have got
    /// another one before it reconnected.
    pub fn repeat_statuses(&mut self) {
        self.repeats_statuses = true;
    }

    /// The statuses that have changed since they were last given out.
    pub fn take_statuses(&mut self) -> BTreeMap<KeyRef, KeyStatus> {
        let mut changed = BTreeMap::new();
        for key in std::mem::take(&mut self.stale_statuses) {
            let status = key_status(&self.keys[&key], &self.silent, &self.faults);
            let old = self.statuses.remove(&key).unwrap_or_default();
            if status != old || self.repeats_statuses {
                changed.insert(key, status.clone());
            }
            if status != KeyStatus::default() {
                self.statuses.insert(key, status);
            }
        }
        changed
    }

    /// The actions of the keys that have changed since they were last given out.
    pub fn take_actions(&mut self) -> BTreeMap<KeyRef, Vec<Action>> {
        let stale = std::mem::take(&mut self.stale_actions).into_iter();
        stale
            .map(|key| (key, actions(&self.keys[&key], &self.regions)))
            .collect()
    }
}

/// `fault` is absent if this release cannot read it.
fn fault_words(fault: Option<v1::Fault>, kind: &str) -> FaultWords {
    let Some(mut fault) = fault else {
        return FaultWords {
            place: "unknown".into(),
            effect: kind.into(),
            brief: None,
        };
    };
    let place = fault
        .at
        .take()
        .as_ref()
        .map_or_else(|| "everywhere".into(), place_of);
    let effect = words(&fault);
    let brief = Some(brief_words(&fault)).filter(|it| *it != effect);
    FaultWords {
        place,
        effect,
        brief,
    }
}
