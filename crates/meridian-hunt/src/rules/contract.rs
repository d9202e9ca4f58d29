//! What the API allows in any account that is not small, idle and all one's own.

use meridian_harness::trace::TracedRequest;
use meridian_kms::Operation;
use meridian_scenario::TestEffect;
use meridian_scenario::planned_fault::request_quota;

use super::{DENIED, NOT_FOUND, Variant, one_if, refuse};
use crate::suite::{Call, is_use, is_write};

pub(super) fn short_pages(call: &Call<'_>) -> Vec<Variant> {
    let request = call.request;
    let is_list = request.kms_operation().is_some_and(Operation::is_paginated);
    // AWS's resource quotas keep these within its default page.
    let fits_one_page = match request.kms_operation() {
        Some(
            Operation::ListResourceTags
            | Operation::ListKeyPolicies
            | Operation::DescribeCustomKeyStores,
        ) => true,
        Some(Operation::ListAliases) => request.key.is_some(),
        _ => request.details.is_filtered,
    };
    let variant = || Variant::new("", call.fault(TestEffect::ShortPages)).rare_if(fits_one_page);
    Vec::from_iter((is_list && call.succeeded() && !request.details.has_marker).then(variant))
}

/// One of the keys that the application goes through after a list is denied, or gone.
pub(super) fn unreadable_keys(call: &Call<'_>) -> Vec<Variant> {
    let request = call.request;
    if !call.succeeded() || is_write(request) || is_use(request) {
        return Vec::new();
    }
    // Only the first key of a loop, so that others are left to go on with.
    let before: Vec<_> = call
        .same_call()
        .take_while(|it| it.index != request.index)
        .collect();
    let since_last_key = before
        .iter()
        .rev()
        .take_while(|it| !is_next_key(it, request));
    let lists: Vec<_> = since_last_key.filter(|it| lists_keys(it)).collect();
    let mut in_loop = call.later().take_while(|it| !lists_keys(it));
    if lists.is_empty() || !in_loop.any(|it| is_next_key(request, it)) {
        return Vec::new();
    }
    let is_any_key = !request.by_alias
        && lists
            .iter()
            .any(|it| it.kms_operation() == Some(Operation::ListKeys));
    let variant = |code| Variant::new(code, call.fault(refuse(code, 1)));
    // Aliases are usually filtered down to the application's own, and keys seldom vanish.
    vec![
        variant(DENIED).rare_if(!is_any_key),
        variant(NOT_FOUND).rare_if(true).secondary(),
    ]
}

fn lists_keys(request: &TracedRequest) -> bool {
    matches!(
        request.kms_operation(),
        Some(Operation::ListKeys | Operation::ListAliases)
    ) && request.key.is_none()
}

/// Whether the same code goes on to another key.
pub fn is_next_key(request: &TracedRequest, later: &TracedRequest) -> bool {
    (&later.operation, &later.region, &later.stack)
        == (&request.operation, &request.region, &request.stack)
        && later.key != request.key
}

/// For code that sends more requests in one call than AWS allows in a second. How often it polls
/// depends on timing, so repeated reads count once.
pub(super) fn quotas(call: &Call<'_>) -> Vec<Variant> {
    let request = call.request;
    let Some(quota) = request_quota(&request.operation) else {
        return Vec::new();
    };
    let same = call
        .same_call()
        .filter(|it| it.operation == request.operation && it.region == request.region);
    let mut same: Vec<_> = same.collect();
    same.dedup_by(|one, other| !is_write(one) && one.key == other.key);
    one_if(
        same.len() > quota as usize && same[0].index == request.index,
        call,
        TestEffect::Quota,
    )
}
