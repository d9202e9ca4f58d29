//! Nodes that are started again in turn, as for a new version, while clients write through other
//! regions: no write fails, though the next node ends as soon as the last one is back.

use std::cell::Cell;

use futures::future::join_all;
use meridian_tests::{Client, Failure, LocalCluster, NodeName, REGIONS, run_alone};

const RESTARTED: &str = REGIONS[1];
const WRITERS: usize = 8;

#[tokio::test]
async fn no_write_fails_in_a_rolling_restart() {
    let _alone = run_alone();
    let cluster = LocalCluster::start(&[("MERIDIAN_FSYNC", "process-crash")]).await;
    let own = cluster.client(RESTARTED);
    let key = own.create_key(Default::default()).await;
    let key = key.expect("every region has a leader");
    let (is_over, written) = (Cell::new(false), Cell::new(0_u32));
    let writers = (0..WRITERS).map(async |number| {
        // The front door of another region.
        let door = cluster.front_door(REGIONS[number % 2 * 2]);
        let client = Client::new(RESTARTED, &door);
        let mut failures: Vec<Failure> = Vec::new();
        while !is_over.get() {
            let text = format!("{number}: {}", written.get());
            failures.extend(client.describe(&key, &text).await.err());
            written.set(written.get() + 1);
        }
        failures
    });
    let restarts = async {
        for place in NodeName::of(RESTARTED) {
            cluster.stop_nodes([place]).await;
            cluster.start_nodes([place]);
            cluster.wait_until_back(place).await;
        }
        is_over.set(true);
    };
    let (failures, ()) = tokio::join!(join_all(writers), restarts);
    let failures = failures.concat();
    assert!(
        failures.is_empty(),
        "{} of {} writes: {failures:#?}",
        failures.len(),
        written.get()
    );
    assert!(written.get() > 100, "{}", written.get());
}
