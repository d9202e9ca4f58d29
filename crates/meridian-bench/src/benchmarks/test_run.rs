//! What `meridian test` costs when an application's calls are refused, or are very many.

use anyhow::Context as _;

use crate::Effort;
use crate::benchmarks::memory::mib;
use crate::program::Program;
use crate::report::{Report, Row, Target};

const MEMORY_MAX_MIB: f64 = 300.0;

/// Compares refused calls with answered ones.
pub async fn refused(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let meridian = Program::find()?;
    let directory = tempfile::tempdir()?;
    let (application, calls) = (this_program()?, effort.scaled(10_000).to_string());
    let answered = test_command(&application, &calls);
    let refused = [&answered[..], &["--refused"]].concat();
    let compared = meridian.compare(directory.path(), effort.rounds, [&refused, &answered]);
    let ([refused, answered], ratio) = compared.await?;
    report.row(Row {
        case: format!("{calls} calls"),
        figure: format!("refused: {refused}"),
        against: format!("answered: {answered}"),
        ratio: Some(ratio),
        target: Some(Target::AtMost(1.5)),
    });
    Ok(())
}

/// Measures the memory of one long run.
pub async fn memory(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let meridian = Program::find()?;
    let directory = tempfile::tempdir()?;
    let (application, calls) = (this_program()?, effort.scaled(1_000_000).to_string());
    let cost = meridian
        .run(directory.path(), &test_command(&application, &calls))
        .await?;
    report.row(Row {
        case: format!("{calls} calls"),
        figure: cost.to_string(),
        against: format!("{MEMORY_MAX_MIB} MiB"),
        ratio: Some(mib(cost.peak_bytes) / MEMORY_MAX_MIB),
        target: Some(Target::AtMost(1.0)),
    });
    Ok(())
}

fn test_command<'a>(application: &'a str, calls: &'a str) -> [&'a str; 9] {
    [
        "test",
        "--profile",
        "instant",
        "--time-limit",
        "30m",
        "--",
        application,
        "call-encrypt",
        calls,
    ]
}

pub(super) fn this_program() -> anyhow::Result<String> {
    let path = std::env::current_exe()?;
    Ok(path
        .to_str()
        .context("the path of this program is not UTF-8")?
        .to_owned())
}
