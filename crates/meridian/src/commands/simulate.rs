//! `meridian simulate`: many regions in virtual time, broken on purpose and
//! judged. One seed is one run, bit for bit.

mod every_order;
mod every_sequence;
mod repeat;
mod shrink;

use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context;
use clap::Args;
use meridian_analysis::Run;
use meridian_scenario::Numbers;
use meridian_sim::{Batch, Plan, Report};
use serde_json::{Value, json};

use crate::args::OutputFormat;
use crate::commands::simulate::repeat::{refuse, replay};
use crate::console::{Console, counted};
use crate::flags::whole;
use crate::table::Table;
use crate::verdict::{Checks, timings, title};
use crate::{activity, parallel, report_files, span};

const JOBS_MAX: usize = 1024;

#[derive(Args)]
#[command(group(clap::ArgGroup::new("minimized").args(["shrink", "every_sequence"])))]
pub struct SimulateArgs {
    /// Simulate only this random seed
    #[arg(long = "random-seed", alias = "seed", value_name = "N", conflicts_with_all = ["seeds", "first_seed"])]
    #[arg(value_parser = whole(0..=u64::MAX))]
    seed: Option<u64>,
    /// Number of runs, each with the next random seed
    #[arg(long, value_name = "K", default_value_t = 100, value_parser = whole(1..=u64::MAX))]
    seeds: u64,
    /// Random seed of the first run
    #[arg(long, value_name = "N", default_value_t = 0)]
    #[arg(value_parser = whole(0..=u64::MAX))]
    first_seed: u64,
    /// Number of runs in parallel; default: one for each core
    ///
    /// The digest and all other results are the same for any number.
    #[arg(long, value_name = "N", conflicts_with_all = ["seed", "every_order"])]
    #[arg(value_parser = whole(1..=JOBS_MAX))]
    jobs: Option<usize>,
    /// Number of client requests in each run
    #[arg(long, value_name = "N", default_value_t = 200)]
    #[arg(value_parser = whole(0..=meridian_input::limits::OPERATIONS as usize))]
    operations: usize,
    /// Print every event; requires --random-seed
    #[arg(long, requires = "seed", conflicts_with = "seeds")]
    trace: bool,
    /// Minimize a run that violates a guarantee; requires --random-seed
    ///
    /// Removes faults and requests for as long as the same guarantee is still violated.
    #[arg(long, requires = "seed", conflicts_with_all = ["trace", "history"])]
    shrink: bool,
    /// Write the minimized run or the counterexample as a scenario, for `meridian scenario run`
    #[arg(
        long = "save-scenario",
        alias = "scenario",
        value_name = "FILE",
        requires = "minimized"
    )]
    scenario: Option<PathBuf>,
    /// Skip the faults with these numbers, such as 0-4,7; requires --random-seed
    #[arg(long, value_name = "LIST", default_value = "", requires = "seed")]
    skip_faults: Numbers,
    /// Skip the requests with these numbers; requires --random-seed
    #[arg(long, value_name = "LIST", default_value = "", requires = "seed")]
    skip_operations: Numbers,
    /// Explore every ordering of requests and messages (model checking)
    ///
    /// Uses small built-in scenarios, or FILE, which may contain only `call` and `put_back` steps.
    /// Each region is modeled as a single node.
    #[arg(long, value_name = "FILE", num_args = 0..=1, conflicts_with_all = ["seed", "seeds", "first_seed", "operations", "report"])]
    every_order: Option<Option<PathBuf>>,
    #[command(flatten)]
    sequences: every_sequence::SequenceArgs,
    /// Write the history to this file, for `meridian verdict`; requires --random-seed
    #[arg(long, value_name = "FILE", requires = "seed", conflicts_with = "seeds")]
    history: Option<PathBuf>,
    /// Write HTML, JSON and JUnit XML reports into this directory
    ///
    /// They cover the run of --random-seed, or else the first run that violates a guarantee.
    #[arg(long, value_name = "DIR", conflicts_with = "shrink")]
    report: Option<PathBuf>,
    /// Show each guarantee, the replication timings and the fault coverage
    #[arg(short, long)]
    verbose: bool,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Table)]
    pub output: OutputFormat,
}

impl SimulateArgs {
    fn plan(&self, seed: u64) -> Plan {
        Plan {
            operations: self.operations,
            trace: self.trace,
            history: self.history.is_some() || self.report.is_some() && self.seed.is_some(),
            skip_faults: self.skip_faults.0.clone(),
            skip_operations: self.skip_operations.0.clone(),
            ..Plan::new(seed)
        }
    }

