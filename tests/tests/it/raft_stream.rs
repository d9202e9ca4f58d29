//! Nodes in separate processes send Raft messages over a stream. If that broke, they would fall
//! back to gRPC, and only be slower.

use std::time::Duration;

use meridian_tests::{LocalCluster, NodeName, REGIONS, eventually};

const REGION: &str = REGIONS[0];
const TIMEOUT: Duration = Duration::from_secs(60);

/// How many streams have carried a message and its response.
fn streams_used(cluster: &LocalCluster) -> usize {
    let of_node = |node: NodeName| {
        let file = cluster
            .directory()
            .join(format!("log/{REGION}-{}.log", node.id));
        let log = std::fs::read_to_string(file).expect("every node has a log");
        log.matches("Raft stream is in use").count()
    };
    NodeName::of(REGION).map(of_node).sum()
}

#[tokio::test]
async fn processes_use_raft_streams_and_reopen_them_after_a_restart() {
    let log = ("MERIDIAN_LOG", "meridian_node::peers::raft_stream=debug");
    let cluster = LocalCluster::start_only(REGION, &[log]).await;
    let used = async || streams_used(&cluster);
    eventually("a stream to each follower", TIMEOUT, used, |it| *it >= 2).await;

    let leader = cluster.leader(REGION).await;
    let follower = NodeName::of(REGION).find(|it| *it != leader).unwrap();
    cluster.kill_node(follower).await;
    let before = streams_used(&cluster);
    cluster.start_node(follower).await;
    eventually("a new stream", TIMEOUT, used, |it| *it > before).await;
}
