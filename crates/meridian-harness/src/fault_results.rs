//! How many calls each fault affected, and a warning for a fault that tested nothing.

use std::collections::BTreeMap;

use meridian_analysis::FaultImpact;
use meridian_chaos::{At, short_key_name};
use meridian_proto::v1::Fault;
use meridian_scenario::service::outage_of;
use meridian_scenario::{
    Action, Bindings, CallEnd, Ending, Step, StepRecord, TestEffect, TestFault, Trigger,
};
use serde::Serialize;

use crate::histories::Analysis;
use crate::missed_faults::Missed;
use crate::plan::{Plan, Target};
use crate::planned_faults::PlannedFaults;
use crate::timeline::CallTriggers;
use crate::trace::Trace;
use crate::tracer::fault_id;

/// One fault of the plan, or all faults of one kind that the application injected itself.
#[derive(Clone, Debug, Serialize)]
pub struct FaultResult {
    /// As it was given on the command line, or else in words.
    pub fault: String,
    pub began: bool,
    #[serde(flatten)]
    pub counts: FaultCounts,
    /// Why it tested nothing.
    pub warning: Option<String>,
}

impl FaultResult {
    /// For its warning.
    pub(crate) fn remedy(&self) -> &'static str {
        match self.began {
            true => "aim it at a region, key or operation that the application uses while it lasts",
            false => "start it earlier, or at a request that the application makes",
        }
    }
}

/// The sums of the members of [`FaultImpact`] that have these names.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct FaultCounts {
    pub affected_calls: u64,
    pub affected_requests: u64,
    pub affected_attempts: u64,
    pub prolonged_waits: u64,
}

impl FaultCounts {
    /// For another client's call: the application's calls on the same key from then on.
    fn on_key(calls: u64) -> FaultCounts {
        FaultCounts {
            affected_calls: calls,
            affected_requests: calls,
            affected_attempts: calls,
            prolonged_waits: 0,
        }
    }

    fn add(&mut self, impact: &FaultImpact) {
        self.affected_calls += impact.affected_calls;
        self.affected_requests += impact.affected_requests;
        self.affected_attempts += impact.affected_attempts;
        self.prolonged_waits += impact.prolonged_waits;
    }
}

/// What is known about a finished run.
pub(crate) struct FaultEvidence<'a> {
    pub plan: &'a Plan,
    pub steps: &'a [StepRecord],
    pub analysis: &'a Analysis,
    pub bindings: &'a Bindings,
    pub triggers: &'a CallTriggers,
    pub trace: &'a Trace,
    pub missed: &'a Missed,
}

impl FaultEvidence<'_> {
    /// The faults of the timeline in its order, the test faults, then those of the application. A profile is not
    /// listed.
    pub fn results(&self) -> Vec<FaultResult> {
        let timeline = &self.plan.scenario.timeline;
        let steps = timeline.iter().enumerate();
        let planned = steps.filter_map(|(index, step)| self.of_step(index, step));
        let planned_faults = PlannedFaults::of(&self.plan.scenario);
        let mut by_kind: BTreeMap<&str, FaultCounts> = BTreeMap::new();
        for fault in &self.analysis.application.faults {
            if !planned_faults.contains(&fault.id) {
                by_kind.entry(&fault.kind).or_default().add(fault);
            }
        }
        let injected = by_kind.into_iter().map(|(kind, counts)| FaultResult {
            fault: format!("{kind} (injected by the application)"),
            began: true,
            counts,
            warning: self.missed.warning(kind),
        });
        let test_faults = self.plan.scenario.test_faults.iter().enumerate();
        let test_faults = test_faults.map(|(index, fault)| self.of_test_fault(index, fault));
        planned.chain(test_faults).chain(injected).collect()
    }

    fn of_test_fault(&self, index: usize, fault: &TestFault) -> FaultResult {
        let began = self.trace.triggers.get(index).is_some_and(Option::is_some);
        let requests = self.trace.requests.iter();
        let affected = requests.filter(|it| began && it.faults.contains(&index));
        let mut clients = affected.clone().map(|it| &it.client);
        let affected_calls = affected.count() as u64;
        let counts = match fault.effect {
            // The cluster does not count what a plugin carries out.
            TestEffect::Idle(_) if clients.all(|it| it.sees_cache_hits) => {
                FaultCounts::on_key(affected_calls)
            }
            TestEffect::Delay(by)
                if clients.all(|it| it.can_skip_delay(by.ms().unsigned_abs())) =>
            {
                FaultCounts::on_key(affected_calls)
            }
            TestEffect::OtherClient { .. } | TestEffect::Operator(_) => {
                FaultCounts::on_key(affected_calls)
            }
            _ => FaultCounts {
                affected_calls,
                ..self.counts(&fault_id(index))
            },
        };
        let fault = fault.words();
        let problem = match (began, counts.affected_requests + counts.prolonged_waits) {
            (false, _) => {
                Some("never started: the test made no such call, or its key was unusable")
            }
            (true, 0) => Some("affected no call"),
            (true, _) => None,
        };
        FaultResult {
            warning: problem.map(|it| format!("the fault `{fault}` {it}")),
            fault,
            began,
            counts,
        }
    }

    fn of_step(&self, index: usize, step: &Step) -> Option<FaultResult> {
        let text = self.plan.fault_texts.get(&step.name);
        let mut records = self.steps.iter().filter(|it| it.step == step.name);
        let began =
            records.any(|it| matches!(it.ending, Ending::Done | Ending::Call(CallEnd::Ok(_))));
        let (counts, missing_key) = match &step.action {
            Action::Fault { fault, .. } => (self.counts(&fault.id), self.missing_key(fault)),
            Action::Call { .. } if text.is_some() => {
                (FaultCounts::on_key(self.triggers.calls_on_key(index)), None)
            }
            _ => return None,
        };
        let fault = text.cloned().unwrap_or_else(|| step.action.words());
        let is_service_outage = self.plan.scenario.service.is_some()
            && matches!(&step.action, Action::Fault { fault, .. } if outage_of(fault).is_some());
        let problem = match (
            began,
            counts.affected_requests + counts.prolonged_waits,
            missing_key,
        ) {
            // Its step, or the end of the service, is the failure.
            (false, ..) if self.plan.scenario.service.is_some() => None,
            (false, ..) => Some(match &step.trigger {
                Trigger::Before(call) => {
                    format!("never started: the application made no call {call}")
                }
                _ => "never started: the run ended first".to_owned(),
            }),
            // Without a history nothing is counted, and a service has its own result for outages.
            (true, ..) if !matches!(self.plan.target, Target::New(_)) || is_service_outage => None,
            (true, 0, Some(key)) => Some(format!("affected no call: the key {key} never appeared")),
            (true, 0, None) => Some("affected no call".to_owned()),
            (true, ..) => None,
        };
        Some(FaultResult {
            warning: problem.map(|it| format!("the fault `{fault}` {it}")),
            fault,
            began,
            counts: if began {
                counts
            } else {
                FaultCounts::default()
            },
        })
    }

    fn counts(&self, id: &str) -> FaultCounts {
        let (mut counts, all) = (FaultCounts::default(), &self.analysis.application.faults);
        all.iter()
            .filter(|it| it.id == id)
            .for_each(|it| counts.add(it));
        counts
    }

    fn missing_key(&self, fault: &Fault) -> Option<String> {
        let key = match self.bindings.fault(fault.clone()).at? {
            At::Calls(calls) => calls.key_id,
            At::Keys(keys) => keys.key_id,
            _ => None,
        };
        key.filter(|key| !self.analysis.key_names.contains(short_key_name(key)))
    }
}
