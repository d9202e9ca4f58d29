//! R5: nothing acknowledged is lost. Imported material stays, deleted material stays deleted, and a
//! key is gone only after its deletion. A definite error had no effect.

use std::collections::{BTreeMap, BTreeSet};

use meridian_crypto::MaterialId;
use meridian_kms::{KeyRef, KeyState, Operation};

use crate::history::{HistoryEvent, Invoked, Returned};
use crate::key_snapshot::KeySnapshot;
use crate::verdict::{CheckResult, Promise, PromiseContext};

type KeyInRegion = (usize, KeyRef);

/// What clients were told.
#[derive(Clone, Default)]
pub struct Acknowledged {
    applied: BTreeSet<u64>,
    refused: BTreeSet<u64>,
    imported: BTreeMap<KeyInRegion, BTreeSet<MaterialId>>,
    deleted: BTreeMap<KeyInRegion, BTreeSet<MaterialId>>,
    /// Pending material that was deleted at the primary key, and not imported there again. That
    /// deletion applies to every region, also to an import that has not heard of it.
    deleted_everywhere: BTreeMap<KeyRef, BTreeSet<MaterialId>>,
    /// For each import under way, the materials whose deletion at the primary key overlaps it.
    overlapped: BTreeMap<u64, BTreeSet<MaterialId>>,
    /// Calls under way, or of unknown outcome, that may undo either.
    undoing: BTreeMap<(KeyInRegion, Operation), u64>,
}

const IMPORT: Operation = Operation::ImportKeyMaterial;
const DELETE: Operation = Operation::DeleteImportedKeyMaterial;

