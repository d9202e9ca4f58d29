//! What a key waits for and why, in sentences. This needs the key in all its regions: the primary
//! alone cannot tell a replica that lacks material from one whose message has not arrived.

mod rotation;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use meridian_chaos::{Fault, ReplicationDelay, ReplicationMessage as Message};
use meridian_judge::key_snapshot::{KeySnapshot, MaterialSnapshot};
use meridian_kms::{KeyState, RegionName, RotationBlocker};
use meridian_proto::v1::stretch::Phase;
use serde::Serialize;

use super::{KeyByRegion, list, primary, short};

/// How a key is doing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Level {
    /// The regions agree, and nothing is under way.
    #[default]
    Ok,
    /// A normal step is not finished, such as an import into every region.
    Waiting,
    /// A fault blocks a step, or the key works in only some of its regions.
    Problem,
}

/// What there is to say about a key. The default says that all is well.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct KeyStatus {
    /// The level of the first sentence.
    pub level: Level,
    /// The most important sentence comes first.
    pub sentences: Vec<String>,
    /// Messages that have not arrived, each as its sender and its receiver.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub undelivered: Vec<[RegionName; 2]>,
}

/// The status of a key under the active `faults`. The `silent` regions do not answer, so they may
/// have the key although `key` has no entry for them.
pub fn key_status(key: &KeyByRegion, silent: &BTreeSet<RegionName>, faults: &[Fault]) -> KeyStatus {
    status_and_blockers(key, silent, faults).0
}

/// The status, and what blocks a rotation that the primary's region cannot see by itself.
pub(super) fn status_and_blockers(
    key: &KeyByRegion,
    silent: &BTreeSet<RegionName>,
    faults: &[Fault],
) -> (KeyStatus, Vec<RotationBlocker>) {
    let primaries = key.iter().filter(|(_, it)| it.is_primary());
    let primaries: Vec<&RegionName> = primaries.map(|(region, _)| region).collect();
    let only = |level: Level, sentence: String| {
        let status = KeyStatus {
            level,
            sentences: vec![sentence],
            undelivered: Vec::new(),
        };
        let homes: BTreeSet<_> = key.values().map(|it| it.primary.clone()).collect();
        let blockers = homes.into_iter().map(|it| match silent.contains(&it) {
            true => RotationBlocker::Unreachable(it),
            false => RotationBlocker::Replication(it),
        });
        (status, blockers.collect())
    };
    if primaries.len() > 1 {
        let sentence = format!("{} each claim to be the primary region.", list(&primaries));
        return only(Level::Problem, sentence);
    }
    let Some((home, primary)) = primary(key) else {
        return match key.values().next().map(|it| &it.primary) {
            None => Default::default(),
            Some(home) if silent.contains(home) => only(
                Level::Problem,
                format!("The primary region {home} is unreachable."),
            ),
            Some(_) => only(Level::Waiting, "No region is the primary.".into()),
        };
    };
    let mut findings = Findings {
        key,
        silent,
        faults,
        home,
        primary,
        sentences: Vec::new(),
        undelivered: Vec::new(),
        blockers: Vec::new(),
    };
    findings.unusable_regions();
    findings.rotation();
    findings.late_replicas();
    if let Some(to) = &primary.handing_over_to {
        let blocker = match to == home {
            true => RotationBlocker::Restoring(home.clone(), Vec::new()),
            false => RotationBlocker::PrimaryMoving(to.clone()),
        };
        findings.say(Level::Waiting, blocker.to_string());
    }
    if primary.external && primary.materials.is_empty() {
        findings.say(Level::Ok, "The key has no key material yet.".into());
    }
    let Findings {
        mut sentences,
        undelivered,
        blockers,
        ..
    } = findings;
    sentences.sort_by_key(|(level, _)| Reverse(*level));
    let status = KeyStatus {
        level: sentences.first().map_or(Level::Ok, |(level, _)| *level),
        sentences: sentences.into_iter().map(|(_, it)| it).collect(),
        undelivered,
    };
    (status, blockers)
}

/// The sentences of the status about regions that cannot use the key, or that block its rotation.
pub(super) fn obstacles(key: &KeyByRegion) -> Vec<String> {
    let Some((home, primary)) = primary(key) else {
        return Vec::new();
    };
    let mut findings = Findings {
        key,
        silent: &BTreeSet::new(),
        faults: &[],
        home,
        primary,
        sentences: Vec::new(),
        undelivered: Vec::new(),
        blockers: Vec::new(),
    };
    findings.unusable_regions();
    findings.rotation();
    let sentences = findings.sentences.into_iter();
    sentences
        .filter_map(|(level, it)| (level > Level::Ok).then_some(it))
        .collect()
}

