//! A race of the fault-free run, as the hunt plans and reports it.

use std::fmt;

use meridian_chaos::AuthenticationError;
use meridian_harness::trace::{Race, TracedRequest};
use meridian_scenario::test_fault::{Hide, Until};
use meridian_scenario::{TestEffect, TestFault};
use serde::{Deserialize, Serialize};

use crate::finding::Location;
use crate::suite::Suite;

/// One of the two requests of a race.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RacingRequest {
    pub operation: String,
    pub region: String,
    pub location: Option<Location>,
    #[serde(rename = "internal_call_path")]
    pub(crate) call_path: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KnownRace {
    /// Races with the same ID give the same answer at the same call path, so one fault tests them all.
    #[serde(rename = "internal_id")]
    pub(crate) id: u64,
    pub test: Option<String>,
    pub write: RacingRequest,
    pub request: RacingRequest,
    pub answer: String,
    pub stale_answer: String,
    #[serde(rename = "internal_is_error")]
    pub(crate) is_error: bool,
}

impl RacingRequest {
    pub(crate) fn new(request: &TracedRequest, suite: &Suite) -> RacingRequest {
        RacingRequest {
            operation: request.operation.clone(),
            region: request.region.to_string(),
            location: suite.frame(request).map(Location::from),
            call_path: request.call_path,
        }
    }
}

impl fmt::Display for RacingRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(location) = &self.location {
            write!(f, "{location}: ")?;
        }
        write!(f, "{} in {}", self.operation, self.region)
    }
}

impl KnownRace {
    pub(crate) fn new(
        write: &TracedRequest,
        (race, request): (&Race, &TracedRequest),
        suite: &Suite,
    ) -> KnownRace {
        KnownRace {
            id: race.id,
            test: write.scope.test.clone(),
            write: RacingRequest::new(write, suite),
            request: RacingRequest::new(request, suite),
            answer: race.answer.clone(),
            stale_answer: race.stale_answer.clone(),
            is_error: race.is_error,
        }
    }

    /// No trace has a request that fails in this way under a fault on the whole cluster.
    pub(crate) fn fails_authentication(&self) -> bool {
        AuthenticationError::find(&self.stale_answer).is_some()
    }

    /// Turns a fault at the write into one that gives only this request its stale answer, however late
    /// it comes. `skip` counts the earlier races of the same operation and region.
    pub(crate) fn single_answer(&self, at_write: TestFault, skip: Option<usize>) -> TestFault {
        let region = self.request.region.clone();
        TestFault {
            effect: TestEffect::Hide(Hide {
                from: Some(self.request.operation.clone()),
                region: Some(region.clone()).filter(|it| *it != at_write.region),
                again: false,
            }),
            until: Some(Until {
                requests: 1,
                region,
            }),
            lasting: None,
            skip,
            ..at_write
        }
    }
}
