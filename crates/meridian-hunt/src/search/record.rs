//! Turns a confirmed problem into a finding with its files.

use std::collections::BTreeSet;

use meridian_harness::trace::TracedRequest;
use meridian_harness::trace::audit::{EARLY_EXPIRY, early_expiries};
use meridian_scenario::test_fault::Item;
use meridian_scenario::{Limit, LimitKind, TestEffect, TestFault};

use super::{Event, Search};
use crate::advice::advice;
use crate::cause::{Cause, Rule, place};
use crate::describe::sentence;
use crate::finding::{Finding, Location, Severity, request_words};
use crate::gaps::{HALVING_UNFINISHED, UNCONFIRMED};
use crate::group::group_key;
use crate::plan::State;
use crate::report::Unconfirmed;
use crate::runner::Run;
use crate::schedule::Trial;
use crate::verdict::{Damage, Problem, missing_material};

impl Search<'_> {
    /// Adds a problem to the finding of its cause, or reports a new one.
    pub(super) fn record(
        &self,
        trial: &Trial,
        problem: &Problem,
        run: &Run,
        sometimes: bool,
    ) -> anyhow::Result<()> {
        let mut faults = trial.faults();
        let mut finding = self.finding(problem, &faults);
        let mut progress = self.progress.borrow_mut();
        if self.may_cache_error(trial, problem) {
            progress.may_cache_errors.push(trial.clone());
        }
        for member in &trial.0 {
            let candidate = &mut progress.plan.candidates[member.candidate];
            // An outage that begins at one site can be survived there, and break a later one.
            let hit_other_site = matches!(
                faults[problem.blamed].effect,
                TestEffect::Outage { .. } | TestEffect::Disconnect | TestEffect::Silence
            ) && problem.is_direct
                && problem.fatal.end().is_injected()
                && (&problem.frame, &problem.fatal.operation)
                    != (&candidate.site.frame, &candidate.site.operation);
            candidate.state = match hit_other_site {
                true => State::Survived,
                false => State::Failed(problem.severity),
            };
            finding.kind = Some(candidate.kind);
            if let Some(race) = &candidate.race
                && (race.fails_authentication() || candidate.tested_races.contains(&race.id))
            {
                candidate.tested_races.insert(race.id);
                finding.race.get_or_insert_with(|| race.clone());
            }
        }
        finding.sometimes = sometimes;
        // An error replaces a warning with the same cause.
        progress
            .findings
            .retain(|it| it.id != finding.id || it.severity >= finding.severity);
        if let Some(known) = progress.findings.iter_mut().find(|it| it.id == finding.id) {
            known.add_also(&finding);
            self.options.baseline.apply_to(known);
            return Ok(());
        }
        drop(progress);
        let tests = match problem.cause.rule {
            Rule::CachedError => Vec::new(),
            _ => self.selection(&[trial.test()]),
        };
        // The test itself passes in these cases.
        if let Some(Damage {
            change: (item, is_added),
            expected,
            ..
        }) = problem.damage
        {
            let TestFault { adds, removes, .. } = &mut faults[0];
            *if is_added { adds } else { removes } = Some([(item, expected)].into());
        }
        if problem.cause.rule == Rule::StaleCache {
            faults[0].adds = Some([(Item::StaleCacheHits, 0)].into());
        }
        let limit = match problem.cause.rule {
            Rule::KeyLeftOver if problem.damage.is_none() => {
                Some(LimitKind::KeysLeft(run.keys_left.saturating_sub(1)))
            }
            Rule::MissingMaterial => Some(LimitKind::ReplicasCanDecrypt),
            Rule::ErrorHandling if run.has_passed(trial.test()) => {
                Some(LimitKind::SucceededAcrossRegions(100.0))
            }
            _ => None,
        };
        let operation = problem
            .fatal
            .kms_operation()
            .filter(|_| problem.cause.rule == Rule::ErrorHandling);
        let limit = limit.map(|what| Limit { operation, what });
        self.publish(finding, tests, faults, limit, &run.output)
    }

    /// Keeps a failure in sight for which the budget had no more runs.
    pub(super) fn record_if_unconfirmed(&self, trial: &Trial, problem: &Problem) {
        let mut progress = self.progress.borrow_mut();
        let mut states = trial
            .0
            .iter()
            .map(|it| progress.plan.candidates[it.candidate].state);
        if states.any(|it| matches!(it, State::NotTried(UNCONFIRMED | HALVING_UNFINISHED))) {
            let mut faults = trial.faults();
            if problem.is_direct {
                faults = vec![faults.swap_remove(problem.blamed)];
            }
            let finding = self.finding(problem, &faults);
            progress.unconfirmed.push(Unconfirmed {
                call: match trial.0.len() > 1 && !problem.is_direct {
                    true => "one of these requests".into(),
                    false => finding.call(),
                },
                name: finding.name,
                test: finding.test,
                failure: finding.failure,
            });
        }
    }

    /// Reports harm that the application does without any fault.
    pub(super) fn report_fault_free_harm(&self) -> anyhow::Result<()> {
        if let Some((error, request)) = missing_material(&self.fault_free) {
            let cause = Cause::new(Rule::MissingMaterial, &[]);
            self.report_harm(cause, request, error, LimitKind::ReplicasCanDecrypt)?;
        }
        let mut ids = BTreeSet::new();
        for request in early_expiries(&self.fault_free.trace) {
            let (file, function) = place(self.suite.frame(request)).unwrap_or_default();
            let cause = Cause::new(Rule::Expiry, &[file, function]);
            if ids.insert(cause.id.clone()) {
                self.report_harm(
                    cause,
                    request,
                    EARLY_EXPIRY.into(),
                    LimitKind::NoEarlyExpiry,
                )?;
            }
        }
        Ok(())
    }

    /// `limit` makes the scenario fail.
    fn report_harm(
        &self,
        cause: Cause,
        request: &TracedRequest,
        error: String,
        limit: LimitKind,
    ) -> anyhow::Result<()> {
        let problem = Problem {
            cause,
            released_id: None,
            earlier_ids: Vec::new(),
            rests_on_text: false,
            hides_cause: false,
            is_silent: true,
            damage: None,
            severity: Severity::Error,
            blamed: 0,
            fatal: request.clone(),
            frame: self.suite.frame(request).cloned(),
            error,
            is_direct: true,
            noticed: 0,
            race: None,
            waited: None,
            wait: None,
            stops_at_error: false,
            needs_every_region: false,
            real_time_needed: None,
        };
        let finding = Finding {
            name: "no fault at all".into(),
            ..self.finding(&problem, &[])
        };
        self.publish(
            finding,
            Vec::new(),
            Vec::new(),
            Some(Limit {
                operation: None,
                what: limit,
            }),
            &self.fault_free.output,
        )
    }

    /// A finding without its files.
    fn finding(&self, problem: &Problem, faults: &[TestFault]) -> Finding {
        let (Cause { rule, id }, scope) = (problem.cause.clone(), &problem.fatal.scope);
        let aliases = || problem.released_id.iter().chain(&problem.earlier_ids);
        Finding {
            severity: problem.severity,
            kind: None,
            name: sentence(faults),
            test: scope.test.clone(),
            fixture: scope.fixture.clone(),
            location: problem.frame.as_ref().map(Location::from),
            path: problem
                .fatal
                .stack
                .iter()
                .rev()
                .map(Location::from)
                .collect(),
            race: problem.race.clone(),
            waited: problem.waited,
            wait: problem.wait.clone(),
            silent: problem.is_silent,
            aliases: aliases().filter(|it| **it != id).cloned().collect(),
            request: request_words(&problem.fatal),
            failure: problem.error.chars().take(500).collect(),
            advice: advice(problem, faults.get(problem.blamed)).to_owned(),
            rests_on_text: problem.rests_on_text,
            hides_cause: problem.hides_cause,
            entry: problem.fatal.path().last().map(Location::from),
            link: rule.link(),
            also: Vec::new(),
            sometimes: false,
            accepted: false,
            newer_than_baseline: false,
            rests_on_skipped_time: problem.real_time_needed.is_some(),
            stops_at_error: problem.stops_at_error,
            needs_every_region: problem.needs_every_region,
            group_key: group_key(problem),
            group: id.clone(),
            output: Default::default(),
            scenario: Default::default(),
            again: String::new(),
            id,
            rule,
        }
    }

    fn publish(
        &self,
        mut finding: Finding,
        tests: Vec<String>,
        faults: Vec<TestFault>,
        limit: Option<Limit>,
        output: &str,
    ) -> anyhow::Result<()> {
        let mut scenario = self.options.plan.scenario.clone();
        (scenario.name, scenario.about) = (finding.id.clone(), finding.title());
        (scenario.tests, scenario.test_faults) = (tests, faults);
        scenario.limits.extend(limit);
        [finding.scenario, finding.output] = self.files.borrow_mut().write(&scenario, output)?;
        finding.again = (self.options.again)(&finding.scenario);
        self.options.baseline.apply_to(&mut finding);
        if let Some(first) = self
            .progress
            .borrow()
            .findings
            .iter()
            .find(|it| it.group_key == finding.group_key)
        {
            finding.group.clone_from(&first.group);
        }
        (self.options.on_event)(Event::Finding(&finding));
        self.progress.borrow_mut().findings.push(finding);
        Ok(())
    }
}
