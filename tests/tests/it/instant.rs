//! Without a fault, what one region has answered is true in the others: 100,000 reads right after
//! writes in another region, while all cores are busy, and none of them sees what was before.

use futures::future::join_all;
use meridian_proto::v1::*;
use meridian_tests::{Client, LocalCluster, REGIONS, run_alone};

/// Keys that live at the same time.
const AT_ONCE: usize = 4;
/// Keys, one after the other, of each of them.
const KEYS: usize = 63;
/// Reads after each of four writes.
const READS: usize = 100;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow: 100,000 requests"]
async fn a_hundred_thousand_reads_in_another_region_see_what_was_answered() {
    let _alone = run_alone();
    let cluster = LocalCluster::start(&[]).await;
    let lives = (0..AT_ONCE).map(|_| {
        let [us, eu] = [REGIONS[0], REGIONS[1]].map(|region| cluster.client(region));
        tokio::spawn(async move {
            let mut reads = 0;
            for _ in 0..KEYS {
                reads += live(&us, &eu).await;
            }
            reads
        })
    });
    let reads = join_all(lives).await.into_iter();
    let reads: usize = reads.map(|reads| reads.expect("every read is right")).sum();
    assert!(reads >= 100_000, "{reads}");
}

/// One key: a replica, a new primary, and rotation that is switched on and off.
async fn live(us: &Client, eu: &Client) -> usize {
    let new = CreateKeyRequest {
        multi_region: Some(true),
        ..Default::default()
    };
    let key_id = us.create_key(new).await.expect("a key is made");
    let replicate = ReplicateKeyRequest {
        key_id: Some(key_id.clone()),
        replica_region: Some(REGIONS[1].to_owned()),
        ..Default::default()
    };
    us.kms()
        .replicate_key(replicate)
        .await
        .expect("it is replicated");
    let shown = reads(eu, &key_id).await;
    assert!(
        shown.iter().all(|key| key.key_state() == "Enabled"),
        "{shown:?}"
    );

    let rotate = EnableKeyRotationRequest {
        key_id: Some(key_id.clone()),
        ..Default::default()
    };
    us.kms()
        .enable_key_rotation(rotate)
        .await
        .expect("it rotates");
    assert_eq!(rotates(eu, &key_id).await, [true; READS]);

    let move_on = UpdatePrimaryRegionRequest {
        key_id: Some(key_id.clone()),
        primary_region: Some(REGIONS[1].to_owned()),
    };
    us.kms()
        .update_primary_region(move_on)
        .await
        .expect("it moves");
    let shown = reads(eu, &key_id).await;
    let is_primary = |key: &KeyMetadata| {
        let roles = key.multi_region_configuration.as_ref();
        roles.is_some_and(|it| it.multi_region_key_type() == "PRIMARY")
    };
    assert!(shown.iter().all(is_primary), "{shown:?}");

    let stop = DisableKeyRotationRequest {
        key_id: Some(key_id.clone()),
    };
    eu.kms()
        .disable_key_rotation(stop)
        .await
        .expect("it rotates no more");
    assert_eq!(rotates(us, &key_id).await, [false; READS]);
    4 * READS
}

async fn reads(client: &Client, key_id: &str) -> Vec<KeyMetadata> {
    let read = |_| async {
        let describe = DescribeKeyRequest {
            key_id: Some(key_id.to_owned()),
            ..Default::default()
        };
        let answer = client.kms().describe_key(describe).await;
        let shown = answer.expect("the key is there").into_inner().key_metadata;
        *shown.expect("it is described")
    };
    join_all((0..READS).map(read)).await
}

async fn rotates(client: &Client, key_id: &str) -> Vec<bool> {
    let read = |_| async {
        let status = GetKeyRotationStatusRequest {
            key_id: Some(key_id.to_owned()),
        };
        let answer = client.kms().get_key_rotation_status(status).await;
        answer
            .expect("the key is there")
            .into_inner()
            .key_rotation_enabled
            == Some(true)
    };
    join_all((0..READS).map(read)).await
}
