//! Performs a scenario, from a file or from the library.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use meridian_analysis::service::ServiceResult;
use meridian_analysis::{Application, Case, Run};
use meridian_client::Cluster;
use meridian_harness::{Connection, Control, Interrupt, Plan, Status, Target, step_cases};
use meridian_judge::{History, Verdict};
use meridian_scenario::scenario::Lags;
use meridian_scenario::seed::{Authorization, Seed};
use meridian_scenario::{Scenario, ScenarioResult};
use meridian_sim::scenario::{Performed, RunOptions, perform};
use serde_json::{Value, json};

use super::{many_seeds, show};
use crate::args::OutputFormat;
use crate::args::cluster::ClusterArgs;
use crate::args::given::{GivenFlags, OUTPUT_OPTIONS};
use crate::console::{Console, bold};
use crate::failure::{Interrupted, advice};
use crate::flags::whole;
use crate::progress::{self, Steps, print_step, printer};
use crate::shell::CommandLine;
use crate::{activity, report_files, service_output, span};

#[derive(Args)]
pub struct PerformArgs {
    #[command(flatten)]
    given: GivenFlags,
    /// Run in simulated time, which finishes at once [default: real time]
    ///
    /// The cluster options that need real nodes are then refused.
    #[arg(long, conflicts_with_all = ClusterArgs::live_only())]
    simulate: bool,
    /// Use this running cluster, such as that of a service in compose or Kubernetes
    ///
    /// The cluster keeps its own faults, and its profile unless the run sets one. The scenario's
    /// faults are removed at the end, also after Ctrl-C. --seed-file only tells the steps the names
    /// and accounts of its keys. Meridian's guarantees are not checked.
    #[arg(long, value_name = "URL", conflicts_with_all = ClusterArgs::live_only())]
    #[arg(conflicts_with_all = ["simulate", "seeds", "trace", "history", "nodes_per_region", "random_seed"])]
    endpoint: Option<String>,
    #[command(flatten)]
    pub cluster: ClusterArgs,
    /// Let the scenario's commands keep your real AWS credentials and config
    #[arg(long, conflicts_with = "simulate")]
    real_aws: bool,
    /// Let time pass at once while the timeline, or the scenario's command, only waits
    #[arg(long, conflicts_with_all = ["simulate", "endpoint"])]
    skip_waits: bool,
    /// Random seed [default: the scenario's]
    #[arg(long, alias = "seed", value_name = "N")]
    #[arg(value_parser = whole(0..=u64::MAX))]
    random_seed: Option<u64>,
    /// Simulate this many runs, each with the next random seed; requires --simulate
    ///
    /// Prints the command that repeats the first run that fails.
    #[arg(long, value_name = "K", value_parser = whole(1..=1_000_000_u64))]
    #[arg(requires = "simulate", conflicts_with_all = ClusterArgs::live_only())]
    #[arg(conflicts_with_all = ["real_aws", "trace", "history", "report"])]
    seeds: Option<u64>,
    /// Print every event; requires --simulate
    #[arg(long, requires = "simulate")]
    #[arg(help_heading = OUTPUT_OPTIONS)]
    trace: bool,
    /// Write the history to this file, for `meridian verdict`
    #[arg(long, value_name = "FILE")]
    #[arg(help_heading = OUTPUT_OPTIONS)]
    history: Option<PathBuf>,
    /// Write HTML, JSON and JUnit XML reports into this directory
    #[arg(long, value_name = "DIR")]
    #[arg(help_heading = OUTPUT_OPTIONS)]
    report: Option<PathBuf>,
    /// Show each guarantee, the replication timings and the output of a service
    #[arg(short, long)]
    #[arg(help_heading = OUTPUT_OPTIONS)]
    verbose: bool,
    /// Output format
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Table)]
    #[arg(help_heading = OUTPUT_OPTIONS)]
    pub output: OutputFormat,
}

impl PerformArgs {
    /// The command that repeats one run.
    fn again(&self, line: &str, random_seed: Option<u64>) -> String {
        let mut again = CommandLine::new(&format!("meridian {line}"));
        self.given
            .add_to::<PerformArgs>(&mut again, &["random-seed", "seeds"]);
        again.option("--random-seed", random_seed.map(|it| it.to_string()));
        again.finish(&[])
    }
}

