//! `meridian test -- COMMAND`: runs an application's tests against a cluster, and says whether the
//! application survived.

mod failover;
mod failover_args;
mod json;
mod run;
mod seed_file;
mod summary;
mod terminal;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use clap::{Arg, ArgAction, Args};
use meridian_analysis::Gaps;
use meridian_chaos::Profile;
use meridian_harness::app::Output;
use meridian_harness::{Control, FaultStep, Interrupt, Plan, RunResult, Status};
use meridian_scenario::{Limit, Scenario};

use crate::args::OutputFormat;
use crate::args::app::AppArgs;
use crate::args::cluster::ClusterArgs;
use crate::args::given::{GivenFlags, OUTPUT_OPTIONS};
use crate::commands::scenario::files;
use crate::commands::test::failover::{Prepared, Rehearsal};
use crate::commands::test::failover_args::FailoverArgs;
use crate::commands::test::run::Run;
use crate::console::{Console, dim};
use crate::failure::{CouldNotRun, EndWith, Interrupted};
use crate::flags::whole;
use crate::progress::Steps;
use crate::shell::{CommandLine, shell_line};
use crate::{activity, progress, report_files};

const DEFAULT_PROFILE: Profile = Profile::AwsTypical;

pub const ABOUT: &str = "Run your tests with replication lag and the faults you choose

Starts a temporary cluster, and runs the command with its KMS endpoint set to that cluster and your \
AWS credentials hidden. Then it reports which requests failed, and why. You do not need `meridian \
up` for this.

Exit codes:
  0    the command succeeded
  N    the command failed with exit code N
  2    nothing was tested: the command made no KMS request, or could not run
  3    Meridian violated one of its own guarantees; please report this
  4    the command succeeded, but a --limit or a scenario step was not met
  124  the command timed out
  130  the run was interrupted";

#[derive(Args)]
#[command(mut_args = adapt_cluster_flag)]
pub struct TestArgs {
    #[command(flatten)]
    given: GivenFlags,
    /// Inject a fault, such as 'crash eu-west-1'; repeatable
    ///
    /// Takes the arguments of a `meridian chaos` command, plus `at` for the start (a time or an
    /// operation) and `for` for the duration: 'cut us-east-1 eu-west-1 at 2s for 10s', 'crash
    /// eu-west-1 at Decrypt'.
    #[arg(long, alias = "trouble", value_name = "FAULT", value_parser = FaultStep::parse)]
    fault: Vec<FaultStep>,
    /// Run this scenario while the command runs
    ///
    /// The other options add to the scenario. Without a command, the scenario's `run` is used.
    #[arg(long, value_name = "FILE")]
    scenario: Option<PathBuf>,
    /// Fail unless this objective is met; repeatable
    ///
    /// For example 'Decrypt succeeded 99.9%' or 'recovers within 5s'.
    #[arg(long, value_name = "LIMIT")]
    limit: Vec<Limit>,
    /// Random seed for delays and faults [default: the scenario's, or 0]
    ///
    /// The same seed repeats the random choices, but not the timing. The cluster and your command
    /// run in real time, so a result that depends on timing or on the order of requests can differ.
    #[arg(long, alias = "seed", value_name = "N")]
    #[arg(value_parser = whole(0..=u64::MAX))]
    random_seed: Option<u64>,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    app: AppArgs,
    #[command(flatten)]
    rehearsal: FailoverArgs,
    /// Write a seed file with the keys and aliases that the command expects
    ///
    /// For tests with fixed ARNs. Runs the command without faults until no more keys are missing, and
    /// then tests it with the new file. That file includes the contents of --seed-file.
    #[arg(long, value_name = "FILE", conflicts_with = "scenario")]
    write_seed_file: Option<PathBuf>,
    /// The flags that --write-seed-file has set, by their long names.
    #[arg(skip)]
    implied_flags: Vec<(&'static str, OsString)>,
    /// What --failover has left out of its scenario.
    #[arg(skip)]
    gaps: Gaps,
    /// Let time pass at once while the command only waits for KMS
    ///
    /// The clocks of Python and Node.js programs move with the cluster's, so their own timeouts
    /// still fire. For other programs, time passes when they repeat a read or wait on a stream,
    /// and gRPC deadlines still expire. --time-limit counts real time.
    #[arg(long, conflicts_with = "failover")]
    skip_waits: bool,
    /// Pass even if the command makes no KMS request
    #[arg(long)]
    allow_no_calls: bool,
    /// Timeout for the command [default: the scenario's, or 10m]
    #[arg(long, value_name = "DURATION", value_parser = meridian_input::duration::parse)]
    time_limit: Option<Duration>,
    /// Write HTML, JSON and JUnit XML reports into this directory
    #[arg(help_heading = OUTPUT_OPTIONS)]
    #[arg(long, value_name = "DIR")]
    report: Option<PathBuf>,
    /// Append a Markdown summary to this file, for a CI job or pull request
    #[arg(help_heading = OUTPUT_OPTIONS)]
    #[arg(long, value_name = "FILE")]
    summary: Option<PathBuf>,
    /// Output format
    ///
    /// JSON goes to standard output, and the command's own output then goes to standard error.
    #[arg(help_heading = OUTPUT_OPTIONS)]
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Table)]
    pub output: OutputFormat,
    /// Also show each of Meridian's own guarantees, and the output of a service
    #[arg(short, long, help_heading = OUTPUT_OPTIONS)]
    verbose: bool,
    /// Your test command with its arguments, after `--`
    #[arg(
        last = true,
        required_unless_present = "scenario",
        value_name = "COMMAND"
    )]
    command: Vec<OsString>,
}

