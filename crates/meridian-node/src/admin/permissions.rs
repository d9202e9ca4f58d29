//! What can be done to a cluster itself, and the rights that it needs where callers have to prove who
//! they are.

use std::sync::Arc;

use axum::http::Method;
use meridian_api::{AdministrativeCall, Authorizer, machine_now_ms};
use meridian_kms::{Authority, Timestamp, may_administer};

use crate::admin::iam_state::IamState;

const INJECT_FAULT: Option<&str> = Some("meridian:InjectFault");
const ADVANCE_CLOCK: Option<&str> = Some("meridian:AdvanceClock");
const READ_HISTORY: Option<&str> = Some("meridian:ReadHistory");
const SAVE_SNAPSHOT: Option<&str> = Some("meridian:SaveSnapshot");
const CHANGE_MEMBERS: Option<&str> = Some("meridian:ChangeMembers");
/// Whoever is known may look at how the cluster is. Clients ask for its regions and its time.
const LOOK: Option<&str> = None;

/// Each operation with its right and the pages that do the same; a path that ends with `/` stands
/// for all that begin so.
const OPERATIONS: [(&str, Option<&str>, &[&str]); 23] = [
    (
        "AddFault",
        INJECT_FAULT,
        &[
            "POST /chaos/faults",
            "POST /_localstack/chaos/faults",
            "PATCH /_localstack/chaos/faults",
            "POST /_localstack/chaos/effects",
        ],
    ),
    (
        "RemoveFault",
        INJECT_FAULT,
        &["DELETE /chaos/faults/", "DELETE /_localstack/chaos/faults"],
    ),
    ("ClearFaults", INJECT_FAULT, &["DELETE /chaos/faults"]),
    ("SetProfile", INJECT_FAULT, &["PUT /chaos/profile/"]),
    ("AdvanceClock", ADVANCE_CLOCK, &["POST /clock/advance"]),
    (
        "Reset",
        INJECT_FAULT,
        &[
            "POST /reset",
            "POST /moto-api/reset",
            "POST /_localstack/state/reset",
            "POST /_localstack/state/kms/reset",
        ],
    ),
    ("SaveSnapshot", SAVE_SNAPSHOT, &["POST /snapshot"]),
    ("GetVerdict", READ_HISTORY, &["POST /chaos/verdict"]),
    (
        "WatchAuditLog",
        READ_HISTORY,
        &["POST /meridian.v1.AuditLog/Watch"],
    ),
    (
        "WatchEvents",
        READ_HISTORY,
        &["GET /events", "GET /events/now"],
    ),
    (
        "WatchRequests",
        READ_HISTORY,
        &["GET /requests", "GET /requests/stream"],
    ),
    (
        "ListFaults",
        LOOK,
        &[
            "GET /chaos/faults",
            "GET /_localstack/chaos/faults",
            "GET /_localstack/chaos/effects",
        ],
    ),
    ("ListReplays", LOOK, &["GET /replays", "GET /playing"]),
    ("PlayReplay", INJECT_FAULT, &["POST /replays/"]),
    ("StopReplay", INJECT_FAULT, &["DELETE /playing"]),
    ("WatchFaults", LOOK, &[]),
    ("GetClock", LOOK, &["GET /clock"]),
    ("GetConvergence", LOOK, &["GET /convergence"]),
    ("ListRegions", LOOK, &["GET /regions"]),
    ("ListMembers", LOOK, &["GET /members", "GET /members/"]),
    ("AddMember", CHANGE_MEMBERS, &["POST /members"]),
    ("UpdateMember", CHANGE_MEMBERS, &["PUT /members/"]),
    ("RemoveMember", CHANGE_MEMBERS, &["DELETE /members/"]),
];

/// What a request does, if it does anything to the cluster.
pub fn find(method: &Method, path: &str) -> Option<AdministrativeCall> {
    let chaos = path.strip_prefix("/meridian.v1.Chaos/");
    let is_page = |page: &&str| {
        let (of, place) = page.split_once(' ').unwrap_or_default();
        let is_there = match place.ends_with('/') {
            true => path.starts_with(place),
            false => path == place,
        };
        is_there && of == method.as_str()
    };
    let mut all = OPERATIONS.into_iter();
    let found = all.find(|(name, _, pages)| chaos == Some(name) || pages.iter().any(is_page));
    found.map(|(name, action, _)| AdministrativeCall { name, action })
}

/// The caller's last known policies decide.
pub fn authorizer(iam: Arc<IamState>) -> Authorizer {
    Arc::new(move |caller, action| {
        let identity = iam.identity(caller);
        let authority = Authority::Enforced(identity.as_deref());
        may_administer((authority, caller), action, Timestamp(machine_now_ms()))
    })
}

#[cfg(test)]
mod tests {
    use meridian_proto::proto_json::request_to_json;

    use super::*;

    fn found(method: Method, path: &str) -> Option<(&'static str, Option<&'static str>)> {
        find(&method, path).map(|it| (it.name, it.action))
    }

    #[test]
    fn a_page_and_its_method_need_the_same_right() {
        let add = Some(("AddFault", INJECT_FAULT));
        assert_eq!(found(Method::POST, "/meridian.v1.Chaos/AddFault"), add);
        assert_eq!(found(Method::POST, "/chaos/faults"), add);
        let remove = Some(("RemoveFault", INJECT_FAULT));
        assert_eq!(found(Method::DELETE, "/chaos/faults/1234"), remove);
        assert_eq!(found(Method::HEAD, "/chaos/faults"), None);
        assert_eq!(found(Method::POST, "/chaos/other"), None);
    }

    #[test]
    fn every_method_of_the_schema_has_its_right() {
        let schema = include_str!("../../../../proto/meridian/v1/chaos.proto");
        let methods = schema
            .lines()
            .filter_map(|it| it.trim().strip_prefix("rpc "));
        let methods = methods.filter_map(|it| Some(it.split_once('(')?.0));
        let paths: Vec<String> = methods
            .map(|it| format!("/meridian.v1.Chaos/{it}"))
            .collect();
        assert!(paths.len() > 8, "{paths:?}");
        for path in &paths {
            assert!(request_to_json(path, &[]).is_some(), "{path}");
            assert!(found(Method::POST, path).is_some(), "{path}");
        }
    }
}
