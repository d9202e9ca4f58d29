//! Constructs a [`Health`], and converts it to and from the form that nodes exchange.

use crate::node::v1::{CheckHealthResponse, NodeProblem};
use crate::v1::{Health, RegionHealth};

impl Health {
    /// The status of a healthy node, region or cluster.
    pub const OK: &str = "ok";

    pub fn ok() -> Health {
        Health {
            status: Health::OK.to_owned(),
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

impl RegionHealth {
    pub fn has_status(&self, status: &str) -> bool {
        self.health.as_ref().is_some_and(|it| it.status == status)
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
