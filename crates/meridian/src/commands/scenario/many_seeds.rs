//! `--seeds`: simulates one scenario with many random seeds.

use std::num::NonZeroUsize;
use std::ops::ControlFlow;

use anyhow::Context as _;
use meridian_escape::terminal;
use meridian_judge::{CheckCounts, Timings, Violation};
use meridian_scenario::{Scenario, ScenarioResult};
use meridian_sim::scenario::{RunOptions, perform};
use serde_json::json;

use super::show::reasons;
use crate::console::{Console, bad, counted, good};
use crate::failure::advice;
use crate::verdict::{Checks, timings};
use crate::{activity, parallel};

/// How many failed runs are listed. All are counted.
const FAILURES_LISTED: usize = 10;

#[derive(Default)]
struct Totals {
    runs: u64,
    passed: u64,
    failures: Vec<ScenarioResult>,
    checked: CheckCounts,
    timings: Timings,
    violation: Option<Violation>,
}

/// `again` gives the command that repeats the run with a random seed.
pub fn run(
    console: Console,
    scenario: &Scenario,
    options: &RunOptions,
    runs: u64,
    verbose: bool,
    again: impl Fn(u64) -> String,
) -> anyhow::Result<()> {
    let own = scenario.drawn.as_ref().map_or(scenario.seed, |it| it.seed);
    let first = options.seed.unwrap_or(own);
    let totals = simulate(scenario, options, first, runs)?;
    totals.print(console, verbose);
    let failures = totals.failures.iter();
    let failures: Vec<_> = failures
        .map(|it| json!({"seed": it.seed, "digest": it.digest, "unmet": it.unmet}))
        .collect();
    console.document(&json!({
        "name": scenario.name,
        "first_seed": first,
        "runs": runs,
        "passed": totals.passed,
        "failures": failures,
        "met": failures.is_empty(),
    }));
    let Some(failure) = totals.failures.first() else {
        return Ok(());
    };
    let (name, seed) = (&scenario.name, failure.seed);
    Err(advice(
        format!(
            "the scenario {name} failed with random seed {seed}: {}",
            reasons(&failure.unmet)
        ),
        format!("again: `{}`", again(seed)),
    ))
}

fn simulate(
    scenario: &Scenario,
    options: &RunOptions,
    first: u64,
    runs: u64,
) -> anyhow::Result<Totals> {
    let run = |seed| {
        let options = RunOptions {
            seed: Some(seed),
            ..options.clone()
        };
        // Many results can wait for their turn, so they do not keep their steps.
        perform(scenario, &options).map(|it| ScenarioResult {
            steps: Vec::new(),
            ..it.outcome
        })
    };
    let (mut totals, mut refusal) = (Totals::default(), None);
    let seeds = (0..runs).map(|run| first.wrapping_add(run));
    let threads = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    activity::count("simulating", 0, runs, "runs");
    parallel::for_each_in_order(seeds, threads, run, |result| match result {
        Ok(result) => {
            totals.add(result);
            activity::count("simulating", totals.runs, runs, "runs");
            ControlFlow::Continue(())
        }
        Err(error) => {
            refusal = Some(error);
            ControlFlow::Break(())
        }
    })
    .context("starting the threads")?;
    refusal.map_or(Ok(totals), |error| Err(error.into()))
}

impl Totals {
    fn add(&mut self, mut result: ScenarioResult) {
        self.runs += 1;
        self.timings.add(&result.timings);
        for (guarantee, times) in &result.checked {
            *self.checked.entry(guarantee).or_default() += times;
        }
        self.violation = self.violation.take().or(result.violation.take());
        if result.is_met() {
            self.passed += 1;
        } else if self.failures.len() < FAILURES_LISTED {
            self.failures.push(result);
        }
    }

    fn print(&self, console: Console, verbose: bool) {
        for failure in &self.failures {
            let (seed, why) = (failure.seed, terminal(&failure.unmet[0]));
            console.say(format!("{} random seed {seed}: {why}", bad("✗")));
        }
        let checks = Checks::new(&self.checked, self.violation.as_ref());
        checks.show(console, verbose);
        if verbose {
            timings(console, &self.timings);
        }
        console.say(checks.summary());
        let result = match self.failures.is_empty() {
            true => good("passed:"),
            false => bad("failed:"),
        };
        let runs = counted(self.runs as usize, "run");
        console.say(format!(
            "{result} {} of {runs} went as expected",
            self.passed
        ));
    }
}
