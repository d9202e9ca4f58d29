//! `REGION/leader` as the target of a fault. It is resolved once, when the fault is injected: a crash
//! that followed the leadership would take down one node after the other.

use crate::{At, Fault, FaultError};

/// The region in `REGION/leader`.
pub(crate) fn region_of_leader(name: &str) -> Option<&str> {
    name.strip_suffix("/leader")
}

impl Fault {
    /// The region whose leader the fault names, if it names one.
    pub fn leader_region(&self) -> Option<&str> {
        match &self.at {
            At::Node(name) => region_of_leader(name),
            At::Link(link) => region_of_leader(&link.from).or(region_of_leader(&link.to)),
            _ => None,
        }
    }

    /// Replaces `REGION/leader` with the leader of [`Fault::leader_region`].
    ///
    /// # Errors
    /// There is no leader, or it is also the other end of the link.
    pub fn resolve_leader(&mut self, leader: Option<u64>) -> Result<(), FaultError> {
        let resolve = |name: &mut String| {
            if let Some(region) = region_of_leader(name) {
                let id = leader.ok_or_else(|| FaultError::NoLeader(region.to_owned()))?;
                *name = format!("{region}/{id}");
            }
            Ok(())
        };
        match &mut self.at {
            At::Node(name) => resolve(name),
            At::Link(link) => {
                resolve(&mut link.from)?;
                resolve(&mut link.to)?;
                match link.from == link.to {
                    true => Err(FaultError::NoLink(link.from.clone(), link.to.clone())),
                    false => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::Link;

    use super::*;
    use crate::{Effect, Nodes};

    fn resolved(at: At, leader: Option<u64>) -> Result<At, FaultError> {
        let nodes = Nodes::from([("eu".to_owned(), vec![1, 2, 3])]);
        let fault = Fault::new("", at, Effect::Cut(())).to_proto(0);
        let mut fault = Fault::checked(fault, &nodes, String::new(), 0)?;
        assert_eq!(fault.leader_region(), Some("eu"));
        fault.resolve_leader(leader)?;
        Ok(fault.at)
    }

    fn node(name: &str) -> At {
        At::Node(name.into())
    }

    fn link(from: &str, to: &str) -> At {
        At::Link(Link {
            from: from.into(),
            to: to.into(),
            both_directions: false,
        })
    }

    #[test]
    fn the_leader_can_be_a_node_or_either_end_of_a_link() {
        for (given, expected) in [
            (node("eu/leader"), node("eu/2")),
            (link("eu/leader", "eu/1"), link("eu/2", "eu/1")),
            (link("eu/1", "eu/leader"), link("eu/1", "eu/2")),
        ] {
            assert_eq!(resolved(given, Some(2)), Ok(expected));
        }
    }

    #[test]
    fn a_target_that_cannot_be_resolved_is_rejected() {
        let no_leader = resolved(node("eu/leader"), None);
        assert_eq!(no_leader, Err(FaultError::NoLeader("eu".into())));
        let no_region = resolved(node("us/leader"), Some(2));
        assert!(matches!(no_region, Err(FaultError::UnknownNode(..))));
        let one_node = resolved(link("eu/leader", "eu/2"), Some(2));
        assert!(matches!(one_node, Err(FaultError::NoLink(..))));
    }
}
