//! Turns the races of a write into faults that give their stale answers.

use meridian_chaos::{At, Effect, Part};
use meridian_harness::trace::{Race, TracedRequest};
use meridian_proto::v1::Stale;
use meridian_scenario::test_fault::{Hide, Until};
use meridian_scenario::{TestEffect, TestFault};

use super::lag::{LAG_MS, lasting};
use super::longest_delay::reported_delay;
use super::{Variant, cluster_fault};
use crate::race::KnownRace;
use crate::suite::{Call, Suite, is_write};

/// How many reads miss a change, unless its time passes first.
pub const STALE_READS: usize = 3;

/// The first reads that depend on a write miss it.
pub fn stale_reads(call: &Call<'_>, suite: &Suite) -> Vec<Variant> {
    let write = call.request;
    if write.kms_operation().is_none() {
        return late_principals(call, suite);
    }
    let Some(first) = first_read(call) else {
        return Vec::new();
    };
    let fault = TestFault {
        until: Some(Until {
            requests: STALE_READS,
            region: write.region.to_string(),
        }),
        ..lasting(LAG_MS, call, TestEffect::Hide(Hide::default()))
    };
    // AWS advises polling until such a change is no longer under way, which a stale read also shows.
    let is_gradual = reported_delay(&write.operation).is_some();
    let variant = Variant::new("", fault).rare_if(is_gradual);
    vec![variant.for_race(KnownRace::new(write, first, suite))]
}

fn first_read<'a>(call: &Call<'a>) -> Option<(&'a Race, &'a TracedRequest)> {
    call.races()
        .find(|(_, it)| it.region == call.request.region && !is_write(it))
}

/// One for each region in which a request depends on a write to IAM.
fn late_principals(call: &Call<'_>, suite: &Suite) -> Vec<Variant> {
    let variant = |race: KnownRace| {
        let effect = Effect::Stale(Stale {
            by_ms: LAG_MS.unsigned_abs(),
            part: Part::Principals.into(),
            writes: None,
        });
        let fault = cluster_fault(At::Region(race.request.region.clone()), effect);
        Variant::new(&race.request.region, lasting(LAG_MS, call, fault)).for_race(race)
    };
    call.first_race_of_each_region(suite).map(variant).collect()
}

/// One for every race: a write misses another, or a read misses what an earlier one has seen. The
/// plan leaves out those that another kind tests.
pub(super) fn rare_staleness(call: &Call<'_>, suite: &Suite) -> Vec<Variant> {
    let at_write = call.fault(TestEffect::Hide(Hide::default()));
    let mut counts = std::collections::BTreeMap::new();
    let mut variants = Vec::new();
    for (race, request) in call.races() {
        let count = counts
            .entry((&request.operation, &request.region))
            .or_insert(0);
        let skip = (!variants.is_empty()).then_some(*count);
        *count += 1;
        let race = KnownRace::new(call.request, (race, request), suite);
        let fault = race.single_answer(at_write.clone(), skip);
        variants.push(Variant {
            is_rare: true,
            is_secondary: !is_write(request),
            ..Variant::new(&race.request.to_string(), fault).for_race(race)
        });
    }
    variants.extend(repeated_first_read(call));
    variants
}

/// The first read's own line gets its stale answer only before it has seen the write. A loop can
/// also get it afterwards.
fn repeated_first_read(call: &Call<'_>) -> Option<Variant> {
    let (_, first) = first_read(call)?;
    call.later().find(|it| {
        it.index > first.index && it.call_path == first.call_path && it.is_like(first)
    })?;
    let fault = TestFault {
        until: Some(Until {
            requests: 1,
            region: first.region.to_string(),
        }),
        ..call.fault(TestEffect::Hide(Hide {
            from: Some(first.operation.clone()),
            region: None,
            again: true,
        }))
    };
    Some(Variant::new("again", fault).rare_if(true).secondary())
}
