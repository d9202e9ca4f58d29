//! Turns a confirmed problem into a finding with its files.

use meridian_harness::trace::AttemptEnd;
use meridian_scenario::{Limit, LimitKind, TestEffect, TestFault};

use super::{Event, Search};
use crate::cause::{Cause, Rule};
use crate::describe::sentence;
use crate::finding::{Finding, Location, Severity, request_words};
use crate::plan::State;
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
        }
        finding.sometimes = sometimes;
        if let Some(known) = progress.findings.iter_mut().find(|it| it.id == finding.id) {
            known.add_also(&finding);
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
        let limit = match problem.cause.rule {
            Rule::KeyLeftOver if problem.damage.is_none() => Some(LimitKind::KeysLeft(
                run.application.keys_left.saturating_sub(1),
            )),
            Rule::MissingMaterial => Some(LimitKind::ReplicasCanDecrypt),
            _ => None,
        };
        self.publish(finding, tests, faults, limit, &run.output)
    }

    /// Reports harm that the application does without any fault.
    pub(super) fn report_calm_harm(&self) -> anyhow::Result<()> {
        let Some((error, request)) = missing_material(&self.calm) else {
            return Ok(());
        };
        let problem = Problem {
            cause: Cause::new(Rule::MissingMaterial, &[]),
            released_id: None,
            is_silent: true,
            damage: None,
            severity: Severity::Error,
            blamed: 0,
            fatal: request.clone(),
            frame: self.suite.frame(request).cloned(),
            error,
            is_direct: true,
            noticed: 0,
        };
        let finding = Finding {
            name: "no fault at all".into(),
            ..self.finding(&problem, &[])
        };
        let limit = Some(LimitKind::ReplicasCanDecrypt);
        self.publish(finding, Vec::new(), Vec::new(), limit, &self.calm.output)
    }

    /// A finding without its files.
    fn finding(&self, problem: &Problem, faults: &[TestFault]) -> Finding {
        let (Cause { rule, id }, scope) = (problem.cause.clone(), &problem.fatal.scope);
        let accepted = problem
            .released_id
            .iter()
            .chain([&id])
            .any(|it| self.options.baseline.accepts(it));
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
            silent: problem.is_silent,
            aliases: problem
                .released_id
                .iter()
                .filter(|it| **it != id)
                .cloned()
                .collect(),
            request: request_words(&problem.fatal),
            failure: problem.error.chars().take(500).collect(),
            advice: advice(problem),
            link: rule.link(),
            also: Vec::new(),
            sometimes: false,
            accepted,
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
        limit: Option<LimitKind>,
        output: &str,
    ) -> anyhow::Result<()> {
        let mut scenario = self.options.plan.scenario.clone();
        (scenario.name, scenario.about) = (finding.id.clone(), finding.title());
        (scenario.tests, scenario.test_faults) = (tests, faults);
        scenario.limits.extend(limit.map(|what| Limit {
            operation: None,
            what,
        }));
        [finding.scenario, finding.output] =
            self.progress.borrow_mut().files.write(&scenario, output)?;
        finding.again = (self.options.again)(&finding.scenario);
        (self.options.on_event)(Event::Finding(&finding));
        self.progress.borrow_mut().findings.push(finding);
        Ok(())
    }
}

fn advice(problem: &Problem) -> &'static str {
    match (problem.cause.rule, problem.fatal.end()) {
        (Rule::ErrorHandling, AttemptEnd::Failed(_)) => {
            "The code that runs after the error fails by itself: test the failover or cleanup that sends this request."
        }
        (Rule::ErrorHandling, _) if problem.is_silent => {
            "The error became an ordinary result: check the error code, and pass on what you did not expect."
        }
        (rule, _) => rule.advice(),
    }
}
