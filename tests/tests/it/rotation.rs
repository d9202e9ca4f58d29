//! Imported key material rotates on nine processes, once a partition no longer holds back a
//! replica's acknowledgement. The same steps run over gRPC and over AWS JSON.

use std::time::Duration;

use meridian_proto::proto_json::from_json;
use meridian_proto::v1::Fault;
use meridian_tests::{Client, Import, LocalCluster, REGIONS, eventually};
use serde_json::json;

const TIMEOUT: Duration = Duration::from_secs(60);
const PARTITIONED: &str = REGIONS[2];
const WAITING: &str = "PENDING_MULTI_REGION_IMPORT_AND_ROTATION";

#[tokio::test]
async fn imported_material_rotates_after_a_partition_over_grpc() {
    rotate_through_partition(Client::new).await;
}

#[tokio::test]
async fn imported_material_rotates_after_a_partition_over_aws_json() {
    rotate_through_partition(Client::aws_json).await;
}

async fn rotate_through_partition(connect: fn(&'static str, &str) -> Client) {
    let cluster = LocalCluster::start(&[]).await;
    let clients = REGIONS.map(|region| connect(region, &cluster.front_door(region)));
    let [primary, replicas @ ..] = &clients;
    let [old_material, new_material]: [[u8; 32]; 2] = rand::random();

    let key = primary.create_external_key().await.unwrap();
    let old_id = primary.import(&key, &old_material, Import::New).await;
    let old_id = old_id.unwrap();
    for (replica, region) in replicas.iter().zip(&REGIONS[1..]) {
        primary.replicate_key(&key, region).await.unwrap();
        wait_for_state(replica, &key, &old_id, "CURRENT").await;
        let imported = replica.import(&key, &old_material, Import::Existing).await;
        assert_eq!(imported.unwrap(), old_id);
    }
    let mut ciphertexts = vec![primary.encrypt(&key, b"order").await.unwrap()];

    let new_id = primary.import(&key, &new_material, Import::New).await;
    let new_id = new_id.unwrap();
    for replica in replicas {
        wait_for_state(replica, &key, &new_id, WAITING).await;
    }
    let cut = json!({"region": PARTITIONED, "cut": {}}).to_string();
    let cut: Fault = from_json("Fault", &cut).unwrap();
    assert!(cluster.add_fault(&cut).await);
    for replica in replicas {
        let imported = replica.import(&key, &new_material, Import::Existing).await;
        assert_eq!(imported.unwrap(), new_id);
    }

    // Every region has the material, but the primary lacks one acknowledgement.
    let refusal = primary.rotate(&key).await.unwrap_err();
    assert!(refusal.is("KMSInvalidStateException"), "{refusal}");
    let state = primary.material_state(&key, &new_id).await.unwrap();
    assert_eq!(state, WAITING);

    assert!(cluster.clear_faults().await);
    wait_for_state(primary, &key, &new_id, "PENDING_ROTATION").await;
    primary.rotate(&key).await.unwrap();
    for client in &clients {
        wait_for_state(client, &key, &new_id, "CURRENT").await;
        ciphertexts.push(client.encrypt(&key, b"order").await.unwrap());
    }
    for client in &clients {
        for ciphertext in &ciphertexts {
            assert_eq!(client.decrypt(ciphertext).await.unwrap(), "order");
        }
    }
}

async fn wait_for_state(client: &Client, key: &str, material_id: &str, expected: &str) {
    let read = async || client.material_state(key, material_id).await;
    eventually(expected, TIMEOUT, read, |it| it.as_deref() == Ok(expected))
        .await
        .unwrap();
}
