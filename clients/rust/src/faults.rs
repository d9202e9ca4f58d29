//! Faults, each of which lasts until its value is dropped.

use serde_json::{Value, json};

use crate::{Cluster, Error};

/// An active fault. It ends when this is dropped.
#[derive(Debug)]
pub struct Fault<'a> {
    cluster: &'a Cluster,
    id: String,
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
        self.fault(&match region.contains('/') {
            true => json!({"node": region, "crash": {}}),
            false => json!({"region": region, "crash": {}}),
        })
    }

    /// Fails the first requests of an operation with `ThrottlingException`.
    ///
    /// # Errors
    /// The region or operation is unknown.
    pub fn throttle(&self, region: &str, operation: &str, first: u64) -> Result<Fault<'_>, Error> {
        let calls = json!({"region": region, "operation": operation});
        self.fault(&json!({
            "calls": calls, "refuse": {"code": "ThrottlingException"}, "first": first
        }))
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
        let calls = json!({"region": region, "operation": operation});
        self.fault(&json!({"calls": calls, "lose": {}, "first": first}))
    }

    /// Sets the replication lag: `instant`, `aws-typical`, `aws-worst` or `adversarial`.
    ///
    /// # Errors
    /// The profile is unknown.
    pub fn set_profile(&self, name: &str) -> Result<(), Error> {
        let path = format!("/chaos/profile/{name}");
        self.request("PUT", &path, None).map(drop)
    }
}

impl Drop for Fault<'_> {
    fn drop(&mut self) {
        let path = format!("/chaos/faults/{}", self.id);
        // It may have ended by itself.
        let _ = self.cluster.request("DELETE", &path, None);
    }
}
