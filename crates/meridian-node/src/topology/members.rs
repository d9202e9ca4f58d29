//! The members of every region as one node knows them, and which address it uses for each.
//!
//! The configuration counts until the node has learned a region's members, from its own Raft log or
//! from other nodes. After that it supplies only the addresses that the log does not have, and those
//! that the operator has edited since: a copy of a cluster must not connect to the original.

use std::collections::BTreeMap;

use meridian_kms::RegionName;
use meridian_proto::node::v1;
use meridian_raft::NodeId;
use serde::{Deserialize, Serialize};

use crate::topology::addresses::{NodeAddress, RegionAddresses};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    pub id: NodeId,
    /// Empty if none is known.
    pub peer_address: String,
    /// It receives the log, but does not vote yet.
    pub learner: bool,
    /// The address is from the Raft log, not from some node's configuration.
    pub replicated: bool,
}

/// The members of one region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionMembers {
    pub region: RegionName,
    /// Index of the log entry that set them.
    pub log_index: u64,
    pub members: Vec<Member>,
}

/// Where a node has learned a region's members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// From the region's log or its leader. That counts even with a lower log index, which a region
    /// has after a restore.
    Region,
    /// From what another node remembers.
    Cache,
}

type Addresses = BTreeMap<RegionName, BTreeMap<NodeId, String>>;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownMembers {
    configured: Addresses,
    learned: BTreeMap<RegionName, RegionMembers>,
    /// Replicated addresses that an edit of the configuration has replaced.
    overridden: Addresses,
}

impl RegionMembers {
    pub fn from_raft(region: &RegionName, raft: &meridian_raft::Members) -> RegionMembers {
        let member = |id| Member {
            id,
            peer_address: raft.addresses.get(&id).cloned().unwrap_or_default(),
            learner: !raft.voters.contains(&id),
            replicated: raft.addresses.contains_key(&id),
        };
        RegionMembers {
            region: region.clone(),
            log_index: raft.index,
            members: raft.nodes().map(member).collect(),
        }
    }

    /// `None` if the message names no region.
    pub fn from_proto(message: v1::RegionMembers) -> Option<RegionMembers> {
        let member = |it: v1::Member| Member {
            id: it.id,
            peer_address: it.peer_address,
            learner: it.learner,
            replicated: it.replicated,
        };
        Some(RegionMembers {
            region: message.region.parse().ok()?,
            log_index: message.log_index,
            members: message.members.into_iter().map(member).collect(),
        })
    }

    pub fn into_proto(self) -> v1::RegionMembers {
        let member = |it: Member| v1::Member {
            id: it.id,
            peer_address: it.peer_address,
            learner: it.learner,
            replicated: it.replicated,
        };
        v1::RegionMembers {
            region: self.region.to_string(),
            log_index: self.log_index,
            members: self.members.into_iter().map(member).collect(),
        }
    }

    pub fn get(&self, id: NodeId) -> Option<&Member> {
        self.members.iter().find(|it| it.id == id)
    }
}

impl KnownMembers {
    pub fn new(configured: &[RegionAddresses]) -> KnownMembers {
        let region = |it: &RegionAddresses| {
            let nodes = it.nodes.iter().map(|it| (it.id, it.peer_address.clone()));
            (it.region.clone(), nodes.collect())
        };
        KnownMembers {
            configured: configured.iter().map(region).collect(),
            learned: BTreeMap::new(),
            overridden: BTreeMap::new(),
        }
    }

    /// Takes over what the node knew before it was restarted.
    pub fn restore(&mut self, saved: KnownMembers) {
        for (region, learned) in saved.learned {
            if !self.configured.contains_key(&region) {
                continue;
            }
            for member in learned.members.iter().filter(|it| it.replicated) {
                let Some(configured) = find(&self.configured, &region, member.id) else {
                    continue;
                };
                let is_edited = find(&saved.configured, &region, member.id) != Some(configured)
                    || find(&saved.overridden, &region, member.id).is_some();
                if is_edited && configured != member.peer_address {
                    let overridden = self.overridden.entry(region.clone()).or_default();
                    overridden.insert(member.id, member.peer_address.clone());
                }
            }
            self.learned.insert(region, learned);
        }
    }

    /// Returns whether anything has changed. Regions that are not configured are ignored.
    pub fn learn(&mut self, told: RegionMembers, source: Source) -> bool {
        let region = told.region.clone();
        if !self.configured.contains_key(&region) {
            return false;
        }
        let before = self.learned.get(&region).cloned();
        let (mut newer, older) = match before.clone() {
            Some(known) if source == Source::Cache && known.log_index >= told.log_index => {
                (known, Some(told))
            }
            known => (told, known),
        };
        for member in &mut newer.members {
            let other = older.as_ref().and_then(|it| it.get(member.id));
            let other = other.map(|it| it.peer_address.as_str());
            let address = find(&self.configured, &region, member.id).or(other);
            if member.peer_address.is_empty() {
                address
                    .unwrap_or_default()
                    .clone_into(&mut member.peer_address);
            }
        }
        if let Some(overridden) = self.overridden.get_mut(&region) {
            overridden.retain(|id, old| newer.get(*id).is_some_and(|it| it.peer_address == *old));
        }
        let has_changed = before.as_ref() != Some(&newer);
        self.learned.insert(region, newer);
        has_changed
    }

    pub fn learned(&self) -> &BTreeMap<RegionName, RegionMembers> {
        &self.learned
    }

    /// Where to reach a member, or a node that is only configured.
    pub fn address(&self, region: &RegionName, id: NodeId) -> Option<&str> {
        let member = self.learned.get(region).and_then(|it| it.get(id));
        match member {
            Some(it) if it.replicated => Some(self.reached_at(region, id, &it.peer_address)),
            _ => find(&self.configured, region, id)
                .or(member.map(|it| it.peer_address.as_str()))
                .filter(|it| !it.is_empty()),
        }
    }

