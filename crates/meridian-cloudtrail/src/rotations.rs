//! Finds the rotations in a trail: which request began each, and which record shows its end.
//!
//! A RotateKey record shows an end. So does the first call that encrypts with new key material.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{Operation, RegionName};

use crate::call::Action;
use crate::normalize::Record;
use crate::tally::{Reason, Tally};

/// Records of one rotation are at most this far apart, unless key material IDs connect them.
const SAME_ROTATION_MS: i64 = 15 * 60_000;

/// What the records so far say about one key.
#[derive(Default)]
struct KeyHistory {
    /// The position of the request whose rotation has not ended.
    request: Option<usize>,
    ended_ms: Option<i64>,
    /// The IDs of the materials that are or were current.
    materials: BTreeSet<String>,
    /// The regions that have shown their current material.
    regions: BTreeSet<RegionName>,
}

/// Afterwards, [`Action::RotateKey`] is a rotation without a request in the trail, and
/// [`Action::EndRotation`] the end of any other.
pub(crate) fn connect(mut records: Vec<Record>, tally: &mut Tally) -> Vec<Record> {
    old_material_first(&mut records);
    let mut histories: BTreeMap<Option<String>, KeyHistory> = BTreeMap::new();
    let mut kept: Vec<Record> = Vec::with_capacity(records.len());
    for mut record in records {
        if record.error.is_some() {
            kept.push(record);
            continue;
        }
        let history = histories.entry(record.key.clone()).or_default();
        if is_request(&record) {
            // A request during a rotation joins it.
            let is_recent = |it: &usize| record.at_ms - kept[*it].at_ms <= SAME_ROTATION_MS;
            history.request = history.request.filter(is_recent).or(Some(kept.len()));
        } else if record.is_new == Some(true) {
            // KMS accepts new material only after the rotation to the last one.
            history.request = history.request.filter(|it| kept[*it].at_ms == record.at_ms);
        } else if record.action == Action::RotateKey {
            match (history.has_ended(&record), history.request) {
                (false, _) => history.end(&mut record, &mut kept),
                // It still shows that its region has the key.
                (true, None) => (record.action, record.material) = (Action::EndRotation, None),
                (true, Some(_)) => {
                    tally.skip(Reason::Consequence, record.action.name());
                    continue;
                }
            }
        } else if let Some(used) = &record.rotation.used {
            let is_new = history.materials.insert(used.clone());
            // The first call in a region may use older material than the other regions do.
            if !history.regions.insert(record.region.clone()) && is_new {
                let mut end = record.implied_rotation();
                history.end(&mut end, &mut kept);
                kept.push(end);
            }
        }
        kept.push(record);
    }
    kept
}

fn is_request(record: &Record) -> bool {
    record.error.is_none() && record.action.is(Operation::RotateKeyOnDemand)
}

/// Within the second in which a rotation ends, the uses of the new material come last.
fn old_material_first(records: &mut [Record]) {
    let mut requested = BTreeSet::new();
    for second in records.chunk_by_mut(|one, next| one.at_ms == next.at_ms) {
        let ends = second.iter().filter(|it| it.action == Action::RotateKey);
        let ends: BTreeMap<_, _> = ends
            .map(|it| (it.key.clone(), it.material.clone()))
            .collect();
        second.sort_by_key(|it| match ends.get(&it.key) {
            Some(_) if it.action == Action::RotateKey => 1,
            Some(new) if new.is_some() && *new == it.rotation.used => 2,
            // The rotation that ends has its request, so this one begins the next.
            Some(_) if is_request(it) && requested.contains(&it.key) => 3,
            _ => 0,
        });
        for record in &*second {
            if is_request(record) {
                requested.insert(record.key.clone());
            } else if record.action == Action::RotateKey {
                requested.remove(&record.key);
            }
        }
    }
}

impl KeyHistory {
    /// Whether an earlier record, such as that of another region, has shown this rotation's end.
    fn has_ended(&self, record: &Record) -> bool {
        match &record.material {
            Some(material) => self.ended_ms.is_some() && self.materials.contains(material),
            None => {
                let is_recent = |it| record.at_ms - it <= SAME_ROTATION_MS;
                self.request.is_none() && self.ended_ms.is_some_and(is_recent)
            }
        }
    }

    fn end(&mut self, record: &mut Record, earlier: &mut [Record]) {
        self.ended_ms = Some(record.at_ms);
        self.materials.extend(record.rotation.previous.clone());
        match &record.material {
            Some(material) => {
                self.materials.insert(material.clone());
                self.regions.insert(record.region.clone());
            }
            // The next new material belongs to this rotation.
            None => self.regions.clear(),
        }
        if let Some(position) = self
            .request
            .take()
            .filter(|_| !record.rotation.is_automatic)
        {
            let request = &mut earlier[position];
            request.rotation.ends_later = request.at_ms < record.at_ms;
            request.material = record.material.take();
            record.action = Action::EndRotation;
        }
    }
}
