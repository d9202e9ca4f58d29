//! Finds out whether a `stale` fault changed the result of a read.

use std::sync::Arc;

use meridian_chaos::explain::{Certainty, StaleRead};
use meridian_chaos::{Fault, Staleness, request_key};
use meridian_kms::{Caller, ErrorCode, KmsError, Operation, Plan, Region, Request, Response};

use crate::view::{Views, spread_grants, view_of};

/// The faults that hide a change to what the request reads, if there are any.
pub fn possible_stale_read(
    views: &impl Views,
    staleness: &Staleness,
    (caller, request): (&Caller, &Request),
) -> Option<StaleRead> {
    let newest = views.newest();
    if outdated_states(views, staleness, &newest).is_empty() {
        return None;
    }
    let keys_in = |view: &Region| -> Vec<_> {
        let named = request.named_keys().map(|it| view.meant(caller, it));
        let keys = named.chain([request_key(view, caller, request)]);
        keys.map(|key| view.key(&key?).cloned()).collect()
    };
    let current = keys_in(&newest);
    let reads_more = current.contains(&None)
        || matches!(
            request.operation(),
            Operation::ListAliases | Operation::GetKeyLastUsage
        );
    let hides_change = |fault: &&Arc<Fault>| {
        let alone = Staleness::of(fault);
        let seen = || {
            [view_of(views, &alone)]
                .into_iter()
                .chain(spread_grants(views, &alone))
        };
        let differs = |view: &Region| keys_in(view) != current;
        // A mixed view costs more than the older state, so it comes last.
        let older = outdated_states(views, &alone, &newest);
        older
            .iter()
            .any(|it| reads_more || differs(it) && seen().any(|it| differs(&it)))
    };
    let faults: Vec<_> = staleness
        .faults
        .iter()
        .filter(hides_change)
        .cloned()
        .collect();
    let certainty = Certainty::Possible;
    (!faults.is_empty()).then_some(StaleRead { faults, certainty })
}

fn outdated_states(views: &impl Views, staleness: &Staleness, newest: &Region) -> Vec<Arc<Region>> {
    let lags = staleness.whole_ms.iter().chain(staleness.of_ms.values());
    let states = lags.map(|ms| views.of_ms_ago(*ms));
    states
        .filter(|it| it.position() != newest.position())
        .collect()
}

/// Plans the read again without the faults, and with each alone. `plan` must have no side effects.
pub fn confirm_stale_read(
    mut stale: StaleRead,
    result: &Result<Plan, KmsError>,
    plan: impl Fn(&Staleness) -> Result<Plan, KmsError>,
) -> Option<StaleRead> {
    let fresh = summary(&plan(&Staleness::default()));
    let served = summary(result);
    if served == fresh {
        return None;
    }
    let suffices = |fault: &&Arc<Fault>| summary(&plan(&Staleness::of(fault))) == served;
    let sufficient: Vec<_> = stale.faults.iter().filter(suffices).cloned().collect();
    if !sufficient.is_empty() {
        stale.faults = sufficient;
    }
    stale.certainty = Certainty::Certain;
    Some(stale)
}

/// A result without its random and secret parts.
#[derive(PartialEq)]
enum Summary {
    Error(ErrorCode),
    /// The ARNs of the keys, and the material that encrypted.
    KeyUse(Vec<String>, Option<meridian_crypto::MaterialId>),
    Metadata(Vec<u8>),
    Unfinished,
}

fn summary(result: &Result<Plan, KmsError>) -> Summary {
    match result {
        Err(error) => Summary::Error(error.code),
        Ok(Plan::Reply(response)) if is_metadata(response) => {
            Summary::Metadata(response.encode_proto())
        }
        Ok(Plan::Reply(response)) => {
            let header = response.ciphertext().and_then(meridian_crypto::parse);
            Summary::KeyUse(response.named_keys(), header.map(|it| it.material_id))
        }
        Ok(Plan::Commit(_) | Plan::Ask(_)) => Summary::Unfinished,
    }
}

fn is_metadata(response: &Response) -> bool {
    let operation = response.operation();
    operation != Operation::GetParametersForImport
        && ["Describe", "Get", "List"]
            .iter()
            .any(|it| operation.name().starts_with(it))
}
