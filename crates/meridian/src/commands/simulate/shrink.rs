//! `meridian simulate --shrink`: what is left of a run that breaks a promise.

use std::path::Path;

use anyhow::Context;
use meridian_scenario::Numbers;
use meridian_scenario::scenario::{Drawn, ExpectedVerdict};
use meridian_sim::{Plan, Shrunk};
use serde_json::json;

use super::repeat::{refuse, replay};
use crate::activity;
use crate::console::{Console, counted, good};
use crate::shell::shell_path;

/// Shrinks the run of one seed.
pub(super) fn run(
    plan: &Plan,
    scenario_file: Option<&Path>,
    console: Console,
) -> anyhow::Result<()> {
    let seed = plan.seed;
    activity::set("minimizing the run");
    let Some(shrunk) = meridian_sim::shrink(plan) else {
        console.say(good(
            "no guarantee was violated, so this run cannot be minimized",
        ));
        console.document(&json!({"seed": seed, "violation": null}));
        return Ok(());
    };
    for line in &shrunk.report.trace {
        console.say(line);
    }
    console.say(format!(
        "minimized to {} and {} in {}",
        counted(shrunk.operations, "request"),
        counted(shrunk.faults, "fault"),
        counted(shrunk.runs, "run")
    ));
    if let Some(path) = scenario_file {
        write_scenario(path, &shrunk)?;
        let line = format!("meridian scenario run {} --simulate", shell_path(path));
        console.say(format!("to run it: `{line}`"));
    }
    console.document(&json!({
        "seed": seed,
        "replay": replay(&shrunk.plan),
        "operations": shrunk.operations,
        "faults": shrunk.faults,
        "violation": shrunk.report.verdict.violation,
        "trace": shrunk.report.trace,
    }));
    refuse(console, &shrunk.plan, &shrunk.report)
}

/// What is left of a run, as a scenario that expects the same promise broken.
fn write_scenario(path: &Path, shrunk: &Shrunk) -> anyhow::Result<()> {
    let (plan, violation) = (&shrunk.plan, shrunk.report.verdict.violation.as_ref());
    let drawn = Drawn {
        seed: plan.seed,
        operations: plan.operations,
        skip_faults: Numbers(plan.skip_faults.clone()),
        skip_operations: Numbers(plan.skip_operations.clone()),
    };
    let expect = violation.map_or(ExpectedVerdict::Pass, |it| {
        ExpectedVerdict::Violation(it.promise.into())
    });
    let about = violation.map_or(String::new(), |it| it.what.clone());
    let name = format!("seed-{}", plan.seed);
    let text = meridian_scenario::write(&name, &about, &drawn, &expect);
    std::fs::write(path, text)
        .with_context(|| format!("writing the scenario to {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shrunk_run_is_written_as_a_scenario_that_is_the_same_run() {
        let plan = Plan {
            operations: 60,
            skip_operations: (20..60).collect(),
            ..Plan::new(5)
        };
        let shrunk = Shrunk {
            report: meridian_sim::run(&plan),
            plan,
            faults: 0,
            operations: 20,
            runs: 1,
        };
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("seed-5.yaml");
        write_scenario(&path, &shrunk).expect("writable");
        let text = std::fs::read_to_string(&path).expect("readable");
        let scenario = meridian_scenario::read(&text).expect("it is right");
        let performed = meridian_sim::perform(&scenario, &Default::default()).expect("it runs");
        assert_eq!(performed.outcome.digest, Some(shrunk.report.digest));
        assert!(performed.outcome.is_met());
    }
}
