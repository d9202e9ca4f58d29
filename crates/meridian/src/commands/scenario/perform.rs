//! Performs a scenario, from a file or from the library.

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use meridian_harness::{ClusterOptions, Control, Interrupt, Plan, Status, Target, step_cases};
use meridian_judge::{History, Verdict};
use meridian_report::{Application, Case, Run};
use meridian_scenario::{Scenario, ScenarioResult};
use meridian_sim::scenario::{Performed, RunOptions, perform};
use serde_json::{Value, json};

use super::show;
use crate::cli::{OutputFormat, listen_address};
use crate::console::Console;
use crate::failure::{Interrupted, advice};
use crate::progress::{print_step, printer};
use crate::report_files;
use crate::shell::CommandLine;

#[derive(Args)]
pub struct PerformArgs {
    /// Run in virtual time. Without this, it runs in real time on a cluster of its own
    #[arg(long)]
    simulate: bool,
    /// Address or port of the cluster, so that your application can take part [default: any free
    /// port]
    #[arg(long, value_name = "ADDR", value_parser = listen_address, conflicts_with = "simulate")]
    listen: Option<SocketAddr>,
    /// Start with the accounts, users and keys in this file; deploy/seed.schema.json describes it
    #[arg(long, alias = "keys", value_name = "FILE", conflicts_with = "simulate")]
    seed_file: Option<PathBuf>,
    /// Let the scenario's commands keep your real AWS credentials and configuration
    #[arg(long, conflicts_with = "simulate")]
    real_aws: bool,
    /// Random seed, in place of the scenario's
    #[arg(long, alias = "seed", value_name = "N")]
    random_seed: Option<u64>,
    /// Print everything that happens
    #[arg(long, requires = "simulate")]
    trace: bool,
    /// Write the history to this file, for `judge`
    #[arg(long, value_name = "FILE")]
    history: Option<PathBuf>,
    /// Write a report into this directory, as HTML, JSON and JUnit XML
    #[arg(long, value_name = "DIR")]
    report: Option<PathBuf>,
    /// Format of standard output
    #[arg(long, value_enum, default_value_t = OutputFormat::Table)]
    pub output: OutputFormat,
}

/// Performs it; `line` is the command that does so, without its flags, and `story` what it is about.
pub async fn run(
    scenario: &Scenario,
    args: &PerformArgs,
    line: &str,
    story: Option<&str>,
) -> anyhow::Result<()> {
    let console = Console::new(args.output);
    let (mut performed, application, limits) = match args.simulate {
        true => (simulate(console, scenario, args)?, None, Vec::new()),
        false => live(console, scenario, args).await?,
    };
    show::print(console, &performed.outcome);
    let mut again = CommandLine::new(&format!("meridian {line}"));
    again.switch("--simulate", args.simulate);
    let seed = args.simulate.then_some(performed.outcome.seed);
    again.option(
        "--random-seed",
        seed.or(args.random_seed).map(|it| it.to_string()),
    );
    again.option("--listen", args.listen.map(|it| it.to_string()));
    again.option("--seed-file", &args.seed_file);
    again.switch("--real-aws", args.real_aws);
    let again = again.finish(&[]);
    let cases = [cases(&performed.outcome), limits.clone()].concat();
    let broken = limits
        .iter()
        .filter_map(|it| Some((&it.name, it.failure.as_ref()?)));
    let broken = broken.map(|(name, why)| format!("{name}: {why}"));
    performed.outcome.unmet.extend(broken);
    if let Some(directory) = &args.report {
        let write = |run: &Run<'_>| report_files::write(console, directory, run);
        report(
            &performed,
            (&cases, application.as_ref()),
            (&again, story),
            write,
        )?;
    }
    let Performed { outcome, trace, .. } = performed;
    let mut document = serde_json::to_value(&outcome).context("an outcome is JSON")?;
    if args.trace {
        document["trace"] = Value::from(trace);
    }
    document["met"] = json!(outcome.is_met());
    console.document(&document);
    if outcome.is_met() {
        return Ok(());
    }
    let what = format!(
        "{} was not as expected: {}",
        outcome.name,
        outcome.unmet.join("; ")
    );
    Err(advice(what, format!("again: `{again}`")))
}

