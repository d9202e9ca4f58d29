//! `meridian hunt -- COMMAND`: finds the faults that an application does not survive.

mod terminal;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use clap::{Args, ValueEnum};
use meridian_escape::shell;
use meridian_harness::{Control, Interrupt, Plan, SkipWaits};
use meridian_hunt::{Baseline, Kind, Options, Report, Severity, hunt};

use crate::args::OutputFormat;
use crate::args::app::AppArgs;
use crate::args::cluster::ClusterArgs;
use crate::args::given::{GivenFlags, OUTPUT_OPTIONS};
use crate::console::Console;
use crate::failure::{CouldNotRun, EndWith, advice};
use crate::flags::{Item, whole};
use crate::progress::{Steps, printer};
use crate::shell::{CommandLine, shell_line};
use crate::{activity, report_files};
use terminal::Terminal;

const EXIT_FOUND: u8 = 1;
const EXIT_FAILING_TESTS: u8 = 2;
const EXIT_INCOMPLETE: u8 = 5;

pub const ABOUT: &str = "Search for faults that make your tests fail

Runs the command once without faults to record its KMS requests, then repeatedly with different \
faults, on clusters that it starts itself. For each failure it prints the cause, how to fix it, and \
a command that reproduces it.

Exit codes:
  0  no new error was found
  1  a new error was found, or a warning with --fail-on warning
  2  the hunt could not run, or the command fails without faults
  5  with --require-complete: a planned fault was not tried";

#[derive(Args)]
pub struct HuntArgs {
    #[command(flatten)]
    given: GivenFlags,
    /// Time budget; no new run starts after it. The default does not count a first build
    #[arg(long, value_name = "DURATION", value_parser = meridian_input::duration::parse, default_value = "2m")]
    budget: Duration,
    /// Go on where the last unfinished hunt stopped
    ///
    /// It starts again if the code, the command or the options have changed.
    #[arg(long = "continue")]
    continues: bool,
    /// Try only these kinds of faults [default: all but disabled-keys and hung-calls]
    ///
    /// It also tries the errors that a default hunt merges. The last six values are older names, which the JSON output also uses.
    #[arg(
        long,
        value_name = "KIND,...",
        value_delimiter = ',',
        value_parser = Item(PossibleValuesParser::new(kind_names()))
            .try_map(|name| Kind::from_name(&name).ok_or("unknown kind"))
    )]
    only: Vec<Kind>,
    /// Number of parallel runs
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = whole(1..=u8::MAX))]
    jobs: u8,
    /// Run this shell command before each run, to reset state outside KMS
    #[arg(long, value_name = "COMMAND")]
    before_each: Option<OsString>,
    /// Run in real time
    ///
    /// By default, Python, Node.js and Go programs skip their waits for KMS as with `meridian test
    /// --skip-waits`, unless that changes the results of the run without faults.
    #[arg(long)]
    no_skip_waits: bool,
    /// Lowest severity that makes the hunt exit with 1
    #[arg(long, value_enum, value_name = "SEVERITY", default_value_t = FailOn::Error)]
    fail_on: FailOn,
    /// Exit with 5 if a planned fault was not tried
    #[arg(long)]
    require_complete: bool,
    /// Ignore the known findings in this file
    #[arg(long, value_name = "FILE")]
    baseline: Option<PathBuf>,
    /// Write all current findings to the baseline, and remove fixed ones
    #[arg(long, requires = "baseline")]
    update_baseline: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    app: AppArgs,
    /// Directory for the scenario and output of each finding [default: .meridian-hunt]
    #[arg(help_heading = OUTPUT_OPTIONS)]
    #[arg(long, value_name = "DIR")]
    findings_dir: Option<PathBuf>,
    /// Write JUnit XML, with a test case for each finding and fault
    #[arg(help_heading = OUTPUT_OPTIONS)]
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Write the findings as SARIF, for code scanning
    #[arg(help_heading = OUTPUT_OPTIONS)]
    #[arg(long, value_name = "FILE")]
    sarif: Option<PathBuf>,
    /// Append a Markdown summary of findings and call sites to this file
    #[arg(help_heading = OUTPUT_OPTIONS)]
    #[arg(long, value_name = "FILE")]
    summary: Option<PathBuf>,
    /// Also show the details of warnings, and what was tried of each kind of fault
    #[arg(help_heading = OUTPUT_OPTIONS)]
    #[arg(long, short)]
    verbose: bool,
    /// Output format; JSON goes to standard output
    #[arg(help_heading = OUTPUT_OPTIONS)]
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Table)]
    pub output: OutputFormat,
    /// Your test command with its arguments, after `--`
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

#[derive(Clone, Copy, ValueEnum)]
enum FailOn {
    Error,
    Warning,
}

fn kind_names() -> impl Iterator<Item = &'static str> {
    let kinds = Kind::ALL.into_iter();
    kinds
        .clone()
        .map(Kind::name)
        .chain(kinds.filter_map(Kind::released_name))
}

pub async fn run(args: HuntArgs) -> anyhow::Result<()> {
    match args.hunt().await.context(CouldNotRun)? {
        0 => Ok(()),
        code => Err(EndWith(code).into()),
    }
}