    fn threads(&self) -> usize {
        let cores = || std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
        let seeds = usize::try_from(self.seeds).unwrap_or(usize::MAX);
        self.jobs.unwrap_or_else(cores).min(seeds)
    }
}

pub fn run(args: &SimulateArgs) -> anyhow::Result<()> {
    let console = Console::new(args.output);
    if let Some(file) = &args.every_order {
        return every_order::run(file.as_deref(), console);
    }
    if let Some(bound) = args.sequences.bound() {
        return every_sequence::run(bound, args.scenario.as_deref(), console);
    }
    match args.seed {
        Some(seed) if args.shrink => {
            shrink::run(&args.plan(seed), args.scenario.as_deref(), console)
        }
        Some(seed) => one(args, console, seed),
        None => many(args, console),
    }
}

fn one(args: &SimulateArgs, console: Console, seed: u64) -> anyhow::Result<()> {
    let plan = args.plan(seed);
    let report = with_causes(&plan, meridian_sim::run(&plan));
    for line in &report.trace {
        console.say(line);
    }
    let span = span::show(Duration::from_millis(report.virtual_ms.unsigned_abs()));
    console.say(format!(
        "random seed {seed}: {}, {}, {} in {span} of simulated time",
        counted(report.regions, "region"),
        counted(report.faults, "fault"),
        counted(report.events, "event")
    ));
    let mut batch = Batch::default();
    batch.add(&report);
    if let Some(path) = &args.history {
        std::fs::write(path, report.history.write())
            .with_context(|| format!("writing the history to {}", path.display()))?;
    }
    let checks = Checks::new(&batch.checked, report.verdict.violation.as_ref());
    checks.show(console, args.verbose);
    if args.verbose {
        timings(console, &batch.timings);
    }
    write_report(args, console, &plan, &report)?;
    console.say(format!("digest {}", report.digest));
    console.document(&json!({
        "seed": seed,
        "digest": report.digest,
        "regions": report.regions,
        "faults": report.faults,
        "events": report.events,
        "virtual_ms": report.virtual_ms,
        "checked": report.verdict.checked,
        "timings": report.verdict.timings,
        "violation": report.verdict.violation,
        "trace": report.trace,
    }));
    refuse(console, &plan, &report)?;
    console.say(checks.summary());
    Ok(())
}

/// Writes the report, if one is wanted.
fn write_report(
    args: &SimulateArgs,
    console: Console,
    plan: &Plan,
    report: &Report,
) -> anyhow::Result<()> {
    let Some(directory) = &args.report else {
        return Ok(());
    };
    let run = Run {
        name: &format!("seed {}", report.seed),
        story: None,
        replay: Some(&replay(plan)),
        digest: Some(&report.digest),
        history: &report.history,
        verdict: &report.verdict,
        cases: &[],
        gaps: meridian_analysis::Gaps::NONE,
        warnings: &[],
        application: None,
        output: None,
        service: None,
        key_names: &[],
    };
    report_files::write(console, directory, &run)
}

/// A violation has causes where the history is at hand: a run that broke a
/// promise without is run again, and comes to the same.
fn with_causes(plan: &Plan, report: Report) -> Report {
    if report.verdict.violation.is_none() || plan.history {
        return report;
    }
    let history = true;
    meridian_sim::run(&Plan {
        history,
        ..plan.clone()
    })
}

