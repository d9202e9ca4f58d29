//! A client that stays at one node never sees a key go back to an older material, even if the node
//! restarts. Calls that may read an older view do not count.

use std::collections::BTreeMap;

use meridian_crypto::MaterialId;
use meridian_kms::Version;
use meridian_kms::{KeyRef, Operation};

use crate::history::HistoryEvent;
use crate::key_snapshot::KeySnapshot;
use crate::verdict::{CheckResult, Promise, PromiseContext};

/// A client, a region and a node.
type Session = (usize, usize, usize);

/// Operations that use a key's current material and name it.
const ENCRYPTING: [Operation; 3] = [
    Operation::Encrypt,
    Operation::GenerateDataKey,
    Operation::GenerateDataKeyWithoutPlaintext,
];

/// What clients saw last.
#[derive(Clone, Default)]
pub struct Sessions {
    registered: BTreeMap<(KeyRef, MaterialId), Version>,
    /// The newest version that the session of a call under way had seen when it
    /// began: calls at the same time may end in any order.
    open: BTreeMap<u64, Option<Version>>,
    last: BTreeMap<KeyRef, BTreeMap<Session, Version>>,
}

impl Promise for Sessions {
    fn name(&self) -> &'static str {
        "sessions"
    }

    fn see(
        &mut self,
        seen: &HistoryEvent,
        _: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        match seen {
            HistoryEvent::Saw { key, .. } => {
                for material in &key.materials {
                    let registered = self.registered.entry((key.key, material.id));
                    let newest = registered.or_insert(material.registered);
                    *newest = (*newest).max(material.registered);
                }
            }
            HistoryEvent::Invoke(call)
                if ENCRYPTING.contains(&call.operation) && call.as_of_ms.is_none() =>
            {
                let session = (call.client, call.region, call.node);
                let seen = call.key.and_then(|key| self.last.get(&key)?.get(&session));
                self.open.insert(call.call, seen.copied());
            }
            HistoryEvent::Ok(returned) => {
                let seen = self.open.remove(&returned.call);
                let Some((seen, call)) = seen.zip(context.open.get(&returned.call)) else {
                    return Ok(());
                };
                let (Some(key), Some(material)) = (call.key, returned.material) else {
                    return Ok(());
                };
                let Some(version) = self.registered.get(&(key, material)).copied() else {
                    return Ok(());
                };
                context.checked(self.name());
                let session = (call.client, call.region, call.node);
                if seen.is_some_and(|seen| version < seen) {
                    return Err(format!(
                        "client {} on node {} of {} saw the key revert to key material {material}",
                        call.client,
                        call.node + 1,
                        context.name(call.region)
                    )
                    .into());
                }
                let last = self
                    .last
                    .entry(key)
                    .or_default()
                    .entry(session)
                    .or_insert(version);
                *last = (*last).max(version);
            }
            HistoryEvent::Fail { call, .. } | HistoryEvent::Unknown { call, .. } => {
                self.open.remove(call);
            }
            HistoryEvent::Gone { key, .. } => {
                self.last.remove(key);
                for (call, seen) in &mut self.open {
                    if context
                        .open
                        .get(call)
                        .is_some_and(|it| it.key == Some(*key))
                    {
                        *seen = None;
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }
}
