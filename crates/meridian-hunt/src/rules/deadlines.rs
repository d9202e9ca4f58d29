//! Steps past the expiry of import tokens, sessions, key material and caches.

use meridian_chaos::Effect;
use meridian_harness::trace::{AttemptEnd, Capability, TracedRequest};
use meridian_kms::Operation;
use meridian_scenario::planned_fault::ISSUING_OPERATIONS;
use meridian_scenario::test_fault::OperatorAction;
use meridian_scenario::{Span, TestEffect};

use super::{Variant, cluster_fault, keys, one_if};
use crate::suite::{Call, Suite, is_use};

/// Just over a day, so that a maximum age of 24 hours passes.
const CACHE_AGE: Span = Span::of_ms(25 * 3_600_000);

pub(super) fn caches(call: &Call<'_>) -> Vec<Variant> {
    let applies = gets_data_key(call.request) && call.request.client.sees_cache_hits;
    one_if(applies, call, TestEffect::Idle(CACHE_AGE))
}

/// The reason, if only its plugin keeps [`caches`] from applying to this request.
pub fn why_cache_is_untested(request: &TracedRequest) -> Option<&str> {
    let client = &request.client;
    let is_untested = client.has_plugin && !client.sees_cache_hits && gets_data_key(request);
    is_untested.then(|| match client.missing.get(&Capability::Caches) {
        Some(reason) => reason.as_str(),
        None if request.is_grpc => "no plugin sees the cache hits of a gRPC client",
        None => "their process runs in real time",
    })
}

/// Whether the application gets a data key during a test.
fn gets_data_key(request: &TracedRequest) -> bool {
    use Operation::{Decrypt, GenerateDataKey, GenerateDataKeyPair};
    matches!(
        request.kms_operation(),
        Some(Decrypt | GenerateDataKey | GenerateDataKeyPair)
    ) && *request.end() == AttemptEnd::Succeeded
        && request.scope.test.is_some()
        && !request.path().is_empty()
}

pub(super) fn deadlines(call: &Call<'_>, suite: &Suite) -> Vec<Variant> {
    let request = call.request;
    if ISSUING_OPERATIONS.contains(&request.operation.as_str()) {
        let until_renewed = call.rest_of_test().take_while(|it| !it.is_like(request));
        let mut uses =
            until_renewed.filter(|it| it.uses_result_of(request) && !it.is_from_test_code());
        let is_kept = uses.any(|it| !it.may_share_call_with(request));
        return one_if(
            call.succeeded() && is_kept && !request.is_from_test_code(),
            call,
            TestEffect::Expire,
        );
    }
    // An expiry in all regions at once is what the application has asked for.
    let is_uneven = request
        .key_facts
        .as_ref()
        .is_some_and(|it| it.expires_unevenly);
    let applies = call.succeeded() && is_uneven && is_use(request) && !suite.is_in_fixture(request);
    one_if(
        applies,
        call,
        TestEffect::Operator(OperatorAction::AwaitExpiry),
    )
}

pub(super) fn expired_material(call: &Call<'_>, suite: &Suite) -> Vec<Variant> {
    let request = call.request;
    let is_imported = request.key_facts.as_ref().is_some_and(|it| it.is_imported);
    let applies = is_imported && call.succeeded() && !suite.spare_regions(request).is_empty();
    one_if(
        applies,
        call,
        cluster_fault(keys(&request.region), Effect::ExpireMaterial(())),
    )
}
