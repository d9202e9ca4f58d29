//! `examples/rotate_tonic.rs` rotates a key although its streams break.

use std::time::Duration;

use meridian_proto::proto_json::from_json;
use meridian_proto::v1::ListFaultsRequest;
use meridian_proto::v1::chaos_client::ChaosClient;
use meridian_tests::{Client, LocalCluster, NodeName, REGIONS};
use serde_json::json;

#[path = "../../../examples/rotate_tonic.rs"]
#[allow(dead_code, reason = "its main function")]
mod example;

#[tokio::test]
async fn the_example_survives_broken_streams() {
    let cluster = LocalCluster::start(&[]).await;
    for region in REGIONS {
        // The second one ends every stream that has to wait.
        for (after, first) in [(0, Some(1)), (1, None)] {
            let fault = json!({"calls": {"region": region}, "break_stream": {"after": after}, "first": first});
            assert!(
                cluster
                    .add_fault(&from_json("Fault", &fault.to_string()).unwrap())
                    .await
            );
        }
    }

    let target = cluster.front_door(REGIONS[0]);
    let rotated = example::create_and_rotate(&target, Duration::from_secs(90)).await;
    let (key, material) = rotated.unwrap();

    let primary = Client::new(REGIONS[0], &target);
    assert_eq!(
        primary.material_state(&key, &material).await.unwrap(),
        "CURRENT"
    );
    let address = cluster.address(NodeName {
        region: REGIONS[0],
        id: 1,
    });
    let mut chaos = ChaosClient::connect(format!("http://{address}"))
        .await
        .unwrap();
    let faults = chaos.list_faults(ListFaultsRequest {}).await.unwrap();
    assert!(faults.get_ref().fired["calls break_stream"] > 0);
}
