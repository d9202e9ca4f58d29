//! An answered write is on the disks of a majority. That an append waits for
//! its `fdatasync` is proved in `meridian-raft`; here it is seen from outside.

use std::path::Path;
use std::time::Duration;

use meridian_proto::v1::CreateKeyRequest;
use meridian_tests::{Client, LocalCluster, NodeName, REGIONS, eventually};

const REGION: &str = REGIONS[0];
const WITHIN: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_write_is_answered_after_a_majority_has_synced_its_log() {
    let cluster = LocalCluster::start_only(REGION, &[]).await;
    let client = cluster.client(REGION);
    let key_id = client.create_external_key().await.expect("a key");
    let mut before = quiet_syncs(&cluster).await;
    for number in 0..20 {
        let alias = format!("synced-{number}");
        client.create_alias(&alias, &key_id).await.expect("a name");
        let answered = syncs(&cluster).await;
        let synced = answered
            .iter()
            .zip(&before)
            .filter(|(after, before)| after > before);
        assert!(
            synced.count() >= 2,
            "write {number}: {before:?}, then {answered:?}"
        );
        // The last node may be behind; its sync must not count for the next write.
        before = quiet_syncs(&cluster).await;
    }
}

#[tokio::test]
async fn a_write_survives_a_crash_of_all_nodes_and_the_loss_of_any_disk() {
    let cluster = LocalCluster::start_only(REGION, &[]).await;
    let client = cluster.client_of(NodeName {
        region: REGION,
        id: 2,
    });
    let mut written = Vec::new();
    for lost in NodeName::of(REGION) {
        let survivors: Vec<NodeName> = NodeName::of(REGION)
            .filter(|place| *place != lost)
            .collect();
        // It may have been started only a moment ago.
        let writer = cluster.client_of(survivors[0]);
        let create = async || writer.create_external_key().await;
        let created = eventually("a key is created", WITHIN, create, Result::is_ok).await;
        let key_id = created.expect("it was accepted");
        cluster.kill_nodes(NodeName::of(REGION));
        written.push(key_id);

        let aside = cluster.directory().join("aside");
        std::fs::rename(cluster.data_dir(lost), &aside).expect("a stopped node's directory moves");
        cluster.start_nodes(survivors.clone());
        cluster.leader(REGION).await;
        let survivor = cluster.client_of(survivors[1]);
        for key_id in &written {
            let found = survivor.describe_key(key_id).await;
            assert!(found.is_ok(), "without {lost}: {found:?}");
        }
        std::fs::rename(&aside, cluster.data_dir(lost)).expect("the directory moves back");
        cluster.start_nodes([lost]);
    }
    let look = async || client.describe_key(&written[2]).await;
    let found = eventually("all nodes are back", WITHIN, look, Result::is_ok).await;
    assert_eq!(
        found.expect("it was accepted").key_id.as_ref(),
        Some(&written[2])
    );
}

/// The member with the smallest ID founds a region, unless it is told that there
/// is one.
#[tokio::test]
async fn a_node_that_joins_founds_no_region_and_is_filled_by_one() {
    let founder = NodeName {
        region: REGION,
        id: 1,
    };
    let joining = LocalCluster::start_alone(founder, &[("MERIDIAN_JOINS", "true")]).await;
    let founding = LocalCluster::start_alone(founder, &[]).await;
    let log_bytes = async |cluster: &LocalCluster| {
        let gauges = cluster.gauges(founder).await;
        gauges.map(|it| it.log_bytes())
    };
    let look = async || log_bytes(&founding).await;
    eventually("a region is founded", WITHIN, look, |bytes| {
        bytes.is_some_and(|bytes| bytes > 0)
    })
    .await;
    // It was started first.
    assert_eq!(log_bytes(&joining).await, Some(0));

    let mut cluster = LocalCluster::start_only(REGION, &[]).await;
    let client = cluster.client(REGION);
    client.create_external_key().await.expect("a key");
    // A region with a second empty log could not fill it.
    for id in [2, 3] {
        let look = async || {
            cluster
                .gauges(NodeName { id, ..founder })
                .await
                .map(|it| it.keys())
        };
        eventually("the others have the key", WITHIN, look, |keys| {
            *keys == Some(1)
        })
        .await;
    }
    cluster.kill_nodes([founder]);
    std::fs::remove_dir_all(cluster.data_dir(founder)).expect("a stopped node's directory");
    cluster.set("MERIDIAN_JOINS", "true");
    cluster.start_nodes([founder]);
    let look = async || cluster.gauges(founder).await.map(|it| it.keys());
    eventually("it is filled again", WITHIN, look, |keys| *keys == Some(1)).await;
}

/// One bit of a log flips while another member is away, and the only whole copy starts last.
#[tokio::test]
async fn a_damaged_log_takes_no_answered_write_with_it() {
    let cluster = LocalCluster::start_only(REGION, &[]).await;
    let [whole, damaged, away] = [1, 2, 3].map(|id| NodeName { region: REGION, id });
    let client = cluster.client(REGION);
    cluster.kill_nodes([away]);
    let key_id = client.create_external_key().await.expect("a key");
    for number in 0..40 {
        let alias = format!("answered-{number}");
        client.create_alias(&alias, &key_id).await.expect("a name");
    }
    cluster.kill_nodes([whole, damaged]);
    let raft = cluster.data_dir(damaged).join("raft");
    flip_a_bit(&raft.join("log"));

    cluster.start_and_wait([damaged, away]).await;
    let aside = raft.with_extension("damaged-1");
    let look = async || aside.exists();
    eventually("the damage is noticed", WITHIN, look, |aside| *aside).await;
    // Neither can know what was answered: together they must not decide anything.
    let refused = cluster.client_of(away).create_external_key().await;
    assert!(refused.is_err(), "{refused:?}");

    cluster.start_nodes([whole]);
    cluster.leader(REGION).await;
    for place in NodeName::of(REGION) {
        let client = cluster.client_of(place);
        let look = async || client.describe_key("alias/answered-39").await;
        let found = eventually("the last name is there", WITHIN, look, Result::is_ok).await;
        assert_eq!(found.expect("it was accepted").key_id, Some(key_id.clone()));
    }
    let look = async || cluster.gauges(damaged).await.map(|it| it.keys());
    eventually("it is filled again", WITHIN, look, |keys| *keys == Some(1)).await;
}

