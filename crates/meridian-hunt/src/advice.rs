//! The remedy for a problem: that of its operation if there is one, or else that of its rule.

use meridian_harness::trace::AttemptEnd;
use meridian_kms::Operation;
use meridian_scenario::test_fault::{Item, OperatorAction};
use meridian_scenario::{TestEffect, TestFault};

use crate::cause::Rule;
use crate::rules::DENIED;
use crate::rules::longest_delay::is_longest_delay;
use crate::verdict::Problem;

const RENEW_ALL_MATERIALS: &str = "A key stops working when any of its materials expires: import old ones again with the newest ValidTo, in every region.";
const AWAIT_ROTATION: &str = "Poll DescribeKey until CurrentKeyMaterialId has changed in each region that you use, with a timeout of minutes.";

/// `fault` is the one that is responsible.
pub fn advice(problem: &Problem, fault: Option<&TestFault>) -> &'static str {
    let item = problem.damage.map(|it| it.change.0);
    let cause = problem.wait.as_ref().and_then(|it| it.wait.cause.as_ref());
    let has_waited = cause.is_some_and(|it| it.ends_by_itself);
    match (problem.cause.rule, problem.fatal.end()) {
        (Rule::Expiry, _) if fault.is_none() => RENEW_ALL_MATERIALS,
        _ if problem.stops_at_error => {
            "Pass the error on, or exit with a code other than 0, so that the caller knows that work is left."
        }
        _ if problem.needs_every_region => {
            "This line calls each region of the key, so any outage breaks it: go on without the region that is down, if you can."
        }
        _ if fault.is_some_and(is_longest_delay) => {
            "AWS's users report waits of this length: keep polling for at least as long."
        }
        (Rule::ReplicationLag | Rule::StaleRead, _) if has_waited => {
            "It waits for the change, but not long enough: allow several minutes."
        }
        _ if item == Some(Item::MaterialsThatExpireEarly) => RENEW_ALL_MATERIALS,
        _ if item == Some(Item::EncryptionsUnderOldMaterial) => AWAIT_ROTATION,
        (Rule::ErrorHandling, AttemptEnd::Failed(_)) => {
            "The code that runs after the error fails by itself: test the failover or cleanup that sends this request."
        }
        (Rule::ErrorHandling, _) if problem.is_silent => {
            "The error became an ordinary result: check the error code, and pass on what you did not expect."
        }
        _ if problem.hides_cause => {
            "Callers cannot tell this error from a permanent one: wrap the error of KMS, or name its code."
        }
        (Rule::StaleRead, end)
            if end.code() == Some(DENIED)
                && fault.is_some_and(|it| it.operation == Operation::CreateGrant.name()) =>
        {
            "A new grant takes time to apply: pass its grant token in GrantTokens."
        }
        (rule, _) => fault
            .and_then(|it| for_operation(rule, it))
            .unwrap_or(rule.advice()),
    }
}

fn for_operation(rule: Rule, fault: &TestFault) -> Option<&'static str> {
    use Operation::{
        CreateAlias, CreateGrant, DeleteAlias, ImportKeyMaterial, ReplicateKey, RevokeGrant,
        RotateKeyOnDemand,
    };
    Some(
        match (rule, Operation::from_name(&fault.operation)?, &fault.effect) {
            (Rule::Damage | Rule::NotIdempotent, CreateGrant, TestEffect::Lose) => {
                "A retry creates a second grant: set Name in CreateGrant, which makes it idempotent."
            }
            (Rule::NotIdempotent, CreateAlias | ReplicateKey, _) => {
                "A retry gets AlreadyExistsException: check with DescribeKey that it is your key, and go on."
            }
            (Rule::NotIdempotent, DeleteAlias | RevokeGrant, _) => {
                "A retry gets NotFoundException: treat that as success."
            }
            (Rule::ReplicationLag, ReplicateKey, _) => {
                "Poll DescribeKey in the replica's region, also through NotFoundException, until the key is no longer Creating."
            }
            (Rule::ReplicationLag, ImportKeyMaterial, _) => {
                "Poll ListKeyRotations until a replica lists the key material before you import there, and until the primary shows PENDING_ROTATION before you rotate."
            }
            (Rule::ReplicationLag, RotateKeyOnDemand, _) => AWAIT_ROTATION,
            (Rule::OperatorChange, _, TestEffect::Operator(OperatorAction::MoveAliases)) => {
                "Store the key ARN with each ciphertext, signature or MAC, and use that instead of the alias."
            }
            (Rule::OperatorChange, _, TestEffect::Operator(OperatorAction::MovePrimary)) => {
                "Read the primary region from MultiRegionConfiguration in DescribeKey each time."
            }
            (Rule::NoFailover, _, TestEffect::Silence) => {
                "A region can fail without responding: give each region a short timeout of its own, and fail over when it expires."
            }
            (Rule::Expiry, _, TestEffect::Operator(OperatorAction::AwaitExpiry)) => {
                RENEW_ALL_MATERIALS
            }
            _ => return None,
        },
    )
}
