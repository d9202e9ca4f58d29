//! What an application's rotation leaves behind, although each of its requests succeeds.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::Operation;
use meridian_scenario::Phase;
use meridian_scenario::test_fault::Item;

use crate::trace::{AttemptEnd, Trace, TracedRequest};

pub const EARLY_EXPIRY: &str = "the key will stop working when its older key material expires, days before the new material does";

/// The application's requests that left a key with older material that expires before its newest.
pub fn early_expiries(trace: &Trace) -> Vec<&TracedRequest> {
    let mut causes = BTreeMap::new();
    for request in trace
        .requests
        .iter()
        .filter(|it| it.scope.phase != Phase::Teardown)
    {
        let changes = request.effect.items.iter();
        for change in changes.filter(|it| it.item == Item::MaterialsThatExpireEarly) {
            causes.insert(&change.name, change.is_added.then_some(request));
        }
    }
    let mut requests: Vec<_> = causes
        .into_values()
        .flatten()
        .filter(|it| !it.is_from_test_code())
        .collect();
    requests.sort_by_key(|it| it.index);
    requests
}

/// How many lines encrypted under the old material after the application had rotated the key. Only
/// the last request of a line counts, because an application can poll by encrypting.
pub(super) fn encryptions_under_old_material(requests: &[&TracedRequest]) -> usize {
    let (mut rotated, mut lines) = (BTreeSet::new(), BTreeMap::new());
    for request in requests
        .iter()
        .filter(|it| *it.end() == AttemptEnd::Succeeded)
    {
        match request.kms_operation() {
            // From here on, it may be the test that takes the rotation for complete.
            _ if request.is_from_test_code() => drop(rotated.remove(&request.key)),
            Some(Operation::RotateKeyOnDemand) => drop(rotated.insert(request.key)),
            Some(
                Operation::Encrypt
                | Operation::ReEncrypt
                | Operation::GenerateDataKey
                | Operation::GenerateDataKeyWithoutPlaintext
                | Operation::GenerateDataKeyPair
                | Operation::GenerateDataKeyPairWithoutPlaintext,
            ) if rotated.contains(&request.key) => {
                let is_old = request
                    .key_facts
                    .as_ref()
                    .is_some_and(|it| it.awaits_rotation);
                lines.insert((&request.stack, &request.region, request.key), is_old);
            }
            _ => {}
        }
    }
    lines.into_values().filter(|is_old| *is_old).count()
}
