//! Nodes in separate processes send Raft messages over a stream. If that broke, they would fall
//! back to gRPC, and only be slower.

use std::time::Duration;

use meridian_tests::{LocalCluster, NodeName, REGIONS, eventually};

const REGION: &str = REGIONS[0];
const TIMEOUT: Duration = Duration::from_secs(60);
const LOG: (&str, &str) = ("MERIDIAN_LOG", "meridian_node::peers::raft_stream=debug");

/// How many streams have carried a message and its response.
fn streams_used(cluster: &LocalCluster) -> usize {
    let of_node = |node: NodeName| {
        let log = std::fs::read_to_string(cluster.log_file(node)).expect("every node has a log");
        log.matches("Raft stream is in use").count()
    };
    NodeName::of(REGION).map(of_node).sum()
}

#[tokio::test]
async fn processes_use_raft_streams_and_reopen_them_after_a_restart() {
    let cluster = LocalCluster::start_only(REGION, &[LOG]).await;
    let used = async || streams_used(&cluster);
    eventually("a stream to each follower", TIMEOUT, used, |it| *it >= 2).await;

    let leader = cluster.leader(REGION).await;
    let follower = NodeName::of(REGION).find(|it| *it != leader).unwrap();
    cluster.kill_nodes([follower]);
    let before = streams_used(&cluster);
    cluster.start_nodes([follower]);
    eventually("a new stream", TIMEOUT, used, |it| *it > before).await;
}

/// The benchmark `raft-stream` relies on this switch.
#[tokio::test]
async fn writes_succeed_with_the_stream_switched_off() {
    let cluster = LocalCluster::start_only(REGION, &[LOG, ("MERIDIAN_RAFT_STREAM", "off")]).await;
    let client = cluster.client(REGION);
    for _ in 0..100 {
        client.create_key(Default::default()).await.unwrap();
    }
    assert_eq!(streams_used(&cluster), 0);
}
