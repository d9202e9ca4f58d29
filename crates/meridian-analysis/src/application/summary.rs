//! Groups requests by their cause, once for all outputs.

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_chaos::explain::Explanation;
use serde::Serialize;

/// What came of a request that failed at first, or returned old data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum RequestResult {
    Failed,
    /// It succeeded, with old data.
    OldData,
    /// The same request succeeded there later, or the application created the alias that was missing.
    Resolved,
    /// It failed, and the command succeeded.
    Handled,
    /// A retry by the SDK succeeded.
    Retried,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct CauseSummary {
    pub region: String,
    pub operation: String,
    /// What the client got, such as `no response, then AlreadyExistsException`.
    pub error: Option<String>,
    pub result: RequestResult,
    pub requests: usize,
    /// When the first of them began, in milliseconds since the run began.
    pub first_at_ms: i64,
    /// Those of one of the requests. More than one if its attempts failed for different reasons.
    pub explanations: Vec<Arc<Explanation>>,
}

impl CauseSummary {
    /// Such as `DescribeKey in eu-west-1: NotFoundException, 2 times (handled)`.
    pub fn title(&self) -> String {
        let error = self.error.as_deref().unwrap_or("returned old data");
        let times = match self.requests {
            1 => String::new(),
            more => format!(", {more} times"),
        };
        let note = match self.result {
            RequestResult::Failed | RequestResult::OldData => "",
            RequestResult::Resolved => " (resolved later)",
            RequestResult::Handled => " (handled)",
            RequestResult::Retried => " (succeeded on retry)",
        };
        format!(
            "{} in {}: {error}{times}{note}",
            self.operation, self.region
        )
    }

    /// A line for each cause.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        self.explanations.iter().map(|it| it.full_text())
    }
}

/// By the result, and then the region, the operation, the error and the texts.
#[derive(Default)]
pub(super) struct Summaries(BTreeMap<(RequestResult, Vec<String>), CauseSummary>);

impl Summaries {
    pub(super) fn add(&mut self, new: CauseSummary) {
        let names = [&new.region, &new.operation].into_iter().chain(&new.error);
        let texts = names.cloned().chain(new.lines()).collect();
        let known = self.0.entry((new.result, texts)).and_modify(|it| {
            it.requests += new.requests;
            it.first_at_ms = it.first_at_ms.min(new.first_at_ms);
        });
        known.or_insert(new);
    }

    pub(super) fn finish(self) -> Vec<CauseSummary> {
        let mut all: Vec<CauseSummary> = self.0.into_values().collect();
        all.sort_by_key(|it| (it.result, it.first_at_ms));
        all
    }
}
