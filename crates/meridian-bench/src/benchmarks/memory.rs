//! What a key costs each node in resident memory: a cluster that has just created many keys, against
//! the same cluster without keys. The difference includes the log, the snapshots and all caches.

use crate::Effort;
use crate::benchmarks::start::create_keys;
use crate::load::median;
use crate::report::{Report, Row, Target};
use crate::server::{Server, data_directory};

const REGION: &str = "us-east-1";
const KEYS: u64 = 20_000;

/// Bytes for each key and node.
const GOAL_BYTES: f64 = 1200.0;

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    for (nodes, case) in [(3, "three nodes in one process"), (1, "one node")] {
        let mut rounds = Vec::new();
        for _ in 0..effort.rounds {
            rounds.push([resident(nodes, 0).await?, resident(nodes, KEYS).await?]);
        }
        let [without, with] = [0, 1].map(|side| median(rounds.iter().map(|it| mib(it[side]))));
        let added = rounds
            .iter()
            .map(|[without, with]| with.saturating_sub(*without));
        let bytes = median(added.map(|it| it as f64 / (KEYS * nodes) as f64));
        report.row(Row {
            case: format!("{case}, {KEYS} keys"),
            figure: format!("{with:.1} MiB"),
            against: format!("{without:.1} MiB without keys"),
            ..Row::default()
        });
        report.row(Row {
            case: "  for each key and node".to_owned(),
            figure: format!("{bytes:.0} bytes"),
            against: format!("goal: {GOAL_BYTES:.0} bytes"),
            ratio: Some(bytes / GOAL_BYTES),
            target: Some(Target::AtMost(1.0)),
        });
    }
    // The log and the caches are bounded, so they count less among more keys.
    let (nodes, keys) = (3, effort.keys);
    let without = resident(nodes, 0).await?;
    let added = resident(nodes, keys).await?.saturating_sub(without);
    report.row(Row {
        case: format!("three nodes, {keys} keys, once"),
        figure: format!("{} bytes a key and node", added / (keys * nodes).max(1)),
        ..Row::default()
    });
    Ok(())
}

/// The resident bytes of a new cluster, at rest after it has created so many keys.
async fn resident(nodes: u64, keys: u64) -> anyhow::Result<u64> {
    let data = data_directory()?;
    let server = Server::cluster(&[REGION], nodes, data.path()).await?;
    // Also for no keys: both sides have had the same connections.
    create_keys(&server, REGION, keys).await?;
    server.rest().await?;
    let bytes = server.resident_bytes()?;
    server.stop().await?;
    Ok(bytes)
}

pub fn mib(bytes: u64) -> f64 {
    bytes as f64 / f64::from(1 << 20)
}
