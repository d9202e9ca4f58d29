//! The statuses of a health check, and the wording of their causes.

use std::collections::BTreeMap;

use meridian_kms::RegionName;
use meridian_raft::{MemberState, NoQuorum, NodeId, ROUND_TRIP_MAX};

use crate::topology::node_name::node_names;

pub const NO_LEADER: &str = "no leader";
pub const NOT_RUNNING: &str = "not running";
pub const NO_SEED: &str = "no seed yet";
pub const CANNOT_WRITE: &str = "cannot write";

/// What is wrong with each voter that is not ready.
pub fn describe(region: &RegionName, states: &NoQuorum) -> String {
    let mut by_state: BTreeMap<MemberState, Vec<NodeId>> = BTreeMap::new();
    for (node, state) in states {
        by_state.entry(*state).or_default().push(*node);
    }
    let causes = by_state.into_iter().filter_map(|(state, nodes)| {
        let is = if nodes.len() == 1 { "is" } else { "are" };
        let is_majority = 2 * nodes.len() > states.len();
        let nodes = node_names(region, &nodes);
        Some(match state {
            MemberState::Ready => return None,
            MemberState::OtherGroup => format!("{nodes} {is} in another Raft group"),
            MemberState::DiskFull => format!("the data volume of {nodes} is full"),
            MemberState::DiskFailing => format!("fsync fails on {nodes}"),
            MemberState::DiskStalled => format!("the disk of {nodes} is too slow"),
            MemberState::CatchingUp if is_majority => format!(
                "{nodes} must first get the log from a leader, and too few nodes have it to elect \
                 one (stop all nodes of the region, and restore each from one snapshot)"
            ),
            MemberState::CatchingUp => format!("{nodes} must first get the log from a leader"),
            MemberState::Down => format!("{nodes} {is} down or unreachable"),
            MemberState::NoResponse => format!(
                "{nodes} did not respond (paused, cut off, or a round trip takes longer than the \
                 limit of {ROUND_TRIP_MAX:?})"
            ),
        })
    });
    causes.collect::<Vec<_>>().join("; ")
}
