//! The result of a hunt: what was found, and how much was tried.

mod json;
mod markdown;
mod races;
mod sarif;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use meridian_analysis::{Case, Gaps};
use serde::Serialize;

use crate::describe::sentence;
use crate::finding::{Finding, Severity};
use crate::gaps::Reason;
use crate::kind::Kind;
use crate::plan::{Candidate, Plan, State};
use crate::suite::Site;

pub struct Report {
    /// The most harmful first.
    pub findings: Vec<Finding>,
    pub unconfirmed: Vec<Unconfirmed>,
    /// If the budget ran out: one that should be enough to continue to the end.
    pub needed_budget: Option<Duration>,
    pub notes: Vec<String>,
    /// The tests that fail without any fault.
    pub failing_tests: Vec<String>,
    /// The command fails with them. A runner that retries tests may still pass.
    pub fault_free_failed: bool,
    pub(crate) setup_gaps: Gaps,
    pub(crate) has_lost_plugin: bool,
    pub(crate) has_untested_cache: bool,
    pub(crate) unsupported_runners: BTreeSet<String>,
    /// With the fault-free run.
    pub runs: usize,
    pub took: Duration,
    pub fault_free_took: Duration,
    /// Zero if no test runner reported.
    pub tests: usize,
    /// `--only` chose the kinds.
    pub(crate) is_restricted: bool,
    pub(crate) plan: Plan,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    /// Everything was tried, and no error was found.
    Survived,
    /// An error was found, accepted or not.
    Failed,
    /// No error was found in what was tried.
    Incomplete,
    /// None of the selected kinds applies to any call.
    NothingToTry,
}

/// A test that failed under a fault when the budget had no run left to confirm that.
#[derive(Serialize, Clone)]
pub struct Unconfirmed {
    /// As in a [`Finding`].
    pub name: String,
    pub test: Option<String>,
    pub call: String,
    pub failure: String,
}

/// What became of the faults of one kind.
#[derive(Serialize)]
pub struct KindSummary {
    pub kind: Kind,
    pub source: &'static str,
    pub planned: usize,
    pub tried: usize,
    pub errors: usize,
    pub warnings: usize,
    /// Why nothing was planned.
    pub skipped: Option<&'static str>,
}

/// One site under one kind of fault. The greatest of its faults counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
enum Cell {
    Survives,
    Warning,
    NotTried,
    Fails,
}

fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

impl Report {
    fn candidates(&self) -> impl Iterator<Item = &Candidate> {
        self.plan
            .candidates
            .iter()
            .filter(|it| !matches!(it.state, State::Dropped | State::Merged))
    }

    /// How many errors were not tried, because their client treats them like one that was.
    fn merged(&self) -> usize {
        self.plan
            .candidates
            .iter()
            .filter(|it| it.state == State::Merged)
            .count()
    }

    /// The findings that the baseline lacks, one group for each bug, the most harmful first.
    pub fn groups(&self) -> Vec<Vec<&Finding>> {
        let mut groups: Vec<Vec<&Finding>> = Vec::new();
        for finding in self.findings.iter().filter(|it| !it.accepted) {
            match groups
                .iter_mut()
                .find(|it| it[0].group_key == finding.group_key)
            {
                Some(group) if finding.id == finding.group => group.insert(0, finding),
                Some(group) => group.push(finding),
                None => groups.push(vec![finding]),
            }
        }
        groups
    }

    /// Each fault that was not tried, with the reason.
    fn not_tried(&self) -> impl Iterator<Item = (&Candidate, Reason)> {
        self.candidates().filter_map(|it| match it.state {
            State::NotTried(reason) => Some((it, reason)),
            _ => None,
        })
    }

    pub fn is_complete(&self) -> bool {
        self.gaps_of_plan().is_empty()
    }

    pub fn status(&self) -> Status {
        if self
            .findings
            .iter()
            .any(|it| it.severity == Severity::Error)
        {
            Status::Failed
        } else if !self.is_complete() {
            Status::Incomplete
        } else if self.candidates().next().is_none() {
            Status::NothingToTry
        } else {
            Status::Survived
        }
    }

