//! The time, memory and size of the report of a long simulated run with faults.

use crate::Effort;
use crate::program::Program;
use crate::report::{Report, Row, Target};

/// Measures it.
pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let meridian = Program::find()?;
    let directory = tempfile::tempdir()?;
    let directory = directory.path();
    let operations = effort.scaled(20_000).to_string();
    let simulate = [
        "simulate",
        "--seed",
        "7",
        "--operations",
        &operations,
        "--history",
        "history",
    ];
    meridian.run(directory, &simulate).await?;
    let with_report = ["judge", "history", "--report", "report"];
    let compared = meridian.compare(directory, effort.rounds, [&with_report, &with_report[..2]]);
    let ([with, without], ratio) = compared.await?;
    report.row(Row {
        case: format!("judge, {operations} operations"),
        figure: format!("with a report: {with}"),
        against: format!("without: {without}"),
        ratio: Some(ratio),
        target: None,
    });
    let page_bytes = std::fs::metadata(directory.join("report/report.html"))?.len();
    for (case, figure, goal, unit) in [
        ("time", with.seconds, 2.0, "s"),
        ("memory", with.peak_bytes as f64 / 1e6, 150.0, "MB"),
        ("report.html", page_bytes as f64 / 1e6, 3.0, "MB"),
    ] {
        report.row(Row {
            case: case.to_owned(),
            figure: format!("{figure:.1} {unit}"),
            against: format!("{goal} {unit}"),
            ratio: Some(figure / goal),
            target: Some(Target::AtMost(1.0)),
        });
    }
    Ok(())
}
