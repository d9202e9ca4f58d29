//! `meridian hunt -- COMMAND`: finds out which troubles an application does not survive.
//!
//! One calm run tells which calls the application makes. The table says which troubles could strike
//! at them. The command runs again under each, and what makes it fail is made as small as it gets.

mod calls;
mod failed_tests;
mod finding;
mod search;
mod table;

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use clap::Args;
use clap::builder::PossibleValuesParser;
use futures::{StreamExt, TryStreamExt};
use meridian_harness::app::Output;
use meridian_harness::{Control, FaultStep, Interrupt, Plan, RunResult, Status};
use meridian_report::Case;
use serde_json::{Value, json};

use crate::cli::OutputFormat;
use crate::commands::chaos::fault_step;
use crate::commands::hunt::calls::Calls;
use crate::commands::hunt::finding::{Failure, Finding, harm};
use crate::commands::hunt::search::{Tried, search, shorten};
use crate::commands::hunt::table::{Candidate, Row, Runs, TABLE};
use crate::commands::test::cluster_args::ClusterArgs;
use crate::console::{Console, dim, good};
use crate::failure::{CouldNotRun, EndWith, Interrupted, advice};
use crate::progress::printer;
use crate::shell::shell_line;
use crate::span;

/// A run takes too long if it takes this much longer than the calm one.
const SLOWER: u32 = 5;
/// What a run may take besides: the SDKs of AWS wait before they try again.
const PATIENCE: Duration = Duration::from_secs(30);

#[derive(Args)]
pub struct HuntArgs {
    /// Begin no run after this time
    #[arg(long, value_name = "SPAN", value_parser = span::parse, default_value = "2m")]
    budget: Duration,
    /// Only these kinds of faults; without this, all that an application has to survive
    #[arg(
        long,
        value_name = "KIND,...",
        value_delimiter = ',',
        value_parser = PossibleValuesParser::new(TABLE.iter().map(|row| row.name))
    )]
    only: Vec<String>,
    /// How many runs go on side by side
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..))]
    jobs: u8,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Write JUnit XML with a case for each fault
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Format of the result. With json, it goes to standard output
    #[arg(long, value_enum, default_value_t = OutputFormat::Table)]
    pub output: OutputFormat,
    /// The command with its arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

/// One run of the command.
pub struct Run {
    result: RunResult,
    /// What the command wrote.
    output: String,
    /// The tests that failed, if their runner names them.
    failed_tests: Vec<String>,
}

/// The search for one application.
struct Hunt<'a> {
    interrupt: &'a Interrupt,
    args: &'a HuntArgs,
    console: Console,
    calm: Run,
    ends: Instant,
    time_limit: Duration,
}

pub async fn run(args: HuntArgs) -> anyhow::Result<()> {
    let (console, begun) = (Console::beside_a_program(), Instant::now());
    if args.cluster.listen.is_some_and(|it| it.port() != 0) && args.jobs > 1 {
        let failure = advice(
            "two runs cannot share the port of --listen",
            "leave out --jobs",
        );
        return Err(failure.context(CouldNotRun));
    }
    let interrupt = Interrupt::on_signals()?;
    let calm = run_once(&args, &interrupt, Vec::new(), Duration::from_secs(600)).await?;
    check_calm(&calm)?;
    let took = begun.elapsed();
    let calls = Calls::of(&calm.result.history()?);
    console.say(dim(&format!(
        "without any trouble, `{}` makes {} calls in {:.1} s",
        shell_line(&args.command),
        calls.all.len(),
        took.as_secs_f64()
    )));
    let hunt = Hunt {
        interrupt: &interrupt,
        args: &args,
        console,
        ends: begun + args.budget,
        time_limit: took * SLOWER + PATIENCE,
        calm,
    };
    let mut cases = vec![hunt.calm_case()];
    let (mut findings, mut not_tried) = (Vec::new(), Vec::new());
    let rows = TABLE.iter().filter(|row| {
        let mut only = args.only.iter();
        (args.only.is_empty() && row.by_default) || only.any(|name| name == row.name)
    });
    let searched = rows.map(|row| hunt.search_row(row, row.candidates(&calls)));
    let mut searched = futures::stream::iter(searched).buffered(args.jobs.into());
    while let Some((found, survived, others)) = searched.try_next().await? {
        cases.extend(found.iter().map(Finding::case).chain(survived));
        findings.extend(found);
        not_tried.extend(others);
    }
    drop(searched);
    if let Some(file) = &args.junit {
        let name = shell_line(&args.command);
        let xml = meridian_report::junit_cases(&name, &cases, &not_tried);
        std::fs::write(file, xml).with_context(|| format!("writing {}", file.display()))?;
    }
    let survives = hunt.conclude(&cases).await?;
    let finding = |it: &Finding| {
        let (Case { name, failure }, again) = (it.case(), it.again(&args.cluster, &args.command));
        json!({"name": name, "failure": failure, "sometimes": it.sometimes, "again": again})
    };
    let findings: Vec<Value> = findings.iter().map(finding).collect();
    Console::new(args.output).document(&json!({
        "survives": survives,
        "findings": findings,
        "cases": cases,
        "not_tried": not_tried,
    }));
    match survives {
        true => Ok(()),
        false => Err(EndWith(1).into()),
    }
}