/// Lets `--profile` take a list.
fn adapt_cluster_flag(flag: Arg) -> Arg {
    if flag.get_long() != Some("profile") {
        return flag;
    }
    let help = "Replication lag [default: aws-typical, or the scenario's]";
    let details = "With several profiles, the command runs once for each. `meridian chaos profile \
                   --help` describes them.";
    flag.action(ArgAction::Append)
        .value_delimiter(',')
        .value_name("NAME,...")
        .help(help)
        .long_help(format!("{help}\n\n{details}"))
}

pub async fn run(mut args: TestArgs) -> anyhow::Result<()> {
    let interrupt = Interrupt::on_signals()?;
    let console = Console::beside_a_program();
    if let Some(file) = &args.write_seed_file {
        let mut suite = seed_file::SuiteArgs {
            cluster: &mut args.cluster,
            implied_flags: &mut args.implied_flags,
            app: &args.app,
            command: &args.command,
            time_limit: args.time_limit,
        };
        seed_file::write(&mut suite, file, &interrupt)
            .await
            .context(CouldNotRun)?;
    }
    let mut runs: Vec<Run> = Vec::new();
    if args.rehearsal.failover {
        runs.extend(
            prepare_failover(&mut args, &interrupt)
                .await
                .context(CouldNotRun)?,
        );
        runs.iter().try_for_each(|run| show(console, &args, run))?;
    }
    let read = |file: &Path| files::read(file, &args.cluster.seed_settings(), args.time_limit);
    let scenario = args.scenario.as_deref().map(read).transpose();
    let scenario = scenario.context(CouldNotRun)?.map(|(scenario, _)| scenario);
    let profiles = match (args.cluster.profile.as_slice(), &scenario) {
        _ if !runs.is_empty() => Vec::new(),
        ([], Some(_)) => vec![None],
        ([], None) => vec![Some(DEFAULT_PROFILE)],
        (given, _) => given.iter().copied().map(Some).collect(),
    };
    for profile in profiles {
        let run = run_once(&args, scenario.as_ref(), profile, &interrupt).await;
        let mut run = run.context(CouldNotRun)?;
        if let Some(first) = runs.first() {
            run.result.compare_with(&first.name, &first.result);
        }
        show(console, &args, &run)?;
        runs.push(run);
        if interrupt.is_requested() {
            break;
        }
    }
    terminal::compare(console, &runs);
    if let Some(file) = &args.summary {
        summary::append(file, &runs)?;
    }
    let codes = runs.iter().map(|run| run.result.exit_code());
    let code = match interrupt.is_requested() {
        true => Interrupted::EXIT_CODE,
        false => codes.max().unwrap_or_default(),
    };
    if args.output == OutputFormat::Json {
        Console::new(args.output).document(&json::document(&runs, code));
    }
    match code {
        0 => Ok(()),
        code => Err(EndWith(code).into()),
    }
}

