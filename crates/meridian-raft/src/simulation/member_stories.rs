//! Changes of members in chosen situations: what is refused, and what a node knows afterwards.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::administration::{Change, change_members, request};
use super::cluster::{Cluster, Running, first_address};
use super::judge;
use super::run::{converge, tell};
use super::stories::append;
use crate::{Members, MembershipError, NodeId, Role};

/// Longer than an election or a catch-up takes. Time is virtual.
const SETTLED: Duration = Duration::from_secs(10);

/// Runs a story on a group of this size that has a history.
fn with_group(size: u64, story: impl AsyncFnOnce(&Arc<Cluster>)) {
    let report = tell(0, false, async {
        let cluster = Cluster::new((1..=size).collect(), None);
        for node in 1..=size {
            cluster.start(node);
        }
        append(&cluster, 1).await;
        sleep(SETTLED).await;
        story(&cluster).await;
        assert!(converge(&cluster, 1).await.is_some());
    });
    assert_eq!(report.violation, None);
}

fn leader(cluster: &Cluster) -> Running {
    cluster.leader().unwrap()
}

fn followers(cluster: &Cluster) -> Vec<NodeId> {
    let leader = leader(cluster);
    let voters = leader.group.membership().voters.into_iter();
    voters.filter(|it| *it != leader.node).collect()
}

async fn ask(cluster: &Cluster, change: Change) -> Result<Members, MembershipError> {
    request(&leader(cluster), change).await
}

/// Starts a node at a new address.
async fn start_elsewhere(cluster: &Arc<Cluster>, node: NodeId) -> String {
    cluster.kill(node, false);
    let address = cluster.relocate(node);
    cluster.start(node);
    sleep(Duration::from_millis(100)).await;
    address
}

async fn add(cluster: &Arc<Cluster>, node: NodeId) -> Members {
    let address = start_elsewhere(cluster, node).await;
    ask(cluster, Change::Add(node, address)).await.unwrap()
}

#[test]
fn a_change_that_would_lose_the_majority_is_refused_at_once_and_names_who_is_missing() {
    with_group(3, async |cluster| {
        let [dead, alive] = followers(cluster)[..] else {
            panic!("a group of three has two followers")
        };
        let before = leader(cluster).group.membership();
        cluster.kill(dead, false);
        let began = Instant::now();
        let refused = ask(cluster, Change::Remove(alive)).await;
        assert!(began.elapsed() < Duration::from_secs(1));
        let expected = MembershipError::NoMajority {
            voters: [leader(cluster).node, dead].into(),
            silent: [dead].into(),
        };
        let text = expected.to_string();
        assert!(text.contains(&format!("but node {dead} cannot be reached")));
        assert_eq!(refused, Err(expected));
        assert_eq!(leader(cluster).group.membership(), before);

        let members = ask(cluster, Change::Remove(dead)).await.unwrap();
        assert_eq!(members.voters, [leader(cluster).node, alive].into());

        // Now the majority is gone before the change.
        cluster.kill(alive, false);
        let expected = MembershipError::NoMajority {
            voters: members.voters,
            silent: [alive].into(),
        };
        assert_eq!(ask(cluster, Change::Remove(alive)).await, Err(expected));
        cluster.start(alive);
    });
}

#[test]
fn impossible_changes_are_refused_with_their_cause() {
    with_group(1, async |cluster| {
        let refusal = async |change| ask(cluster, change).await.unwrap_err();
        let last = MembershipError::LastVoter(1);
        assert_eq!(refusal(Change::Remove(1)).await, last);
        let stranger = MembershipError::NotMember(2);
        assert_eq!(refusal(Change::Move(2, "x".into())).await, stranger);
        let (node, address) = (1, first_address(1));
        assert_eq!(
            refusal(Change::Add(2, address.clone())).await,
            MembershipError::AddressInUse {
                address: address.clone(),
                by: 1
            }
        );
        let twice = MembershipError::AlreadyMember { node, address };
        assert_eq!(refusal(Change::Add(1, "x".into())).await, twice);
        start_elsewhere(cluster, 2).await;
        for change in [Change::Add(2, "typo".into()), Change::Move(1, "x".into())] {
            let refused = refusal(change).await;
            assert!(matches!(refused, MembershipError::Unreachable { .. }));
        }
        let as_founded = Members {
            voters: [1].into(),
            ..Members::default()
        };
        assert_eq!(leader(cluster).group.membership(), as_founded);
    });
}

