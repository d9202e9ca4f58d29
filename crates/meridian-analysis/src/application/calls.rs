//! The calls of an application over time: how many were answered, refused or left open in each
//! small part of it. A retry is a call of its own.

use std::collections::BTreeMap;

use meridian_kms::RegionName;
use serde::Serialize;

use crate::application::requests::{End, Requests};

/// Parts of the time, at most.
const BUCKETS_MAX: i64 = 120;

/// The calls from the first one until the application had ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Calls {
    /// When the first bucket begins, in milliseconds since the run began.
    pub from_ms: i64,
    /// When the last one ends, in which the application had ended.
    pub to_ms: i64,
    /// How long one bucket is.
    pub bucket_ms: i64,
    /// One for each operation and region that was called.
    pub lanes: Vec<Lane>,
}

/// The calls of one operation in one region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Lane {
    pub region: String,
    /// AWS's name of the operation.
    pub operation: &'static str,
    /// Those in which a call began, in order.
    pub buckets: Vec<Bucket>,
}

/// The calls that began in one part of the time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Bucket {
    /// When it begins.
    pub at_ms: i64,
    /// Calls that were answered.
    pub answered: usize,
    /// Calls that got an error.
    pub refused: usize,
    /// Calls that got no answer.
    pub unknown: usize,
}

/// Counts the calls of an application.
pub(super) fn calls(regions: &[RegionName], requests: &Requests) -> Calls {
    let attempts = || requests.iter().flat_map(|it| it.attempts());
    let Some(first_ms) = attempts().map(|it| it.began_ms).min() else {
        return Calls::default();
    };
    let last_ms = attempts().map(|it| it.ended_ms).max().unwrap_or(first_ms);
    let to_ms = last_ms.max(first_ms + 1);
    let bucket_ms = bucket_ms(to_ms - first_ms);
    let start = |at_ms: i64| at_ms - at_ms.rem_euclid(bucket_ms);
    let mut lanes: BTreeMap<_, BTreeMap<i64, Bucket>> = BTreeMap::new();
    for request in requests.iter() {
        let lane = (request.target.region, request.target.operation.name());
        let buckets = lanes.entry(lane).or_default();
        for attempt in request.attempts() {
            let at_ms = start(attempt.began_ms);
            let bucket = buckets.entry(at_ms).or_default();
            bucket.at_ms = at_ms;
            match attempt.end {
                End::Answered => bucket.answered += 1,
                End::Refused { .. } => bucket.refused += 1,
                End::Unknown => bucket.unknown += 1,
            }
        }
    }
    // In each region the operation that was called first comes first.
    let mut lanes: Vec<_> = lanes.into_iter().collect();
    lanes.sort_by_key(|((region, _), buckets)| (*region, buckets.keys().next().copied()));
    let lanes = lanes
        .into_iter()
        .map(|((region, operation), buckets)| Lane {
            region: regions[region].to_string(),
            operation,
            buckets: buckets.into_values().collect(),
        });
    Calls {
        from_ms: start(first_ms),
        to_ms: start(to_ms) + bucket_ms,
        bucket_ms,
        lanes: lanes.collect(),
    }
}

/// The shortest round time that divides this one into few enough parts.
fn bucket_ms(length_ms: i64) -> i64 {
    let powers = (0..18).map(|power| 10_i64.pow(power));
    let mut round = powers.flat_map(|power| [power, 2 * power, 5 * power]);
    let enough = round.find(|it| length_ms / it < BUCKETS_MAX);
    enough.unwrap_or(length_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_is_round_and_there_are_not_too_many() {
        assert_eq!([1, 119, 120, 1_500].map(bucket_ms), [1, 1, 2, 20]);
        assert_eq!(bucket_ms(3_600_000), 50_000);
        assert_eq!(bucket_ms(i64::MAX), 100_000_000_000_000_000);
    }
}
