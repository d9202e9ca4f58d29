//! R7, with a time limit: while no fault is active, a change of a key reaches all its regions soon.

use std::collections::BTreeMap;

use meridian_kms::KeyRef;
use meridian_kms::Version;

use crate::history::HistoryEvent;
use crate::key_snapshot::KeySnapshot;
use crate::verdict::{CheckResult, Objection, Promise, PromiseContext};

/// The time limit in milliseconds: an election, and twice a message that was lost and is repeated
/// after five seconds.
pub(crate) const CALM_MAX_MS: i64 = 20_000;

/// How often bounds are checked, in milliseconds.
const LOOK_EVERY_MS: i64 = 1_000;

/// Decides when to check the limits. A history without any fault may have left them out, so it has
/// no limits.
#[derive(Clone, Default)]
pub(crate) struct Clock {
    tells_of_faults: bool,
    next_ms: i64,
}

impl Clock {
    pub(crate) fn is_time_to_look(&mut self, seen: &HistoryEvent, now_ms: i64) -> bool {
        self.tells_of_faults |= matches!(seen, HistoryEvent::FaultBegan { .. });
        if !self.tells_of_faults || now_ms < self.next_ms {
            return false;
        }
        self.next_ms = now_ms + LOOK_EVERY_MS;
        true
    }
}

/// One change on its way to the other regions of its key.
#[derive(Clone)]
struct Change {
    version: Version,
    began_ms: i64,
    /// The primary, from whom the members get it.
    author: usize,
    author_since_ms: i64,
    /// Members that do not have it.
    behind: Vec<usize>,
}

/// The newest version in each region, and the changes on their way there.
#[derive(Clone, Default)]
pub struct BoundedTime {
    versions: BTreeMap<(KeyRef, usize), Version>,
    under_way: BTreeMap<KeyRef, Vec<Change>>,
    clock: Clock,
}

const NAME: &str = "R7 convergence in bounded time";

impl Promise for BoundedTime {
    fn name(&self) -> &'static str {
        NAME
    }

    fn see(
        &mut self,
        seen: &HistoryEvent,
        _: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        match seen {
            HistoryEvent::Saw { region, key, .. } => self.saw(*region, key, context),
            HistoryEvent::Gone { region, key, .. } => {
                self.versions.remove(&(*key, *region));
                self.arrived(*key, *region, None, context);
            }
            _ => {}
        }
        if self.clock.is_time_to_look(seen, context.now_ms) {
            return self.bounded(context);
        }
        Ok(())
    }

    fn restored(&mut self, seen: &HistoryEvent, _: &mut PromiseContext<'_>) {
        let HistoryEvent::Saw { region, key, .. } = seen else {
            return;
        };
        self.versions.insert((key.key, *region), key.version);
    }
}

impl BoundedTime {
    fn saw(&mut self, region: usize, key: &KeySnapshot, context: &mut PromiseContext<'_>) {
        let before = self.versions.insert((key.key, region), key.version);
        if before == Some(key.version) {
            return;
        }
        self.arrived(key.key, region, Some(key.version), context);
        if !key.author {
            return;
        }
        // After a hand-over, the old primary tells nobody any more.
        for change in self.under_way.get_mut(&key.key).into_iter().flatten() {
            if change.author != region && change.version < key.version {
                (change.author, change.author_since_ms) = (region, context.now_ms);
            }
        }
        let members = key.replicas.iter().filter_map(|(name, joined)| {
            let member = context.place(name)?;
            let has = self.versions.get(&(key.key, member));
            // This change adds the replica, so the region does not have it yet.
            let behind = has.map_or(*joined == key.version, |has| *has < key.version);
            behind.then_some(member)
        });
        let behind: Vec<usize> = members.filter(|member| *member != region).collect();
        if !behind.is_empty() {
            self.under_way.entry(key.key).or_default().push(Change {
                version: key.version,
                began_ms: context.now_ms,
                author: region,
                author_since_ms: context.now_ms,
                behind,
            });
        }
    }

    /// A region has reached a version of a key, or has deleted the key.
    fn arrived(
        &mut self,
        key: KeyRef,
        region: usize,
        version: Option<Version>,
        context: &mut PromiseContext<'_>,
    ) {
        let Some(changes) = self.under_way.get_mut(&key) else {
            return;
        };
        let (now_ms, healed_ms) = (context.now_ms, context.disturbances.healed_ms());
        for change in changes.iter_mut() {
            let reached = version.is_none_or(|version| version >= change.version);
            if !reached || !change.behind.contains(&region) {
                continue;
            }
            change.behind.retain(|it| *it != region);
            if !change.behind.is_empty() || version.is_none() {
                continue;
            }
            context.checked(NAME);
            context.timings.convergence.took(now_ms - change.began_ms);
            if let Some(healed_ms) = healed_ms.filter(|healed| *healed > change.began_ms) {
                let after = &mut context.timings.convergence_after_healing;
                after.took(now_ms - healed_ms);
            }
        }
        changes.retain(|change| !change.behind.is_empty());
        if changes.is_empty() {
            self.under_way.remove(&key);
        }
    }

    fn bounded(&self, context: &mut PromiseContext<'_>) -> CheckResult {
        for (key, changes) in &self.under_way {
            for change in changes {
                for region in &change.behind {
                    let calm = context.disturbances.calm_since_ms(change.author, *region);
                    let Some(calm_ms) = calm else { continue };
                    let waits_ms = context.now_ms - calm_ms.max(change.author_since_ms);
                    if waits_ms > CALM_MAX_MS {
                        let what = format!(
                            "{} is missing a change to key {key} that {} has had for {waits_ms} \
                             ms, although no fault affects them",
                            context.name(*region),
                            context.name(change.author)
                        );
                        let regions = [change.author, *region];
                        return Err(Objection::from(what).about(*key, regions));
                    }
                }
            }
        }
        Ok(())
    }
}
