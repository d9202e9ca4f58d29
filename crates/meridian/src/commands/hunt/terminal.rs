//! The progress and the result of a hunt on the terminal.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use meridian_hunt::{Event, Finding, Report, Severity, Status};

use crate::console::{Console, bad, bold, counted, dim, good};
use crate::table::Table;
use crate::wrap::wrapped;
use crate::{activity, span};

/// How many more calls are listed for one bug, without --verbose.
const CALLS_MAX: usize = 5;

pub struct Terminal {
    console: Console,
    command: String,
    verbose: bool,
    /// For each group of findings that was printed, the lines that were listed below it.
    listed: RefCell<BTreeMap<String, BTreeSet<String>>>,
    /// The group whose lines end the output so far.
    last_group: RefCell<Option<String>>,
}

impl Terminal {
    pub fn new(console: Console, command: String, verbose: bool) -> Terminal {
        Terminal {
            console,
            command,
            verbose,
            listed: RefCell::default(),
            last_group: RefCell::default(),
        }
    }

    pub fn show_event(&self, event: Event<'_>) {
        let (console, command) = (self.console, &self.command);
        match event {
            Event::FaultFreeRun {
                tests,
                requests,
                took,
            } => {
                let tests = match tests {
                    0 => String::new(),
                    _ => format!(" in {}", counted(tests, "test")),
                };
                let requests = counted(requests, "request");
                let seconds = took.as_secs_f64();
                console.say(dim(&format!(
                    "fault-free run: `{command}` made {requests}{tests} and took {seconds:.1} s"
                )));
                activity::set("injecting faults");
            }
            Event::Planned { faults: 0, .. } => {}
            Event::Planned {
                faults,
                time,
                useful_jobs,
            } => {
                let (faults, time) = (counted(faults, "fault"), span::in_seconds(time));
                console.say(dim(&format!(
                    "plan: {faults} in about {time}; failures and combined faults add to that"
                )));
                if let Some(jobs) = useful_jobs {
                    console.say(dim(&format!("these runs mostly wait: --jobs {jobs} helps, unless your tests share state outside KMS")));
                }
            }
            Event::Progress { done, planned } => {
                activity::count("injecting faults", done as u64, planned as u64, "tried");
            }
            Event::Finding(it) if it.severity == Severity::Error && !it.accepted => {
                self.show_error(it)
            }
            // Warnings are listed together at the end.
            Event::Finding(_) => {}
            Event::Warning(text) => crate::progress::warn_once(text),
            Event::Note(text) => {
                self.last_group.take();
                console.say(format!("{} {text}", bold("note:")));
            }
        }
    }

    /// A further finding of an earlier group waits for the end.
    fn show_error(&self, finding: &Finding) {
        if !self.listed.borrow().contains_key(&finding.group) {
            self.show_finding(finding);
        } else if self.last_group.borrow().as_ref() == Some(&finding.group) {
            self.list_call(&finding.group, finding.as_group_member());
        }
    }

    fn show_finding(&self, finding: &Finding) {
        self.console.say(format!(
            "\n{} {} {}",
            mark(finding),
            finding.title(),
            label(finding)
        ));
        for (label, text) in finding.details() {
            match label {
                // Scripts take this line as it is.
                "again" => self.console.say(dim(&format!("    {text}"))),
                "also" => {}
                "stale"
                    if text == format!("{} instead of success", finding.call())
                        && !self.verbose => {}
                "output" if !self.verbose => {}
                _ => self.show_detail(label, &text),
            }
        }
        self.listed
            .borrow_mut()
            .insert(finding.group.clone(), [finding.as_group_member()].into());
        self.last_group.replace(Some(finding.group.clone()));
    }

    fn show_detail(&self, label: &str, text: &str) {
        self.console.say(format!(
            "    {} {text}",
            dim(&format!("{:7}", format!("{label}:")))
        ));
    }

    fn list_call(&self, group: &str, call: String) {
        let mut listed = self.listed.borrow_mut();
        let listed = listed.entry(group.to_owned()).or_default();
        let text = match listed.len() {
            _ if listed.contains(&call) => return,
            count if count <= CALLS_MAX || self.verbose => &call,
            count if count == CALLS_MAX + 1 => "more calls, which --verbose lists",
            _ => return,
        };
        if self.last_group.replace(Some(group.to_owned())).as_deref() != Some(group) {
            self.console
                .say(format!("\n{group} also causes these failures:"));
        }
        self.show_detail("also", text);
        listed.insert(call);
    }

