//! Which faults apply to a call. Nothing here knows an application.

use meridian_chaos::{At, Effect, Part, UNAVAILABLE};
use meridian_harness::trace::{AttemptEnd, TracedRequest};
use meridian_kms::{Operation, ROTATION_TAKES_MS, RegionName};
use meridian_proto::v1::stretch::Phase;
use meridian_proto::v1::{Delay, Fault, Keys, Link, Stale, Stretch};
use meridian_scenario::test_fault::{ClusterFault, StalePart, Until};
use meridian_scenario::{Span, TestEffect, TestFault};

use crate::kind::Kind;
use crate::suite::{Call, Suite, reads_a_key};

pub const THROTTLED: &str = "ThrottlingException";
const INTERNAL_ERROR: &str = "KMSInternalException";

/// No SDK makes more attempts by default. boto3's legacy mode makes this many.
pub const SDK_ATTEMPTS: usize = 5;
/// How long a change is invisible at most. It is shorter than the test timeouts of jest and vitest.
const LAG_MS: i64 = 3_000;
/// How many reads miss a change, unless that time passes first.
pub const STALE_READS: usize = 3;
/// Longer than a timeout of one second. Each call site costs this time.
const SLOW_CALL_MS: i64 = 1_200;
/// How much later than the primary a replica switches to new material.
const SWITCH_LAG_MS: i64 = 1_500;

/// The operations of IAM that make a principal or give it permissions.
const PRINCIPAL_CHANGES: [&str; 8] = [
    "CreateRole",
    "CreateUser",
    "CreateAccessKey",
    "PutRolePolicy",
    "PutUserPolicy",
    "AttachRolePolicy",
    "AttachUserPolicy",
    "UpdateAssumeRolePolicy",
];

/// A fault for a call, and what tells it from others of its kind at the same site.
pub struct Variant {
    pub label: String,
    pub fault: TestFault,
}

pub fn variants(kind: Kind, call: &Call<'_>, suite: &Suite) -> Vec<Variant> {
    let request = call.request;
    let succeeded = *request.end() == AttemptEnd::Succeeded;
    let Some(operation) = request.kms_operation() else {
        return match kind {
            Kind::LateReads if succeeded => late_principals(call),
            _ => Vec::new(),
        };
    };
    let region = request.region.to_string();
    let one = |label: &str, effect| vec![variant(label, call.fault(effect))];
    let refuse = |code: &str, attempts| TestEffect::Refuse {
        code: code.into(),
        attempts,
    };
    let facts = request.key_facts.as_ref();
    let has_spare = || succeeded && !suite.spare_regions(request).is_empty();
    match kind {
        // An outage at a write differs little from a lasting refusal, so reads stand for a region.
        Kind::RegionsDown
            if suite.is_multi_region
                && (reads_a_key(request)
                    || !suite.regions_with_reads.contains(&request.region)) =>
        {
            one(&region, outage(UNAVAILABLE, false))
        }
        Kind::LastingRefusals => {
            // Each caller of a shared helper handles its errors in its own way.
            let entry = request.stack.iter().take_while(|it| !it.in_test).last();
            let entry = entry.map(|it| it.function_path()).unwrap_or_default();
            let throttled = variant(&entry, call.fault(refuse(THROTTLED, SDK_ATTEMPTS)));
            let failed = variant(
                INTERNAL_ERROR,
                call.fault(refuse(INTERNAL_ERROR, SDK_ATTEMPTS)),
            );
            vec![throttled, failed]
        }
        Kind::LateReads if succeeded => late_reads(call, suite),
        Kind::SlowRegions if succeeded && call.later().next().is_some() => {
            slow_regions(operation, call)
        }
        Kind::LostAnswers if succeeded && operation.is_write() => one("", TestEffect::Lose),
        Kind::RefusedCalls => one("", refuse(THROTTLED, 1)),
        Kind::SlowCalls => one("", TestEffect::Delay(Span::of_ms(SLOW_CALL_MS))),
        Kind::HungCalls => one("", TestEffect::Hang),
        Kind::Rotations
            if succeeded && !operation.is_write() && follows_use_of_key(operation, call) =>
        {
            let primary = facts.filter(|it| it.can_rotate).map(|it| &it.primary);
            let rotate = |it| one("", other_client(Operation::RotateKeyOnDemand, it));
            primary.map(rotate).unwrap_or_default()
        }
        Kind::ExpiredMaterial if facts.is_some_and(|it| it.is_imported) && has_spare() => one(
            "",
            cluster_fault(keys(&request.region), Effect::ExpireMaterial(())),
        ),
        Kind::DisabledKeys if has_spare() => {
            one("", other_client(Operation::DisableKey, &request.region))
        }
        _ => Vec::new(),
    }
}

fn variant(label: &str, fault: TestFault) -> Variant {
    let label = label.to_owned();
    Variant { label, fault }
}

pub fn outage(code: &str, brief: bool) -> TestEffect {
    let code = code.to_owned();
    TestEffect::Outage { code, brief }
}

fn other_client(operation: Operation, region: &RegionName) -> TestEffect {
    TestEffect::OtherClient {
        operation: operation.name().to_owned(),
        region: region.to_string(),
    }
}

fn cluster_fault(at: At, effect: Effect) -> TestEffect {
    TestEffect::Fault(ClusterFault(Box::new(Fault {
        at: Some(at),
        effect: Some(effect),
        ..Fault::default()
    })))
}

/// The key of the call, in a region.
fn keys(region: &RegionName) -> At {
    At::Keys(Keys {
        region: region.to_string(),
        ..Keys::default()
    })
}