impl HuntArgs {
    /// Returns the exit code.
    async fn hunt(&self) -> anyhow::Result<u8> {
        self.check_jobs()?;
        let console = Console::beside_a_program();
        let baseline = self.read_baseline()?;
        let mut plan = Plan::for_command(&self.cluster.regions, self.cluster.target(None)?);
        self.cluster.apply_to(&mut plan.scenario);
        plan.set_command(&self.command);
        plan.app = self.app.options(&self.cluster);
        if !self.no_skip_waits {
            plan.app.skip_waits = SkipWaits::WithPlugin;
        }
        let terminal = Terminal::new(console, shell_line(&self.command), self.verbose);
        let options = Options {
            continues: self.continues,
            settings: self.settings(),
            inputs: self.cluster.input_files().chain(self.programs()).collect(),
            plan,
            budget: self.budget,
            budget_excludes_build: !self.given.has("budget"),
            only: self.only.clone(),
            jobs: self.jobs.into(),
            before_each: self.before_each.clone(),
            baseline: &baseline,
            directory: self.findings_dir.clone(),
            again: &|scenario| self.again(scenario),
            on_event: &|event| terminal.show_event(event),
        };
        let control = Control::new(
            &Interrupt::on_signals()?,
            printer(console, None, Steps::Narrated),
        );
        let report = hunt(&options, &control).await?;
        activity::clear();
        let fail_on = match self.fail_on {
            FailOn::Error => Severity::Error,
            FailOn::Warning => Severity::Warning,
        };
        let complete = report.needed_budget.map(|it| self.line_to_continue(it));
        terminal.show_end(&report, fail_on, &baseline.fixed(&report), complete);
        Console::new(self.output).document(&report.json(fail_on));
        self.write_files(&report, &baseline, fail_on)?;
        Ok(if report.fails_on(fail_on) && !self.update_baseline {
            EXIT_FOUND
        } else if report.fault_free_failed {
            EXIT_FAILING_TESTS
        } else if self.require_complete && !report.is_complete() {
            EXIT_INCOMPLETE
        } else {
            0
        })
    }

    fn check_jobs(&self) -> anyhow::Result<()> {
        let has_fixed_port = self.cluster.listen.is_some_and(|it| it.port() != 0);
        let conflict = match (self.jobs, has_fixed_port, &self.before_each) {
            (2.., true, _) => "parallel runs cannot share the port of --listen",
            (2.., _, Some(_)) => "--before-each would reset the state of a parallel run",
            _ => return Ok(()),
        };
        Err(advice(conflict, "remove --jobs"))
    }

    fn read_baseline(&self) -> anyhow::Result<Baseline> {
        match &self.baseline {
            Some(path) if path.exists() => Baseline::read(path),
            Some(path) if !self.update_baseline => Err(advice(
                format!("the baseline {} does not exist", path.display()),
                "add --update-baseline to create it",
            )),
            _ => Ok(Baseline::default()),
        }
    }

    /// The words of the command that may name a program or a script, and not one of its outputs.
    fn programs(&self) -> impl Iterator<Item = PathBuf> {
        let words = self.command.iter().map(PathBuf::from);
        words.filter(|it| {
            it.extension()
                .is_none_or(|it| it == "jar" || it == "yaml" || it == "yml")
        })
    }

    /// The part of the command line that decides what a hunt finds.
    fn settings(&self) -> String {
        let mut line = CommandLine::new("meridian hunt");
        let others = [
            "baseline",
            "budget",
            "continue",
            "fail-on",
            "jobs",
            "require-complete",
            "update-baseline",
        ];
        self.given.add_to::<HuntArgs>(&mut line, &others);
        line.finish(&self.command)
    }

    fn line_to_continue(&self, budget: Duration) -> String {
        let mut line = CommandLine::new("meridian hunt --continue");
        line.option("--findings-dir", &self.findings_dir);
        line.option("--junit", &self.junit);
        line.option("--sarif", &self.sarif);
        line.option("--summary", &self.summary);
        line.option("--budget", [format!("{}m", budget.as_secs() / 60 + 1)]);
        self.given
            .add_to::<HuntArgs>(&mut line, &["budget", "continue"]);
        line.finish(&self.command)
    }

    /// The line that runs a finding's scenario.
    fn again(&self, scenario: &Path) -> String {
        let reset = self.before_each.iter();
        let reset: String = reset.map(|it| format!("sh -c {} && ", shell(it))).collect();
        let mut line = CommandLine::new(&format!("{reset}meridian test"));
        line.option("--scenario", [scenario]);
        self.given.add_to::<ClusterArgs>(&mut line, &[]);
        self.given.add_to::<AppArgs>(&mut line, &[]);
        line.finish(&self.command)
    }

    fn write_files(
        &self,
        report: &Report,
        baseline: &Baseline,
        fail_on: Severity,
    ) -> anyhow::Result<()> {
        let command = shell_line(&self.command);
        let write = |file: &Path, text: String| {
            let directory = file.parent().unwrap_or(Path::new(""));
            let written =
                std::fs::create_dir_all(directory).and_then(|()| std::fs::write(file, text));
            written.with_context(|| format!("writing {}", file.display()))
        };
        if let Some(file) = &self.junit {
            write(file, report.junit(&command, fail_on))?;
        }
        if let Some(file) = &self.sarif {
            write(file, format!("{:#}\n", report.sarif()))?;
        }
        if let Some(file) = &self.summary {
            report_files::append(file, &report.markdown(&command))?;
        }
        if let (Some(file), true) = (&self.baseline, self.update_baseline) {
            write(file, baseline.updated(report))?;
        }
        Ok(())
    }
}
