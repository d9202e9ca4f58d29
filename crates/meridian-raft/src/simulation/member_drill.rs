//! A run in which a group grows from one node to five and shrinks to one, and nodes move to new
//! addresses, while clients work and nodes are killed during and between the changes.
//!
//! Added and moved nodes listen at addresses that no other node's configuration has, so they are
//! reached only through the addresses in the log. Removed nodes keep running.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::time::sleep;

use super::administration::{Change, request};
use super::chronicle;
use super::cluster::Cluster;
use super::faults::{a_while, strike_once};
use super::judge::{check, convict, count};
use super::outages::{lose_disk, power_cut};
use super::run::conclude;
use super::{client, dice};
use crate::{Members, MembershipError, NodeId};

/// How long a change may take with all its repetitions. A lost piece of a snapshot alone takes 20
/// seconds.
const CHANGE_BOUND_MS: u64 = 120_000;

pub(super) async fn drill() {
    let cluster = Cluster::new(BTreeSet::from([1]), None);
    cluster.start(1);
    let is_over = Arc::new(AtomicBool::new(false));
    let clients = [1, 2, 3].map(|number| {
        let is_over = Arc::clone(&is_over);
        let goes_on = move || !is_over.load(Ordering::Relaxed);
        tokio::spawn(client::run(Arc::clone(&cluster), number, goes_on))
    });
    let mut drill = Drill {
        cluster,
        voters: BTreeSet::from([1]),
    };
    let completed = drill.run().await;
    is_over.store(true, Ordering::Relaxed);
    for client in clients {
        client.await.expect("no client panics");
    }
    if completed.is_some() {
        count("drill completed");
        conclude(&drill.cluster).await;
    }
}

/// Its steps return `None` if a change did not complete.
struct Drill {
    cluster: Arc<Cluster>,
    /// Who the voters have to be after the changes so far.
    voters: BTreeSet<NodeId>,
}

impl Drill {
    async fn run(&mut self) -> Option<()> {
        // A disk that was never opened cannot lose its power.
        sleep(a_while()).await;
        // With 1 or 2 nodes the one that moves is needed for the majority.
        let moves_at = dice::between(2, 4);
        for node in 2..=5 {
            if node == moves_at {
                self.relocate(self.any_voter()).await?;
            }
            self.add(node).await?;
        }
        self.relocate(self.leader()).await?;
        lose_disk(&self.cluster).await;
        self.remove(self.leader()).await?;
        self.remove_dead(self.any_voter()).await?;
        self.relocate(self.any_voter()).await?;
        lose_disk(&self.cluster).await;
        self.remove(self.any_voter()).await?;
        self.remove(self.any_voter()).await
    }

    fn any_voter(&self) -> NodeId {
        dice::pick(&Vec::from_iter(self.voters.iter().copied()))
    }

    /// Any voter while there is no leader.
    fn leader(&self) -> NodeId {
        let leader = self.cluster.leader().map(|it| it.node);
        let leader = leader.filter(|it| self.voters.contains(it));
        leader.unwrap_or_else(|| self.any_voter())
    }

    async fn add(&mut self, node: NodeId) -> Option<()> {
        let address = self.cluster.relocate(node);
        self.cluster.start(node);
        self.voters.insert(node);
        self.change(node, Change::Add(node, address)).await?;
        count("member added");
        Some(())
    }

    async fn relocate(&mut self, node: NodeId) -> Option<()> {
        self.cluster.kill(node, dice::one_in(2));
        let address = self.cluster.relocate(node);
        self.cluster.start(node);
        self.change(node, Change::Move(node, address)).await?;
        count("member moved");
        Some(())
    }

    async fn remove(&mut self, node: NodeId) -> Option<()> {
        let leads = self.cluster.leader().is_some_and(|it| it.node == node);
        self.voters.remove(&node);
        self.change(node, Change::Remove(node)).await?;
        count("member removed");
        if leads {
            count("leader removed");
        }
        Some(())
    }

    /// A fault may start the node again, but nobody reaches it.
    async fn remove_dead(&mut self, node: NodeId) -> Option<()> {
        let others = (1..=5).filter(|it| *it != node);
        let ways: Vec<_> = others.flat_map(|it| [(it, node), (node, it)]).collect();
        self.cluster.network.cut(&ways);
        self.cluster.kill(node, true);
        self.remove(node).await?;
        count("dead member removed");
        self.cluster.network.mend(&ways);
        self.cluster.start(node);
        Some(())
    }

    /// Repeats a change until it is done, with faults during it and after it.
    async fn change(&self, node: NodeId, change: Change) -> Option<()> {
        let faults = (0..dice::between(1, 3)).map(|_| {
            let delay = Duration::from_millis(dice::between(0, 200));
            tokio::spawn(interrupt(Arc::clone(&self.cluster), node, delay))
        });
        let faults: Vec<_> = faults.collect();
        let members = self.repeat(&change).await;
        for fault in faults {
            fault.await.expect("no fault panics");
        }
        self.check(&members?);
        interrupt(Arc::clone(&self.cluster), node, Duration::ZERO).await;
        sleep(a_while()).await;
        Some(())
    }

    async fn repeat(&self, change: &Change) -> Option<Members> {
        let deadline_ms = chronicle::now_ms() + CHANGE_BOUND_MS;
        let mut last = None;
        while chronicle::now_ms() < deadline_ms {
            let leader = self.cluster.leader().filter(|_| !dice::one_in(4));
            if let Some(at) = leader.or_else(|| self.cluster.running(self.any_voter())) {
                match request(&at, change.clone()).await {
                    Ok(members) => return Some(members),
                    Err(error) => judge_refusal(change, last.insert(error)),
                }
            }
            sleep(Duration::from_millis(dice::between(10, 100))).await;
        }
        convict(format!("{change:?} does not complete: {last:?}"));
        None
    }

    fn check(&self, members: &Members) {
        let address = |node: &NodeId| (*node, self.cluster.address(*node));
        let wanted = Members {
            index: members.index,
            voters: self.voters.clone(),
            addresses: self.voters.iter().map(address).collect(),
            ..Members::default()
        };
        let what = || format!("{members:?} instead of {wanted:?}");
        check("members as asked for", *members == wanted, what);
    }
}

/// Faults excuse only the errors that say to try again.
fn judge_refusal(change: &Change, error: &MembershipError) {
    match error {
        MembershipError::Unknown(_) => count("change interrupted"),
        MembershipError::NoMajority { .. } => count("change without a majority"),
        MembershipError::NotLeader { .. }
        | MembershipError::InProgress
        | MembershipError::Unreachable { .. } => {}
        _ => convict(format!("{change:?} is refused: {error}")),
    }
}

/// One fault, from its beginning to its end. `node` is the one that the change is about.
async fn interrupt(cluster: Arc<Cluster>, node: NodeId, delay: Duration) {
    sleep(delay).await;
    match (dice::between(1, 6), cluster.leader().map(|it| it.node)) {
        (1 | 2, Some(leader)) => {
            count("the leader killed");
            cluster.restart(leader, a_while()).await;
        }
        (3, _) => {
            count("the changing node killed");
            cluster.restart(node, a_while()).await;
        }
        (4, _) => power_cut(&cluster).await,
        _ => strike_once(cluster).await,
    }
}
