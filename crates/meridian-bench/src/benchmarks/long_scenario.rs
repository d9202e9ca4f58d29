//! How the time of a simulated scenario grows with the number of its steps.

use super::growth::LINEAR;
use crate::Effort;
use crate::program::Program;
use crate::report::{Report, Row};

const HEAD: &str = "\
version: 1
name: long
time_limit: 100d
keys:
  - {name: k, origin: generated, region: us-east-1, replicas: [eu-west-1]}
timeline:
";

/// Kinds of scenarios, each with four steps that are repeated. `#` stands for the repetition.
const KINDS: [(&str, [&str; 4]); 3] = [
    (
        "calls",
        [
            "region: us-east-1, call: {encrypt: {key: k, as: c#}}",
            "step: d#, region: eu-west-1, call: {decrypt: {ciphertext: c#}}",
            "after: d#, region: us-east-1, call: {decrypt: {ciphertext: c#}}",
            "at: #s, region: us-east-1, call: {describe: {key: k}}",
        ],
    ),
    (
        "faults",
        [
            "step: f#, fault: {link: {from: us-east-1, to: eu-west-1}, cut: {}}",
            "region: us-east-1, call: {encrypt: {key: k, as: c#}}",
            "heal: f#",
            "after_end_of: f#, region: eu-west-1, call: {decrypt: {ciphertext: c#}}",
        ],
    ),
    (
        "new keys",
        [
            "region: us-east-1, call: {create: {key: k#, origin: generated, multi_region: true}}",
            "region: us-east-1, call: {replicate: {key: k#, to: eu-west-1}}",
            "when: {key: k#, in: [eu-west-1], key_state: Enabled}, say: replicated",
            "holds: {key: k#, converged: true}",
        ],
    ),
];

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let meridian = Program::find()?;
    let directory = tempfile::tempdir()?;
    let directory = directory.path();
    let repetitions = effort.scaled(250);
    for (kind, steps) in KINDS {
        std::fs::write(directory.join("short.yaml"), scenario(steps, repetitions))?;
        std::fs::write(
            directory.join("long.yaml"),
            scenario(steps, 10 * repetitions),
        )?;
        let [long, short] =
            ["long.yaml", "short.yaml"].map(|it| ["scenario", "run", it, "--simulate"]);
        let compared = meridian.compare(directory, effort.rounds, [&long, &short]);
        let ([long, short], ratio) = compared.await?;
        report.row(Row {
            case: kind.to_owned(),
            figure: format!("{} steps: {:.2} s", 40 * repetitions, long.seconds),
            against: format!("{} steps: {:.2} s", 4 * repetitions, short.seconds),
            ratio: Some(ratio),
            target: Some(LINEAR),
        });
    }
    Ok(())
}

fn scenario(steps: [&str; 4], repetitions: u64) -> String {
    let mut text = HEAD.to_owned();
    for repetition in 0..repetitions {
        for step in steps {
            text.extend(["  - {", &step.replace('#', &repetition.to_string()), "}\n"]);
        }
    }
    text
}
