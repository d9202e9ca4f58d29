//! Says what a fault does, as the end of a sentence that begins with "if".

use meridian_chaos::{At, Effect};
use meridian_kms::Operation;
use meridian_proto::v1::Fault;
use meridian_proto::v1::stretch::Phase;
use meridian_scenario::test_fault::{Hide, OperatorAction};
use meridian_scenario::{TestEffect, TestFault};

use crate::rules::{DENIED, NOT_FOUND, THROTTLED};

pub fn sentence(faults: &[TestFault]) -> String {
    let parts: Vec<String> = faults.iter().map(describe).collect();
    parts.join(", and ")
}

fn describe(fault: &TestFault) -> String {
    let (call, region) = (fault.call_name(), &fault.region);
    let operation = call.trim_end_matches(&format!(" in {region}"));
    match &fault.effect {
        _ if fault.is_timed_outage() => {
            let start = TestFault {
                lasting: None,
                ..fault.clone()
            };
            format!("{}, {}", describe(&start), length(fault))
        }
        TestEffect::Idle(_) => format!("a day passes after {call}"),
        TestEffect::Refuse { code, .. } if code == DENIED => {
            format!("{call} is denied for one key")
        }
        TestEffect::Refuse { code, .. } if code == NOT_FOUND => {
            format!("{call} does not find its key")
        }
        TestEffect::Disconnect => {
            format!("{region} closes every connection, starting at {operation}")
        }
        TestEffect::Silence => format!("{region} stops responding at {operation}"),
        TestEffect::Hold(to) => format!("{call} is not replicated to {to} {}", length(fault)),
        TestEffect::ShortPages => format!("{call} needs more than one page"),
        TestEffect::Quota => format!("{call} is throttled at AWS's request quota"),
        TestEffect::Expire => {
            format!("the token from {call} expires while the application keeps it")
        }
        TestEffect::Operator(action) => {
            let change = match action {
                OperatorAction::RotateImported => "the key rotates",
                OperatorAction::LeavePending => "an operator leaves key material pending",
                OperatorAction::MoveAliases => "the alias moves to a new key",
                OperatorAction::MovePrimary => "the primary region moves",
                OperatorAction::AddReplica => "an operator adds a replica",
                OperatorAction::AwaitExpiry => "the key material's first expiration date passes",
            };
            format!("{change} just before {call}")
        }
        TestEffect::Hide(Hide {
            from: Some(from),
            region: there,
            again,
        }) => {
            let there = there
                .as_ref()
                .map_or(String::new(), |it| format!(" in {it}"));
            let is_write = Operation::from_name(from).is_some_and(Operation::is_write);
            match !is_write && (fault.skip.is_some() || *again) {
                true => format!(
                    "{from}{there} misses the effect of {call} after another request has seen it"
                ),
                false => format!("{from}{there} does not find the effect of {call}"),
            }
        }
        TestEffect::Refuse { code, attempts } => match (code == THROTTLED, attempts) {
            (true, 1) => format!("{call} is throttled once"),
            (true, _) => format!("{call} is throttled for longer than the SDK retries"),
            (false, _) => format!("{call} fails with {code} for longer than the SDK retries"),
        },
        TestEffect::Outage { code, brief, .. } => match (code == THROTTLED, brief) {
            (true, _) => format!("{region} throttles every request, starting at {operation}"),
            (false, false) => format!("{region} goes down at {operation}"),
            (false, true) => format!("{region} goes down at {operation} and then recovers"),
        },
        TestEffect::Lose => format!("{call} succeeds but its response is lost"),
        TestEffect::Delay(by) => format!("{call} takes {:.1}s", by.ms() as f64 / 1_000.0),
        TestEffect::BreakStream { after: 0, .. } => {
            format!("{call} breaks before its first message")
        }
        TestEffect::BreakStream { after, .. } => format!("{call} breaks after message {after}"),
        TestEffect::StallStream { .. } => format!("{call} stays open and silent"),
        TestEffect::Hang => format!("{call} gets no response"),
        TestEffect::Hide(_) | TestEffect::Stale(_) => {
            format!("the effect of {call} is not visible {}", length(fault))
        }
        TestEffect::Fault(it) => of_cluster(&it.0, fault).unwrap_or_else(|| fault.words()),
        TestEffect::OtherClient { operation, .. } if operation == "DisableKey" => {
            format!("the key is disabled just before {call}")
        }
        TestEffect::OtherClient { .. } => format!("the key rotates just before {call}"),
    }
}

fn length(fault: &TestFault) -> String {
    match (&fault.until, fault.lasting) {
        (Some(until), _) if until.requests == 1 => "for 1 request".to_owned(),
        (Some(until), _) => format!("for {} requests", until.requests),
        (None, lasting) => format!("for {}", lasting.unwrap_or_default()),
    }
}

fn of_cluster(inner: &Fault, fault: &TestFault) -> Option<String> {
    let (call, length) = (fault.call_name(), length(fault));
    Some(match (inner.at.as_ref()?, inner.effect.as_ref()?) {
        (At::Keys(keys), Effect::Stretch(it)) => match (it.phase(), &keys.region) {
            (Phase::Updating, region) => {
                format!("the change of the primary region to {region} is delayed {length}")
            }
            (Phase::Creating, region) => {
                format!("the new replica does not appear in {region} {length}")
            }
            _ => format!("the rotation started by {call} stays in progress {length}"),
        },
        (At::Region(region), Effect::SlowReplicas(_)) => {
            format!("the new replica in {region} stays in Creating {length}")
        }
        (At::Keys(_), Effect::HoldMaterial(())) => {
            format!(
                "{call} is not replicated to the primary key {length}, so the key material stays pending"
            )
        }
        (At::Keys(_), Effect::ExpireMaterial(())) => {
            format!("the key material expires just before {call}")
        }
        (At::Region(region), Effect::Stale(_)) => {
            format!(
                "the effect of {} is not visible in {region} {length}",
                fault.operation
            )
        }
        (At::Link(link), Effect::Delay(_)) => {
            format!(
                "{} switches to the new key material later than {}",
                link.to, link.from
            )
        }
        _ => return None,
    })
}
