//! Disks of nodes: pretended ones that outlive their nodes, and real ones that
//! fail on purpose.

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::cluster::Cluster;
use futures::future::try_join_all;
use meridian_raft::{DiskFaults, Memory};
use tokio::sync::Mutex;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_started_again_on_its_memory_has_forgotten_nothing() {
    let mut cluster = Cluster::ephemeral(1);
    let mut config = cluster.config(1);
    config.memory = Memory::default();
    cluster.start_with(config.clone()).await;
    cluster.leader().await;
    let index = cluster.propose("remembered").await;
    cluster.stop(1).await;
    cluster.start_with(config).await;
    cluster.leader().await;
    let later = cluster.propose("after it").await;
    assert!(later > index);
    let entries = cluster.all_agree_at(later).await;
    assert_eq!(entries, ["remembered", "after it"]);
    cluster.stop_all().await;
}

/// A disk that takes nothing once it is full.
#[derive(Default)]
struct Filling {
    full: AtomicBool,
}

impl DiskFaults for Filling {
    fn before_write(&self) -> io::Result<()> {
        match self.full.load(Ordering::SeqCst) {
            true => Err(io::ErrorKind::StorageFull.into()),
            false => Ok(()),
        }
    }

    fn before_sync(&self) -> io::Result<()> {
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_waits_until_there_is_room_on_the_disk_and_reads_go_on() {
    let mut cluster = Cluster::on_disk(1);
    let disk = Arc::new(Filling::default());
    let mut config = cluster.config(1);
    config.disk_faults = Some(disk.clone());
    cluster.start_with(config).await;
    cluster.leader().await;
    let before = cluster.propose("before").await;
    disk.full.store(true, Ordering::SeqCst);
    let node = cluster.nodes[&1].clone();
    let mut waiting = pin!(node.propose("full".into()));
    while !node.status().disk_full {
        assert!(futures::poll!(&mut waiting).is_pending());
        tokio::task::yield_now().await;
    }
    assert!(node.read_index().await.unwrap() >= before);
    disk.full.store(false, Ordering::SeqCst);
    let (index, _) = waiting.await.unwrap();
    assert_eq!(cluster.all_agree_at(index).await, ["before", "full"]);
    cluster.stop_all().await;
}

/// A disk on which no sync ends while somebody holds the lock.
#[derive(Default)]
struct Slow(Mutex<()>);

impl DiskFaults for Slow {
    fn before_write(&self) -> io::Result<()> {
        Ok(())
    }

    fn before_sync(&self) -> io::Result<()> {
        drop(self.0.blocking_lock());
        Ok(())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn proposals_that_come_during_a_sync_share_the_next_one() {
    let mut cluster = Cluster::on_disk(1);
    let disk = Arc::new(Slow::default());
    let mut config = cluster.config(1);
    config.disk_faults = Some(disk.clone());
    cluster.start_with(config).await;
    let first = cluster.propose("first").await;
    let before = cluster.wait(1, |it| it.applied == first).await.syncs;

    let held = disk.0.lock().await;
    let mut proposals = Vec::new();
    for index in first + 1..=first + 100 {
        let node = cluster.nodes[&1].clone();
        let proposal = async move { node.propose("entry".into()).await.unwrap() };
        proposals.push(tokio::spawn(proposal));
        // One by one, or openraft would make one batch of them by itself.
        cluster.wait(1, |it| it.last_log == index).await;
    }
    drop(held);
    try_join_all(proposals).await.unwrap();

    let after = cluster.wait(1, |it| it.applied == first + 100).await.syncs;
    let syncs = after - before;
    assert!((1..=2).contains(&syncs), "{syncs} syncs for 100 entries");
    cluster.stop_all().await;
}
