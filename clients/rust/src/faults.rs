//! Faults, each of which lasts until its value is dropped.

use serde_json::{Value, json};

use crate::{Cluster, Error};

/// Something that is wrong until this is dropped.
#[derive(Debug)]
pub struct Fault<'a> {
    cluster: &'a Cluster,
    id: String,
}

impl Cluster {
    /// Any fault, as `POST /chaos/faults` takes it.
    ///
    /// # Errors
    /// The cluster cannot have it.
    pub fn fault(&self, fault: &Value) -> Result<Fault<'_>, Error> {
        let said = self.request("POST", "/chaos/faults", Some(fault))?;
        let id = said["id"].as_str().unwrap_or_default().to_owned();
        Ok(Fault { cluster: self, id })
    }

    /// Nothing passes between two regions. Clients reach both.
    ///
    /// # Errors
    /// There is no such region.
    pub fn cut(&self, one: &str, other: &str) -> Result<Fault<'_>, Error> {
        let link = json!({"from": one, "to": other, "both_directions": true});
        self.fault(&json!({"link": link, "cut": {}}))
    }

    /// A region is down. It starts again from its disks.
    ///
    /// # Errors
    /// There is no such region.
    pub fn crash(&self, region: &str) -> Result<Fault<'_>, Error> {
        self.fault(&json!({"region": region, "crash": {}}))
    }

    /// The first calls of an operation are refused with `ThrottlingException`.
    ///
    /// # Errors
    /// There is no such region or operation.
    pub fn throttle(&self, region: &str, operation: &str, first: u64) -> Result<Fault<'_>, Error> {
        let calls = json!({"region": region, "operation": operation});
        self.fault(&json!({
            "calls": calls, "refuse": {"code": "ThrottlingException"}, "first": first
        }))
    }

    /// The first calls of an operation are carried out, and their answers are lost.
    ///
    /// # Errors
    /// There is no such region or operation.
    pub fn lose_answers(
        &self,
        region: &str,
        operation: &str,
        first: u64,
    ) -> Result<Fault<'_>, Error> {
        let calls = json!({"region": region, "operation": operation});
        self.fault(&json!({"calls": calls, "lose": {}, "first": first}))
    }

    /// How far the regions lag: `instant`, `aws-typical`, `aws-worst` or `adversarial`.
    ///
    /// # Errors
    /// There is no such profile.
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
