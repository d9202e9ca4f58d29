//! What came of the runs, as Markdown.

use std::collections::BTreeSet;
use std::path::Path;

use meridian_analysis::RequestResult;
use meridian_escape::{markdown, markdown_code, markdown_code_block};

use crate::commands::test::run::Run;
use crate::report_files;

/// Causes that are listed for each run, at most.
const REFUSALS_MAX: usize = 20;

/// Adds it to the end of a file, as the summaries of CI services are written.
///
/// # Errors
/// What the file system says.
pub fn append(file: &Path, runs: &[Run]) -> anyhow::Result<()> {
    report_files::append(file, &text(runs))
}

fn text(runs: &[Run]) -> String {
    let command = markdown_code(runs.first().map_or("", |run| &run.command));
    let mut text = format!("### {command} with multi-Region keys\n\n");
    for (run, service) in runs
        .iter()
        .filter_map(|it| Some((it, it.result.service_result()?)))
    {
        let causes = service
            .causes
            .iter()
            .map(|it| format!("{}: {}", it.when, it.text));
        text += &format!("What the service's users saw under {}:\n\n", run.name);
        text.extend(
            service
                .summary
                .iter()
                .cloned()
                .chain(causes)
                .map(|it| format!("- {}\n", with_code(&it))),
        );
        text += "\n";
    }
    text += "| Profile | Result | Requests that succeeded |\n|---|---|---|\n";
    for run in runs {
        let result = match run.result.failure() {
            None => run.result.gaps.headline("✓ survives"),
            Some(why) => format!("✗ {}", markdown(&why)),
        };
        let (answered, requests) = (
            run.result.application.answered,
            run.result.application.requests,
        );
        text += &format!("| {} | {result} | {answered} of {requests} |\n", run.name);
    }
    for run in runs {
        text.extend(
            run.result
                .time
                .summary()
                .map(|it| format!("\nUnder {}, {it}.\n", run.name)),
        );
        text += &notes(run);
    }
    for run in runs {
        let causes = run.result.application.causes.iter();
        let lost: Vec<_> = causes
            .filter(|it| it.result != RequestResult::Retried)
            .collect();
        if lost.is_empty() {
            continue;
        }
        text += &format!("\nErrors and stale reads under {}:\n\n", run.name);
        for it in lost.iter().take(REFUSALS_MAX) {
            let line = format!(
                "{}. {}",
                it.title(),
                it.lines().collect::<Vec<_>>().join(" ")
            );
            text += &format!("- {}\n", with_code(&line));
        }
        if let Some(more) = lost.len().checked_sub(REFUSALS_MAX + 1) {
            text += &format!("- and {} more\n", more + 1);
        }
        text += &format!("\n{}", markdown_code_block(&run.again));
    }
    let habits: BTreeSet<String> = runs.iter().flat_map(habits).collect();
    if !habits.is_empty() {
        text += "\nAWS advises against:\n\n";
        text.extend(habits);
    }
    text + "\n"
}

/// The faults of a run, and why it may have made no call.
fn notes(run: &Run) -> String {
    let faults = run
        .result
        .faults
        .iter()
        .filter(|it| it.warning.is_none())
        .map(|it| {
            format!(
                "- {}, affected attempts (retries included): {}\n",
                markdown_code(&it.fault),
                it.counts.affected_attempts
            )
        });
    let causes = run.result.no_calls_causes().iter();
    let causes = causes.map(|it| format!("- {}\n", with_code(it)));
    let warnings = run.result.setup_warnings.iter();
    let warnings = warnings.map(|it| format!("- {}\n", with_code(it)));
    let gaps = run.result.gaps.iter().map(|it| {
        format!(
            "- {}. Fix: {}\n",
            with_code(&it.what),
            with_code(&it.remedy)
        )
    });
    let section = |title: &str, lines: String| match lines.is_empty() {
        true => lines,
        false => format!("\n{title} under {}:\n\n{lines}", run.name),
    };
    let waits = run.result.application.unresolved_waits().into_iter();
    let waits = waits.map(|it| format!("- {}\n", with_code(&it.text())));
    section("Unresolved waits", waits.collect())
        + &section("Faults", faults.collect())
        + &section("Seen instead of a KMS request", causes.collect())
        + &section("Not checked", gaps.collect())
        + &section("Warnings", warnings.collect())
}

/// A line for each habit.
fn habits(run: &Run) -> impl Iterator<Item = String> {
    let habits = run.result.application.habits.iter();
    habits.map(|it| format!("- {}: {}; {}\n", markdown(&it.seen), it.risk, it.instead))
}

/// A message of ours, whose words in backticks stay code. Not for table cells.
fn with_code(message: &str) -> String {
    let space = |has_one: bool| if has_one { " " } else { "" };
    let part = |(index, text): (usize, &str)| match index % 2 {
        0 => {
            let (before, after) = (space(text.starts_with(' ')), space(text.ends_with(' ')));
            format!("{before}{}{after}", markdown(text))
        }
        _ => markdown_code(text),
    };
    message.split('`').enumerate().map(part).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_message_has_code_but_no_other_markup() {
        let text = super::with_code("the fault `a <b>` hit <i>\n# `open");
        assert_eq!(text, r"the fault `a <b>` hit \<i\> \# `open`");
    }
}
