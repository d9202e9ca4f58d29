//! A fault in full: target and effect, trigger, scope and end. A test fault is a short way to write
//! one. Its target and effect are those of `meridian chaos`, so one evaluator applies both.

use meridian_chaos::{At, Effect, Part, Service};
use meridian_proto::v1::{Calls, Delay, Fault, Refuse, Stale};

use crate::nth_call::NthCall;
use crate::span::Span;
use crate::test_fault::{TestEffect, TestFault, Until};

/// The lag of a stale read without an end. No read sees a state from before its fault.
const UNLIMITED_LAG_MS: u64 = 3_600_000;

#[derive(Clone, Debug)]
pub struct PlannedFault {
    pub action: PlannedAction,
    pub trigger: NthCall,
    pub scope: FaultScope,
    pub end: FaultEnd,
}

#[derive(Clone, Debug)]
pub enum PlannedAction {
    Inject(Box<Fault>),
    /// Another client calls an operation on the key of the trigger.
    OtherClient {
        operation: String,
        region: String,
    },
}

/// Who can notice a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultScope {
    Cluster,
    /// The test's requests to the trigger's service and region.
    TestRequests,
    /// The test's reads of what the trigger changed in this part.
    TestReads(Part),
    /// The first attempts of the trigger.
    Attempts(usize),
}

/// A fault ends with its test, or at the first of these.
#[derive(Clone, Debug)]
pub struct FaultEnd {
    pub after: Option<Span>,
    pub until: Option<Until>,
    /// When the test calls another region.
    pub on_failover: bool,
}

impl From<&TestFault> for PlannedFault {
    fn from(fault: &TestFault) -> PlannedFault {
        let inject = |at, effect| {
            let (at, effect) = (Some(at), Some(effect));
            PlannedAction::Inject(Box::new(Fault {
                at,
                effect,
                ..Fault::default()
            }))
        };
        let calls = Calls {
            region: fault.region.clone(),
            ..Calls::default()
        };
        let on_trigger = |effect, attempts| {
            let operation = Some(fault.operation.clone());
            (
                inject(
                    At::Calls(Calls {
                        operation,
                        ..calls.clone()
                    }),
                    effect,
                ),
                FaultScope::Attempts(attempts),
            )
        };
        let refuse = |code: &str| {
            Effect::Refuse(Refuse {
                code: code.to_owned(),
                status_code: None,
            })
        };
        let (action, scope) = match fault.effect.clone() {
            TestEffect::Refuse { code, attempts } => on_trigger(refuse(&code), attempts),
            TestEffect::Lose => on_trigger(Effect::Lose(()), 1),
            TestEffect::Hang => on_trigger(Effect::Hang(()), 1),
            TestEffect::Delay(by) => {
                let by_ms = by.ms().unsigned_abs();
                on_trigger(
                    Effect::DelayResponse(Delay {
                        by_ms,
                        ..Delay::default()
                    }),
                    1,
                )
            }
            TestEffect::Outage { code, .. } => {
                let other =
                    Service::of_operation(&fault.operation).filter(|it| *it != Service::Kms);
                let service = other.map(|it| it.name().to_owned());
                (
                    inject(At::Calls(Calls { service, ..calls }), refuse(&code)),
                    FaultScope::TestRequests,
                )
            }
            TestEffect::Stale(part) => {
                let by_ms = fault
                    .lasting
                    .map_or(UNLIMITED_LAG_MS, |it| it.ms().unsigned_abs());
                let stale = Effect::Stale(Stale {
                    by_ms,
                    part: part.0.into(),
                });
                (
                    inject(At::Region(calls.region), stale),
                    FaultScope::TestReads(part.0),
                )
            }
            TestEffect::Fault(it) => (PlannedAction::Inject(it.0), FaultScope::Cluster),
            TestEffect::OtherClient { operation, region } => (
                PlannedAction::OtherClient { operation, region },
                FaultScope::Cluster,
            ),
        };
        PlannedFault {
            action,
            trigger: NthCall {
                region: fault.region.parse().ok(),
                operation: fault.operation.clone(),
                number: fault.call,
            },
            scope,
            end: FaultEnd {
                after: fault.lasting,
                until: fault.until.clone(),
                on_failover: matches!(fault.effect, TestEffect::Outage { brief: true, .. }),
            },
        }
    }
}