/// Runs the command once, without any replication lag, and keeps its output.
async fn run_once(
    args: &HuntArgs,
    interrupt: &Interrupt,
    faults: Vec<FaultStep>,
    time_limit: Duration,
) -> anyhow::Result<Run> {
    let directory = tempfile::tempdir().context("creating a temporary directory")?;
    let [junit, output] = ["junit.xml", "output"].map(|name| directory.path().join(name));
    let mut plan = Plan::for_command(&args.cluster.regions, args.cluster.target());
    plan.set_command(&args.command);
    plan.set_time_limit(time_limit);
    for fault in faults {
        // A key may be pending deletion by then.
        plan.add_fault(fault.allow_refusal())?;
    }
    plan.app = args.cluster.app_options();
    plan.app.variables = finding::variables(&junit);
    plan.app.output = Output::File(output.clone());
    let control = Control::new(interrupt, printer(Console::beside_a_program(), None));
    let result = meridian_harness::run(&plan, &control).await;
    let result = result.context(CouldNotRun)?;
    if result.status() == Status::Interrupted {
        return Err(Interrupted.into());
    }
    if let Some(broken) = &result.outcome.violation {
        let why = format!(
            "Meridian broke its promise {}: {}",
            broken.promise, broken.what
        );
        let failure = advice(why, "this is a mistake of Meridian: please report it");
        return Err(failure.context(CouldNotRun));
    }
    let mut run = Run {
        result,
        output: String::from_utf8_lossy(&std::fs::read(output)?).into_owned(),
        failed_tests: Vec::new(),
    };
    let tests = std::fs::read_to_string(junit).unwrap_or_default();
    run.failed_tests = meridian_report::failed_tests(&tests);
    if run.failed_tests.is_empty() {
        let directory = std::env::current_dir().unwrap_or_default();
        run.failed_tests = failed_tests::printed(&run.output, &directory);
    }
    Ok(run)
}

/// # Errors
/// The command fails without any trouble, or makes no calls.
fn check_calm(calm: &Run) -> anyhow::Result<()> {
    if let Some(why) = calm.result.command_failure() {
        let output = finding::last_lines(&calm.output);
        let failure = anyhow!("the command {why} without any trouble:\n{output}");
        return Err(failure.context(CouldNotRun));
    }
    if calm.result.status() == Status::NoCalls {
        let causes = calm.result.no_calls_causes().join("\n  - ");
        let hint = format!("likely causes:\n  - {causes}");
        let failure = advice("the command makes no call to KMS", hint);
        return Err(failure.context(CouldNotRun));
    }
    Ok(())
}