fn show(console: Console, args: &TestArgs, run: &Run) -> anyhow::Result<()> {
    if let Some(directory) = &args.report {
        write_report(console, &directory.join(&run.name), run)?;
    }
    terminal::show(console, run, args.verbose);
    Ok(())
}

/// Changes `args` to run the new scenario, or returns the run in which the service failed without faults.
async fn prepare_failover(
    args: &mut TestArgs,
    interrupt: &Interrupt,
) -> anyhow::Result<Option<Run>> {
    let profile = args.cluster.profile.first().copied();
    let rehearsal = Rehearsal {
        flags: &args.rehearsal,
        cluster: &args.cluster,
        app: &args.app,
        command: &args.command,
        limits: &args.limit,
        profile: profile.unwrap_or(DEFAULT_PROFILE),
        interrupt,
    };
    Ok(match rehearsal.prepare().await? {
        Prepared::Scenario(path, gaps) => {
            args.gaps = gaps;
            (args.scenario, args.command, args.limit) = (Some(path), Vec::new(), Vec::new());
            None
        }
        Prepared::Failed(result) => Some(Run {
            name: Profile::Instant.name().to_owned(),
            command: shell_line(&args.command),
            again: args.again(profile),
            write_seed_file: None,
            hints: Vec::new(),
            random_seed: 0,
            result: *result,
        }),
    })
}

async fn run_once(
    args: &TestArgs,
    scenario: Option<&Scenario>,
    profile: Option<Profile>,
    interrupt: &Interrupt,
) -> anyhow::Result<Run> {
    let plan = args.plan(scenario, profile)?;
    let scenario_name = scenario.map(|it| it.name.as_str());
    let name = scenario_name.into_iter().chain(profile.map(Profile::name));
    let (name, command) = (
        name.collect::<Vec<_>>().join("-"),
        match plan.command() {
            [] => "the service".to_owned(),
            words => shell_line(words),
        },
    );
    let console = Console::beside_a_program();
    console.say(dim(&format!("running `{command}` under {name}")));
    let printer = progress::printer(console, scenario, Steps::Narrated);
    let control = Control::new(interrupt, printer);
    progress::follow(&control, plan.scenario.service.is_none() || args.verbose);
    let result = meridian_harness::run(&plan, &control).await?;
    activity::clear();
    progress::print_repeated_probes(console, &plan.scenario, &result.outcome.steps);
    if let (Some(why), false) = (&result.outcome.trouble, interrupt.is_requested()) {
        bail!("{why}");
    }
    Ok(Run {
        name,
        command,
        again: args.again(profile),
        write_seed_file: args.line_to_write_seed_file(profile),
        hints: args.hints(&plan, profile, &result),
        random_seed: plan.scenario.seed,
        result,
    })
}

impl TestArgs {
    fn plan(&self, scenario: Option<&Scenario>, profile: Option<Profile>) -> anyhow::Result<Plan> {
        let (regions, target) = (&self.cluster.regions, self.cluster.target(None)?);
        let mut plan = match scenario {
            Some(scenario) => Plan::new(scenario.clone(), target),
            None => Plan::for_command(regions, target),
        };
        if !self.command.is_empty() {
            plan.set_command(&self.command);
        }
        ensure!(
            !plan.command().is_empty() || plan.scenario.service.is_some(),
            "no command to run: add one after `--`, or as `run` in the scenario"
        );
        self.cluster.apply_to(&mut plan.scenario);
        for fault in &self.fault {
            plan.add_fault(fault.clone())?;
        }
        if let Some(limit) = self.time_limit {
            plan.set_time_limit(limit);
        }
        let scenario = &mut plan.scenario;
        if let Some(limit) = self.limit.iter().find(|it| it.what.needs_service()) {
            ensure!(
                scenario.service.is_some(),
                "`{limit}` needs --failover, or a scenario with `service`"
            );
        }
        scenario.limits.extend(self.limit.iter().cloned());
        scenario.profile = profile.map_or(scenario.profile, Into::into);
        scenario.seed = self.random_seed.unwrap_or(scenario.seed);
        plan.app = self.app.options(&self.cluster);
        if self.skip_waits {
            plan.skip_all_waits()?;
        }
        plan.gaps = self.gaps.clone();
        plan.app.allow_no_calls = self.allow_no_calls;
        plan.app.shows_service_output = self.verbose;
        plan.app.capture_output = self.report.is_some();
        plan.app.output = match self.output {
            OutputFormat::Table => Output::Inherit,
            OutputFormat::Json => Output::Stderr,
        };
        Ok(plan)
    }