    /// Whether a finding of at least this severity is not in the baseline.
    pub fn fails_on(&self, severity: Severity) -> bool {
        self.findings.iter().any(|it| it.fails_on(severity))
    }

    pub fn kinds(&self) -> Vec<KindSummary> {
        let summary = |kind: Kind| {
            let states = self
                .candidates()
                .filter(|it| it.kind == kind)
                .map(|it| it.state);
            let states: Vec<State> = states.collect();
            let with = |state| states.iter().filter(|it| **it == state).count();
            let first_untried = || {
                self.not_tried()
                    .any(|(it, _)| kind.properties().follows.contains(&it.kind))
            };
            let skipped = match (self.plan.kinds.contains(&kind), self.is_restricted) {
                _ if !states.is_empty() => None,
                (false, true) => Some("not in --only"),
                (false, false) => Some("only with --only"),
                (true, _) if first_untried() => Some("depends on faults that were not tried"),
                (true, _) if kind == Kind::Caches && self.has_untested_cache => {
                    Some("no plugin sees the cache")
                }
                (true, _) => Some("no matching call"),
            };
            let (errors, warnings) = (
                with(State::Failed(Severity::Error)),
                with(State::Failed(Severity::Warning)),
            );
            KindSummary {
                kind,
                source: kind.source().name(),
                planned: states.len(),
                tried: with(State::Survived) + errors + warnings,
                errors,
                warnings,
                skipped,
            }
        };
        Kind::ALL.map(summary).into()
    }

    fn coverage(&self) -> BTreeMap<&Site, BTreeMap<Kind, Cell>> {
        let mut sites: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
        for candidate in self.candidates() {
            let cell = match candidate.state {
                State::Survived => Cell::Survives,
                State::Failed(Severity::Warning) => Cell::Warning,
                State::Failed(Severity::Error) => Cell::Fails,
                _ => Cell::NotTried,
            };
            let known = sites
                .entry(&candidate.site)
                .or_default()
                .entry(candidate.kind)
                .or_insert(cell);
            *known = cell.max(*known);
        }
        sites
    }

    /// The verdict, and then how much was tried, which kinds were not, and why.
    pub fn summary(&self) -> (String, String) {
        let groups = self.groups();
        let new = |severity| {
            groups
                .iter()
                .filter(|it| it[0].severity == severity)
                .count()
        };
        let has_tried = !self.unconfirmed.is_empty() || self.kinds().iter().any(|it| it.tried > 0);
        let accepted = self.findings.iter().filter(|it| it.accepted).count();
        let mut verdict = match self.status() {
            Status::Survived => "your application survives the faults that were tried".to_owned(),
            Status::Failed if accepted > 0 => count(new(Severity::Error), "new error"),
            Status::Failed => count(new(Severity::Error), "error"),
            Status::Incomplete if !has_tried => "nothing was tested".to_owned(),
            Status::Incomplete => "no error so far".to_owned(),
            Status::NothingToTry => "nothing to try".to_owned(),
        };
        if new(Severity::Warning) > 0 {
            verdict += &format!(", {}", count(new(Severity::Warning), "warning"));
        }
        if !self.unconfirmed.is_empty() {
            verdict += &format!(", {}", count(self.unconfirmed.len(), "unconfirmed failure"));
        }
        if accepted > 0 {
            verdict += &format!(", {accepted} in the baseline");
        }
        if !self.is_complete() {
            verdict += ", and the hunt is incomplete";
        } else if self.status() == Status::Survived {
            verdict = self.gaps().headline(&verdict);
        }
        let gaps = self.gaps().warnings().map(str::to_owned).collect();
        (
            verdict,
            [vec![self.tried()], gaps, self.skipped()]
                .concat()
                .join("; "),
        )
    }

