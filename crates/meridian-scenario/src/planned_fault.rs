//! A fault in full: target and effect, trigger, scope and end. A test fault is a short way to write
//! one. Its target and effect are those of `meridian chaos`, so one evaluator applies both.

use meridian_chaos::{At, Effect, Part, Service};
use meridian_kms::Operation;
use meridian_proto::v1::{Calls, Delay, Fault, Link, Refuse, Stale, StreamPosition};

use crate::nth_call::NthCall;
use crate::span::Span;
use crate::test_fault::{Hide, OperatorAction, TestEffect, TestFault, Until};

/// The lag of a stale read without an end. No read sees a state from before its fault.
const UNLIMITED_LAG_MS: u64 = 3_600_000;

/// No SDK makes more attempts by default. boto3's legacy mode makes this many.
pub const SDK_ATTEMPTS: usize = 5;
/// The attempts of one request after which an outage ends by default.
pub const OUTAGE_ATTEMPTS: usize = 10;
/// More attempts than a client is configured for, unless it never gives up.
pub const ATTEMPTS_MAX: usize = 100;

/// The operations that return a token or a session with an expiration date.
pub const ISSUING_OPERATIONS: [&str; 4] = [
    "GetParametersForImport",
    "AssumeRole",
    "AssumeRoleWithWebIdentity",
    "GetSessionToken",
];

/// Requests per second, for an operation with a quota of its own.
pub fn request_quota(operation: &str) -> Option<u32> {
    Operation::from_name(operation)?.per_second()
}

#[derive(Clone, Debug)]
pub struct PlannedFault {
    pub action: PlannedAction,
    pub trigger: NthCall,
    pub scope: FaultScope,
    /// The requests in scope that it spares at first.
    pub skip: usize,
    /// Narrows the scope `Races`.
    pub hide: Option<Hide>,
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
    Operator(OperatorAction),
    Idle(Span),
}

/// Who can notice a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultScope {
    Cluster,
    /// The test's requests to the trigger's service and region.
    TestRequests,
    /// The test's reads of what the trigger changed in this part.
    TestReads(Part),
    /// The test's requests whose answer depends on the trigger.
    Races,
    /// The first attempts of the trigger.
    Attempts(usize),
    /// The test's lists from the same code as the trigger, with their later pages.
    SameList,
    /// The test's attempts at the trigger's operation above this number per second.
    AboveRate(u32),
    /// The uses of what the trigger was issued, in later calls into the application.
    LaterUses,
    /// The trigger's stream. The test's next streams for its key wait for this long.
    Reopened(Span),
}

/// A fault ends with its test, or at the first of these.
#[derive(Clone, Debug)]
pub struct FaultEnd {
    pub after: Option<Span>,
    pub until: Option<Until>,
    /// When the test calls another region.
    pub on_failover: bool,
    /// When the test checks its application with a request of its own.
    pub on_check: bool,
    /// For an outage: after this many attempts of one request.
    pub attempts: usize,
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
        let outage = |effect| {
            let other = Service::of_operation(&fault.operation).filter(|it| *it != Service::Kms);
            let service = other.map(|it| it.name().to_owned());
            (
                inject(
                    At::Calls(Calls {
                        service,
                        ..calls.clone()
                    }),
                    effect,
                ),
                FaultScope::TestRequests,
            )
        };
        let stale = |region, part: Part, writes| {
            let by_ms = fault
                .lasting
                .map_or(UNLIMITED_LAG_MS, |it| it.ms().unsigned_abs());
            let stale = Stale {
                by_ms,
                part: part.into(),
                writes,
            };
            inject(At::Region(region), Effect::Stale(stale))
        };
        let (action, scope) = match fault.effect.clone() {
            TestEffect::Refuse { code, attempts } => on_trigger(refuse(&code), attempts),
            TestEffect::Lose => on_trigger(Effect::Lose(()), 1),
            TestEffect::Hang => on_trigger(Effect::Hang(()), 1),
            TestEffect::BreakStream {
                after,
                reopen_delay,
            } => (
                on_trigger(
                    Effect::BreakStream(StreamPosition { after: Some(after) }),
                    1,
                )
                .0,
                FaultScope::Reopened(reopen_delay.unwrap_or_default()),
            ),
            TestEffect::StallStream { after } => on_trigger(
                Effect::StallStream(StreamPosition { after: Some(after) }),
                1,
            ),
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
            TestEffect::Outage { code, .. } => outage(refuse(&code)),
            TestEffect::Disconnect => outage(Effect::Disconnect(())),
            TestEffect::Silence => outage(Effect::Hang(())),
            TestEffect::ShortPages => (
                on_trigger(Effect::ShortPages(()), 1).0,
                FaultScope::SameList,
            ),
            TestEffect::Quota => (
                on_trigger(refuse("ThrottlingException"), 1).0,
                FaultScope::AboveRate(request_quota(&fault.operation).unwrap_or(u32::MAX)),
            ),
            TestEffect::Expire => {
                let code = match Operation::from_name(&fault.operation) {
                    Some(_) => "ExpiredImportTokenException",
                    None => "ExpiredTokenException",
                };
                (
                    inject(At::Calls(calls), refuse(code)),
                    FaultScope::LaterUses,
                )
            }
            TestEffect::Hold(to) => {
                let link = Link {
                    from: calls.region,
                    to,
                    both_directions: false,
                };
                (
                    inject(At::Link(link), Effect::Pause(())),
                    FaultScope::Cluster,
                )
            }
            TestEffect::Operator(action) => (PlannedAction::Operator(action), FaultScope::Cluster),
            TestEffect::Idle(time) => (PlannedAction::Idle(time), FaultScope::Attempts(1)),
            TestEffect::Stale(part) => (
                stale(calls.region, part.0, None),
                FaultScope::TestReads(part.0),
            ),
            TestEffect::Hide(hide) => {
                let operation = hide.from.as_deref().and_then(Operation::from_name);
                let writes = operation.is_some_and(Operation::is_write).then_some(true);
                (
                    stale(hide.region.unwrap_or(calls.region), Part::Whole, writes),
                    FaultScope::Races,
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
            skip: fault.skip.unwrap_or_default(),
            hide: match &fault.effect {
                TestEffect::Hide(it) => Some(it.clone()),
                _ => None,
            },
            end: FaultEnd {
                on_check: matches!(fault.effect, TestEffect::Hold(_)),
                attempts: match fault.effect {
                    TestEffect::Outage { attempts, .. } => attempts.unwrap_or(OUTAGE_ATTEMPTS),
                    _ => ATTEMPTS_MAX,
                },
                after: fault.lasting,
                until: fault.until.clone(),
                on_failover: matches!(fault.effect, TestEffect::Outage { brief: true, .. }),
            },
        }
    }
}
