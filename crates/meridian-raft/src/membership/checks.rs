//! What a leader checks before it writes a change of members. A change takes effect when it is
//! written, not when it is committed, so one that lacks its majority cannot be taken back.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{ASKED_AGAIN, Current};
use crate::types::LogId;
use crate::wire::{Introduction, kind};
use crate::{MembershipError, Node, NodeId, TransportError};

/// How often nodes are asked before a change is refused: one lost message is no reason.
const ROUNDS: u32 = 3;
/// How long a node that is being added may fail to answer.
const SILENCE_MAX: Duration = Duration::from_secs(5);

impl Node {
    /// A leader that was removed still leads for a moment, but openraft lets it change nothing.
    pub(super) fn check_leader(&self) -> Result<(), MembershipError> {
        let status = self.status();
        match status.is_leader() {
            true if self.members().contains(&status.node_id) => Ok(()),
            true => Err(MembershipError::NotLeader { leader: None }),
            false => Err(MembershipError::NotLeader {
                leader: status.leader,
            }),
        }
    }

    /// A majority of the present voters must answer, and none with an old release.
    pub(super) async fn check_present_members(&self) -> Result<(), MembershipError> {
        let voters = self.members();
        self.ask_for_majority(&voters, None, |_| true)
            .await
            .map(drop)
    }

    /// A majority of `voters` must be able to vote; `joining` is taken to be, for it has just
    /// answered. Returns the one with the longest log among those that were asked.
    pub(super) async fn check_majority(
        &self,
        voters: &BTreeSet<NodeId>,
        joining: Option<NodeId>,
    ) -> Result<Option<NodeId>, MembershipError> {
        let voting = self.ask_for_majority(voters, joining, |it| !it.behind);
        let voting = voting.await?.into_iter();
        let furthest = voting.max_by_key(|(_, answer)| answer.last.map(LogId::from));
        Ok(furthest.map(|(node, _)| node))
    }

    /// The answers that count, if they make a majority with this node and `joining`.
    async fn ask_for_majority(
        &self,
        voters: &BTreeSet<NodeId>,
        joining: Option<NodeId>,
        counts: fn(&Introduction) -> bool,
    ) -> Result<BTreeMap<NodeId, Introduction>, MembershipError> {
        let mut silent = voters.clone();
        silent.retain(|node| *node != self.inbox.node_id && Some(*node) != joining);
        let mut counted = BTreeMap::new();
        for round in 0..ROUNDS {
            if round > 0 {
                sleep(ASKED_AGAIN).await;
            }
            for (node, answer) in self.inbox.router.ask_all(silent.clone()).await {
                match answer {
                    Ok(answer) if counts(&answer) => {
                        silent.remove(&node);
                        counted.insert(node, answer);
                    }
                    Err(error) if is_old_release(&error) => {
                        return Err(MembershipError::OldRelease(node));
                    }
                    Ok(_) | Err(_) => {}
                }
            }
            if 2 * silent.len() < voters.len() {
                return Ok(counted);
            }
        }
        let voters = voters.clone();
        Err(MembershipError::NoMajority { voters, silent })
    }

    /// `node` must answer at `address`, without data of another group. Messages go there from then
    /// on.
    pub(super) async fn check_address(
        &self,
        current: &Current,
        node: NodeId,
        address: &str,
    ) -> Result<(), MembershipError> {
        let members = &current.members;
        let in_use = |by| MembershipError::AddressInUse {
            address: address.to_owned(),
            by,
        };
        let has_it = |it: &NodeId| self.address_in(members, *it).as_deref() == Some(address);
        if let Some(other) = members.nodes().filter(|it| *it != node).find(has_it) {
            return Err(in_use(other));
        }
        let answer = self.ask_at(node, address).await?;
        if answer.node != node {
            return Err(in_use(answer.node));
        }
        let is_elsewhere = match members.role(node) {
            None => answer.is_voter || answer.committed.at.map(LogId::from) > current.entry,
            // It was started with an empty directory and has founded a group by itself.
            Some(_) => node != self.inbox.node_id && answer.committed.nodes().iter().eq([&node]),
        };
        if is_elsewhere && !answer.behind {
            return Err(MembershipError::HasOtherData(node));
        }
        self.inbox.router.use_address(node, address);
        Ok(())
    }

    async fn ask_at(&self, node: NodeId, address: &str) -> Result<Introduction, MembershipError> {
        let mut round = 1;
        loop {
            match self.inbox.router.ask_at(node, address).await {
                Ok(answer) => return Ok(answer),
                Err(TransportError::OtherGroup) => return Err(MembershipError::HasOtherData(node)),
                Err(error) if is_old_release(&error) => {
                    return Err(MembershipError::OldRelease(node));
                }
                Err(error) if round == ROUNDS => {
                    return Err(MembershipError::Unreachable {
                        node,
                        address: address.to_owned(),
                        reason: error.to_string(),
                    });
                }
                Err(_) => sleep(ASKED_AGAIN).await,
            }
            round += 1;
        }
    }

    /// Waits until a learner has all that this node has now, and would vote.
    pub(super) async fn wait_until_caught_up(
        &self,
        current: &Current,
        node: NodeId,
        address: &str,
    ) -> Result<(), MembershipError> {
        let last = self.inbox.log.last();
        let mut answered = Instant::now();
        loop {
            match self.ask_at(node, address).await {
                Ok(answer) if !answer.behind && answer.last.map(LogId::from) >= last => {
                    return Ok(());
                }
                Ok(_) => answered = Instant::now(),
                Err(error) if answered.elapsed() > SILENCE_MAX => return Err(error),
                Err(_) => {}
            }
            sleep(ASKED_AGAIN).await;
            self.check_leader()?;
            if self.current().await?.entry != current.entry {
                return Err(MembershipError::InProgress);
            }
        }
    }
}

/// Releases before addresses were in the log refuse the question with this text.
fn is_old_release(error: &TransportError) -> bool {
    let unknown = format!("unknown kind {}", kind::MEMBERS);
    matches!(error, TransportError::Refused(why) if why.contains(&unknown))
}
