//! What a node may acknowledge while its disk is full.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::client;
use super::cluster::Cluster;
use super::history::Outcome;
use super::machine::entry;
use super::run::tell;
use super::server::Ask;
use super::stories::append;
use crate::record::encode_versioned;
use crate::wire::{Piece, kind};
use crate::{MemberState, Transport as _, TransportError};

const A_WHILE: Duration = Duration::from_secs(3);

async fn start(size: u64) -> Arc<Cluster> {
    let cluster = Cluster::new((1..=size).collect(), None);
    (1..=size).for_each(|node| cluster.start(node));
    append(&cluster, 1).await;
    sleep(A_WHILE).await;
    cluster
}

#[test]
fn reads_go_on_however_many_writes_wait_for_disk_space() {
    for size in [1, 3, 5] {
        let report = tell(size, false, async {
            let cluster = start(size).await;
            (1..=size).for_each(|node| cluster.disk(node).set_full(true));
            let leader = cluster.leader().unwrap().group;
            // More than the writer's queue holds.
            for number in 2..5000 {
                let write = leader.propose(entry(1, number, 0));
                timeout(Duration::from_millis(5), write).await.unwrap_err();
            }
            for node in 1..=size {
                let read = client::call_at(&cluster, Some(node), 2, Ask::Read { key: 0 });
                assert_eq!(read.await, Outcome::List(vec![1]), "node {node} of {size}");
            }
            let states = leader.probe_quorum().await.unwrap_err();
            assert!(states.values().all(|it| *it == MemberState::DiskFull));
            assert!(leader.commit_stall() > A_WHILE);

            (1..=size).for_each(|node| cluster.disk(node).set_full(false));
            append(&cluster, 5000).await;
            assert_eq!(leader.probe_quorum().await, Ok(()));
            assert_eq!(leader.commit_stall(), Duration::ZERO);
        });
        assert_eq!(report.violation, None);
    }
}

#[test]
fn a_redundant_snapshot_is_acknowledged_only_when_its_entries_are_durable() {
    let report = tell(0, false, async {
        let cluster = start(3).await;
        let leader = cluster.leader().unwrap();
        let (follower, leader) = (leader.node % 3 + 1, leader.group);
        cluster.disk(follower).set_full(true);
        append(&cluster, 2).await;
        sleep(A_WHILE).await;
        let committed = cluster.running(follower).unwrap().group.status().committed;
        assert_eq!(committed, leader.status().committed);
        assert!(cluster.disk(follower).last() < Some(committed));

        leader.trigger_snapshot().await;
        sleep(Duration::from_millis(50)).await;
        let snapshot = leader.raft.get_snapshot().await.unwrap().unwrap();
        let bytes = snapshot.snapshot.into_bytes();
        let piece = encode_versioned(&Piece {
            leader: leader.inbox.log.vote().unwrap().into(),
            upload: 99,
            offset: 0,
            total: bytes.len() as u64,
            bytes,
        });
        let router = &leader.inbox.router;
        let send = || router.call(follower, kind::SNAPSHOT, piece.clone().into(), A_WHILE);
        assert_eq!(send().await, Err(TransportError::Timeout));
        cluster.disk(follower).set_full(false);
        send().await.unwrap();
        assert_eq!(cluster.disk(follower).last(), Some(committed));
    });
    assert_eq!(report.violation, None);
}
