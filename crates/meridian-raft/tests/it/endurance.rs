//! Nine nodes in one process that write, compact and save their states without a pause: nothing may
//! ever stand still. `MERIDIAN_SECONDS` says how long, 3 seconds by default.

use std::time::{Duration, Instant};

use crate::cluster::{Cluster, PATIENCE};
use meridian_raft::{Compaction, StateStore};

const CLIENTS: u64 = 4;

/// For each client: enough for every node to compact its log several times.
const WRITES_MIN: u64 = 100;

/// A harness remembers every entry: it is replaced before they are too many.
const ROUND: Duration = Duration::from_secs(10);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nine_nodes_never_stand_still() {
    let seconds = std::env::var("MERIDIAN_SECONDS").map_or(3, |it| it.parse().unwrap());
    let end = Instant::now() + Duration::from_secs(seconds);
    let directory = tempfile::tempdir().unwrap();
    let states = StateStore::open(&directory.path().join("states")).unwrap();
    while Instant::now() < end {
        let until = end.min(Instant::now() + ROUND);
        let regions = (0..3).map(|region| serve(&states, region, until));
        let written = futures::future::join_all(regions).await;
        eprintln!("entries written by region: {written:?}");
    }
}

/// Three nodes write until the time has come.
async fn serve(states: &StateStore, region: u64, until: Instant) -> u64 {
    let mut cluster = Cluster::on_disk(3);
    cluster.compaction = Compaction {
        log_entries: Some(100),
        keep_entries: 10,
        ..Compaction::default()
    };
    for node in cluster.members() {
        let mut config = cluster.config(node);
        config.state_store = Some((states.clone(), region.to_string()));
        cluster.start_with(config).await;
    }
    let clients = (0..CLIENTS).map(|client| write(&cluster, client, until));
    let written: Vec<u64> = futures::future::join_all(clients).await;
    let last = cluster.propose("the last").await;
    assert!(
        last > written.iter().sum(),
        "an answered write is not in the log"
    );
    cluster.all_agree_at(last).await;
    cluster.stop_all().await;
    written.iter().sum()
}

/// Writes until the time has come, and at least `WRITES_MIN` times. Some write has to succeed within
/// the harness's patience after the last one that did.
async fn write(cluster: &Cluster, client: u64, until: Instant) -> u64 {
    let (mut written, mut last_success) = (0, Instant::now());
    while Instant::now() < until || written < WRITES_MIN {
        let leader = &cluster.nodes[&cluster.leader().await];
        let proposed = leader.propose(format!("{client}: {written}").into());
        // A busy machine may cause an election, and then the answer is an error.
        match tokio::time::timeout(PATIENCE, proposed).await.unwrap() {
            Ok(_) => (written, last_success) = (written + 1, Instant::now()),
            Err(error) => assert!(last_success.elapsed() < PATIENCE, "{error}"),
        }
    }
    written
}