fn was_added_during_rotation(key: &KeySnapshot, region: &RegionName) -> bool {
    let rotation = key.rotation.as_ref();
    rotation.is_some_and(|(_, members)| members.get(region) != key.replicas.get(region))
}

struct Findings<'a> {
    key: &'a KeyByRegion,
    silent: &'a BTreeSet<RegionName>,
    faults: &'a [Fault],
    /// The primary's region.
    home: &'a RegionName,
    primary: &'a KeySnapshot,
    sentences: Vec<(Level, String)>,
    undelivered: Vec<[RegionName; 2]>,
    blockers: Vec<RotationBlocker>,
}

impl Findings<'_> {
    fn say(&mut self, level: Level, sentence: String) {
        self.sentences.push((level, sentence));
    }

    fn key_names(&self) -> Vec<String> {
        let aliases = self.key.values().flat_map(|it| it.aliases.clone());
        aliases.chain([self.primary.key.id.to_string()]).collect()
    }

    /// What blocks a message, or else what delays it.
    fn delay(
        &self,
        (from, to): (&RegionName, &RegionName),
        message: Message,
    ) -> Option<ReplicationDelay> {
        let names = self.key_names();
        let (faults, route) = (self.faults.iter(), (from.as_str(), to.as_str()));
        let delays = faults.filter_map(|it| it.replication_delay(&names, route, message));
        delays.min_by_key(|it| !it.blocks)
    }

    /// Ends `start` with the reason why a message has not arrived.
    fn not_heard(&mut self, start: String, route: (&RegionName, &RegionName), message: Message) {
        self.undelivered.push([route.0.clone(), route.1.clone()]);
        let replica = if route.0 == self.home {
            route.1
        } else {
            route.0
        };
        self.blockers
            .push(RotationBlocker::Replication(replica.clone()));
        match self.delay(route, message) {
            Some(cause) => {
                let level = if cause.blocks {
                    Level::Problem
                } else {
                    Level::Waiting
                };
                self.say(level, format!("{start} because {}.", cause.text));
            }
            None => self.say(Level::Waiting, format!("{start} yet.")),
        }
    }

    fn is_unknown(&self, region: &RegionName) -> bool {
        self.silent.contains(region) && !self.key.contains_key(region)
    }

    fn unusable_regions(&mut self) {
        let key = self.key;
        let is_in_use = key.values().any(|it| it.state == KeyState::Enabled);
        for (region, here) in key {
            let is_missing = |it: &&MaterialSnapshot| it.state.is_permanent() && !it.held;
            let missing = here.materials.iter().filter(is_missing);
            match here.state {
                KeyState::Enabled | KeyState::Updating => {}
                KeyState::Creating if was_added_during_rotation(here, region) => {
                    self.say(
                        Level::Waiting,
                        RotationBlocker::AddedDuringRotation(region.clone()).to_string(),
                    );
                }
                KeyState::Creating => {
                    self.say(
                        Level::Waiting,
                        format!("{region} is still creating its replica."),
                    );
                }
                KeyState::PendingImport => {
                    let ids: Vec<String> = missing.clone().map(|it| short(&it.id)).collect();
                    let has_expired = missing.clone().any(|it| it.expires.is_some());
                    let start = format!("{region} cannot use the key until it imports");
                    let start = format!("{start} key material {}", list(&ids));
                    if has_expired {
                        self.say(Level::Problem, format!("{start} again: it has expired."));
                    } else if !ids.is_empty() {
                        self.say(Level::Waiting, format!("{start}."));
                    }
                }
                state if is_in_use => {
                    let sentence =
                        format!("{region} cannot use the key: it is {} there.", state.name());
                    self.say(Level::Problem, sentence);
                }
                // Its owner has turned it off everywhere.
                _ => {}
            }
        }
    }

    /// Replicas that do not have the primary's newest version.
    fn late_replicas(&mut self) {
        let (home, primary) = (self.home, self.primary);
        for region in primary.replicas.keys() {
            let (what, phase) = match self.key.get(region) {
                None if self.is_unknown(region) => continue,
                None if primary.reported.contains_key(region) => {
                    let start =
                        format!("{region} has deleted its replica, but its acknowledgement");
                    let start = format!("{start} has not reached the primary {home}");
                    self.not_heard(start, (region, home), Message::Report);
                    continue;
                }
                None => ("The new replica key", Phase::Creating),
                Some(it) if it.version >= primary.version => continue,
                Some(_) if primary.handing_over_to.is_some() => {
                    ("The change of primary region", Phase::Updating)
                }
                Some(it) if primary.rotation.is_some() && it.rotation.is_none() => {
                    ("The rotation", Phase::Prepare)
                }
                Some(_) => ("The latest change", Phase::Unspecified),
            };
            let start = format!("{what} has not replicated from {home} to {region}");
            self.not_heard(start, (home, region), Message::Changes(phase));
        }
    }
}