impl Promise for Acknowledged {
    fn name(&self) -> &'static str {
        "R5 nothing acknowledged is lost"
    }

    fn see(
        &mut self,
        seen: &HistoryEvent,
        last: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        match seen {
            HistoryEvent::Invoke(call) => self.invoked(call),
            HistoryEvent::Ok(returned) => self.succeeded(returned, context),
            HistoryEvent::Fail { call, code, .. } => return self.failed(*call, code, context),
            HistoryEvent::Applied {
                call, effect: true, ..
            } => {
                self.applied.insert(*call);
                if self.refused.contains(call) {
                    return Err(
                        format!("request {call} was rejected, but took effect later").into(),
                    );
                }
            }
            HistoryEvent::Saw { region, key, .. } => {
                self.follow_primary(last, key);
                return self.saw(*region, key, context);
            }
            HistoryEvent::Unknown { call, .. } => {
                self.overlapped.remove(call);
            }
            HistoryEvent::Gone { region, key, .. } => {
                context.checked("R5, a key that is gone");
                self.imported.remove(&(*region, *key));
                self.deleted.remove(&(*region, *key));
                let by_deletion = last.is_some_and(|it| it.state == KeyState::PendingDeletion);
                if !by_deletion {
                    let name = context.name(*region);
                    return Err(format!(
                        "key {key} disappeared from {name} without being scheduled for deletion"
                    )
                    .into());
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn restored(&mut self, seen: &HistoryEvent, _: &mut PromiseContext<'_>) {
        // A deletion from before the history may still be on its way to this replica.
        if let HistoryEvent::Saw { key, .. } = seen
            && !key.author
        {
            let pending = key.materials.iter().filter(|it| !it.state.is_permanent());
            self.deleted_everywhere
                .entry(key.key)
                .or_default()
                .extend(pending.map(|it| it.id));
        }
    }
}

impl Acknowledged {
    fn invoked(&mut self, call: &Invoked) {
        if let (Some(key), IMPORT | DELETE) = (call.key, call.operation) {
            let place = (call.region, key);
            *self.undoing.entry((place, call.operation)).or_default() += 1;
            if call.operation == IMPORT {
                self.deleted.remove(&place);
                let deleted = self.deleted_everywhere.get(&key).cloned();
                self.overlapped
                    .insert(call.call, deleted.unwrap_or_default());
            } else {
                self.imported.remove(&place);
            }
        }
    }

    /// Notes the materials that the primary key stops or starts listing.
    fn follow_primary(&mut self, last: Option<&KeySnapshot>, key: &KeySnapshot) {
        let Some(last) = last.filter(|it| it.author && key.author) else {
            return;
        };
        if let Some(deleted) = self.deleted_everywhere.get_mut(&key.key) {
            deleted.retain(|id| key.material(id).is_none());
        }
        for material in last
            .materials
            .iter()
            .filter(|it| key.material(&it.id).is_none())
        {
            self.deleted_everywhere
                .entry(key.key)
                .or_default()
                .insert(material.id);
            for imported in self.imported.values_mut() {
                imported.remove(&material.id);
            }
            for overlapped in self.overlapped.values_mut() {
                overlapped.insert(material.id);
            }
        }
    }

    fn ended(&mut self, call: &Invoked) {
        self.overlapped.remove(&call.call);
        if let Some(key) = call.key
            && let Some(under_way) = self.undoing.get_mut(&((call.region, key), call.operation))
        {
            *under_way -= 1;
        }
    }

    fn succeeded(&mut self, returned: &Returned, context: &mut PromiseContext<'_>) {
        let Some(call) = written(returned.call, context) else {
            return;
        };
        let overlapped = self.overlapped.remove(&call.call).unwrap_or_default();
        self.ended(call);
        context.checked("R5 nothing acknowledged is lost");
        let (Some(key), Some(id)) = (call.key, returned.material) else {
            return;
        };
        let place = (call.region, key);
        let undone_by = if call.operation == IMPORT {
            DELETE
        } else {
            IMPORT
        };
        let undoing = self.undoing.get(&(place, undone_by));
        if undoing.is_some_and(|calls| *calls > 0) {
            return;
        }
        // Something else may have happened between commit and answer.
        let now = context.keys.get(&(key, call.region));
        if overlapped.contains(&id) && now.is_some_and(|it| !it.is_primary()) {
            return;
        }
        let now = now.and_then(|it| it.material(&id));
        match now {
            Some(it) if it.held && it.expires.is_none() && call.operation == IMPORT => {
                let imported = self.imported.entry(place).or_default();
                imported.insert(id);
            }
            Some(it) if !it.held && call.operation == DELETE => {
                let deleted = self.deleted.entry(place).or_default();
                deleted.insert(id);
            }
            Some(_) | None => {}
        }
    }

    fn failed(&mut self, call: u64, code: &str, context: &mut PromiseContext<'_>) -> CheckResult {
        let Some(invoked) = written(call, context) else {
            return Ok(());
        };
        self.ended(invoked);
        self.refused.insert(call);
        context.checked("R5, a definite error");
        if self.applied.contains(&call) {
            let name = invoked.operation.name();
            return Err(
                format!("{name} request {call} failed with {code}, but took effect").into(),
            );
        }
        Ok(())
    }

    fn saw(
        &mut self,
        region: usize,
        key: &KeySnapshot,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        let place = (region, key.key);
        let held = |id: &MaterialId| key.material(id).map(|it| it.held);
        if let Some(imported) = self.imported.get_mut(&place) {
            // Imported once more, this time to expire.
            imported.retain(|id| {
                !key.material(id)
                    .is_some_and(|it| it.held && it.expires.is_some())
            });
        }
        let name = context.name(region).clone();
        for it in self.imported.get(&place).into_iter().flatten() {
            context.checked("R5, an acknowledged import");
            if held(it) == Some(false) {
                return Err(format!(
                    "{name} lost key material {it} after acknowledging its import"
                )
                .into());
            }
        }
        for it in self.deleted.get(&place).into_iter().flatten() {
            context.checked("R5, an acknowledged deletion");
            if held(it) == Some(true) {
                return Err(format!(
                    "{name} has key material {it} again after acknowledging its deletion"
                )
                .into());
            }
        }
        Ok(())
    }
}

/// A call that may have changed something.
fn written<'a>(call: u64, context: &PromiseContext<'a>) -> Option<&'a Invoked> {
    let call = context.open.get(&call)?;
    call.operation.is_write().then_some(call)
}