fn lasting(ms: i64, call: &Call<'_>, at: At, effect: Effect) -> TestFault {
    TestFault {
        lasting: Some(Span::of_ms(ms)),
        ..call.fault(cluster_fault(at, effect))
    }
}

/// A rotation matters only between two uses of a key. A ciphertext shows an earlier one.
fn follows_use_of_key(operation: Operation, call: &Call<'_>) -> bool {
    let is_use = |it: &&TracedRequest| {
        it.key == call.request.key && it.kms_operation().is_some_and(Operation::is_use)
    };
    matches!(operation, Operation::Decrypt | Operation::ReEncrypt)
        || call.earlier.iter().any(is_use)
}

/// The part of a region that an operation changes, where AWS may show the change late.
fn changed_part(operation: Operation) -> Option<Part> {
    use Operation as Op;
    Some(match operation {
        Op::CreateKey => Part::Whole,
        Op::CreateAlias | Op::UpdateAlias | Op::DeleteAlias => Part::Alias,
        Op::TagResource | Op::UntagResource => Part::Tag,
        Op::PutKeyPolicy => Part::Policy,
        Op::CreateGrant | Op::RetireGrant | Op::RevokeGrant => Part::Grants,
        Op::EnableKey | Op::DisableKey | Op::ScheduleKeyDeletion | Op::CancelKeyDeletion => {
            Part::KeyState
        }
        _ => return None,
    })
}

/// One for each pair of a write and the first line that reads it.
pub fn late_reads(call: &Call<'_>, suite: &Suite) -> Vec<Variant> {
    let write = call.request;
    let stale = || {
        let part = changed_part(write.kms_operation()?)?;
        let read = call.later().find(|it| it.reads_change(part, write))?;
        let line = suite
            .frame(read)
            .map(|it| format!("{}:{}", it.file, it.line));
        let fault = TestFault {
            until: Some(Until {
                requests: STALE_READS,
                region: write.region.to_string(),
            }),
            lasting: Some(Span::of_ms(LAG_MS)),
            ..call.fault(TestEffect::Stale(StalePart(part)))
        };
        Some(variant(
            &format!("{} {}", read.operation, line.unwrap_or_default()),
            fault,
        ))
    };
    stale().into_iter().collect()
}

/// One for each region that is called after a principal has changed.
fn late_principals(call: &Call<'_>) -> Vec<Variant> {
    if !PRINCIPAL_CHANGES.contains(&call.request.operation.as_str()) {
        return Vec::new();
    }
    let stale = |it: &TracedRequest| {
        let effect = Effect::Stale(Stale {
            by_ms: LAG_MS.unsigned_abs(),
            part: Part::Principals.into(),
        });
        let region = it.region.to_string();
        variant(
            &region,
            lasting(LAG_MS, call, At::Region(region.clone()), effect),
        )
    };
    call.later().map(stale).collect()
}

fn slow_regions(operation: Operation, call: &Call<'_>) -> Vec<Variant> {
    let request = call.request;
    let Some(facts) = &request.key_facts else {
        return Vec::new();
    };
    let stretch = |ms, region, phase: Phase| {
        let effect = Effect::Stretch(Stretch {
            phase: phase.into(),
        });
        variant("", lasting(ms, call, keys(region), effect))
    };
    match (operation, &request.target_region) {
        (Operation::ReplicateKey, Some(to)) => {
            let creating = Effect::SlowReplicas(Delay {
                by_ms: LAG_MS.unsigned_abs(),
                ..Delay::default()
            });
            vec![variant(
                "",
                lasting(LAG_MS, call, At::Region(to.to_string()), creating),
            )]
        }
        (Operation::UpdatePrimaryRegion, Some(to)) => vec![stretch(LAG_MS, to, Phase::Updating)],
        (Operation::ImportKeyMaterial, _) if facts.primary != request.region => {
            let on_key = call.later().filter(|it| it.key == request.key);
            let mut next = on_key.filter_map(TracedRequest::kms_operation);
            let label = match next.find(|it| {
                matches!(
                    it,
                    Operation::ImportKeyMaterial | Operation::RotateKeyOnDemand
                )
            }) {
                // Only the last import can be what a rotation waits for.
                Some(Operation::ImportKeyMaterial) => return Vec::new(),
                Some(_) => "before a rotation",
                None => "",
            };
            vec![variant(
                label,
                lasting(
                    LAG_MS,
                    call,
                    keys(&request.region),
                    Effect::HoldMaterial(()),
                ),
            )]
        }
        (Operation::RotateKeyOnDemand, _) => {
            let rotation_ms = i64::try_from(ROTATION_TAKES_MS).unwrap_or_default();
            let slow = stretch(rotation_ms + LAG_MS, &facts.primary, Phase::Prepare);
            let is_used = |region: &&RegionName| call.later().any(|it| it.region == **region);
            let late_replica = facts.others.iter().find(is_used).map(|replica| {
                let link = At::Link(Link {
                    from: facts.primary.to_string(),
                    to: replica.to_string(),
                    both_directions: false,
                });
                let delay = Effect::Delay(Delay {
                    by_ms: SWITCH_LAG_MS.unsigned_abs(),
                    ..Delay::default()
                });
                variant(
                    "switch",
                    lasting(rotation_ms + 3 * SWITCH_LAG_MS, call, link, delay),
                )
            });
            std::iter::once(slow).chain(late_replica).collect()
        }
        _ => Vec::new(),
    }
}