impl Hunt<'_> {
    /// Runs the command under these troubles.
    async fn under(&self, candidates: &[Candidate]) -> anyhow::Result<Tried<Failure>> {
        if Instant::now() >= self.ends {
            return Ok(Tried::NoTime);
        }
        if let Some(first) = candidates.first() {
            self.console
                .status(&format!("trying whether {}", first.what()));
        }
        let faults = candidates.iter().map(|it| fault_step(&it.fault()));
        let faults: Result<Vec<FaultStep>, String> = faults.collect();
        let faults = faults.map_err(|why| anyhow!("a fault of the table: {why}"))?;
        let run = run_once(self.args, self.interrupt, faults, self.time_limit).await?;
        Ok(match Failure::of(&run, &self.calm) {
            None => Tried::Survived,
            Some(failure) => Tried::Failed(failure),
        })
    }

    /// Harm that is there without any trouble.
    fn calm_case(&self) -> Case {
        let harm = harm(&self.calm, None);
        if let Some(harm) = &harm {
            finding::say_harm(self.console, harm);
        }
        Case {
            name: "no trouble at all".into(),
            failure: harm,
        }
    }

    /// Tries all troubles of one row, and tells of them. Returns the findings, a case for each
    /// that the application survives, and the names of those that were not tried.
    async fn search_row(
        &self,
        row: &'static Row,
        runs: Vec<Vec<Candidate>>,
    ) -> anyhow::Result<(Vec<Finding>, Vec<Case>, Vec<String>)> {
        let (mut findings, mut survived, mut not_tried) = (Vec::new(), Vec::new(), Vec::new());
        let run = async |these: &[Candidate]| self.under(these).await;
        for candidates in runs {
            if row.runs == Runs::OnlyFirst && !findings.is_empty() {
                // An application that cannot do without a region fails at every call.
                not_tried.extend(candidates);
                continue;
            }
            let mut searched = search(candidates, &run).await?;
            survived.append(&mut searched.survived);
            not_tried.append(&mut searched.not_tried);
            for (culprits, failure) in searched.found {
                findings.push(self.confirm(culprits, failure).await?);
            }
        }
        for finding in &findings {
            finding.say(self.console, &self.args.cluster, &self.args.command);
        }
        let several = row.several;
        if !survived.is_empty() {
            let tried = survived.len();
            let survives = format!("{} survives {several} ({tried} tried)", good("✓"));
            self.console.say(survives);
        }
        if !not_tried.is_empty() {
            let left = not_tried.len();
            let left = format!("- {left} not tried: {several}");
            self.console.say(dim(&left));
        }
        let survived = survived.iter().map(|it| Case {
            name: it.what(),
            failure: None,
        });
        let not_tried = not_tried.iter().map(Candidate::what);
        Ok((findings, survived.collect(), not_tried.collect()))
    }

    /// Makes the culprit as small as it gets, and looks whether it is one every time.
    async fn confirm(
        &self,
        mut culprits: Vec<Candidate>,
        mut failure: Failure,
    ) -> anyhow::Result<Finding> {
        if let [only] = culprits.as_mut_slice()
            && let Some(longest) = only.length
        {
            let run = async |length| {
                let mut shorter = only.clone();
                shorter.length = Some(length);
                self.under(&[shorter]).await
            };
            let (length, why) = shorten(longest, failure, &run).await?;
            failure = why;
            only.length = Some(length);
        }
        let again = self.under(&culprits).await?;
        Ok(Finding {
            culprits,
            failure,
            sometimes: again == Tried::Survived,
        })
    }

    /// Whether the application survives. A finding counts only if the command still passes without
    /// a fault.
    async fn conclude(&self, cases: &[Case]) -> anyhow::Result<bool> {
        if cases.iter().all(|it| it.failure.is_none()) {
            let survives = good("your application survives what was tried");
            self.console.say(survives);
            return Ok(true);
        }
        let calm = run_once(self.args, self.interrupt, Vec::new(), self.time_limit).await?;
        check_calm(&calm).context("it succeeded before: what was found may be chance")?;
        Ok(false)
    }
}