    /// The address to use in place of one from the Raft log.
    pub fn reached_at<'a>(
        &'a self,
        region: &RegionName,
        id: NodeId,
        replicated: &'a str,
    ) -> &'a str {
        match find(&self.overridden, region, id) == Some(replicated) {
            true => find(&self.configured, region, id).unwrap_or(replicated),
            false => replicated,
        }
    }

    /// The members whose replicated address is not used, each with the configured one.
    pub fn overrides(&self) -> impl Iterator<Item = (&RegionName, NodeAddress)> {
        self.overridden.iter().flat_map(move |(region, nodes)| {
            nodes.keys().map(move |id| (region, self.node(region, *id)))
        })
    }

    /// The voters, if they were learned.
    pub fn voters(&self, region: &RegionName) -> Option<Vec<NodeAddress>> {
        let members = self.learned.get(region)?.members.iter();
        let voters = members.filter(|it| !it.learner);
        Some(voters.map(|it| self.node(region, it.id)).collect())
    }

    /// Learners, and nodes that are only configured.
    pub fn non_voters(&self, region: &RegionName) -> Vec<NodeAddress> {
        let Some(learned) = self.learned.get(region) else {
            return Vec::new();
        };
        let learners = learned.members.iter().filter(|it| it.learner);
        let configured = self.configured.get(region).into_iter().flatten();
        // A member may have taken over the address of a node that was removed.
        let is_taken = |address: &str| {
            let mut members = learned.members.iter();
            members.any(|it| self.address(region, it.id) == Some(address))
        };
        let configured =
            configured.filter(|(id, address)| learned.get(**id).is_none() && !is_taken(address));
        let ids = learners.map(|it| it.id).chain(configured.map(|it| *it.0));
        ids.map(|id| self.node(region, id)).collect()
    }

    fn node(&self, region: &RegionName, id: NodeId) -> NodeAddress {
        let peer_address = self.address(region, id).unwrap_or_default().to_owned();
        NodeAddress { id, peer_address }
    }
}

fn find<'a>(addresses: &'a Addresses, region: &RegionName, id: NodeId) -> Option<&'a str> {
    addresses.get(region)?.get(&id).map(String::as_str)
}

#[cfg(test)]
pub mod tests {
    use super::*;

    fn region() -> RegionName {
        "us-east-1".parse().unwrap()
    }

    /// Node 1 has the first address, and so on.
    pub fn configured(addresses: &[&str]) -> KnownMembers {
        let node = |(id, address): (NodeId, &&str)| NodeAddress {
            id,
            peer_address: (*address).to_owned(),
        };
        KnownMembers::new(&[RegionAddresses {
            region: region(),
            address: None,
            nodes: (1..).zip(addresses).map(node).collect(),
        }])
    }

    /// Only the addresses after index 0 are replicated.
    pub fn told(log_index: u64, addresses: &[&str]) -> RegionMembers {
        let member = |(id, address): (NodeId, &&str)| Member {
            id,
            peer_address: (*address).to_owned(),
            learner: false,
            replicated: log_index > 0,
        };
        RegionMembers {
            region: region(),
            log_index,
            members: (1..).zip(addresses).map(member).collect(),
        }
    }

    fn voters(known: &KnownMembers) -> Vec<String> {
        let voters = known.voters(&region()).unwrap().into_iter();
        voters.map(|it| it.peer_address).collect()
    }

    fn restarted(saved: &KnownMembers, addresses: &[&str]) -> KnownMembers {
        let mut known = configured(addresses);
        known.restore(saved.clone());
        known
    }

    #[test]
    fn the_configuration_gives_only_the_addresses_that_are_not_replicated() {
        let mut known = configured(&["a", "b"]);
        known.learn(told(0, &["x"]), Source::Region);
        assert_eq!(voters(&known), ["a"]);
        assert_eq!(known.non_voters(&region())[0].peer_address, "b");
        known.learn(told(7, &["x", "y", "z"]), Source::Region);
        assert_eq!(voters(&known), ["x", "y", "z"]);
        assert_eq!(voters(&restarted(&known, &["a", "b"])), ["x", "y", "z"]);
    }

    #[test]
    fn a_member_that_is_dropped_from_the_configuration_keeps_its_address() {
        let mut known = configured(&["a", "b"]);
        known.learn(told(0, &["", ""]), Source::Region);
        let mut known = restarted(&known, &["a"]);
        assert!(!known.learn(told(0, &["", ""]), Source::Region));
        assert_eq!(voters(&known), ["a", "b"]);
    }

    #[test]
    fn only_the_region_itself_can_go_back_to_an_earlier_index() {
        let mut known = configured(&["a"]);
        assert!(known.learn(told(9, &["x", "y"]), Source::Cache));
        assert!(!known.learn(told(7, &["x"]), Source::Cache));
        assert!(known.learn(told(7, &["x"]), Source::Region));
        assert_eq!(voters(&known), ["x"]);
    }

    #[test]
    fn an_edited_address_counts_until_the_replicated_one_changes() {
        let mut known = configured(&["a", "outdated"]);
        known.learn(told(7, &["a", "b"]), Source::Region);
        let known = restarted(&known, &["edited", "outdated"]);
        let mut known = restarted(&known, &["edited", "outdated"]);
        known.learn(told(8, &["a", "b"]), Source::Region);
        assert_eq!(voters(&known), ["edited", "b"]);
        known.learn(told(9, &["moved", "b"]), Source::Region);
        assert_eq!(voters(&known), ["moved", "b"]);
        assert_eq!(known.overrides().count(), 0);
    }
}
