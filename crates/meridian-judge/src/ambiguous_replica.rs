//! If a caller of ReplicateKey gets no answer, either there is no replica, or there is one that
//! works.

use meridian_kms::{KeyRef, KeyState, Operation};

use crate::history::HistoryEvent;
use crate::key_snapshot::KeySnapshot;
use crate::verdict::{CheckResult, Objection, Promise, PromiseContext};

/// Calls whose outcome nobody knows.
#[derive(Clone, Default)]
pub struct AmbiguousReplica {
    /// The key, the region that the replica was asked for, and the asked one.
    ambiguous: Vec<(KeyRef, usize, usize)>,
}

impl Promise for AmbiguousReplica {
    fn name(&self) -> &'static str {
        "an ambiguous ReplicateKey"
    }

    fn see(
        &mut self,
        seen: &HistoryEvent,
        _: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        match seen {
            HistoryEvent::Unknown { call, .. } => {
                let call = context.call(*call, &[Operation::ReplicateKey]);
                let known = call.and_then(|it| Some((it.key?, it.to?, it.region)));
                self.ambiguous.extend(known);
            }
            HistoryEvent::Healed { .. } => {
                for (key, to, asked) in &self.ambiguous {
                    usable(*key, *to, *asked, context)?;
                }
            }
            _ => {}
        }
        Ok(())
    }
}

fn usable(key: KeyRef, to: usize, asked: usize, context: &mut PromiseContext<'_>) -> CheckResult {
    let mut regions = context.keys.range((key, 0)..=(key, usize::MAX));
    let primary = regions.find(|(_, it)| it.is_primary());
    let name = context.name(to).clone();
    let is_member = primary.is_some_and(|(_, it)| it.replicas.contains_key(&name));
    let there = context.keys.get(&(key, to));
    if there.is_none() && !is_member {
        return Ok(());
    }
    context.checked("an ambiguous ReplicateKey");
    let trouble = match there {
        None => "the primary key lists a replica that does not exist",
        Some(it) if it.state == KeyState::Creating && !it.rotation_needs_import() => {
            "the replica is stuck in Creating"
        }
        Some(_) => return Ok(()),
    };
    let what = format!("ReplicateKey of {key} to {name} had an unknown outcome, and {trouble}");
    Err(Objection::from(what).about(key, [asked, to]))
}
