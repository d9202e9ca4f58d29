//! Whether a fault keeps a message about a key from reaching another region.

use meridian_crypto::MaterialId;
use meridian_proto::v1::stretch::Phase;

use crate::action::{Action, OnKey, OnMessage, OnNode, OnRequest};
use crate::{At, Fault, When, key_names};

/// What a region has yet to hear.
#[derive(Clone, Copy)]
pub enum ReplicationMessage {
    /// From a replica: it has imported this material.
    Imported(MaterialId),
    /// From a replica: anything else, such as the confirmation of a rotation.
    Report,
    /// From the primary: the newest shared properties. They would end this phase of the receiver.
    Changes(Phase),
}

/// Why a message has not arrived.
pub struct ReplicationDelay {
    /// A clause, such as `the link between them is cut`.
    pub text: String,
    /// The message cannot arrive before the fault ends.
    pub blocks: bool,
}

impl Fault {
    /// What it does to a message about the key with this ID and these aliases.
    pub fn replication_delay(
        &self,
        key_names: &[String],
        route: (&str, &str),
        message: ReplicationMessage,
    ) -> Option<ReplicationDelay> {
        let (text, blocks) = match self.action() {
            Action::Message(action) => self.on_link(action, route)?,
            Action::Node(action) => self.on_region(action, route)?,
            Action::Key(action) => (self.on_key(action, key_names, route, message)?, true),
            Action::Request(_)
            | Action::Stream(..)
            | Action::Read(_)
            | Action::Proposal(_)
            | Action::Once => {
                return None;
            }
        };
        Some(ReplicationDelay {
            text: text + self.when.period_ms.map_or("", |_| " intermittently"),
            blocks: blocks && self.when == When::default(),
        })
    }

    /// A clause that says why the primary key in this region could not start or end a rotation,
    /// even without replicas.
    pub fn blocks_rotation(&self, key_names: &[String], region: &str) -> Option<String> {
        let is_here = self.region() == Some(region) && !self.is_on_single_nodes();
        let blocks = match (self.action(), &self.at) {
            (Action::Node(OnNode::StopClock), _) => true,
            (Action::Node(action), _) => self
                .on_region(action, (region, region))
                .is_some_and(|(_, blocks)| blocks),
            (Action::Key(OnKey::HoldPhase(Phase::Prepare)), At::Keys(keys)) => {
                key_names::matches(keys.key_id.as_deref(), key_names)
            }
            (
                Action::Request(OnRequest::Refuse(_) | OnRequest::Hang | OnRequest::Disconnect),
                At::Calls(calls),
            ) => {
                let is_rotation = match &calls.operation {
                    Some(operation) => operation == "RotateKeyOnDemand",
                    None => calls.service.as_deref().is_none_or(|it| it == "kms"),
                };
                is_rotation && key_names::matches(calls.key_id.as_deref(), key_names)
            }
            _ => false,
        };
        (is_here && blocks && self.when == When::default()).then(|| {
            format!(
                "a {} fault is active there",
                self.kind().effect.replace('_', "-")
            )
        })
    }

    fn on_link(&self, action: OnMessage<'_>, (from, to): (&str, &str)) -> Option<(String, bool)> {
        if !self.is_on_way(from, to) {
            return None;
        }
        let (what, blocks) = match action {
            OnMessage::Cut => ("is cut", true),
            OnMessage::Hold => ("is paused", true),
            OnMessage::Lose => ("drops messages", true),
            OnMessage::Delay(_) | OnMessage::Throttle { .. } => ("is slow", false),
            OnMessage::Duplicate => return None,
        };
        let text = match self.link() {
            Some(link) if link.both_directions => format!("the link between them {what}"),
            Some(_) => format!("the link from {from} to {to} {what}"),
            None => format!("{} is cut off from the other regions", self.region()?),
        };
        Some((text, blocks))
    }

    fn on_region(&self, action: OnNode, (from, to): (&str, &str)) -> Option<(String, bool)> {
        let region = self.region().filter(|_| self.is_on_way(from, to))?;
        match action {
            OnNode::Crash | OnNode::Replace | OnNode::Pause | OnNode::Isolate => {
                Some((format!("{region} is down"), true))
            }
            OnNode::FailFlush => Some((format!("the disks of {region} are failing"), true)),
            OnNode::FillDisk => {
                (region == to).then(|| (format!("the disks of {to} are full"), true))
            }
            OnNode::SlowDisk { .. } => {
                (region == to).then(|| (format!("the disks of {to} are slow"), false))
            }
            OnNode::SlowStart { .. } | OnNode::SkewClock { .. } | OnNode::StopClock => None,
        }
    }

    fn on_key(
        &self,
        action: OnKey<'_>,
        key_names: &[String],
        (from, to): (&str, &str),
        message: ReplicationMessage,
    ) -> Option<String> {
        let At::Keys(keys) = &self.at else {
            return None;
        };
        let is_hidden = |id: MaterialId| {
            keys.key_material_id
                .as_ref()
                .is_none_or(|it| *it == id.to_string())
        };
        let applies = match action {
            OnKey::HideImport => {
                keys.region == from
                    && matches!(message, ReplicationMessage::Imported(id) if is_hidden(id))
            }
            OnKey::HoldPhase(held) => {
                keys.region == to
                    && matches!(message, ReplicationMessage::Changes(it) if it == held)
            }
            OnKey::SlowReplicas(_) | OnKey::SlowRotations(_) | OnKey::ExpireTokens => false,
        };
        (applies && key_names::matches(keys.key_id.as_deref(), key_names)).then(|| {
            let name = self.kind().effect.replace('_', "-");
            format!("a {name} fault in {} blocks replication", keys.region)
        })
    }
}
