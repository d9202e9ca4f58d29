//! Changes of members on real threads, where a node's configuration disagrees with its group.

#![allow(
    clippy::unwrap_used,
    reason = "a test stops where something is missing"
)]
#![allow(dead_code, reason = "the harness serves other tests too")]

mod cluster;

use meridian_raft::{GroupConfig, MembershipError};

use crate::cluster::{Cluster, PATIENCE};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_has_founded_a_group_of_its_own_is_not_added() {
    let mut cluster = Cluster::ephemeral(1);
    cluster.start_all().await;
    cluster.propose("ours").await;
    cluster.start_with(GroupConfig::new(2, [2])).await;
    cluster.propose_among(&[2], "theirs").await;

    let added = cluster.nodes[&1].add_member(2, "there".into()).await;
    assert_eq!(added, Err(MembershipError::HasOtherData(2)));
    assert_eq!(cluster.nodes[&1].membership().role(2), None);
    assert_eq!(cluster.tapes[&2].entries(), ["theirs"]);
    cluster.stop(2).await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_do_not_change_while_a_new_or_present_node_runs_an_old_release() {
    let mut cluster = Cluster::ephemeral(3);
    cluster.start_all().await;
    cluster.propose("x").await;
    let mut config = cluster.config(4);
    config.members.insert(4);
    config.joins = true;
    cluster.start_with(config).await;

    let leader = cluster.leader_of(&[1, 2, 3]).await;
    for old in [4, leader % 3 + 1] {
        cluster.set_old_release(&[old]);
        let added = cluster.nodes[&leader].add_member(4, "there".into()).await;
        assert_eq!(added, Err(MembershipError::OldRelease(old)));
        assert_eq!(cluster.nodes[&leader].membership().role(4), None);
    }
    cluster.set_old_release(&[]);
    let added = cluster.nodes[&leader].add_member(4, "there".into()).await;
    assert!(added.is_ok(), "{added:?}");
    cluster.stop(4).await;
    cluster.stop_all().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_founder_without_its_disk_founds_no_second_group_with_newly_configured_nodes() {
    let mut cluster = Cluster::ephemeral(3);
    cluster.start_all().await;
    let first = cluster.propose("x").await;
    cluster.all_agree_at(first).await;
    cluster.stop(1).await;
    // Nodes 1, 4 and 5 would be a majority of these.
    for node in [4, 5, 1] {
        cluster.start_with(GroupConfig::new(node, 1..=5)).await;
    }
    assert!(cluster.nodes[&1].wait_applied(first, PATIENCE).await);
    assert_eq!(cluster.tapes[&1].entries(), ["x"]);
    for node in [1, 4, 5] {
        let mut members = cluster.nodes[&node].membership_watch();
        let members = members.wait_for(|it| it.is_known()).await.unwrap().clone();
        assert_eq!(members.voters, [1, 2, 3].into(), "node {node}");
    }
    for node in 1..=5 {
        cluster.stop(node).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_and_addresses_outlast_the_log_that_held_them() {
    let mut cluster = Cluster::on_disk(1);
    cluster.compaction.log_entries = Some(10);
    cluster.compaction.keep_entries = 0;
    cluster.start_all().await;
    cluster.propose("x").await;
    let mut config = cluster.config(2);
    config.members.insert(2);
    config.joins = true;
    cluster.start_with(config).await;
    let index = cluster.nodes[&1]
        .add_member(2, "there".into())
        .await
        .unwrap();
    for number in 0..50 {
        cluster.propose(format!("{number}")).await;
    }
    cluster.wait(1, |it| it.purged > Some(index)).await;
    cluster.stop(2).await;
    cluster.stop(1).await;

    // Its configuration lists only itself, and it has no leader.
    cluster.start(1).await;
    let members = cluster.nodes[&1].membership();
    assert_eq!((members.index, members.voters), (index, [1, 2].into()));
    assert_eq!(members.addresses, [(2, "there".to_owned())].into());
    cluster.stop_all().await;
}