/// What a report shows beside the outcome.
#[derive(Default)]
pub struct Extras {
    pub gaps: meridian_analysis::Gaps,
    pub application: Option<Application>,
    pub service: Option<ServiceResult>,
    /// The end of the application's output.
    pub output: Option<String>,
    /// Pairs of a name in the scenario and a key ID.
    pub key_names: Vec<(String, String)>,
}

impl Extras {
    pub fn simulated(performed: &Performed) -> Extras {
        Extras {
            key_names: performed.key_names.clone(),
            ..Extras::default()
        }
    }
}

/// How long a scenario takes in real time, according to the simulator.
pub fn duration(scenario: &Scenario) -> Option<Duration> {
    let performed = perform(scenario, &RunOptions::default()).ok()?;
    let steps = performed.outcome.steps.iter();
    let last_ms = steps.filter_map(|it| it.ended_ms.max(it.fault_ended_ms));
    Some(Duration::from_millis(last_ms.max()?.unsigned_abs()))
}

/// Performs it; `line` is the command that does so, without its flags, and `story` what it is about.
pub async fn run(
    scenario: &Scenario,
    seed_file: Option<Arc<Seed>>,
    args: &PerformArgs,
    line: &str,
    story: Option<&str>,
) -> anyhow::Result<()> {
    let console = Console::new(args.output);
    let mut changed = scenario.clone();
    args.cluster.apply_to(&mut changed);
    anyhow::ensure!(
        scenario.drawn.is_none() || (changed == *scenario && seed_file.is_none()),
        "cluster options cannot change a scenario that `simulate --shrink` wrote: remove them"
    );
    let scenario = &changed;
    if !scenario.about.is_empty() {
        console.say(bold(&scenario.about));
    }
    let options = RunOptions {
        seed: args.random_seed,
        trace: args.trace,
        history: args.history.is_some() || args.report.is_some(),
        seed_file,
    };
    if args.simulate {
        check_simulation(scenario, &options)?;
    }
    if let Some(runs) = args.seeds {
        return many_seeds::run(console, scenario, &options, runs, args.verbose, |seed| {
            args.again(line, Some(seed))
        });
    }
    let (mut performed, extras, limits) = match args.simulate {
        true => {
            let performed = simulate(console, scenario, args, &options)?;
            let extras = Extras::simulated(&performed);
            (performed, extras, Vec::new())
        }
        false => {
            // The estimate knows no seeded keys.
            if options.seed_file.is_none() && scenario.drawn.is_none() && !args.skip_waits {
                announce(console, scenario);
            }
            live(console, scenario, options.seed_file.clone(), args).await?
        }
    };
    let seed = args.simulate.then_some(performed.outcome.seed);
    let again = args.again(line, seed.or(args.random_seed));
    let cases = [cases(&performed.outcome), limits.clone()].concat();
    let broken = limits
        .iter()
        .filter_map(|it| Some((&it.name, it.failure.as_ref()?)));
    let broken = broken.map(|(name, why)| format!("{name}: {why}"));
    performed.outcome.unmet.extend(broken);
    if let Some(service) = &extras.service {
        console.say("");
        console.say(bold("what the service's users saw:"));
        service_output::print(console, service, extras.output.as_deref());
    }
    show::print(
        console,
        &performed.outcome,
        extras.service.is_some(),
        args.verbose,
    );
    if let Some(directory) = &args.report {
        let write = |run: &Run<'_>| report_files::write(console, directory, run);
        report(&performed, (&cases, &extras), (&again, story), write)?;
    }
    let Performed { outcome, trace, .. } = performed;
    if console.is_json() {
        let mut document = serde_json::to_value(&outcome).context("serializing the result")?;
        if args.trace {
            document["trace"] = Value::from(trace);
        }
        if let Some(service) = &extras.service {
            document["service"] = json!(service);
        }
        document["met"] = json!(outcome.is_met());
        console.document(&document);
    }
    if outcome.is_met() {
        return Ok(());
    }
    let what = format!(
        "the scenario {} failed: {}",
        outcome.name,
        show::reasons(&outcome.unmet)
    );
    Err(advice(what, format!("again: `{again}`")))
}

