//! How long `meridian up` takes to get ready with a large seed file.

use super::growth;
use crate::Effort;
use crate::program::Program;
use crate::report::{Report, Row, Target};

const KEYS: u64 = 10_000;
const SECONDS_MAX: f64 = 3.0;

pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let meridian = Program::find()?;
    let directory = tempfile::tempdir()?;
    let (directory, keys) = (directory.path(), effort.scaled(KEYS));
    for (case, is_replicated) in [("keys", false), ("keys in three regions", true)] {
        for (file, keys) in [("large.yaml", keys), ("small.yaml", keys / 10)] {
            std::fs::write(directory.join(file), seed(keys, is_replicated))?;
        }
        let [large, small] = ["large.yaml", "small.yaml"]
            .map(|file| ["up", "--ephemeral", "--listen", "0", "--seed-file", file]);
        let compared = meridian.compare(directory, effort.rounds, [&large, &small]);
        let (costs, _) = compared.await?;
        growth::rows(report, &format!("{keys} {case}"), costs);
        if keys == KEYS && !is_replicated {
            report.row(Row {
                case: format!("{keys} {case}, time"),
                figure: format!("{:.2} s", costs[0].seconds),
                against: format!("{SECONDS_MAX} s"),
                ratio: Some(costs[0].seconds / SECONDS_MAX),
                target: Some(Target::AtMost(1.0)),
            });
        }
    }
    Ok(())
}

/// Symmetric keys with one alias each.
fn seed(keys: u64, is_replicated: bool) -> String {
    let key = |number: u64| {
        let id_and_replicas = match is_replicated {
            true => format!("mrk-{number:032x}\n    replicas: [eu-west-1, ap-southeast-2]"),
            false => format!("00000000-0000-4000-8000-{number:012x}"),
        };
        format!(
            "  - id: {id_and_replicas}\n    account: \"000000000000\"\n    region: us-east-1\n    \
             aliases: [alias/key-{number}]\n"
        )
    };
    let keys: String = (1..=keys).map(key).collect();
    format!("version: 1\nkeys:\n{keys}")
}