#[test]
fn a_repeated_change_changes_nothing() {
    with_group(3, async |cluster| {
        let members = add(cluster, 4).await;
        for change in [
            Change::Add(4, cluster.address(4)),
            Change::Move(4, cluster.address(4)),
            Change::Remove(5),
        ] {
            assert_eq!(ask(cluster, change).await.as_ref(), Ok(&members));
        }
    });
}

#[test]
fn a_learner_that_an_interrupted_add_has_left_can_be_removed_or_added() {
    with_group(3, async |cluster| {
        for (node, is_wanted) in [(4, false), (5, true)] {
            let change = Change::Add(node, start_elsewhere(cluster, node).await);
            let mut members = leader(cluster).group.membership_watch();
            let kill = async {
                drop(members.wait_for(|it| it.learners.contains(&node)).await);
                cluster.kill(node, true);
            };
            let (added, ()) = futures::join!(ask(cluster, change.clone()), kill);
            assert!(matches!(added, Err(MembershipError::Unreachable { .. })));
            let role = leader(cluster).group.membership().role(node);
            assert_eq!(role, Some(Role::Learner));
            if is_wanted {
                cluster.start(node);
                let members = ask(cluster, change).await.unwrap();
                assert_eq!(members.role(node), Some(Role::Voter));
            } else {
                let members = ask(cluster, Change::Remove(node)).await.unwrap();
                assert_eq!(members.role(node), None);
            }
        }
    });
}

#[test]
fn concurrent_changes_do_not_undo_each_other() {
    with_group(3, async |cluster| {
        let [removed, moved] = followers(cluster)[..] else {
            panic!("a group of three has two followers")
        };
        let changes = [
            Change::Add(4, start_elsewhere(cluster, 4).await),
            Change::Add(5, start_elsewhere(cluster, 5).await),
            Change::Move(moved, start_elsewhere(cluster, moved).await),
            Change::Remove(removed),
        ];
        let collisions = changes.map(|change| async move {
            let mut collisions = 0;
            while let Err(error) = ask(cluster, change.clone()).await {
                assert_eq!(error, MembershipError::InProgress);
                collisions += 1;
            }
            collisions
        });
        let collisions = futures::future::join_all(collisions).await;
        assert!(collisions.iter().sum::<u32>() > 0, "they have not met");
        let voters = BTreeSet::from([leader(cluster).node, moved, 4, 5]);
        let members = leader(cluster).group.membership();
        let addresses = voters.iter().map(|it| (*it, cluster.address(*it)));
        assert_eq!(members.addresses, addresses.collect());
        assert_eq!(members.voters, voters);
    });
}

#[test]
fn a_slow_add_does_not_bring_back_a_node_that_was_removed_meanwhile() {
    with_group(3, async |cluster| {
        let removed = followers(cluster)[0];
        let add = Change::Add(4, start_elsewhere(cluster, 4).await);
        let way = [(leader(cluster).node, 4)];
        cluster.network.hold(&way);
        let remove = async {
            // The add has read the members by then, and waits for the new node's answer.
            sleep(Duration::from_millis(200)).await;
            ask(cluster, Change::Remove(removed)).await.unwrap();
            cluster.network.release(&way);
        };
        let (added, ()) = futures::join!(ask(cluster, add.clone()), remove);
        assert_eq!(added, Err(MembershipError::InProgress));
        assert_eq!(ask(cluster, add).await.unwrap().role(removed), None);
    });
}

#[test]
fn a_removed_leader_hands_over_first() {
    with_group(3, async |cluster| {
        let old = leader(cluster);
        let answer = request(&old, Change::Remove(old.node)).await;
        let successor = Some(leader(cluster).node).filter(|it| *it != old.node);
        assert!(successor.is_some());
        let leader = successor;
        assert_eq!(answer, Err(MembershipError::NotLeader { leader }));
        ask(cluster, Change::Remove(old.node)).await.unwrap();
        assert!(!old.group.is_member());
    });
}

