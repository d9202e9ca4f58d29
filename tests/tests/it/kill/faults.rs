//! What goes wrong while all processes run, and what is killed beside it:
//! faults of every kind, several at once, each ending by itself.

use std::collections::BTreeMap;
use std::time::Duration;

use meridian_proto::proto_json::from_json;
use meridian_proto::v1::Fault;
use meridian_tests::{LocalCluster, NodeName, REGIONS, eventually};
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::kill::ledger::Ledger;

/// How long one lasts.
const LASTS_MS: std::ops::Range<u64> = 1_000..6_000;

/// After so many faults a process is killed too.
const KILL_EVERY: usize = 12;

/// The cluster gets on within this time, whatever is wrong.
const GETS_ON_WITHIN: Duration = Duration::from_secs(60);

/// For how long things break.
#[derive(Clone, Copy)]
pub struct Extent {
    /// All of it.
    pub lasts: Duration,
    /// The pause between the beginnings of two faults, at most.
    pub pause_max: Duration,
}

/// Breaks things, with everything whole again at the end; how many faults of each
/// kind there were.
pub async fn run(
    cluster: &LocalCluster,
    ledger: &Ledger,
    extent: Extent,
    seed: u64,
) -> BTreeMap<String, usize> {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut begun = BTreeMap::new();
    let end = Instant::now() + extent.lasts;
    let mut number = 0;
    while Instant::now() < end {
        let (kind, document) = draw(&mut rng);
        let fault = fault(document, rng.random_range(LASTS_MS));
        add(cluster, &fault).await;
        *begun.entry(kind).or_default() += 1;
        number += 1;
        if number % KILL_EVERY == 0 {
            let struck = any_place(&mut rng);
            cluster.kill_nodes([struck]);
            *begun.entry("process killed".to_owned()).or_default() += 1;
            cluster.start_nodes([struck]);
        }
        tokio::time::sleep(extent.pause_max.mul_f64(rng.random())).await;
    }
    let whole = async || cluster.clear_faults().await;
    eventually("the faults are cleared", GETS_ON_WITHIN, whole, |cleared| {
        *cleared
    })
    .await;
    cluster.wait_until_healthy().await;
    let got_on = ledger.grows_by(20, GETS_ON_WITHIN).await;
    assert!(got_on, "the clients do not get on after the faults");
    begun
}

/// A front door may be down or unable to tell.
async fn add(cluster: &LocalCluster, fault: &Fault) {
    let added = async || cluster.add_fault(fault).await;
    eventually("a fault is added", GETS_ON_WITHIN, added, |added| *added).await;
}

fn fault(mut document: Value, duration_ms: u64) -> Fault {
    document["duration_ms"] = duration_ms.into();
    from_json("Fault", &document.to_string()).expect("a fault of the schema")
}

fn any_place(rng: &mut ChaCha8Rng) -> NodeName {
    let places: Vec<NodeName> = NodeName::all().collect();
    *places.choose(rng).expect("there are places")
}

/// The name of an effect, and the fault.
fn draw(rng: &mut ChaCha8Rng) -> (String, Value) {
    let place = any_place(rng);
    let node = json!({"node": format!("{}/{}", place.region, place.id)});
    let region = json!({"region": place.region});
    let link = json!({"link": link(rng)});
    let calls = json!({"calls": {"region": place.region}, "probability": 0.3});
    let probability = *[0.1, 0.3, 1.0].choose(rng).expect("three");
    let some = json!({"link": link["link"], "probability": probability});
    let (mut fault, effect, what) = match rng.random_range(0..21) {
        0 | 1 => (link, "cut", json!({})),
        2 => (
            link,
            "delay",
            json!({"by_ms": 80, "distribution": "LOG_NORMAL"}),
        ),
        3 => (
            link,
            "delay",
            json!({"by_ms": 10, "distribution": "PARETO"}),
        ),
        4 => (some, "lose", json!({})),
        5 => (some, "repeat", json!({})),
        6 => (link, "delay", json!({"by_ms": 400, "distribution": "EVEN"})),
        7 => (link, "pause", json!({})),
        8 => (
            json!({"link": link["link"], "period_ms": 700}),
            "cut",
            json!({}),
        ),
        9 => (node, "cut", json!({})),
        10 => (node, "crash", json!({})),
        11 => {
            let by_ms = rng.random_range(-90_000..90_000);
            (node, "skew_clock", json!({"by_ms": by_ms}))
        }
        12 => (calls, "lose", json!({})),
        13 => (calls, "refuse", json!({"code": "ThrottlingException"})),
        14 => (calls, "reset", json!({})),
        15 => (node, "pause", json!({})),
        16 => (node, "slow_disk", json!({"by_ms": 150})),
        17 => (link, "bandwidth", json!({"bytes_per_s": 20_000})),
        18 => (node, "stop_clock", json!({})),
        19 => (region, "stale", json!({"by_ms": 400})),
        _ => (calls, "delay", json!({"by_ms": 300})),
    };
    fault[effect] = what;
    (effect.to_owned(), fault)
}

/// Between two regions, or between two nodes of one.
fn link(rng: &mut ChaCha8Rng) -> Value {
    let mut ends: Vec<String> = match rng.random_bool(0.5) {
        true => REGIONS.map(str::to_owned).into(),
        false => {
            let nodes = NodeName::of(any_place(rng).region);
            nodes.map(|it| format!("{}/{}", it.region, it.id)).collect()
        }
    };
    let from = ends.swap_remove(rng.random_range(0..ends.len()));
    let to = ends.swap_remove(rng.random_range(0..ends.len()));
    json!({"from": from, "to": to, "both_directions": rng.random_bool(0.5)})
}
