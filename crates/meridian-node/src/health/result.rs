//! The result of a health check, and the wording of its causes.

use std::collections::BTreeMap;

use meridian_kms::RegionName;
use meridian_proto::node::v1::{CheckHealthResponse, NodeProblem};
use meridian_raft::{MemberState, NoQuorum, NodeId, ROUND_TRIP_MAX};
use serde::Serialize;

use crate::topology::node_name::node_names;

pub const NO_LEADER: &str = "no leader";
pub const NOT_RUNNING: &str = "not running";
pub const NO_SEED: &str = "no seed yet";
pub const CANNOT_WRITE: &str = "cannot write";

#[derive(Clone, Serialize)]
pub struct Health {
    /// `ok`, or a few words that programs can match on.
    pub status: String,
    /// Reads that need the leader, such as DescribeKey.
    pub reads: bool,
    pub writes: bool,
    /// The cause.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

impl Health {
    pub fn ok() -> Health {
        Health {
            status: "ok".to_owned(),
            reads: true,
            writes: true,
            message: None,
        }
    }

    pub fn down(status: impl Into<String>, message: impl Into<String>) -> Health {
        Health {
            status: status.into(),
            reads: false,
            writes: false,
            message: Some(message.into()),
        }
    }

    pub fn is_ok(&self) -> bool {
        self.reads && self.writes
    }
}

impl From<CheckHealthResponse> for Health {
    fn from(CheckHealthResponse { problem, reads }: CheckHealthResponse) -> Health {
        problem.map_or_else(Health::ok, |it| Health {
            reads,
            ..Health::down(it.status, it.message)
        })
    }
}

impl From<Health> for CheckHealthResponse {
    fn from(health: Health) -> CheckHealthResponse {
        let status = health.status;
        CheckHealthResponse {
            problem: health
                .message
                .map(|message| NodeProblem { status, message }),
            reads: health.reads,
        }
    }
}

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
