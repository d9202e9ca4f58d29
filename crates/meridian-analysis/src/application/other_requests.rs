//! The requests to STS and IAM, and the messages of streams, that a fault acted on.

use std::collections::BTreeMap;

use meridian_judge::history::HistoryEvent;
use meridian_kms::RegionName;

use crate::application::requests::Outcome;
use crate::application::summary::{CauseSummary, RequestResult};

#[derive(Default)]
pub(super) struct OtherRequests {
    pub(super) all: Vec<OtherRequest>,
    /// Their indexes, by the ID that the SDK gives to a request and its retries.
    invocations: BTreeMap<String, usize>,
}

pub(super) struct OtherRequest {
    at_ms: i64,
    region: usize,
    operation: String,
    /// The first error code.
    code: Option<String>,
    /// One for each attempt.
    pub(super) outcomes: Vec<Outcome>,
}

impl OtherRequests {
    pub(super) fn see(&mut self, event: &HistoryEvent, outcome: Outcome) {
        let HistoryEvent::OtherRequest {
            at_ms,
            region,
            operation,
            invocation,
            code,
            ..
        } = event
        else {
            return;
        };
        if let Some(index) = invocation.as_ref().and_then(|it| self.invocations.get(it)) {
            self.all[*index].outcomes.push(outcome);
        } else if !outcome.faults.is_empty() {
            self.invocations
                .extend(invocation.clone().map(|it| (it, self.all.len())));
            self.all.push(OtherRequest {
                at_ms: *at_ms,
                region: *region,
                operation: operation.clone(),
                code: code.clone(),
                outcomes: vec![outcome],
            });
        }
    }
}

impl OtherRequest {
    /// Nothing if every attempt succeeded.
    pub(super) fn summary(&self, regions: &[RegionName]) -> Option<CauseSummary> {
        let explanations = Outcome::explanations(&self.outcomes);
        let result = match self.outcomes.last()?.explanation {
            Some(_) => RequestResult::Failed,
            None => RequestResult::Retried,
        };
        (!explanations.is_empty()).then(|| CauseSummary {
            region: regions[self.region].to_string(),
            operation: self.operation.clone(),
            error: Some(self.code.as_deref().unwrap_or("no response").to_owned()),
            result,
            requests: 1,
            first_at_ms: self.at_ms,
            explanations,
        })
    }
}
