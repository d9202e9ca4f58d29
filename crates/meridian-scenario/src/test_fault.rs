//! A fault that starts at one call of one test, and ends with that test at the latest.

use std::borrow::Cow;

use meridian_chaos::Part;
use meridian_proto::{proto_json, v1};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::span::Span;

/// A fault at one call of one test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestFault {
    /// The ID of the test. If it is left out, the calls that belong to no test.
    pub test: Option<String>,
    /// The phase of the test that makes the call. The fault ends with it.
    #[serde(default)]
    pub phase: Phase,
    /// The fixture or hook that makes the call.
    pub fixture: Option<String>,
    /// Counts only the calls that this function makes: `app/store.py::seal`.
    #[serde(rename = "in")]
    pub function: Option<String>,
    /// The region that is called.
    pub region: String,
    /// An operation of KMS, STS or IAM.
    pub operation: String,
    /// Which of the matching calls, counted from 1. Retries are not counted.
    #[serde(default = "first")]
    pub call: usize,
    /// What happens.
    pub effect: TestEffect,
    /// With `stale` and `fault`: ends after so many requests.
    pub until: Option<Until>,
    /// With `stale` and `fault`: ends after this time.
    #[serde(rename = "for")]
    pub lasting: Option<Span>,
}

fn first() -> usize {
    1
}

/// A phase of a test.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// Fixtures and hooks before the test.
    Setup,
    /// The test itself.
    #[default]
    Body,
    /// Fixtures and hooks after the test.
    Teardown,
}

/// What happens at the call. Only `fault` and `other_client` can affect other tests.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum TestEffect {
    /// The first attempts of this request are refused.
    Refuse {
        /// An AWS error code, such as ThrottlingException.
        code: String,
        /// How many attempts, with the SDK's retries.
        attempts: usize,
    },
    /// The region refuses this request and the later ones of the test.
    Outage {
        /// An AWS error code, such as ServiceUnavailable.
        code: String,
        /// The outage ends once another region has served a request, or three have failed.
        #[serde(default)]
        brief: bool,
    },
    /// The first attempt is carried out, and the client gets DependencyTimeoutException.
    Lose,
    /// The response to the first attempt is late by this time.
    Delay(Span),
    /// The first attempt gets no response.
    Hang,
    /// The test's reads see this part of the region as it was before the call: WHOLE, ALIAS, TAG,
    /// POLICY, GRANTS or KEY_STATE.
    Stale(StalePart),
    /// A fault of the cluster. One on `keys` without a `key_id` is on the key of the call.
    Fault(ClusterFault),
    /// Another client first calls an operation on the key of the call.
    OtherClient {
        /// An operation that needs only a key, such as RotateKeyOnDemand.
        operation: String,
        /// Where it is called.
        region: String,
    },
}

/// The end of a fault, counted in the requests that can notice it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Until {
    /// How many requests of the test notice the fault.
    pub requests: usize,
    /// Only the requests to this region are counted.
    pub region: String,
}

/// A part of a region that a write changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String")]
pub struct StalePart(pub Part);

impl TryFrom<String> for StalePart {
    type Error = String;

    fn try_from(name: String) -> Result<StalePart, String> {
        use Part::{Alias, Grants, KeyState, Policy, Tag, Whole};
        let parts = [Whole, Alias, Tag, Policy, Grants, KeyState];
        let found = parts.into_iter().find(|it| it.as_str_name() == name);
        let names = parts.map(|it| it.as_str_name()).join(", ");
        let found = found.map(StalePart);
        found.ok_or_else(|| format!("{name:?} is not one of {names}"))
    }
}

impl From<StalePart> for String {
    fn from(part: StalePart) -> String {
        part.0.as_str_name().to_owned()
    }
}

/// A fault in the JSON of `POST /chaos/faults`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "Value", into = "Value")]
pub struct ClusterFault(pub Box<v1::Fault>);

impl TryFrom<Value> for ClusterFault {
    type Error = String;

    fn try_from(json: Value) -> Result<ClusterFault, String> {
        let fault = proto_json::from_json("Fault", &json.to_string());
        let fault = fault.map_err(|why| format!("not a valid fault: {why}"))?;
        Ok(ClusterFault(Box::new(fault)))
    }
}

impl From<ClusterFault> for Value {
    fn from(fault: ClusterFault) -> Value {
        proto_json::to_json("Fault", &*fault.0)
    }
}

impl JsonSchema for ClusterFault {
    fn schema_name() -> Cow<'static, str> {
        "ClusterFault".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        crate::fault_schema::fault(generator)
    }
}

impl TestFault {
    /// The call, such as `Encrypt #2 in us-east-1`.
    pub fn call_name(&self) -> String {
        match self.call {
            1 => format!("{} in {}", self.operation, self.region),
            number => format!("{} #{number} in {}", self.operation, self.region),
        }
    }

    /// The effect and the call, such as `lose at CreateKey in us-east-1 of test_a.py::test_b`.
    pub fn words(&self) -> String {
        let effect = match &self.effect {
            TestEffect::Refuse { code, .. } => format!("refuse {code}"),
            TestEffect::Outage { code, .. } => format!("outage {code}"),
            TestEffect::Lose => "lose".to_owned(),
            TestEffect::Delay(span) => format!("delay {span}"),
            TestEffect::Hang => "hang".to_owned(),
            TestEffect::Stale(part) => format!("stale {}", part.0.as_str_name()),
            TestEffect::Fault(fault) => meridian_chaos::words(&fault.0),
            TestEffect::OtherClient { operation, region } => format!("{operation} {region}"),
        };
        let test = self.test.as_ref().map(|it| format!(" of {it}"));
        let (call, test) = (self.call_name(), test.unwrap_or_default());
        format!("{effect} at {call}{test}")
    }
}