/// Has a report made of what was performed, with what was expected of it.
pub fn report<T>(
    performed: &Performed,
    (cases, application): (&[Case], Option<&Application>),
    (again, story): (&str, Option<&str>),
    make: impl FnOnce(&Run<'_>) -> T,
) -> T {
    let outcome = &performed.outcome;
    make(&Run {
        name: &outcome.name,
        story,
        replay: Some(again),
        digest: outcome.digest.as_deref(),
        history: &performed.history,
        verdict: &Verdict {
            violation: outcome.violation.clone(),
            checked: outcome.checked.clone(),
            timings: outcome.timings.clone(),
        },
        cases,
        warnings: &[],
        application,
    })
}

/// Each step of which something was expected, and whatever else was not as expected.
pub fn cases(outcome: &ScenarioResult) -> Vec<Case> {
    let others = outcome.unmet.iter().filter(|why| !why.starts_with("step "));
    let others = others.map(|why| Case {
        name: outcome.name.clone(),
        failure: Some(why.clone()),
    });
    step_cases(outcome).into_iter().chain(others).collect()
}

fn simulate(
    console: Console,
    scenario: &Scenario,
    args: &PerformArgs,
) -> anyhow::Result<Performed> {
    anyhow::ensure!(
        !scenario.needs_application(),
        "`run`, `tests`, `test_faults`, `limits` and `before` are about a real application: leave out --simulate"
    );
    let wanted = RunOptions {
        seed: args.random_seed,
        trace: args.trace,
        history: args.history.is_some() || args.report.is_some(),
    };
    let performed = perform(scenario, &wanted)?;
    for line in &performed.trace {
        console.say(line);
    }
    for step in &performed.outcome.steps {
        print_step(console, step);
    }
    if let Some(path) = &args.history {
        std::fs::write(path, performed.history.write())
            .with_context(|| format!("writing the history to {}", path.display()))?;
    }
    Ok(performed)
}

/// Also returns what the application saw, if there is one, and a case for each limit.
async fn live(
    console: Console,
    scenario: &Scenario,
    args: &PerformArgs,
) -> anyhow::Result<(Performed, Option<Application>, Vec<Case>)> {
    anyhow::ensure!(
        scenario.drawn.is_none(),
        "a scenario that `simulate --shrink` has written runs only in virtual time: add --simulate"
    );
    let target = Target::New(Box::new(ClusterOptions {
        seed_file: args.seed_file.clone(),
        listen: args.listen,
        history: args.history.clone(),
        ..ClusterOptions::default()
    }));
    let mut plan = Plan::new(scenario.clone(), target);
    plan.scenario.seed = args.random_seed.unwrap_or(scenario.seed);
    plan.app.real_aws = args.real_aws;
    let printer = printer(console, Some(&scenario.name));
    let control = Control::new(&Interrupt::on_signals()?, printer);
    let result = meridian_harness::run(&plan, &control).await?;
    if result.status() == Status::Interrupted {
        return Err(Interrupted.into());
    }
    // The scenario's own calls are not counted, so only an application's can be missing.
    for warning in result.warnings().filter(|_| result.exit.is_some()) {
        console.say(format!("warning: {warning}"));
    }
    let history = match args.report {
        Some(_) => result.history()?,
        None => History {
            regions: Vec::new(),
            seen: Vec::new(),
        },
    };
    let performed = Performed {
        outcome: result.outcome,
        trace: Vec::new(),
        history,
    };
    let has_application = !scenario.run.is_empty() || !scenario.limits.is_empty();
    let application = has_application.then_some(result.application);
    Ok((performed, application, result.limits))
}
