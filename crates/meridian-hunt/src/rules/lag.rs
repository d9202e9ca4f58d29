//! Hides what a write has changed, and holds the replication messages that it has caused, where a
//! later request depends on them.

use meridian_chaos::{At, Effect, Part};
use meridian_harness::trace::TracedRequest;
use meridian_kms::{Operation, ROTATION_TAKES_MS, RegionName};
use meridian_proto::v1::stretch::Phase;
use meridian_proto::v1::{Delay, Link, Stale, Stretch};
use meridian_scenario::test_fault::{StalePart, Until};
use meridian_scenario::{Span, TestEffect, TestFault};

use super::{INVALID_STATE, NOT_FOUND, Variant, cluster_fault, keys, refuse};
use crate::suite::{Call, is_write};

/// How long a change is invisible at most. It is shorter than the test timeouts of jest and vitest.
const LAG_MS: i64 = 3_000;
/// How many reads miss a change, unless that time passes first.
pub const STALE_READS: usize = 3;
/// The lag for an application that has slept through the usual one.
const LONG_LAG: Span = Span::of_ms(20_000);
/// How many reads after a write can still miss it although one was fresh.
const LATE_READS_MAX: usize = 8;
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

fn lasting(ms: i64, call: &Call<'_>, effect: TestEffect) -> TestFault {
    TestFault {
        lasting: Some(Span::of_ms(ms)),
        ..call.fault(effect)
    }
}

fn stale(part: Part, requests: usize, call: &Call<'_>) -> TestFault {
    let region = call.request.region.to_string();
    TestFault {
        until: Some(Until { requests, region }),
        ..call.fault(TestEffect::Stale(StalePart(part)))
    }
}

/// Whether a fault hides something for exactly as long as it lasts.
pub fn hides_while_active(fault: &TestFault) -> bool {
    match &fault.effect {
        TestEffect::Stale(_) | TestEffect::Hold(_) => true,
        TestEffect::Fault(it) => matches!(
            it.0.effect,
            Some(Effect::Stretch(_) | Effect::HoldMaterial(()))
        ),
        _ => false,
    }
}

/// Makes such a fault outlast a fixed sleep. Returns false if it is as long as it gets.
pub fn extend(fault: &mut TestFault) -> bool {
    fault.lasting.is_some() && fault.lasting.replace(LONG_LAG) != Some(LONG_LAG)
}

/// Parts that one write changes appear together.
fn changed_part(write: &TracedRequest) -> Option<Part> {
    match Vec::from_iter(&write.effect.parts)[..] {
        [] => None,
        [only] => Some(*only),
        _ => Some(Part::Whole),
    }
}

pub fn stale_reads(call: &Call<'_>) -> Vec<Variant> {
    let write = call.request;
    if write.kms_operation().is_none() {
        return late_principals(call);
    }
    let Some(part) = changed_part(write) else {
        return Vec::new();
    };
    let fault = TestFault {
        lasting: Some(Span::of_ms(LAG_MS)),
        ..stale(part, STALE_READS, call)
    };
    // AWS advises polling until such a change is no longer under way, which a stale read also shows.
    let is_gradual = matches!(
        write.kms_operation(),
        Some(
            Operation::RotateKeyOnDemand | Operation::UpdatePrimaryRegion | Operation::ReplicateKey
        )
    );
    let is_read = call.later().any(|it| it.reads_change(part, write));
    // ReEncrypt counts for its source key, so it sees the true state of its destination.
    let mut before_read = call.later().take_while(|it| !it.reads_change(part, write));
    let was_seen = before_read
        .any(|it| it.kms_operation() == Some(Operation::ReEncrypt) && it.region == write.region);
    Vec::from_iter(is_read.then(|| Variant::new("", fault).rare_if(is_gradual || was_seen)))
}

/// A retry during a rotation succeeds. One after its end fails, or rotates again.
pub fn delay_beyond_rotation(call: &Call<'_>) -> Option<TestFault> {
    let delay = Span::of_ms(i64::try_from(ROTATION_TAKES_MS).ok()? + SWITCH_LAG_MS);
    (call.request.kms_operation()? == Operation::RotateKeyOnDemand)
        .then(|| call.fault(TestEffect::Delay(delay)))
}

/// One for each region that is called after a principal has changed.
fn late_principals(call: &Call<'_>) -> Vec<Variant> {
    if !call.succeeded() || !PRINCIPAL_CHANGES.contains(&call.request.operation.as_str()) {
        return Vec::new();
    }
    let stale = |it: &TracedRequest| {
        let effect = Effect::Stale(Stale {
            by_ms: LAG_MS.unsigned_abs(),
            part: Part::Principals.into(),
        });
        let fault = cluster_fault(At::Region(it.region.to_string()), effect);
        Variant::new(it.region.as_str(), lasting(LAG_MS, call, fault))
    };
    call.later().map(stale).collect()
}

/// The error of a write that does not see an earlier one yet.
fn error_if_missed(earlier: &TracedRequest, write: &TracedRequest) -> Option<&'static str> {
    let is_same_call = write.is_from_test_code() || earlier.may_share_call_with(write);
    let code = match earlier.kms_operation()? {
        Operation::CreateKey if is_same_call => NOT_FOUND,
        Operation::CancelKeyDeletion if is_same_call => INVALID_STATE,
        Operation::CreateGrant if write.kms_operation()? == Operation::RevokeGrant => NOT_FOUND,
        _ => return None,
    };
    (is_write(write) && (earlier.key, &earlier.region) == (write.key, &write.region))
        .then_some(code)
}

