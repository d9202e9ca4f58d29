//! Changes of members on real threads, where a node's configuration disagrees with its group.

use std::sync::Arc;

use meridian_raft::{GroupConfig, MembershipError};
use tokio::sync::Barrier;
use tracing_subscriber::layer::{Context, Layer, SubscriberExt as _};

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

/// Blocks the thread that warns of an empty log, as a slow log file or the scheduler can.
struct BlockAtWarning(Arc<Barrier>);

impl<S: tracing::Subscriber> Layer<S> for BlockAtWarning {
    fn on_event(&self, event: &tracing::Event<'_>, _: Context<'_, S>) {
        let about = event.metadata();
        if about.target().ends_with("catch_up") && *about.level() == tracing::Level::WARN {
            tokio::task::block_in_place(|| futures::executor::block_on(self.0.wait()));
        }
    }
}

#[test]
fn a_new_member_is_elected_after_a_restart_even_if_its_first_message_finished_last() {
    let barrier = Arc::new(Barrier::new(2));
    let subscriber = Arc::new(tracing_subscriber::registry().with(BlockAtWarning(barrier.clone())));
    let _on_this_thread = tracing::subscriber::set_default(subscriber.clone());
    let subscribe = move || std::mem::forget(tracing::subscriber::set_default(subscriber.clone()));
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.enable_all().on_thread_start(subscribe);
    runtime.build().unwrap().block_on(async {
        let mut cluster = Cluster::on_disk(1);
        cluster.detach_handlers();
        cluster.start_all().await;
        cluster.propose("x").await;
        let mut config = cluster.config(2);
        config.members.insert(2);
        config.joins = true;
        cluster.start_with(config.clone()).await;
        let added = cluster.nodes[&1].add_member(2, "there".into()).await;
        tokio::time::timeout(PATIENCE, barrier.wait())
            .await
            .unwrap();
        added.unwrap();
        let remove_the_founder = async {
            loop {
                let leader = cluster.leader_of(&[1, 2]).await;
                if cluster.nodes[&leader].remove_member(1).await.is_ok() {
                    return;
                }
            }
        };
        tokio::time::timeout(PATIENCE, remove_the_founder)
            .await
            .unwrap();
        cluster.stop(1).await;
        cluster.stop(2).await;

        cluster.start_with(config).await;
        assert_eq!(cluster.leader_of(&[2]).await, 2);
        cluster.stop(2).await;
    });
}
