//! Names the active faults behind a failed request. Every process knows all faults, so this also
//! works for a request that another process has served.

use meridian_api::RequestRecord;
use meridian_chaos::{At, Effect, Fault, Faults, Profile, UNAVAILABLE, short_key_name, words};
use meridian_kms::{ErrorCode, Reason, ReasonKind};
use meridian_serving::{CallError, is_injected};

/// A reason lists no more faults than this.
const LISTED_MAX: usize = 3;

/// Replaces or extends the reason of a failed request if faults explain it.
pub fn explain(record: &mut RequestRecord, faults: &Faults) {
    let now_ms = record.time_ms;
    let describe = |fault: &Fault| match Profile::of_fault(&fault.id) {
        Some(profile) => format!("profile {}", profile.name()),
        None => words(&fault.to_proto(now_ms)),
    };
    let causes = faults.iter(now_ms).filter(|it| causes(it, record));
    if let Some(fault) = causes.min_by_key(|it| !names_key(it, record)) {
        let text = format!("An injected fault caused it: {}.", describe(fault));
        record.reason = Some(Reason::new(ReasonKind::Fault, text));
        return;
    }
    if is_injected(record.message.as_deref()) {
        // The faults that a test runner injects into single requests are not in the list.
        let text = "An injected fault caused it.";
        record.reason = Some(Reason::new(ReasonKind::Fault, text));
        return;
    }
    let mut suspects = Vec::new();
    for fault in faults.iter(now_ms).filter(|it| may_cause(it, record)) {
        let text = describe(fault);
        if !suspects.contains(&text) {
            suspects.push(text);
        }
        if suspects.len() == LISTED_MAX {
            break;
        }
    }
    if let Some(reason) = record.reason.as_mut().filter(|_| !suspects.is_empty()) {
        reason.text += &format!(
            " Active faults that can cause this: {}.",
            suspects.join("; ")
        );
        if reason.kind == ReasonKind::Unavailable {
            reason.kind = ReasonKind::Fault;
        }
    }
}

/// Whether the error is exactly the one that this fault injects into requests like this one.
fn causes(fault: &Fault, record: &RequestRecord) -> bool {
    let result = record.result.as_str();
    let has_message_of = |error: CallError| error.message().as_deref() == record.message.as_deref();
    let is_its_error = match &fault.effect {
        Effect::Refuse(it) => {
            let keeps_code = it.status_code.is_some() || ErrorCode::from_name(&it.code).is_some();
            let code = if keeps_code { &it.code } else { UNAVAILABLE };
            result == code && is_injected(record.message.as_deref())
        }
        Effect::Lose(()) => has_message_of(CallError::Timeout { definite: false }),
        Effect::Reset(()) => has_message_of(CallError::Reset),
        _ => false,
    };
    is_its_error && applies_to_request(fault, record)
}

/// Ignores the fault's key, which it may name by an alias that the record does not have.
fn applies_to_request(fault: &Fault, record: &RequestRecord) -> bool {
    let At::Calls(calls) = &fault.at else {
        return false;
    };
    let account = record.caller.as_deref().and_then(|it| it.split(':').nth(4));
    record.region.as_ref() == Some(&calls.region)
        && (calls.operation.as_ref()).is_none_or(|it| *it == record.operation)
        && (calls.account.as_deref().zip(account)).is_none_or(|(wanted, found)| wanted == found)
}

fn names_key(fault: &Fault, record: &RequestRecord) -> bool {
    let At::Calls(calls) = &fault.at else {
        return false;
    };
    let mut names = record.key_id.iter().chain(&record.key_arn);
    let wanted = calls.key_id.as_deref().map(short_key_name);
    wanted.is_none_or(|wanted| names.any(|it| short_key_name(it) == wanted))
}

/// Whether faults of this kind lead to failures of this kind in the request's region.
fn may_cause(fault: &Fault, record: &RequestRecord) -> bool {
    let Some(region) = record.region.as_deref() else {
        return false;
    };
    let is_here = fault.region() == Some(region);
    let is_on_link = fault
        .link()
        .is_some_and(|it| it.from == region || it.to == region);
    let is_multi_region =
        (record.key_id.iter().chain(&record.key_arn)).any(|it| it.contains("mrk-"));
    let is_outage = matches!(
        fault.effect,
        Effect::Cut(()) | Effect::Pause(()) | Effect::Crash(())
    );
    if record.result == "Cancelled" {
        let is_slow = matches!(fault.effect, Effect::Delay(_) | Effect::SlowDisk(_));
        return match fault.at {
            At::Calls(_) => is_slow && applies_to_request(fault, record),
            _ => is_here && (is_slow || is_outage),
        };
    }
    // These delay or stop replication to or from the region.
    let hinders_replication = is_on_link || (is_outage && matches!(fault.at, At::Region(_)));
    match (record.reason_kind(), &fault.effect) {
        (_, _) if matches!(fault.at, At::Calls(_)) => false,
        (Some(ReasonKind::Unavailable), _) if record.result == "ThrottlingException" => false,
        (Some(ReasonKind::Unavailable), Effect::FillDisk(()) | Effect::FailFlush(())) => is_here,
        // Only a request that needs another region fails with this code.
        (Some(ReasonKind::Unavailable), _) if record.result == "KMSInternalException" => {
            is_outage && (is_here || hinders_replication)
        }
        (Some(ReasonKind::Unavailable), _) => is_here && is_outage,
        (
            Some(ReasonKind::NotFound | ReasonKind::KeyState | ReasonKind::Policy),
            Effect::Stale(_),
        )
        | (Some(ReasonKind::KeyState), Effect::SlowReplicas(_) | Effect::Stretch(_))
        | (
            Some(ReasonKind::KeyMaterial),
            Effect::Stale(_) | Effect::ExpireMaterial(()) | Effect::ExpireTokens(_),
        ) => is_here,
        // A replica that has not heard of new material rejects it. Other regions do not matter.
        _ if record.result == "IncorrectKeyMaterialException" => {
            hinders_replication && (is_here || is_on_link)
        }
        (Some(ReasonKind::KeyMaterial), Effect::HoldMaterial(())) => true,
        (Some(ReasonKind::NotFound | ReasonKind::KeyMaterial), _) => {
            is_multi_region && hinders_replication
        }
        _ => false,
    }
}
