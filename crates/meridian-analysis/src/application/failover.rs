//! Finds the failed requests that the application sent again to another region.

use std::collections::BTreeMap;

use crate::application::requests::{Requests, Target};

/// How soon after its failure a request must be repeated.
const REPEAT_WITHIN_MS: i64 = 2_000;
/// A region can notice a client's timeout after the next request has arrived.
const OVERLAP_MS: i64 = 200;
/// Failed requests with the same content that wait for a repeat. This keeps the search linear.
const WAITING_MAX: usize = 256;

/// Their number, by the region and the operation that failed. A repeat has the same content. Since
/// an ARN differs between regions, a request with one only needs the same key.
pub(super) fn counts(requests: &Requests) -> BTreeMap<Target, usize> {
    let mut failed: BTreeMap<_, Vec<(Target, i64)>> = BTreeMap::new();
    let mut counts = BTreeMap::new();
    for request in requests.iter() {
        let (target, began_ms) = (request.target, request.first.began_ms);
        let content = match request.body.filter(|_| !request.has_arn) {
            Some(body) => (target.operation, Some(body), None),
            None => (target.operation, None, request.subject.key),
        };
        if let Some(waiting) = failed.get_mut(&content) {
            waiting.retain(|(_, ended_ms)| began_ms - ended_ms <= REPEAT_WITHIN_MS);
            let repeated = waiting.iter().position(|(earlier, ended_ms)| {
                earlier.region != target.region && ended_ms - began_ms <= OVERLAP_MS
            });
            if let Some(index) = repeated {
                *counts.entry(waiting.remove(index).0).or_default() += 1;
            }
        }
        if request.answered_ms().is_none() {
            let ended_ms = request
                .attempts()
                .next_back()
                .map_or(began_ms, |it| it.ended_ms);
            let waiting = failed.entry(content).or_default();
            if waiting.len() == WAITING_MAX {
                waiting.remove(0);
            }
            waiting.push((target, ended_ms));
        }
    }
    counts
}
