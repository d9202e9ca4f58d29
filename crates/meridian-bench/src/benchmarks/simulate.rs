//! How many random seeds `meridian simulate` runs in a second: on all cores, against one thread.
//! Both must come to the same digest.

use std::path::Path;

use anyhow::Context as _;
use serde::Deserialize;

use crate::Effort;
use crate::load::median;
use crate::program::Program;
use crate::report::{Report, Row, Target};

/// Random seeds of one round.
const SEEDS: u64 = 1_000;

/// Seeds in a second on each core.
const GOAL_PER_CORE: f64 = 500.0;

/// The share of one thread's speed that each of all cores has to keep.
const SCALING_MIN: f64 = 0.9;

/// The part of the program's output that is measured.
#[derive(Deserialize)]
struct Simulated {
    digest: String,
    seeds_per_second: f64,
}

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let program = Program::find()?;
    let directory = tempfile::tempdir()?;
    let cores = std::thread::available_parallelism()?.get();
    let seeds = effort.scaled(SEEDS).to_string();
    let (mut rounds, mut digest) = (Vec::new(), None);
    for _ in 0..effort.rounds {
        let all = simulate(&program, directory.path(), &["--seeds", &seeds]).await?;
        let one_thread = ["--seeds", &seeds, "--jobs", "1"];
        let one = simulate(&program, directory.path(), &one_thread).await?;
        rounds.push([all.seeds_per_second, one.seeds_per_second]);
        for found in [all.digest, one.digest] {
            let first = digest.get_or_insert_with(|| found.clone());
            anyhow::ensure!(
                *first == found,
                "the same {seeds} seeds had the digests {first} and {found}"
            );
        }
    }
    let [all, one] = [0, 1].map(|side| median(rounds.iter().map(|it| it[side])));
    report.row(Row {
        case: format!("{cores} cores, the same digest"),
        figure: format!("{all:.0} seeds/s"),
        against: format!("{one:.0} seeds/s on one thread"),
        ratio: Some(median(rounds.iter().map(|[all, one]| all / one))),
        target: Some(Target::AtLeast(SCALING_MIN * cores as f64)),
    });
    let per_core = all / cores as f64;
    report.row(Row {
        case: "  for each core".to_owned(),
        figure: format!("{per_core:.0} seeds/s"),
        against: format!("goal: {GOAL_PER_CORE:.0} seeds/s"),
        ratio: Some(per_core / GOAL_PER_CORE),
        target: Some(Target::AtLeast(1.0)),
    });
    Ok(())
}

async fn simulate(
    program: &Program,
    directory: &Path,
    arguments: &[&str],
) -> anyhow::Result<Simulated> {
    let command = [&["simulate", "--output", "json"], arguments].concat();
    program.run(directory, &command).await?;
    let output = std::fs::read(directory.join("stdout"))?;
    serde_json::from_slice(&output).context("reading the output of `meridian simulate`")
}
