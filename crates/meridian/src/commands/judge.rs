//! `meridian verdict FILE`: checks a saved history.

use std::collections::BTreeMap;
use std::path::Path;

use meridian_analysis::Run;
use meridian_judge::History;
use meridian_judge::history::HistoryEvent;
use meridian_node::{merge_parts, read_history};
use serde_json::json;

use crate::console::Console;
use crate::shell::shell_path;
use crate::verdict::{Checks, causes, timings, violated};
use crate::{activity, report_files};

pub fn run(
    console: Console,
    file: &Path,
    report: Option<&Path>,
    verbose: bool,
) -> anyhow::Result<()> {
    activity::set("reading the history");
    let name = file.display();
    let history = match file.is_dir() {
        true => merge_parts(file)?,
        false => read_history(file)?,
    };
    activity::set("checking the guarantees");
    let verdict = history.judge();
    let checks = Checks::new(&verdict.checked, verdict.violation.as_ref());
    checks.show(console, verbose);
    if verbose {
        timings(console, &verdict.timings);
    }
    if let Some(directory) = report {
        let run = Run {
            name: &name.to_string(),
            story: None,
            replay: Some(&format!("meridian verdict {}", shell_path(file))),
            digest: None,
            history: &history,
            verdict: &verdict,
            cases: &[],
            gaps: meridian_analysis::Gaps::NONE,
            warnings: &[],
            application: None,
            output: None,
            service: None,
            key_names: &[],
        };
        report_files::write(console, directory, &run)?;
    }
    console.document(&json!({
        "seen": history.seen.len(),
        "calls": calls(&history),
        "faults": faults(&history),
        "checked": verdict.checked,
        "timings": verdict.timings,
        "violation": verdict.violation,
    }));
    if let Some(it) = &verdict.violation {
        causes(console, it);
        anyhow::bail!(violated(it.promise, it.at_ms, &it.what));
    }
    console.say(checks.summary());
    Ok(())
}

/// How calls ended, and how often.
fn calls(history: &History) -> BTreeMap<&'static str, u64> {
    let mut calls = BTreeMap::new();
    for seen in &history.seen {
        let ended = match seen {
            HistoryEvent::Ok(_) => "ok",
            HistoryEvent::Fail { .. } => "fail",
            HistoryEvent::Unknown { .. } => "unknown",
            _ => continue,
        };
        *calls.entry(ended).or_default() += 1;
    }
    calls
}

/// How often each kind of fault began.
fn faults(history: &History) -> BTreeMap<&str, u64> {
    let mut faults = BTreeMap::new();
    for seen in &history.seen {
        if let HistoryEvent::FaultBegan { kind, .. } = seen {
            *faults.entry(kind.as_str()).or_default() += 1;
        }
    }
    faults
}
