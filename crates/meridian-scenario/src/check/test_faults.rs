//! Mistakes in the tests and test faults of a scenario.

use meridian_chaos::{At, AuthenticationError, Fault, Nodes, Service, UNAVAILABLE};
use meridian_kms::iam::GET_CALLER_IDENTITY;
use meridian_kms::{ErrorCode, Operation, RegionName, WATCH_KEY_SET};
use meridian_proto::v1;

use super::Check;
use crate::action::regions_of;
use crate::nth_call::check_trigger;
use crate::planned_fault::{ISSUING_OPERATIONS, PlannedAction, PlannedFault, request_quota};
use crate::scenario::VERSION_WITH_TESTS;
use crate::test_fault::{Hide, TestEffect, TestFault};

impl Check<'_> {
    pub(super) fn tests(&mut self) {
        let scenario = self.scenario;
        if scenario.names_tests() && scenario.version < VERSION_WITH_TESTS {
            let what = format!("`tests` and `test_faults` need version {VERSION_WITH_TESTS}");
            self.wrong(&["version"], what);
        }
        for (index, fault) in scenario.test_faults.iter().enumerate() {
            self.path = vec!["test_faults".into(), index.to_string()];
            self.test_fault(fault);
        }
        self.path.clear();
    }

    fn test_fault(&mut self, fault: &TestFault) {
        self.unless_ok(&["region"], region(&fault.region));
        if fault.call == 0 {
            self.wrong(&["call"], "`call` must be at least 1");
        }
        let is_counted = matches!(
            fault.effect,
            TestEffect::Stale(_) | TestEffect::Fault(_) | TestEffect::Hold(_) | TestEffect::Hide(_)
        );
        let is_timed = is_counted
            || fault.is_timed_outage()
            || matches!(fault.effect, TestEffect::Refuse { .. });
        if (!is_counted && fault.until.is_some()) || (!is_timed && fault.lasting.is_some()) {
            self.wrong(
                &["effect"],
                "`until` and `for` require the effect `stale` or `fault`, or `hold` or `hide`",
            );
        } else if fault.version() > self.scenario.version.max(VERSION_WITH_TESTS) {
            self.wrong(
                &["effect"],
                format!("this fault needs version {}", fault.version()),
            );
        }
        if fault.skip.is_some() && !fault.effect.is_stale() {
            self.wrong(&["skip"], "`skip` requires the effect `stale` or `hide`");
        }
        if let Some(until) = &fault.until {
            self.unless_ok(&["until", "region"], region(&until.region));
        }
        if matches!(
            fault.effect,
            TestEffect::Stale(_) | TestEffect::OtherClient { .. } | TestEffect::Operator(_)
        ) {
            self.unless_ok(&["operation"], operation(&fault.operation));
        } else if !matches!(fault.effect, TestEffect::Fault(_)) {
            self.unless_ok(&["operation"], check_trigger(&fault.operation));
        }
        let is_on_kms = Service::of_operation(&fault.operation).is_none_or(|it| it == Service::Kms);
        let effect = match &fault.effect {
            TestEffect::Refuse { attempts: 0, .. } => {
                Err("`attempts` must be at least 1".to_owned())
            }
            TestEffect::Refuse { code, .. } | TestEffect::Outage { code, .. } => {
                match PlannedFault::from(fault).action {
                    PlannedAction::Inject(planned) if !is_on_kms => self.cluster_fault(&planned),
                    _ => error_code(code),
                }
            }
            TestEffect::Hide(hide) => hidden_write(fault, hide),
            TestEffect::Fault(fault) => self.cluster_fault(&fault.0),
            TestEffect::OtherClient {
                operation: name,
                region: place,
            } => operation(name).and(region(place)),
            TestEffect::Hold(_)
            | TestEffect::ShortPages
            | TestEffect::BreakStream { .. }
            | TestEffect::StallStream { .. } => match PlannedFault::from(fault).action {
                PlannedAction::Inject(planned) => self.cluster_fault(&planned),
                _ => Ok(()),
            },
            TestEffect::Quota if request_quota(&fault.operation).is_none() => Err(format!(
                "{} has no request quota of its own",
                fault.operation
            )),
            TestEffect::Expire if !ISSUING_OPERATIONS.contains(&fault.operation.as_str()) => Err(
                format!("`expire` needs one of {}", ISSUING_OPERATIONS.join(", ")),
            ),
            TestEffect::Idle(time) if !(1..=30 * 86_400_000).contains(&time.ms()) => {
                Err("`idle` must be between 1ms and 30 days".to_owned())
            }
            TestEffect::Quota
            | TestEffect::Idle(_)
            | TestEffect::Expire
            | TestEffect::Disconnect
            | TestEffect::Silence
            | TestEffect::Operator(_)
            | TestEffect::Lose
            | TestEffect::Delay(_)
            | TestEffect::Hang
            | TestEffect::Stale(_) => Ok(()),
        };
        self.unless_ok(&["effect"], effect);
    }

    /// Any region may be named, since a region starts on first use.
    fn cluster_fault(&self, fault: &v1::Fault) -> Result<(), String> {
        let ids: Vec<u64> = (1..=self.scenario.topology.nodes_per_region).collect();
        let regions = regions_of(fault);
        regions.iter().try_for_each(|name| region(name))?;
        let nodes: Nodes = regions.into_iter().map(|it| (it, ids.clone())).collect();
        let mut fault = fault.clone();
        if let Some(At::Keys(keys)) = &mut fault.at {
            let key_of_the_call = || "00000000-0000-0000-0000-000000000000".to_owned();
            keys.key_id.get_or_insert_with(key_of_the_call);
        }
        let checked = Fault::checked(fault, &nodes, String::new(), 0);
        checked.map(drop).map_err(|error| error.to_string())
    }
}

fn hidden_write(fault: &TestFault, hide: &Hide) -> Result<(), String> {
    if fault.operation == WATCH_KEY_SET || hide.from.as_deref() == Some(WATCH_KEY_SET) {
        return Err(format!(
            "`hide` does not apply to {WATCH_KEY_SET}, which is never stale"
        ));
    }
    hide.from
        .as_deref()
        .filter(|it| *it != GET_CALLER_IDENTITY)
        .map_or(Ok(()), check_trigger)?;
    hide.region.as_deref().map_or(Ok(()), region)?;
    if Operation::from_name(&fault.operation).is_some_and(|it| !it.is_write()) {
        return Err(format!(
            "`hide` needs a write, and {} changes nothing",
            fault.operation
        ));
    }
    let hidden_in = hide.region.as_ref().unwrap_or(&fault.region);
    match &fault.until {
        Some(until) if until.region != *hidden_in => Err(format!(
            "`until` must count the requests to {hidden_in}, where the write is hidden"
        )),
        _ => Ok(()),
    }
}

fn region(name: &str) -> Result<(), String> {
    let parsed = name.parse::<RegionName>().map(drop);
    parsed.map_err(|_| format!("{name:?} is not a region name, such as eu-west-1"))
}

fn operation(name: &str) -> Result<(), String> {
    let known = Operation::from_name(name).map(drop);
    known.ok_or_else(|| format!("AWS KMS has no operation {name:?}"))
}

fn error_code(code: &str) -> Result<(), String> {
    let is_common = AuthenticationError::find(code).is_some_and(|it| it.kms_code == code);
    match code == UNAVAILABLE || is_common || ErrorCode::from_name(code).is_some() {
        true => Ok(()),
        false => Err(format!(
            "{code:?} is not an error code of AWS KMS, such as ThrottlingException"
        )),
    }
}
