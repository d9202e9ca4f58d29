//! Holds the replication messages that a write has caused, where a request in another region races
//! with it. Also prolongs the phases of the operations that go on after their response.

use meridian_chaos::{At, Effect};
use meridian_kms::{Operation, ROTATION_TAKES_MS};
use meridian_proto::v1::stretch::Phase;
use meridian_proto::v1::{Delay, Link, Stretch};
use meridian_scenario::{Span, TestEffect, TestFault};

use super::longest_delay::reported_delay;
use super::{Variant, cluster_fault, keys};
use crate::race::KnownRace;
use crate::suite::{Call, Suite};

/// How long a change is invisible at most. It is shorter than the test timeouts of jest and vitest.
pub(super) const LAG_MS: i64 = 3_000;
/// The lag for an application that has slept through the usual one.
const LONG_LAG: Span = Span::of_ms(20_000);
/// How much later than the primary a replica switches to new material.
const SWITCH_LAG_MS: i64 = 1_500;

pub(super) fn lasting(ms: i64, call: &Call<'_>, effect: TestEffect) -> TestFault {
    TestFault {
        lasting: Some(Span::of_ms(ms)),
        ..call.fault(effect)
    }
}

/// Whether a fault hides something for exactly as long as it lasts.
pub fn hides_while_active(fault: &TestFault) -> bool {
    match &fault.effect {
        TestEffect::Hide(_) | TestEffect::Stale(_) | TestEffect::Hold(_) => true,
        TestEffect::Fault(it) => matches!(
            it.0.effect,
            Some(Effect::Stretch(_) | Effect::HoldMaterial(()))
        ),
        _ => false,
    }
}

/// Makes such a fault outlast a fixed sleep. Returns false if it is as long as it gets.
pub fn extend(fault: &mut TestFault) -> bool {
    let is_short = fault.lasting.is_some_and(|it| it.ms() < LONG_LAG.ms());
    is_short && hides_while_active(fault) && fault.lasting.replace(LONG_LAG).is_some()
}

/// A retry during a rotation succeeds. One after its end fails, or rotates again.
pub fn delay_beyond_rotation(call: &Call<'_>) -> Option<TestFault> {
    let delay = Span::of_ms(i64::try_from(ROTATION_TAKES_MS).ok()? + SWITCH_LAG_MS);
    (call.request.kms_operation()? == Operation::RotateKeyOnDemand)
        .then(|| call.fault(TestEffect::Delay(delay)))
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

pub(super) fn replication_lag(call: &Call<'_>, suite: &Suite) -> Vec<Variant> {
    let write = call.request;
    let later = || {
        call.later_with_checks()
            .filter(|it| it.may_share_key_with(write))
    };
    let (Some(facts), Some(operation), true) =
        (&write.key_facts, write.kms_operation(), call.succeeded())
    else {
        return Vec::new();
    };
    // A stream has no races. And a second such operation can succeed, but do something else while
    // the first is in progress.
    let is_watched = suite.watches_key_of(write);
    let has_dependent_request = !write.awaited_by.is_empty()
        || later().any(|it| is_watched || reported_delay(&it.operation).is_some());
    let is_awaited = is_watched || has_dependent_request;
    let mut races_elsewhere = call
        .first_race_of_each_region(suite)
        .filter(|it| it.request.region != write.region.as_str());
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
            let absent = slow("absent", LAG_MS, keys(to), stretch(Phase::Creating));
            let race = races_elsewhere.find(|it| it.request.region == to.as_str());
            is_awaited
                .then_some(creating.rare_if(!has_dependent_request))
                .into_iter()
                .chain(race.map(|it| absent.for_race(it)))
                .collect()
        }
        (Operation::UpdatePrimaryRegion | Operation::RotateKeyOnDemand, _) if !is_awaited => {
            Vec::new()
        }
        (Operation::UpdatePrimaryRegion, Some(to)) => {
            vec![
                slow("", LAG_MS, keys(to), stretch(Phase::Updating))
                    .rare_if(!has_dependent_request),
            ]
        }
        (Operation::RotateKeyOnDemand, _) => {
            let rotation_ms = i64::try_from(ROTATION_TAKES_MS).unwrap_or_default();
            let running = slow(
                "",
                rotation_ms + LAG_MS,
                keys(&facts.primary),
                stretch(Phase::Prepare),
            );
            let replica = facts.others.iter().find(|region| {
                write.awaited_by.contains_key(*region)
                    || is_watched && later().any(|it| it.region == **region)
            });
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
            std::iter::once(running.rare_if(!has_dependent_request))
                .chain(late_replica)
                .collect()
        }
        (Operation::ImportKeyMaterial, _) if facts.primary != write.region => {
            let held = slow("", LAG_MS, keys(&write.region), Effect::HoldMaterial(()));
            let race = races_elsewhere.find(|it| it.request.region == facts.primary.as_str());
            Vec::from_iter(race.map(|it| held.for_race(it)))
        }
        _ => {
            let hold = |(index, race): (usize, KnownRace)| {
                let to = &race.request.region;
                let fault = lasting(LAG_MS, call, TestEffect::Hold(to.clone()));
                Variant {
                    is_secondary: index > 0,
                    ..Variant::new(to, fault).for_race(race)
                }
            };
            // Replicas send no messages to each other.
            let is_receiver = |it: &KnownRace| {
                facts.primary == write.region || it.request.region == facts.primary.as_str()
            };
            races_elsewhere
                .filter(is_receiver)
                .enumerate()
                .map(hold)
                .collect()
        }
    }
}
