//! What can happen in the cluster. Regions go by their index, and materials by their number in a
//! scenario.

use serde_json::{Value, json};

pub(super) const REGIONS: [&str; 3] = ["us-east-1", "eu-west-1", "ap-southeast-2"];

/// The name of the one key in scenarios.
pub(super) const KEY: &str = "k";

pub(super) fn name(region: impl Into<usize>) -> &'static str {
    REGIONS[region.into()]
}

pub(super) fn index(region: &str) -> u8 {
    let index = REGIONS.iter().position(|it| *it == region);
    index.expect("the cluster has no other regions") as u8
}

/// A client's request about the key.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Request {
    ImportNew(u8),
    ImportExisting(u8),
    DeleteMaterial(u8),
    Rotate,
    Replicate(u8),
    MovePrimary(u8),
    ScheduleDeletion,
    CancelDeletion,
    /// These two are sent only when the status asks for them.
    Enable,
    PutPolicy(u8),
}

/// What happens in one region.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Event {
    Request(Request),
    Expire(u8),
    BackUp,
    Restore,
    RotationEnds,
    DeletionWindowEnds,
    /// It receives what that region has to send now, and the sender gets the acknowledgement.
    Receive(u8),
    /// It receives this message, and the acknowledgement is lost or comes after the sender's timeout.
    ReceiveLate(u32),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Step {
    pub region: u8,
    pub event: Event,
}

impl Event {
    pub fn at(self, region: u8) -> Step {
        Step {
            region,
            event: self,
        }
    }

    /// Whether it counts toward the bound.
    pub fn is_operation(self) -> bool {
        matches!(
            self,
            Event::Request(_) | Event::Expire(_) | Event::BackUp | Event::Restore
        )
    }
}

impl Request {
    pub fn at(self, region: u8) -> Step {
        Event::Request(self).at(region)
    }

    /// The other region that it names.
    pub fn target(self) -> Option<u8> {
        match self {
            Request::Replicate(to) | Request::MovePrimary(to) => Some(to),
            _ => None,
        }
    }

    /// The `call` of a scenario's step.
    pub fn call(self) -> Value {
        match self {
            Request::ImportNew(it) => json!({"import": {"key": KEY, "material": it, "as": "new"}}),
            Request::ImportExisting(it) => {
                json!({"import": {"key": KEY, "material": it, "as": "existing"}})
            }
            Request::DeleteMaterial(it) => json!({"delete_material": {"key": KEY, "material": it}}),
            Request::Rotate => json!({"rotate": {"key": KEY}}),
            Request::Replicate(to) => {
                let input = json!({"ReplicaRegion": name(to), "Policy": policy(to)});
                json!({"other": {"operation": "ReplicateKey", "key": KEY, "input": input}})
            }
            Request::MovePrimary(to) => json!({"move": {"key": KEY, "to": name(to)}}),
            Request::ScheduleDeletion => json!({"schedule": {"key": KEY}}),
            Request::CancelDeletion => json!({"cancel": {"key": KEY}}),
            Request::PutPolicy(region) => {
                let input = json!({"Policy": policy(region)});
                json!({"other": {"operation": "PutKeyPolicy", "key": KEY, "input": input}})
            }
            Request::Enable => json!({"enable": {"key": KEY}}),
        }
    }

    pub fn words(self) -> String {
        match self {
            Request::ImportNew(it) => format!("import M{it} as new"),
            Request::ImportExisting(it) => format!("import M{it}"),
            Request::DeleteMaterial(it) => format!("delete M{it}"),
            Request::Rotate => "rotate".into(),
            Request::Replicate(to) => format!("replicate to {}", name(to)),
            Request::MovePrimary(to) => format!("move the primary to {}", name(to)),
            Request::ScheduleDeletion => "schedule the key's deletion".into(),
            Request::CancelDeletion => "cancel the key's deletion".into(),
            Request::PutPolicy(_) => "put the key policy".into(),
            Request::Enable => "enable the key".into(),
        }
    }
}

/// Each replica gets a key policy that has its region's name.
fn policy(region: u8) -> String {
    let allow = json!({"Effect": "Allow", "Principal": "*", "Action": "kms:*", "Resource": "*"});
    json!({"Id": name(region), "Statement": [allow]}).to_string()
}
