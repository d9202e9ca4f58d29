//! Faults, each of which lasts until its value is dropped.

use std::time::Duration;

use meridian_escape::url;
use serde_json::{Value, json};

use crate::{Cluster, Error};

/// An active fault. It ends when this is dropped.
#[derive(Debug)]
pub struct Fault<'a> {
    cluster: &'a Cluster,
    id: String,
}

/// Selects the KMS requests that a fault affects.
#[derive(Clone, Debug)]
#[must_use]
pub struct Calls(Value);

impl Calls {
    /// All requests to a region.
    pub fn in_region(region: &str) -> Calls {
        Calls(json!({"calls": {"region": region}}))
    }

    /// Only the requests of one operation, such as `Encrypt`.
    pub fn operation(mut self, name: &str) -> Calls {
        self.0["calls"]["operation"] = name.into();
        self
    }

    /// Only the first N requests.
    pub fn first(mut self, count: u64) -> Calls {
        self.0["first"] = count.into();
        self
    }

    fn fault(&self, effect: &str, parameters: Value) -> Value {
        let mut fault = self.0.clone();
        fault[effect] = parameters;
        fault
    }
}

/// The field of a fault that takes this name.
fn region_or_node(name: &str) -> &'static str {
    if name.contains('/') { "node" } else { "region" }
}

impl Cluster {
    /// Injects any fault, in the JSON format of `POST /chaos/faults`.
    ///
    /// # Errors
    /// The fault is invalid for this cluster.
    pub fn fault(&self, fault: &Value) -> Result<Fault<'_>, Error> {
        let said = self.request("POST", "/chaos/faults", Some(fault))?;
        let id = said["id"].as_str().unwrap_or_default().to_owned();
        Ok(Fault { cluster: self, id })
    }

    /// Partitions the network between two regions or nodes. Clients can still reach both.
    ///
    /// # Errors
    /// The region is unknown.
    pub fn cut(&self, one: &str, other: &str) -> Result<Fault<'_>, Error> {
        let link = json!({"from": one, "to": other, "both_directions": true});
        self.fault(&json!({"link": link, "cut": {}}))
    }

    /// Crashes a region, or the node `REGION/ID` or `REGION/leader`. It restarts from its disks
    /// when the fault ends.
    ///
    /// # Errors
    /// The region or node is unknown.
    pub fn crash(&self, region: &str) -> Result<Fault<'_>, Error> {
        self.fault(&json!({region_or_node(region): region, "crash": {}}))
    }

    /// Fails the first requests of an operation with `ThrottlingException`.
    ///
    /// # Errors
    /// The region or operation is unknown.
    pub fn throttle(&self, region: &str, operation: &str, first: u64) -> Result<Fault<'_>, Error> {
        let calls = Calls::in_region(region).operation(operation).first(first);
        self.refuse(&calls, "ThrottlingException")
    }

    /// Drops the responses to the first requests of an operation. The requests take effect.
    ///
    /// # Errors
    /// The region or operation is unknown.
    pub fn lose_answers(
        &self,
        region: &str,
        operation: &str,
        first: u64,
    ) -> Result<Fault<'_>, Error> {
        self.lose_responses(&Calls::in_region(region).operation(operation).first(first))
    }

    /// Drops responses. The requests still take effect.
    ///
    /// # Errors
    /// The region or operation is unknown.
    pub fn lose_responses(&self, calls: &Calls) -> Result<Fault<'_>, Error> {
        self.fault(&calls.fault("lose", json!({})))
    }

    /// Fails requests with an AWS error code, such as `ThrottlingException`.
    ///
    /// # Errors
    /// The region, operation or code is unknown.
    pub fn refuse(&self, calls: &Calls, code: &str) -> Result<Fault<'_>, Error> {
        self.fault(&calls.fault("refuse", json!({"code": code})))
    }

    /// Makes reads in a region or at a node lag, but never to before the fault started.
    ///
    /// # Errors
    /// The region or node is unknown.
    pub fn stale(&self, region: &str, by: Duration) -> Result<Fault<'_>, Error> {
        let by_ms = u64::try_from(by.as_millis()).unwrap_or(u64::MAX);
        self.fault(&json!({region_or_node(region): region, "stale": {"by_ms": by_ms}}))
    }

    /// Ends all faults.
    ///
    /// # Errors
    /// The request fails.
    pub fn heal(&self) -> Result<(), Error> {
        self.request("DELETE", "/chaos/faults", None).map(drop)
    }

    /// Sets the replication lag: `instant`, `aws-typical`, `aws-worst`, `adversarial` or `always-stale`.
    ///
    /// # Errors
    /// The profile is unknown.
    pub fn set_profile(&self, name: &str) -> Result<(), Error> {
        let path = format!("/chaos/profile/{}", url(name));
        self.request("PUT", &path, None).map(drop)
    }
}

impl Fault<'_> {
    /// Its ID in `GET /chaos/faults`.
    pub fn id(&self) -> &str {
        &self.id
    }
}

impl Drop for Fault<'_> {
    fn drop(&mut self) {
        let path = format!("/chaos/faults/{}", url(&self.id));
        // It may have ended by itself.
        let _ = self.cluster.request("DELETE", &path, None);
    }
}