    fn list_calls(&self, group: &[&Finding]) {
        for finding in group {
            for call in [finding.as_group_member()]
                .into_iter()
                .chain(finding.also.clone())
            {
                self.list_call(&finding.group, call);
            }
        }
    }

    fn show_warnings(&self, groups: &[Vec<&Finding>], fail_on: Severity) {
        let has_details = self.verbose || fail_on == Severity::Warning;
        let (giving_up, listed): (Vec<_>, Vec<_>) =
            groups.iter().partition(|it| it[0].is_giving_up());
        if has_details {
            for group in &listed {
                self.show_finding(group[0]);
                self.list_calls(group);
            }
        }
        self.console.say("");
        for group in listed.iter().filter(|_| !has_details) {
            let it = group[0];
            let place = it
                .location
                .as_ref()
                .map(|it| format!("{it}: "))
                .unwrap_or_default();
            self.console
                .say(format!("{} {place}{} {}", mark(it), it.title(), label(it)));
        }
        if !giving_up.is_empty() {
            self.console.say(format!(
                "{} {} failed cleanly while no region could answer; see `meridian help gives-up`",
                bold("warning:"),
                counted(giving_up.len(), "call path"),
            ));
        }
    }

    /// Shows what was learned after each error appeared, the warnings and the verdict. `complete` is the
    /// command line that continues the hunt.
    pub fn show_end(
        &self,
        report: &Report,
        fail_on: Severity,
        fixed: &[&str],
        complete: Option<String>,
    ) {
        let console = self.console;
        let (mut errors, warnings): (Vec<_>, Vec<_>) = report
            .groups()
            .into_iter()
            .partition(|it| it[0].severity == Severity::Error);
        errors.sort_by_key(|it| self.last_group.borrow().as_ref() != Some(&it[0].group));
        errors.iter().for_each(|it| self.list_calls(it));
        self.show_warnings(&warnings, fail_on);
        for it in &report.unconfirmed {
            console.say(format!(
                "{} failed once if {}",
                bold("unconfirmed:"),
                it.name
            ));
            let test = it.test.iter().map(|it| ("test: ", it));
            for (label, text) in [("call: ", &it.call)]
                .into_iter()
                .chain(test)
                .chain([("error:", &it.failure)])
            {
                console.say(format!("    {}  {text}", dim(label)));
            }
        }
        if !fixed.is_empty() {
            console.say(format!(
                "{} in the baseline, but no longer found: {}",
                bold("note:"),
                fixed.join(", ")
            ));
        }
        if self.verbose || report.status() == Status::NothingToTry {
            show_kinds(console, report);
        }
        let (verdict, gaps) = (report.summary().0, report.gaps());
        for line in gaps.lines() {
            let text = line.trim_start();
            let indent = &line[..line.len() - text.len()];
            console.say(format!("{indent}{}", wrapped(text).replace('\n', "\n    ")));
        }
        let styled = match report.status() {
            Status::Survived if gaps.is_empty() => good(&verdict),
            Status::Failed if report.fails_on(Severity::Error) => bad(&verdict),
            _ => bold(&verdict),
        };
        console
            .say(wrapped(&format!("{verdict}: {}", report.tried())).replacen(&verdict, &styled, 1));
        if let Some(line) = complete {
            console.say(format!("to complete it: {line}"));
        }
    }
}

fn mark(finding: &Finding) -> String {
    match finding.severity {
        Severity::Error => bad("✗"),
        Severity::Warning => bold("warning:"),
    }
}

fn label(finding: &Finding) -> String {
    dim(&match finding.newer_than_baseline {
        true => format!(
            "[{}] (its rule is newer than the baseline, so it fails no hunt yet)",
            finding.id
        ),
        false => format!("[{}]", finding.id),
    })
}

fn show_kinds(console: Console, report: &Report) {
    let mut table = Table::new(["FAULTS", "TRIED", "ERRORS", "WARNINGS", "ON AWS"]);
    for it in report.kinds().iter().filter(|it| it.planned > 0) {
        let tried = format!("{} of {}", it.tried, it.planned);
        table.row([
            it.kind.name().to_owned(),
            tried,
            it.errors.to_string(),
            it.warnings.to_string(),
            it.source.to_owned(),
        ]);
    }
    if report.status() != Status::NothingToTry {
        console.table(&table);
        let failed: usize = report
            .kinds()
            .iter()
            .map(|it| it.errors + it.warnings)
            .sum();
        if failed > report.findings.len() {
            console.say(dim(
                "The table counts faults. Those with the same cause are one finding.",
            ));
        }
        console.say("");
    }
    report
        .skipped()
        .iter()
        .for_each(|it| console.say(dim(&wrapped(it))));
}