    /// Has every flag that can change the result.
    fn again(&self, profile: Option<Profile>) -> String {
        self.flags(profile, &[]).finish(&self.command)
    }

    /// How to rule out that Meridian itself has caused a failure.
    fn hints(&self, plan: &Plan, profile: Option<Profile>, result: &RunResult) -> Vec<String> {
        let mut hints = Vec::new();
        if !matches!(result.status(), Status::Failed | Status::ExpectationNotMet) {
            return hints;
        }
        if self.skip_waits && result.time.skipped_ms > 0 {
            let line = self.flags(profile, &["skip-waits"]).finish(&self.command);
            hints.push(format!(
                "native clocks and file dates do not skip; to rule that out: {line}"
            ));
        }
        if let Some(region) = result.failed_default_region(plan) {
            hints.push(format!(
                "every request went to {region}, which Meridian put into AWS_REGION: if that overrides \
                 the program's own setting, add --no-default-region"
            ));
        }
        hints
    }

    fn line_to_write_seed_file(&self, profile: Option<Profile>) -> Option<String> {
        let mut line = self.flags(profile, &[]);
        line.option("--write-seed-file", seed_file::unused_name());
        (self.scenario.is_none() && self.write_seed_file.is_none())
            .then(|| line.finish(&self.command))
    }

    fn flags(&self, profile: Option<Profile>, without: &[&str]) -> CommandLine {
        let mut line = CommandLine::new("meridian test");
        line.option("--scenario", &self.scenario);
        line.option("--profile", profile.map(Profile::name));
        let mut except = vec!["scenario", "profile", "write-seed-file"];
        except.extend(without);
        let in_scenario = FailoverArgs::long_names();
        if self.rehearsal.failover && self.scenario.is_some() {
            except.extend(in_scenario.iter().map(String::as_str).chain(["limit"]));
        }
        for (name, value) in &self.implied_flags {
            line.option(&format!("--{name}"), [value]);
            except.push(name);
        }
        self.given.add_to::<TestArgs>(&mut line, &except);
        line
    }
}

fn write_report(console: Console, directory: &Path, run: &Run) -> anyhow::Result<()> {
    let report = meridian_analysis::Run {
        name: &format!("{} under {}", run.command, run.name),
        story: None,
        replay: Some(&run.again),
        digest: None,
        history: &run.result.history()?,
        verdict: &run.result.verdict(),
        cases: &run.result.cases(&run.command),
        gaps: &run.result.gaps,
        warnings: &Vec::from_iter(run.result.setup_warnings.iter().map(String::as_str)),
        application: Some(&run.result.application),
        service: run.result.service_result(),
        output: run.result.output.as_deref(),
        key_names: &run.result.keys,
    };
    report_files::write(console, directory, &report)
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches as _};

    use super::*;

    #[test]
    fn the_repeat_line_has_every_flag_that_can_change_the_result() {
        let line = "--scenario 'my outage.yaml' --profile instant --fault 'crash eu-west-1' \
            --fault 'crash us-west-2' --limit 'recovers within 5s' --random-seed 7 \
            --regions eu-west-1,us-west-2 --throttle=2 --seed-file=-a --listen 1 --public \
            --as-aws --isolate test --allow-no-calls --time-limit '1m 30s' -- true '`id`'";
        let command = TestArgs::augment_args(Command::new("test"));
        let words = line
            .split('\'')
            .enumerate()
            .flat_map(|(index, part)| match index % 2 {
                0 => part.split_whitespace().collect(),
                _ => vec![part],
            });
        let matches = command.try_get_matches_from(["test", "--verbose"].into_iter().chain(words));
        let args = TestArgs::from_arg_matches(&matches.unwrap()).unwrap();
        assert_eq!(
            args.again(Some(Profile::Instant)),
            format!("meridian test {line}")
        );
    }
}
