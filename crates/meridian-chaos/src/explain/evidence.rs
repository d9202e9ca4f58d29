//! What is known about a request when it ends.

use std::sync::Arc;

use meridian_crypto::MaterialId;
use meridian_kms::{Key, KeyRef, Reason, Region, Timestamp};

use super::outcome::Certainty;
use crate::action::{Action, OnMessage, OnNode, OnRequest};
use crate::region_index::RegionIndex;
use crate::{CallEffects, Fault, Faults, Stage};

pub struct Evidence<'a> {
    pub region: &'a str,
    /// The node that received the request, if one did.
    pub node: Option<u64>,
    pub operation: &'a str,
    pub key: Option<KeyRef>,
    pub end: RequestEnd<'a>,
    /// Unknown in an old history, and if another process has not responded.
    pub applied: Option<&'a Applied>,
    pub cluster: &'a ClusterFacts,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestEnd<'a> {
    Succeeded,
    /// With an error of AWS.
    Rejected {
        code: &'a str,
        reason: Reason,
    },
    /// The region could not serve it.
    Unavailable {
        message: String,
    },
    /// The client closed the connection first.
    Cancelled,
}

/// What a node did to a request because of faults.
#[derive(Clone, Debug, Default)]
pub struct Applied {
    pub effects: CallEffects,
    pub stage: Stage,
    pub stale_read: Option<StaleRead>,
    /// The request waited for an election, or for its node to resume.
    pub waited_for_leader: bool,
}

/// Without these faults, a request would have had another result.
#[derive(Clone, Debug)]
pub struct StaleRead {
    pub faults: Vec<Arc<Fault>>,
    pub certainty: Certainty,
    /// Such as `CreateAlias`, if it is known.
    pub missed_write: Option<String>,
}

/// Key material that a fault has expired.
#[derive(Clone, Debug)]
pub struct ExpiredMaterial {
    pub fault: Arc<Fault>,
    pub key: KeyRef,
    pub material: MaterialId,
    /// Tells this expiry from that of a later import.
    pub expired_at: Timestamp,
}

#[derive(Clone, Default)]
pub struct ClusterFacts {
    /// The faults when the request arrived and when it ended, each with that time in milliseconds.
    pub faults: [(Faults, i64); 2],
    /// The IDs of the nodes of the request's region. Empty if unknown.
    pub nodes: Vec<u64>,
    /// Crashes from which nodes of that region have not recovered, although the fault may have ended.
    pub recovering_from: Vec<Arc<Fault>>,
    pub expired: Arc<Vec<ExpiredMaterial>>,
    /// The newest states of the regions that this process has.
    pub states: Vec<Arc<Region>>,
    pub has_all_states: bool,
}

impl ClusterFacts {
    /// A whole cluster at one moment, apart from any request.
    pub fn at(now_ms: i64, faults: Faults, states: Vec<Arc<Region>>) -> ClusterFacts {
        ClusterFacts {
            faults: [Default::default(), (faults, now_ms)],
            states,
            has_all_states: true,
            ..ClusterFacts::default()
        }
    }

    /// The faults in a region and on its links, except those on requests.
    pub(super) fn faults_in(&self, region: &str) -> Vec<&Fault> {
        self.active(|index| index.in_region(region))
    }

    pub(super) fn faults_on_requests(&self, region: &str) -> Vec<&Fault> {
        self.active(|index| index.on_calls(region))
    }

    fn active<'a, I>(&'a self, select: impl Fn(&'a RegionIndex) -> I) -> Vec<&'a Fault>
    where
        I: Iterator<Item = &'a Arc<Fault>>,
    {
        let sets = self.faults.iter();
        let all =
            sets.flat_map(|(set, ms)| select(set.by_region()).filter(|it| !it.has_ended(*ms)));
        distinct(all.map(Arc::as_ref).collect())
    }

    pub(super) fn state(&self, region: &str) -> Option<&Region> {
        let mut states = self.states.iter().map(Arc::as_ref);
        states.find(|it| it.name().as_str() == region)
    }

    pub(super) fn key_in(&self, region: &str, key: &KeyRef) -> Option<&Key> {
        self.state(region)?.key(key).map(Arc::as_ref)
    }

    /// The copy of a key that has the newest shared properties.
    pub(super) fn newest(&self, key: &KeyRef) -> Option<&Key> {
        let copies = self.states.iter().filter_map(|it| it.key(key));
        copies.max_by_key(|it| it.shared.version).map(Arc::as_ref)
    }
}

pub(super) fn distinct(mut faults: Vec<&Fault>) -> Vec<&Fault> {
    faults.sort_by_key(|it| &it.id);
    faults.dedup_by_key(|it| &it.id);
    faults
}

/// Leaves out each delay that is under a hundredth of the longest.
pub(super) fn without_negligible(mut faults: Vec<&Fault>) -> Vec<&Fault> {
    /// About what an election or a retransmission takes.
    const RECOVERY_MS: u64 = 1_000;
    let length_ms = |fault: &Fault| {
        let ms = match fault.action() {
            Action::Message(OnMessage::Delay(it))
            | Action::Request(OnRequest::Delay(it) | OnRequest::DelayResponse(it)) => it.by_ms,
            Action::Node(OnNode::SlowDisk { ms }) => ms,
            _ => RECOVERY_MS,
        };
        // The other nodes may do without a slow one.
        if fault.is_on_single_nodes() {
            ms.min(RECOVERY_MS)
        } else {
            ms
        }
    };
    let longest_ms = faults.iter().map(|it| length_ms(it)).max().unwrap_or(0);
    faults.retain(|it| length_ms(it) >= longest_ms / 100);
    faults
}