/// A write misses another, or a read misses a change that an earlier one has seen.
pub(super) fn rare_staleness(call: &Call<'_>) -> Vec<Variant> {
    let (request, mut variants) = (call.request, Vec::new());
    if !call.succeeded() {
        return variants;
    }
    let earlier = call.same_phase().take_while(|it| it.index != request.index);
    if let Some(code) = earlier.filter_map(|it| error_if_missed(it, request)).last() {
        variants.push(Variant::new("write", call.fault(refuse(code, 1))).rare_if(true));
    }
    // These decide whether a key can be found and used.
    let Some(part @ (Part::Whole | Part::Alias | Part::KeyState | Part::Materials)) =
        changed_part(request)
    else {
        return variants;
    };
    let reads = call.later().filter(|it| it.reads_change(part, request));
    for (skip, read) in reads.enumerate().take(LATE_READS_MAX).skip(1) {
        let fault = TestFault {
            skip: Some(skip),
            ..stale(part, 1, call)
        };
        let label = format!("{} {:?}", read.operation, read.stack);
        variants.push(Variant::new(&label, fault).rare_if(true).secondary());
    }
    variants
}

/// The application's longest pause after a write. It would not notice a shorter lag.
/// Only whole seconds from two on count, so that the speed of the machine does not.
fn poll_interval_ms(call: &Call<'_>) -> i64 {
    let since = call.same_call().filter(|it| it.index >= call.request.index);
    let times: Vec<i64> = since
        .flat_map(|it| &it.attempts)
        .map(|it| it.at_ms)
        .collect();
    let pauses = times.windows(2).map(|it| (it[1] - it[0]) / 1_000 * 1_000);
    pauses
        .filter(|it| (2_000..=LONG_LAG.ms()).contains(it))
        .max()
        .unwrap_or_default()
}

pub(super) fn replication_lag(call: &Call<'_>) -> Vec<Variant> {
    let write = call.request;
    // A test that checks the result itself expects it to be complete.
    let later = || {
        call.later_with_checks()
            .filter(|it| it.may_share_key_with(write))
    };
    let (Some(facts), Some(operation), true) = (
        &write.key_facts,
        write.kms_operation(),
        call.succeeded() && later().next().is_some(),
    ) else {
        return Vec::new();
    };
    let is_called = |region: &&RegionName| {
        call.later()
            .any(|it| it.region == **region && it.may_share_key_with(write))
    };
    let slow =
        |label, ms, at, effect| Variant::new(label, lasting(ms, call, cluster_fault(at, effect)));
    let stretch = |phase: Phase| {
        Effect::Stretch(Stretch {
            phase: phase.into(),
        })
    };
    let by = |ms: i64| Delay {
        by_ms: ms.unsigned_abs(),
        ..Delay::default()
    };
    // These writes begin an exchange of several messages, whose phases are held instead.
    match (operation, &write.target_region) {
        (Operation::ReplicateKey, Some(to)) => {
            let creating = slow(
                "",
                LAG_MS,
                At::Region(to.to_string()),
                Effect::SlowReplicas(by(LAG_MS)),
            );
            let absent =
                is_called(&to).then(|| slow("absent", LAG_MS, keys(to), stretch(Phase::Creating)));
            std::iter::once(creating).chain(absent).collect()
        }
        (Operation::UpdatePrimaryRegion, Some(to)) => {
            vec![slow("", LAG_MS, keys(to), stretch(Phase::Updating))]
        }
        (Operation::RotateKeyOnDemand, _) => {
            let rotation_ms = i64::try_from(ROTATION_TAKES_MS).unwrap_or_default();
            let running = slow(
                "",
                rotation_ms + LAG_MS,
                keys(&facts.primary),
                stretch(Phase::Prepare),
            );
            let replica = facts
                .others
                .iter()
                .find(|region| later().any(|it| it.region == **region));
            let late_replica = replica.map(|to| {
                let link = Link {
                    from: facts.primary.to_string(),
                    to: to.to_string(),
                    both_directions: false,
                };
                let lag_ms = SWITCH_LAG_MS + poll_interval_ms(call);
                slow(
                    "switch",
                    rotation_ms + 3 * lag_ms,
                    At::Link(link),
                    Effect::Delay(by(lag_ms)),
                )
            });
            std::iter::once(running).chain(late_replica).collect()
        }
        (Operation::ImportKeyMaterial, _) if facts.primary != write.region => {
            let mut next = call
                .later()
                .filter(|it| it.key == write.key && is_write(it));
            let label = match next.next() {
                // Only the last import can be what a rotation waits for.
                Some(it) if it.operation == write.operation => return Vec::new(),
                Some(it) => it.operation.as_str(),
                None if is_called(&&facts.primary) => "",
                None => return Vec::new(),
            };
            vec![slow(
                label,
                LAG_MS,
                keys(&write.region),
                Effect::HoldMaterial(()),
            )]
        }
        _ => {
            let hold = |(index, to): (usize, &RegionName)| Variant {
                is_secondary: index > 0,
                ..Variant::new(
                    to.as_str(),
                    lasting(LAG_MS, call, TestEffect::Hold(to.to_string())),
                )
            };
            write
                .effect
                .sent_to
                .iter()
                .filter(is_called)
                .enumerate()
                .map(hold)
                .collect()
        }
    }
}
