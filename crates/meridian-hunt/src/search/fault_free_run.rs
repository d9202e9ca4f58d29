//! The run without faults, which also decides whether the hunt skips waits.

use std::time::Duration;

use meridian_harness::SkipWaits;

use crate::runner::{Run, RunExecutor, RunRequest};

pub(super) struct FaultFreeRun {
    pub run: Run,
    /// For the runs with faults.
    pub skip_waits: SkipWaits,
    /// Why they do not skip waits, although they could.
    pub note: Option<String>,
}

/// Repeats the run in real time if skipping may have changed its results.
pub(super) async fn run(
    executor: &dyn RunExecutor,
    skip_waits: SkipWaits,
    time_limit: Duration,
) -> anyhow::Result<FaultFreeRun> {
    let run_with = |skip_waits| {
        executor.run(RunRequest {
            tests: Vec::new(),
            faults: Vec::new(),
            time_limit,
            stall_limit: None,
            skip_waits,
        })
    };
    let run = run_with(skip_waits).await?;
    if run.time.has_plugin && (run.time.skipped_ms > 0 || !run.has_passed(&None)) {
        let real = run_with(SkipWaits::Never).await?;
        if let Some(what) = first_difference(&run, &real) {
            return Ok(FaultFreeRun {
                run: real,
                skip_waits: SkipWaits::Never,
                note: Some(format!(
                    "{what} has another result when waits are skipped, so the hunt runs in real time"
                )),
            });
        }
    }
    Ok(FaultFreeRun {
        run,
        skip_waits,
        note: None,
    })
}

fn first_difference(one: &Run, other: &Run) -> Option<String> {
    let tests = one
        .trace
        .tests
        .keys()
        .chain(other.trace.tests.keys())
        .cloned();
    let test = tests
        .map(Some)
        .chain([None])
        .find(|it| one.has_passed(it) != other.has_passed(it))?;
    Some(test.unwrap_or_else(|| "the command".to_owned()))
}
