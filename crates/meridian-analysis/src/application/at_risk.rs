//! Ciphertexts that only one region can open: lost for good if that region is.

use std::collections::{BTreeMap, BTreeSet};

use meridian_crypto::{KeySpec, MaterialId};
use meridian_judge::history::HistoryEvent;
use meridian_kms::{KeyRef, KeyState, MaterialState, Operation, RegionName};
use serde::Serialize;

pub(super) const MAKES_CIPHERTEXT: [Operation; 3] = [
    Operation::Encrypt,
    Operation::GenerateDataKey,
    Operation::GenerateDataKeyWithoutPlaintext,
];

/// What would be lost with one region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct AtRisk {
    pub region: String,
    /// Ciphertexts that no other region could open.
    pub ciphertexts: usize,
    /// Those of them whose key another region has, without the material.
    pub replicated: usize,
    /// All ciphertexts that the application made.
    pub of: usize,
    /// The keys that no other region has with the material.
    pub keys: BTreeSet<KeyRef>,
}

/// Follows the ciphertexts that are made, and which regions hold their material.
#[derive(Default)]
pub(super) struct Holdings {
    /// The keys and regions of the running calls that make a ciphertext.
    making: BTreeMap<u64, (KeyRef, usize)>,
    /// How many ciphertexts were made under which material since the last reset.
    made: BTreeMap<(KeyRef, MaterialId), usize>,
    /// Each key, by the regions that have it now.
    keys: BTreeMap<KeyRef, BTreeMap<usize, Holding>>,
    /// The totals of all calls of `settle`, by region. Name and `of` are filled in at the end.
    at_risk: BTreeMap<usize, AtRisk>,
    ciphertexts: usize,
    keys_left: BTreeSet<KeyRef>,
}

/// One key in one region.
struct Holding {
    materials: Vec<MaterialId>,
    /// The material that encrypts, if the key is symmetric.
    current: Option<MaterialId>,
    awaits_deletion: bool,
}

impl Holdings {
    pub(super) fn see(&mut self, event: &HistoryEvent) {
        match event {
            HistoryEvent::Invoke(call) if MAKES_CIPHERTEXT.contains(&call.operation) => {
                let making = call.key.map(|key| (call.call, (key, call.region)));
                self.making.extend(making);
            }
            HistoryEvent::Ok(returned) => {
                let Some((key, region)) = self.making.remove(&returned.call) else {
                    return;
                };
                // A history omits the material of a response that may come from a stale read.
                let current = || self.keys.get(&key)?.get(&region)?.current;
                if let Some(material) = returned.material.or_else(current) {
                    *self.made.entry((key, material)).or_default() += 1;
                }
            }
            HistoryEvent::Fail { call, .. } | HistoryEvent::Unknown { call, .. } => {
                self.making.remove(call);
            }
            HistoryEvent::Saw { region, key, .. } => {
                let held = key.materials.iter().filter(|it| it.held);
                let mut all = key.materials.iter();
                let current = all.find(|it| it.state == MaterialState::Current);
                let is_symmetric = key.spec == KeySpec::SymmetricDefault;
                let holding = Holding {
                    current: current.filter(|_| is_symmetric).map(|it| it.id),
                    materials: held.map(|it| it.id).collect(),
                    awaits_deletion: matches!(
                        key.state,
                        KeyState::PendingDeletion | KeyState::PendingReplicaDeletion
                    ),
                };
                let regions = self.keys.entry(key.key).or_default();
                regions.insert(*region, holding);
            }
            HistoryEvent::Gone { region, key, .. } => {
                self.keys.entry(*key).or_default().remove(region);
            }
            HistoryEvent::Reset { .. } => self.settle(),
            _ => {}
        }
    }

    /// Adds the state at a reset or at the end to the totals, and forgets it.
    fn settle(&mut self) {
        let keys = std::mem::take(&mut self.keys);
        for ((key, material), count) in std::mem::take(&mut self.made) {
            self.ciphertexts += count;
            let Some(regions) = keys.get(&key) else {
                continue;
            };
            let mut holders = regions
                .iter()
                .filter(|(_, it)| it.materials.contains(&material));
            let (Some((only, _)), None) = (holders.next(), holders.next()) else {
                continue;
            };
            let risk = self.at_risk.entry(*only).or_default();
            risk.ciphertexts += count;
            if regions.len() > 1 {
                risk.replicated += count;
            }
            risk.keys.insert(key);
        }
        for (key, regions) in keys {
            if regions.values().any(|it| !it.awaits_deletion) {
                self.keys_left.insert(key);
            }
        }
    }

    /// What would be lost with each region, and how many keys do not wait for their deletion.
    pub(super) fn finish(mut self, regions: &[RegionName]) -> (Vec<AtRisk>, usize) {
        self.settle();
        let at_risk = self.at_risk.into_iter().map(|(region, risk)| AtRisk {
            region: regions[region].to_string(),
            of: self.ciphertexts,
            ..risk
        });
        (at_risk.collect(), self.keys_left.len())
    }
}