/// Has a report made of what was performed, with what was expected of it.
pub fn report<T>(
    performed: &Performed,
    (cases, extras): (&[Case], &Extras),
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
        gaps: &extras.gaps,
        warnings: &[],
        application: extras.application.as_ref(),
        service: extras.service.as_ref(),
        output: extras.output.as_deref(),
        key_names: &extras.key_names,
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

fn check_simulation(scenario: &Scenario, options: &RunOptions) -> anyhow::Result<()> {
    anyhow::ensure!(
        !scenario.needs_application(),
        "`service`, `run`, `tests`, `test_faults`, `limits` and `before` need a real application: remove --simulate"
    );
    if options
        .seed_file
        .as_ref()
        .is_some_and(|it| it.authorization == Authorization::Enforced)
    {
        Console::beside_a_program().say("warning: the simulator does not authenticate; steps call as the root user of their key's account");
    }
    Ok(())
}

fn simulate(
    console: Console,
    scenario: &Scenario,
    args: &PerformArgs,
    options: &RunOptions,
) -> anyhow::Result<Performed> {
    activity::set("simulating");
    let performed = perform(scenario, options)?;
    for line in &performed.trace {
        console.say(line);
    }
    for step in &performed.outcome.steps {
        print_step(console, step, Steps::All);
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
    seed: Option<Arc<Seed>>,
    args: &PerformArgs,
) -> anyhow::Result<(Performed, Extras, Vec<Case>)> {
    anyhow::ensure!(
        scenario.drawn.is_none(),
        "a scenario that `simulate --shrink` wrote runs only in simulated time: add --simulate"
    );
    let target = match &args.endpoint {
        Some(url) => Target::Shared {
            cluster: Box::new(Connection::remote(Cluster::connect_to(url, None).await?)),
            seed,
            keeps_profile: scenario.profile == Lags::Instant && args.cluster.profile.is_empty(),
        },
        None => args.cluster.target(args.history.clone())?,
    };
    let mut plan = Plan::new(scenario.clone(), target);
    plan.scenario.seed = args.random_seed.unwrap_or(scenario.seed);
    plan.app.regions = args.cluster.region_names();
    plan.app.shows_service_output = args.verbose;
    if args.skip_waits {
        plan.skip_all_waits()?;
    }
    plan.app.real_aws = args.real_aws;
    plan.app.capture_output = args.report.is_some();
    let printer = printer(console, Some(scenario), Steps::All);
    let control = Control::new(&Interrupt::on_signals()?, printer);
    progress::follow(&control, !scenario.run.is_empty());
    let result = meridian_harness::run(&plan, &control).await?;
    activity::clear();
    if result.status() == Status::Interrupted {
        return Err(Interrupted.into());
    }
    result
        .application
        .unresolved_wait_lines()
        .iter()
        .for_each(|it| console.say(it));
    // The scenario's own calls are not counted, so only an application's can be missing.
    for warning in result.warnings().filter(|_| result.exit.is_some()) {
        console.say(format!("warning: {warning}"));
    }
    progress::print_repeated_probes(console, scenario, &result.outcome.steps);
    // The other steps were printed when they ended.
    for step in result
        .outcome
        .steps
        .iter()
        .filter(|it| it.ended_ms.is_none())
    {
        print_step(console, step, Steps::All);
    }
    let history = match args.report {
        Some(_) if args.endpoint.is_none() => result.history()?,
        _ => History {
            regions: Vec::new(),
            seen: Vec::new(),
        },
    };
    let limits = match (&result.service, result.status()) {
        (Some(_), Status::Failed | Status::NoCalls) => vec![Case {
            name: "the service".into(),
            failure: result.failure(),
        }],
        _ => result.limits.clone(),
    };
    let performed = Performed {
        outcome: result.outcome,
        trace: Vec::new(),
        key_names: result.keys.clone(),
        history,
    };
    let has_application =
        args.endpoint.is_none() && (result.exit.is_some() || !scenario.limits.is_empty());
    let extras = Extras {
        gaps: result.exit.map(|_| result.gaps).unwrap_or_default(),
        application: has_application.then_some(result.application),
        service: result.service.map(|it| it.result),
        output: result.output,
        key_names: result.keys,
    };
    Ok((performed, extras, limits))
}

/// Says how long a run in real time takes, and how to avoid the wait.
fn announce(console: Console, scenario: &Scenario) {
    // Simulating a workload can take long, and the simulator cannot run an application.
    if console.is_json() || scenario.needs_application() || scenario.workload.is_some() {
        return;
    }
    if let Some(duration) = duration(scenario).filter(|it| it.as_secs() >= 2) {
        console.say(format!(
            "this takes about {} in real time; add --simulate for an immediate result",
            span::in_seconds(duration)
        ));
    }
}
