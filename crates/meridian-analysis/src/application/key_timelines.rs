//! When each region had each key in which state, indexed to explain refusals.

use std::collections::BTreeMap;

use meridian_crypto::MaterialId;
use meridian_judge::key_snapshot::KeySnapshot;
use meridian_kms::{KeyRef, KeyState, MaterialState};

/// By the number of resets so far, and the key.
#[derive(Default)]
pub(super) struct KeyTimelines(BTreeMap<(usize, KeyRef), Vec<KeyTimeline>>);

/// One key in one region.
pub(super) struct KeyTimeline {
    pub(super) region: usize,
    /// When the region got the key.
    pub(super) first_ms: i64,
    changes: Vec<(i64, Usability)>,
    /// The times of the changes after which it was enabled.
    enabled_ms: Vec<i64>,
}

/// What decides whether a key can be used.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Usability {
    pub(super) state: KeyState,
    /// New material waits for its import into the replicas.
    pub(super) waits_for_replicas: bool,
    /// A material that the key needs and the region does not have.
    pub(super) missing: Option<MaterialId>,
}

impl KeyTimelines {
    pub(super) fn see(&mut self, epoch: usize, at_ms: i64, region: usize, key: &KeySnapshot) {
        let timelines = self.0.entry((epoch, key.key)).or_default();
        let known = timelines.iter().position(|it| it.region == region);
        let index = known.unwrap_or_else(|| {
            timelines.push(KeyTimeline {
                region,
                first_ms: at_ms,
                changes: Vec::new(),
                enabled_ms: Vec::new(),
            });
            timelines.len() - 1
        });
        let (timeline, now) = (&mut timelines[index], Usability::of(key));
        if timeline.changes.last().is_none_or(|(_, last)| *last != now) {
            timeline.changes.push((at_ms, now));
            if now.state == KeyState::Enabled {
                timeline.enabled_ms.push(at_ms);
            }
        }
    }

    /// One for each region that has had the key, in the order in which they got it.
    pub(super) fn of(&self, epoch: usize, key: KeyRef) -> &[KeyTimeline] {
        self.0.get(&(epoch, key)).map_or(&[], Vec::as_slice)
    }
}

impl KeyTimeline {
    pub(super) fn at(&self, at_ms: i64) -> Option<Usability> {
        let changes = self.changes.partition_point(|(it, _)| *it <= at_ms);
        self.changes[..changes].last().map(|(_, it)| *it)
    }

    pub(super) fn enabled_after(&self, at_ms: i64) -> Option<i64> {
        let next = self.enabled_ms.partition_point(|it| *it <= at_ms);
        self.enabled_ms.get(next).copied()
    }
}

impl Usability {
    fn of(key: &KeySnapshot) -> Usability {
        let is_needed = |state| matches!(state, MaterialState::Current | MaterialState::NonCurrent);
        let materials = || key.materials.iter();
        let missing = materials().find(|it| !it.held && is_needed(it.state));
        Usability {
            state: key.state,
            waits_for_replicas: materials()
                .any(|it| it.state == MaterialState::PendingMultiRegionImportAndRotation),
            missing: missing.map(|it| it.id),
        }
    }
}
