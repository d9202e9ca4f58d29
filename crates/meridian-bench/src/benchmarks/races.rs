//! What it costs a run to find its races.

use crate::Effort;
use crate::benchmarks::test_run::this_program;
use crate::program::Program;
use crate::report::{Report, Row, Target};

/// Any test fault makes a run record its trace, and `hide` also its races. Neither fault begins.
const SCENARIOS: [(&str, &str); 2] = [("races.yaml", "{hide: {}}"), ("trace.yaml", "lose")];

pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let (meridian, application) = (Program::find()?, this_program()?);
    let directory = tempfile::tempdir()?;
    for (file, effect) in SCENARIOS {
        let fault = format!("{{region: us-east-1, operation: DisableKey, effect: {effect}}}");
        let scenario = format!("{{version: 6, name: races, test_faults: [{fault}]}}");
        std::fs::write(directory.path().join(file), scenario)?;
    }
    let rounds = effort.scaled(200);
    let (few, many) = (rounds.to_string(), (10 * rounds).to_string());
    for (case, keys) in [("one key", "1"), ("many keys", many.as_str())] {
        let command = |scenario, rounds| {
            [
                "test",
                "--scenario",
                scenario,
                "--",
                &application,
                "write-and-read",
                rounds,
                keys,
            ]
        };
        let long = command("races.yaml", &many);
        let compare = async |other: &[&str]| {
            meridian
                .compare(directory.path(), effort.rounds, [&long, other])
                .await
        };
        let ([with, without], _) = compare(&command("trace.yaml", &many)).await?;
        let ([long, short], time_ratio) = compare(&command("races.yaml", &few)).await?;
        let memory_ratio = long.peak_bytes as f64 / short.peak_bytes as f64;
        for (measure, costs, ratio, limit) in [
            (
                "CPU with races",
                [with, without],
                with.cpu_seconds / without.cpu_seconds,
                1.2,
            ),
            (
                "time of 10 times the requests",
                [long, short],
                time_ratio,
                12.0,
            ),
            (
                "memory of 10 times the requests",
                [long, short],
                memory_ratio,
                12.0,
            ),
        ] {
            report.row(Row {
                case: format!("{case}: {measure}"),
                figure: costs[0].to_string(),
                against: costs[1].to_string(),
                ratio: Some(ratio),
                target: Some(Target::AtMost(limit)),
            });
        }
    }
    Ok(())
}