    /// How much was tried.
    pub fn tried(&self) -> String {
        let kinds = self.kinds();
        let (tried, planned): (usize, usize) = (
            kinds.iter().map(|it| it.tried).sum(),
            kinds.iter().map(|it| it.planned).sum(),
        );
        let races = self
            .races_tested()
            .map_or(String::new(), |it| format!("; {it}"));
        let merged = match self.merged() {
            0 => String::new(),
            merged => format!("; {} merged", count(merged, "similar fault")),
        };
        format!(
            "{tried} of {} at {}, in {} and {:.0} s ({:.1} times the fault-free run){races}{merged}",
            count(planned, "fault"),
            count(self.coverage().len(), "call site"),
            count(self.runs, "run"),
            self.took.as_secs_f64(),
            self.took.div_duration_f64(self.fault_free_took),
        )
    }

    pub fn gaps(&self) -> Gaps {
        let mut gaps = self.gaps_of_plan();
        gaps.add_all(&self.gaps_of_lag());
        gaps.add_all(&self.setup_gaps);
        for runner in &self.unsupported_runners {
            gaps.add(
                format!("each test on its own, because {runner} has no plugin"),
                "use a supported test runner",
            );
        }
        gaps
    }

    /// Those that make a hunt incomplete.
    fn gaps_of_plan(&self) -> Gaps {
        let mut gaps = Gaps::default();
        let mut untried: BTreeMap<Reason, BTreeMap<Kind, usize>> = BTreeMap::new();
        for (candidate, reason) in self.not_tried() {
            *untried
                .entry(reason)
                .or_default()
                .entry(candidate.kind)
                .or_default() += 1;
        }
        for (reason, kinds) in untried {
            let kinds: Vec<String> = kinds
                .iter()
                .map(|(kind, count)| format!("{count} {}", kind.name()))
                .collect();
            gaps.add(
                format!("not tried: {} ({})", kinds.join(", "), reason.text),
                reason.remedy,
            );
        }
        if !self.failing_tests.is_empty() {
            gaps.add(
                format!(
                    "left out: {} (failing without any fault)",
                    count(self.failing_tests.len(), "test")
                ),
                "repair or deselect such tests",
            );
        }
        if self.has_lost_plugin {
            gaps.add(
                "the plugin did not load",
                "use a supported test runner, and pass on its environment",
            );
        }
        gaps
    }

    /// The kinds without any planned fault, by their reason.
    pub fn skipped(&self) -> Vec<String> {
        let (kinds, mut parts) = (self.kinds(), Vec::new());
        let reasons: BTreeSet<&str> = kinds.iter().filter_map(|it| it.skipped).collect();
        for reason in reasons {
            let skipped = kinds.iter().filter(|it| it.skipped == Some(reason));
            let names: Vec<&str> = skipped.map(|it| it.kind.name()).collect();
            parts.push(format!("skipped: {} ({reason})", names.join(", ")));
        }
        parts
    }

    /// A case for each finding, which fails from a severity on, and for each fault that was survived.
    fn cases(&self, fail_on: Severity) -> Vec<Case> {
        let found = self.findings.iter().map(|it| {
            let details = it
                .details()
                .into_iter()
                .map(|(label, text)| format!("{label}: {text}"));
            let failure = details.collect::<Vec<_>>().join("; ");
            Case {
                name: format!("{}: {}", it.id, it.title()),
                failure: it.fails_on(fail_on).then_some(failure),
            }
        });
        let survived = self.candidates().filter(|it| it.state == State::Survived);
        let survived = survived.map(|it| Case {
            name: name_of(it),
            failure: None,
        });
        found.chain(survived).collect()
    }

    fn not_tried_names(&self) -> Vec<String> {
        self.not_tried()
            .map(|(it, reason)| format!("{} ({})", name_of(it), reason.text))
            .collect()
    }

    /// JUnit XML, with `name` for the suite.
    pub fn junit(&self, name: &str, fail_on: Severity) -> String {
        meridian_analysis::junit_cases(
            name,
            &self.cases(fail_on),
            &self.not_tried_names(),
            &self.gaps(),
        )
    }
}

fn name_of(candidate: &Candidate) -> String {
    format!(
        "{}: {}",
        candidate.site,
        sentence(&candidate.placements[0].faults)
    )
}
