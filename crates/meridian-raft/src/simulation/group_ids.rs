//! The nodes of a group agree on its ID, whatever happens while they do.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use super::cluster::Cluster;
use super::dice;
use super::faults::both_ways;
use super::machine::{ListMachine, entry};
use super::run::{conclude, tell};
use super::stories::append;
use crate::engine::Change;
use crate::{Fsync, GroupConfig, GroupId, Machine as _};

#[test]
fn logs_without_an_id_agree_on_one_despite_power_failures() {
    for seed in 0..30 {
        let report = tell(seed, false, async {
            let cluster = Cluster::new([1, 2, 3].into(), None);
            (1..=3).for_each(|node| cluster.start(node));
            append(&cluster, 1).await;
            sleep(Duration::from_secs(3)).await;
            (1..=3).for_each(|node| cluster.kill(node, false));
            sleep(Duration::from_secs(1)).await;
            for node in 1..=3 {
                cluster.disk(node).write(Change::Group(GroupId::UPGRADED));
            }

            (1..=2).for_each(|node| cluster.start(node));
            for _ in 0..4 {
                while cluster.leader().is_none() {
                    sleep(Duration::from_millis(1)).await;
                }
                sleep(Duration::from_millis(dice::between(0, 130))).await;
                let node = dice::between(1, 2);
                cluster.kill(node, true);
                cluster.start(node);
            }
            sleep(Duration::from_secs(10)).await;
            // Node 3 gets a snapshot in place of the entry with the nonce.
            for number in 2..90 {
                append(&cluster, number).await;
            }
            cluster.start(3);
            conclude(&cluster).await;

            let id = |node| cluster.running(node).unwrap().group.status().group.unwrap();
            assert!(id(1).nonce.is_some(), "seed {seed}");
            assert_eq!([id(2), id(3)], [id(1); 2], "seed {seed}");
        });
        assert_eq!(report.violation, None, "seed {seed}");
    }
}

#[test]
fn a_restored_group_survives_a_crash_during_its_first_election() {
    for seed in 0..30 {
        let report = tell(seed, false, async {
            let cluster = start_restored();
            let slow = both_ways(&[1, 2, 3], &[1, 2, 3])
                .into_iter()
                .map(|way| (way, 50));
            cluster.network.weather().latency_ms.extend(slow);
            while cluster.leader().is_none() {
                sleep(Duration::from_millis(1)).await;
            }
            sleep(Duration::from_millis(dice::between(0, 200))).await;
            (1..=3).for_each(|node| cluster.kill(node, false));
            sleep(Duration::from_secs(1)).await;
            (1..=3).for_each(|node| cluster.start(node));
            conclude(&cluster).await;
        });
        assert_eq!(report.violation, None, "seed {seed}");
    }
}

#[test]
fn a_restored_group_acknowledges_no_write_before_its_id_is_complete() {
    for seed in 0..10 {
        let report = tell(seed, false, async {
            let cluster = start_restored();
            while cluster.leader().is_none() {
                sleep(Duration::from_millis(1)).await;
            }
            let leader = cluster.leader().unwrap().group;
            leader.propose(entry(0, 1, 0)).await.unwrap();
            assert!(
                leader.status().group.unwrap().nonce.is_some(),
                "seed {seed}"
            );
        });
        assert_eq!(report.violation, None, "seed {seed}");
    }
}

fn start_restored() -> Arc<Cluster> {
    let cluster = Cluster::new([1, 2, 3].into(), None);
    for node in 1..=3 {
        let mut config = GroupConfig::new(node, 1..=3);
        config.directory = Some(cluster.disk(node).directory());
        config.fsync = Fsync::ProcessCrash;
        let empty = ListMachine::new(node, None, Default::default()).state();
        config.replace_storage(empty, GroupId::restored(7)).unwrap();
        cluster.start(node);
    }
    cluster
}
