//! Explains the result of a request, from what the code that served it has recorded. Every output
//! displays this explanation; none derives its own.

mod evidence;
mod lag;
mod outage;
mod outcome;
mod rejection;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use meridian_kms::{Operation, Reason, ReasonKind, WATCH_KEY_SET};

pub use evidence::{Applied, ClusterFacts, Evidence, ExpiredMaterial, RequestEnd, StaleRead};
pub use outcome::{Cause, Certainty, Explanation, RequestOutcome, names as fault_names};

use crate::action::{Action, OnRequest};
use crate::{Fault, Part, Stage};

/// The faults that acted on a request, and why it failed or returned old data.
pub fn explain(evidence: &Evidence<'_>) -> RequestOutcome {
    let explanation = injected(evidence).or_else(|| match &evidence.end {
        RequestEnd::Succeeded => stale_read(evidence, None).or_else(|| lag::old_data(evidence)),
        RequestEnd::Rejected { reason, .. } => stale_read(evidence, Some(reason))
            .or_else(|| Some(rejection::explain(evidence, reason))),
        RequestEnd::Unavailable { .. } | RequestEnd::Cancelled => Some(outage::explain(evidence)),
    });
    let mut acted: Vec<&Fault> = Vec::new();
    if let Some(applied) = evidence.applied {
        let reached = applied
            .effects
            .faults
            .iter()
            .filter(|it| it.0 <= applied.stage);
        acted.extend(reached.map(|it| &*it.1));
        if applied.stage == Stage::Done && !matches!(evidence.end, RequestEnd::Unavailable { .. }) {
            acted.extend(outage::noticed(evidence, applied));
        }
        if let (RequestEnd::Succeeded, Some(key)) = (&evidence.end, &evidence.key) {
            acted.extend(evidence.cluster.on_pending_changes(key, evidence.region));
        }
    }
    let mut faults: Vec<String> = acted.iter().map(|it| it.id.clone()).collect();
    faults.extend(explanation.iter().flat_map(|it| it.faults.clone()));
    faults.sort_unstable();
    faults.dedup();
    RequestOutcome {
        faults,
        explanation,
    }
}

/// A fault on requests replaced the response, or held it back until the client gave up.
fn injected(evidence: &Evidence<'_>) -> Option<Explanation> {
    let Some(applied) = evidence.applied else {
        return possibly_injected(evidence);
    };
    let last = applied
        .effects
        .faults
        .iter()
        .filter(|it| it.0 == applied.stage);
    let faults = evidence::without_negligible(last.map(|it| &*it.1).collect());
    if faults.is_empty() {
        return None;
    }
    let mut explanation = Explanation::injected(&faults);
    explanation.text += match applied.stage {
        Stage::Hung if evidence.operation == WATCH_KEY_SET => " The stream stayed open and silent.",
        Stage::Delayed | Stage::Hung => " The request was held back, and had no effect.",
        Stage::Disconnected => " The connection was closed, and the request had no effect.",
        Stage::ResponseDelayed => " The request was processed, but the client stopped waiting.",
        Stage::ResponseLost => " The request was processed, but its response was dropped.",
        Stage::Arrived
        | Stage::Refused
        | Stage::Executing
        | Stage::PageShortened
        | Stage::ConnectionReset
        | Stage::Done => "",
    };
    Some(explanation)
}

/// The same for a request whose node has not reported what it applied.
fn possibly_injected(evidence: &Evidence<'_>) -> Option<Explanation> {
    let code = match &evidence.end {
        RequestEnd::Succeeded => return None,
        RequestEnd::Rejected { code, .. } => Some(*code),
        _ if outage::explain(evidence).is_certain_fault() => return None,
        RequestEnd::Unavailable { .. } | RequestEnd::Cancelled => None,
    };
    let mut faults = evidence.cluster.faults_on_requests(evidence.region);
    faults.retain(|fault| {
        fault.targets_operation(evidence.operation)
            && match fault.action() {
                Action::Request(OnRequest::Refuse(it)) => code == Some(it.code.as_str()),
                Action::Request(OnRequest::ShortenPage) => false,
                _ => code.is_none(),
            }
    });
    let text = code.map_or(
        "The client got no response.",
        |_| "The request was rejected.",
    );
    let explanation = Explanation::new(Cause::InjectedFault, ReasonKind::Fault, text);
    (!faults.is_empty()).then(|| explanation.possible().caused_by(&faults))
}

fn stale_read(evidence: &Evidence<'_>, failure: Option<&Reason>) -> Option<Explanation> {
    let stale = evidence.applied?.stale_read.as_ref()?;
    let faults: Vec<&Fault> = stale.faults.iter().map(Arc::as_ref).collect();
    let mut parts: Vec<&str> = faults.iter().filter_map(|it| stale_part(it)).collect();
    parts.sort_unstable();
    parts.dedup();
    let (region, parts) = (evidence.region, parts.join(" and "));
    let text = match stale.certainty {
        Certainty::Certain => {
            let what = match Operation::from_name(evidence.operation) {
                Some(it) if it.is_write() => "checked this write against stale data",
                _ => "served a stale read",
            };
            let write = stale
                .missed_write
                .as_ref()
                .map_or(String::new(), |it| format!(": {it}"));
            format!("{region} {what}, which missed a recent change to {parts}{write}.")
        }
        Certainty::Possible => {
            let reason = failure.map_or(String::new(), |it| format!("{} ", it.text));
            format!("{reason}{region} may have served a stale read of {parts}.")
        }
    };
    let kind = failure.map_or(ReasonKind::Other, |it| it.kind);
    let mut explanation = Explanation::new(Cause::StaleRead, kind, text);
    explanation.certainty = stale.certainty;
    Some(
        explanation
            .caused_by(&faults)
            .advise("After a write, retry with backoff until it is visible."),
    )
}

fn stale_part(fault: &Fault) -> Option<&'static str> {
    let Action::Read(stale) = fault.action() else {
        return None;
    };
    Some(match stale.part() {
        Part::Whole => "the region's keys",
        Part::KeyState => "the key state",
        Part::Alias => "an alias",
        Part::Tag => "the key's tags",
        Part::Policy => "the key policy",
        Part::SharedProperties => "the key's shared properties",
        Part::Materials => "the key material",
        Part::Grants => "a grant",
        Part::Authorization => "the tags, aliases or grants that authorize it",
        Part::Principals => "IAM users, roles or policies",
    })
}
