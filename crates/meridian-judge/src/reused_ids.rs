//! Keeps keys out of the judgement whose ID a client has used twice.
//!
//! The promises take an ID for one key, as AWS does. With LocalStack's tag `_custom_id_`, a client
//! can give the same ID to unrelated keys: in two regions, or after a deletion.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use meridian_kms::{KeyRef, Operation};

use crate::history::{HistoryEvent, Invoked, Returned};
use crate::key_snapshot::KeySnapshot;
use crate::verdict::OpenCalls;

#[derive(Clone, Default)]
pub struct ReusedIds {
    deleted: BTreeSet<KeyRef>,
    reused: BTreeSet<KeyRef>,
    /// The open calls whose results are not judged.
    calls: BTreeSet<u64>,
}

impl ReusedIds {
    /// Whether the promises must not see this event. Removes a reused key from `keys`, and its calls
    /// from `open`.
    pub fn hides(
        &mut self,
        event: &HistoryEvent,
        keys: &mut BTreeMap<(KeyRef, usize), Arc<KeySnapshot>>,
        open: &mut OpenCalls,
    ) -> bool {
        match event {
            HistoryEvent::Saw { region, key, .. } => {
                let id = key.key;
                let creates =
                    |it: &Invoked| it.operation == Operation::CreateKey && it.region == *region;
                let is_created = key.author
                    && key.replicas.is_empty()
                    && !keys.contains_key(&(id, *region))
                    && open.values().any(|it| creates(it));
                let is_elsewhere = || {
                    keys.range((id, 0)..=(id, usize::MAX))
                        .any(|(_, it)| it.author)
                };
                if is_created
                    && (self.reused.contains(&id) || self.deleted.contains(&id) || is_elsewhere())
                {
                    self.reused.insert(id);
                    keys.retain(|(it, _), _| *it != id);
                    let calls = open.extract_if(.., |_, it| it.key == Some(id) || creates(it));
                    self.calls.extend(calls.map(|(call, _)| call));
                }
                self.reused.contains(&id)
            }
            HistoryEvent::Gone { key, .. } => {
                self.deleted.insert(*key);
                self.reused.contains(key)
            }
            // A restored region may have deleted keys again.
            HistoryEvent::PutBack { .. } => {
                self.deleted.clear();
                false
            }
            HistoryEvent::Told { key, .. } => self.reused.contains(key),
            HistoryEvent::Invoke(call) => {
                let is_hidden = call.key.is_some_and(|it| self.reused.contains(&it));
                self.calls.extend(is_hidden.then_some(call.call));
                is_hidden
            }
            HistoryEvent::Applied { call, .. } => self.calls.contains(call),
            HistoryEvent::Ok(Returned { call, .. })
            | HistoryEvent::Fail { call, .. }
            | HistoryEvent::Unknown { call, .. } => self.calls.remove(call),
            _ => false,
        }
    }
}