/// As from a backup of all its nodes.
#[tokio::test]
async fn a_region_that_is_put_back_agrees_with_the_others_again() {
    let cluster = LocalCluster::start(&[]).await;
    let [primary, replica] = [REGION, REGIONS[1]].map(|region| cluster.client(region));
    let request = CreateKeyRequest {
        multi_region: Some(true),
        ..Default::default()
    };
    let key_id = primary.create_key(request).await.expect("a key");
    let replicated = primary.replicate_key(&key_id, REGIONS[1]).await;
    replicated.expect("a replica");
    let look = async || replica.encrypt(&key_id, b"old").await;
    let old = eventually("the replica encrypts", WITHIN, look, Result::is_ok).await;
    let old = old.expect("it was accepted");

    let data = cluster.directory().join("data").join(REGION);
    let backup = cluster.directory().join("backup");
    cluster.stop_nodes(NodeName::of(REGION)).await;
    copy(&data, &backup);
    cluster.start_and_wait(NodeName::of(REGION)).await;
    cluster.leader(REGION).await;
    let current = async |of: &Client| {
        let state = of.key_set(&key_id).await.ok()?;
        Some((state.epoch, state.current_key_material_id?))
    };
    let before = current(&replica).await;
    let look = async || primary.rotate(&key_id).await;
    let accepted = eventually("it can rotate", WITHIN, look, Result::is_ok).await;
    accepted.expect("it was accepted");
    let look = async || current(&replica).await;
    let rotated = eventually("the replica has rotated", WITHIN, look, |now| {
        now.is_some() && *now != before
    })
    .await;
    let new = replica.encrypt(&key_id, b"new").await.expect("it encrypts");

    cluster.stop_nodes(NodeName::of(REGION)).await;
    std::fs::remove_dir_all(&data).expect("stopped nodes' directories");
    std::fs::rename(&backup, &data).expect("the backup moves there");
    cluster.start_and_wait(NodeName::of(REGION)).await;
    let look = async || [current(&primary).await, current(&replica).await];
    let agreed = eventually("both agree in a new epoch", WITHIN, look, |[one, other]| {
        one == other && *one > rotated
    })
    .await;
    assert_eq!(
        agreed[0].as_ref().map(|it| &it.1),
        rotated.as_ref().map(|it| &it.1)
    );
    for (ciphertext, text) in [(&old, "old"), (&new, "new")] {
        let opened = primary.decrypt(ciphertext).await.expect("it decrypts");
        assert_eq!(opened, text);
    }
    let log = cluster.log_file(NodeName {
        region: REGION,
        id: 1,
    });
    let look = async || std::fs::read_to_string(&log).expect("the node has run");
    eventually("it says what has happened", WITHIN, look, |log| {
        log.contains("this region was restored to an earlier state")
    })
    .await;
    primary.rotate(&key_id).await.expect("another rotation");
    let look = async || current(&replica).await;
    eventually("it rotates on", WITHIN, look, |now| {
        now.is_some() && *now != agreed[1]
    })
    .await;
}

/// Copies a directory with all that is in it.
fn copy(from: &Path, to: &Path) {
    std::fs::create_dir(to).expect("it is not there yet");
    for entry in std::fs::read_dir(from).expect("the directory can be read") {
        let path = entry.expect("it can be read").path();
        let target = to.join(path.file_name().expect("an entry has a name"));
        match path.is_dir() {
            true => copy(&path, &target),
            false => drop(std::fs::copy(&path, &target).expect("the file can be copied")),
        }
    }
}

/// Flips a bit in the middle of the last segment of a log.
fn flip_a_bit(log: &Path) {
    let files = std::fs::read_dir(log).expect("the node has run");
    let segments = files.map(|file| file.expect("the directory can be read").path());
    let last = segments
        .filter(|path| path.extension().is_some_and(|it| it == "log"))
        .max()
        .expect("a log has segments");
    let mut bytes = std::fs::read(&last).expect("the file can be read");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(last, bytes).expect("the file can be written");
}

/// How often each node has made its log durable.
async fn syncs(cluster: &LocalCluster) -> Vec<u64> {
    let mut syncs = Vec::new();
    for place in NodeName::of(REGION) {
        let gauges = cluster.gauges(place).await.expect("the node runs");
        syncs.push(gauges.log_syncs());
    }
    syncs
}

/// The same once all nodes are equally far and nothing is written: two looks
/// tell the same.
async fn quiet_syncs(cluster: &LocalCluster) -> Vec<u64> {
    let look = async || {
        let mut positions = Vec::new();
        for place in NodeName::of(REGION) {
            let gauges = cluster.gauges(place).await.expect("the node runs");
            positions.push((gauges.last_log(), gauges.applied()));
        }
        positions.dedup();
        (positions, syncs(cluster).await, syncs(cluster).await)
    };
    let quiet = |(positions, first, second): &(Vec<_>, Vec<u64>, Vec<u64>)| {
        positions.len() == 1 && first == second
    };
    eventually("nothing is written", WITHIN, look, quiet)
        .await
        .1
}
