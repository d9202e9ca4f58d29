//! What was recorded about a service. Times are milliseconds since the timeline began.

use std::collections::BTreeMap;

use meridian_kms::{KeyRef, Operation};
use meridian_proto::v1::KeySetState;
use serde::Serialize;

/// A key in each of its regions, or why a region did not show it.
pub type KeyStates = BTreeMap<String, Result<KeySetState, String>>;

#[derive(Default)]
pub struct Observations {
    /// In the order in which they began.
    pub probes: Vec<ProbeSample>,
    pub probe_timeout_ms: i64,
    pub requests: Vec<ServiceRequest>,
    pub faults: Vec<FaultSpan>,
    /// The keys that the service has used, after the last fault.
    pub keys: BTreeMap<KeyRef, KeyStates>,
    pub end_ms: i64,
}

pub struct ProbeSample {
    /// The index among the service's probes.
    pub probe: usize,
    pub began_ms: i64,
    pub ended_ms: i64,
    pub error: Option<String>,
}

/// One attempt of a KMS request.
pub struct ServiceRequest {
    pub began_ms: i64,
    pub ended_ms: i64,
    pub region: String,
    pub operation: Operation,
    pub key: Option<KeyRef>,
    /// The alias, ID or ARN in a failed request.
    pub key_name: Option<String>,
    /// The code and the reason.
    pub error: Option<(String, String)>,
}

#[derive(Clone, Debug, Serialize)]
pub struct FaultSpan {
    pub step: String,
    /// The fault in words; for an outage, what a client sees.
    pub fault: String,
    /// Set if the fault is an outage of this region.
    pub region: Option<String>,
    pub injected_ms: i64,
    /// From when it was certainly active.
    pub from_ms: i64,
    pub to_ms: i64,
}

impl ServiceRequest {
    /// Whether it is a cryptographic operation that succeeded. A health check serves no user.
    pub fn has_served(&self) -> bool {
        self.error.is_none() && self.operation.is_use()
    }

    pub fn has_encrypted(&self) -> bool {
        self.error.is_none()
            && matches!(
                self.operation,
                Operation::Encrypt
                    | Operation::ReEncrypt
                    | Operation::GenerateDataKey
                    | Operation::GenerateDataKeyWithoutPlaintext
                    | Operation::GenerateDataKeyPair
                    | Operation::GenerateDataKeyPairWithoutPlaintext
            )
    }

    /// Nothing if it succeeded.
    pub fn failure(&self) -> Option<String> {
        let (code, reason) = self.error.as_ref()?;
        let key = self
            .key_name
            .as_ref()
            .map(|it| format!(" with {it}"))
            .unwrap_or_default();
        Some(format!(
            "{}{key} in {} failed with {code}: {reason}",
            self.operation.name(),
            self.region
        ))
    }
}

impl FaultSpan {
    pub(super) fn contains(&self, ms: i64) -> bool {
        (self.from_ms..self.to_ms).contains(&ms)
    }
}

impl Observations {
    pub(super) fn is_down(&self, region: &str, ms: i64) -> bool {
        let mut outages = self
            .faults
            .iter()
            .filter(|it| it.region.as_deref() == Some(region));
        outages.any(|it| (it.injected_ms..it.to_ms).contains(&ms))
    }

    /// Whether a key was used while no probe ran. After a failed probe, that can be a late retry.
    pub(super) fn has_background_requests(&self) -> bool {
        const TOLERANCE_MS: i64 = 20;
        let mut times: Vec<i64> = self
            .requests
            .iter()
            .filter(|it| it.has_served())
            .map(|it| it.began_ms)
            .collect();
        times.sort_unstable();
        let mut idle_since_ms = 0;
        self.probes
            .iter()
            .take_while(|it| it.error.is_none())
            .any(|probe| {
                let next =
                    times.get(times.partition_point(|it| *it <= idle_since_ms + TOLERANCE_MS));
                idle_since_ms = idle_since_ms.max(probe.ended_ms);
                next.is_some_and(|it| *it < probe.began_ms - TOLERANCE_MS)
            })
    }
}