fn many(args: &SimulateArgs, console: Console) -> anyhow::Result<()> {
    let began = Instant::now();
    let mut batch = Batch::default();
    let mut broken = None;
    let seeds = args.first_seed..=args.first_seed.saturating_add(args.seeds - 1);
    let run = |seed| meridian_sim::run(&args.plan(seed));
    activity::count("simulating", 0, args.seeds, "runs");
    parallel::for_each_in_order(seeds, args.threads(), run, |report| {
        batch.add(&report);
        activity::count("simulating", batch.runs, args.seeds, "runs");
        if report.verdict.violation.is_none() {
            return ControlFlow::Continue(());
        }
        broken = Some(with_causes(&args.plan(report.seed), report));
        ControlFlow::Break(())
    })
    .context("starting a thread; try a lower --jobs")?;
    let took = began.elapsed().as_secs_f64().max(0.001);
    let violation = broken.as_ref().and_then(|it| it.verdict.violation.as_ref());
    let checks = Checks::new(&batch.checked, violation);
    checks.show(console, args.verbose);
    if args.verbose {
        timings(console, &batch.timings);
        console.table(&faults(&batch));
        console.say("");
        console.table(&operations(&batch));
        console.say("");
    }
    let per_second = batch.runs as f64 / took;
    let faster = batch.virtual_ms as f64 / 1000.0 / took;
    console.say(format!(
        "{} in {took:.1} s: {per_second:.0} per second, {faster:.0} times as fast as real time, on {}",
        counted(batch.runs, "run"),
        counted(args.threads(), "thread")
    ));
    console.say(format!("digest {}", batch.digest()));
    console.document(&document(&batch, per_second, faster, broken.as_ref()));
    if let Some(report) = broken {
        let plan = args.plan(report.seed);
        write_report(args, console, &plan, &report)?;
        return refuse(console, &plan, &report);
    }
    let unlooked = batch.never_checked();
    // A few seeds need not give every promise an occasion.
    anyhow::ensure!(
        batch.runs < 100 || unlooked.is_empty(),
        "{} runs never exercised these guarantees: {}",
        batch.runs,
        Vec::from_iter(unlooked.iter().map(|it| title(it))).join(", ")
    );
    console.say(checks.summary());
    Ok(())
}

fn faults(batch: &Batch) -> Table {
    let mut table = Table::new(["FAULT", "INJECTED", "TRIGGERED"]);
    for (name, began, struck) in batch.coverage.faults() {
        table.row([name.to_owned(), began.to_string(), struck.to_string()]);
    }
    table
}

fn operations(batch: &Batch) -> Table {
    let mut table = Table::new(["OPERATION", "SUCCEEDED", "FAILED", "UNKNOWN", "FAULT KINDS"]);
    for (operation, ends) in &batch.coverage.ends {
        let met = batch.coverage.kinds_met(*operation);
        table.row([
            operation.name().to_owned(),
            ends.ok.to_string(),
            ends.failed.to_string(),
            ends.unknown.to_string(),
            met.to_string(),
        ]);
    }
    table
}

fn document(batch: &Batch, per_second: f64, faster: f64, broken: Option<&Report>) -> Value {
    let faults: Vec<Value> = batch
        .coverage
        .faults()
        .map(|(name, began, struck)| json!({"fault": name, "began": began, "struck": struck}))
        .collect();
    let operations: Vec<Value> = batch
        .coverage
        .ends
        .iter()
        .map(|(operation, ends)| {
            json!({
                "operation": operation.name(),
                "ok": ends.ok,
                "failed": ends.failed,
                "unknown": ends.unknown,
                "under": batch.coverage.under(*operation),
            })
        })
        .collect();
    json!({
        "seeds": batch.runs,
        "digest": batch.digest(),
        "seeds_per_second": per_second,
        "virtual_seconds_per_second": faster,
        "checked": batch.checked,
        "timings": batch.timings,
        "faults": faults,
        "operations": operations,
        "violation": broken.map(|report| json!({
            "seed": report.seed,
            "violation": report.verdict.violation,
        })),
    })
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use crate::cli::{Cli, Command};

    #[test]
    fn one_seed_or_many_or_every_order_and_a_trace_of_one() {
        let parse = |line: &str| Cli::try_parse_from(line.split(' ')).map(|_| ());
        assert!(parse("meridian simulate --seed 7 --trace").is_ok());
        assert!(parse("meridian simulate --seeds 7 --first-seed 3").is_ok());
        assert!(parse("meridian simulate --seed 7 --seeds 3").is_err());
        assert!(parse("meridian simulate --seeds 3 --trace").is_err());
        assert!(parse("meridian simulate --seeds 3 --jobs 2").is_ok());
        assert!(parse("meridian simulate --jobs 0").is_err());
        assert!(parse("meridian simulate --seed 7 --jobs 2").is_err());
        assert!(parse("meridian simulate --every-order").is_ok());
        assert!(parse("meridian simulate --every-order --seed 7").is_err());
    }

    #[test]
    fn the_replay_line_names_what_differs_from_the_default() {
        let line = "meridian simulate --random-seed 9 --operations 50 --skip-faults 1-3,7";
        let cli = Cli::try_parse_from(line.split(' ')).unwrap();
        let Command::Simulate(args) = cli.command else {
            panic!("it is the command simulate")
        };
        assert_eq!(super::replay(&args.plan(9)), line);
    }
}