#[test]
fn a_leader_that_has_committed_its_own_removal_changes_nothing_more_and_stops_leading() {
    with_group(3, async |cluster| {
        let (old, others) = (leader(cluster), followers(cluster));
        assert!(change_members(cluster, others.iter().copied().collect()).await);
        let answer = request(&old, Change::Remove(others[0])).await;
        assert_eq!(answer, Err(MembershipError::NotLeader { leader: None }));
        sleep(SETTLED).await;
        let status = old.group.status();
        assert_eq!((status.is_leader(), status.fatal), (false, None));
    });
}

#[test]
fn a_node_that_was_removed_while_it_was_down_finds_out_and_asks_for_no_votes() {
    with_group(3, async |cluster| {
        let removed = followers(cluster)[0];
        cluster.kill(removed, false);
        let members = ask(cluster, Change::Remove(removed)).await.unwrap();
        let term = leader(cluster).group.status().term;
        cluster.start(removed);
        sleep(SETTLED).await;
        let group = cluster.running(removed).unwrap().group;
        assert_eq!(group.membership(), members);
        let requests = judge::counts()["requests for votes"];
        sleep(SETTLED).await;
        assert_eq!(judge::counts()["requests for votes"], requests);
        assert_eq!(leader(cluster).group.status().term, term);

        // It can come back with the log that it has.
        let again = Change::Add(removed, first_address(removed));
        assert_eq!(ask(cluster, again).await.unwrap().voters.len(), 3);
        assert!(group.is_member());
    });
}

#[test]
fn a_node_that_is_only_configured_finds_out_that_it_is_no_member() {
    with_group(3, async |cluster| {
        cluster.start(4);
        sleep(SETTLED).await;
        let group = cluster.running(4).unwrap().group;
        assert_eq!(group.membership().voters, [1, 2, 3].into());
        assert!(!group.is_member());
    });
}

#[test]
fn a_restarted_node_knows_the_addresses_before_it_has_a_leader() {
    with_group(1, async |cluster| {
        add(cluster, 2).await;
        let members = add(cluster, 3).await;
        // First from the log, then from a snapshot.
        for writes in [10..11, 100..300] {
            for number in writes {
                append(cluster, number).await;
            }
            sleep(SETTLED).await;
            for node in 1..=3 {
                cluster.kill(node, true);
            }
            cluster.start(3);
            sleep(Duration::from_millis(100)).await;
            assert_eq!(cluster.running(3).unwrap().group.membership(), members);
            cluster.start(1);
            cluster.start(2);
        }
        let purged = cluster.running(3).unwrap().group.status().purged;
        assert!(purged > Some(members.index));
    });
}

#[test]
fn a_node_that_the_majority_needs_can_move_while_there_is_no_leader() {
    with_group(2, async |cluster| {
        let (stays, moves) = (leader(cluster).node, followers(cluster)[0]);
        // The one that stays gets the longer log, so only it can be elected.
        cluster.kill(moves, false);
        let group = leader(cluster).group;
        let proposal = super::machine::entry(0, 2, 0);
        leader(cluster)
            .process
            .spawn(async move { group.propose(proposal).await });
        sleep(Duration::from_secs(1)).await;
        cluster.kill(stays, false);
        cluster.start(stays);
        let change = Change::Move(moves, start_elsewhere(cluster, moves).await);
        sleep(SETTLED).await;
        assert!(cluster.leader().is_none());

        let first = request(&cluster.running(stays).unwrap(), change.clone()).await;
        assert_eq!(first, Err(MembershipError::NotLeader { leader: None }));
        sleep(SETTLED).await;
        let members = ask(cluster, change).await.unwrap();
        assert_eq!(members.addresses[&moves], cluster.address(moves));
    });
}

#[test]
fn a_node_that_lost_its_disk_recovers_from_members_that_its_configuration_lacks() {
    with_group(1, async |cluster| {
        add(cluster, 2).await;
        let members = add(cluster, 3).await;
        sleep(SETTLED).await;
        cluster.kill(1, true);
        cluster.replace_disk(1, true);
        cluster.start(1);
        sleep(SETTLED).await;
        let founder = cluster.running(1).unwrap();
        assert!(founder.has_caught_up());
        assert_eq!(founder.group.membership(), members);
    });
}
