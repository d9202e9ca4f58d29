//! A fault that starts at one call of one test, and ends with that test at the latest.

use std::borrow::Cow;
use std::collections::BTreeMap;

use meridian_chaos::Part;
use meridian_kms::WATCH_KEY_SET;
use meridian_proto::{proto_json, v1};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::fault_syntax::{ShortAction, ShortFault};
use crate::key_version::VERSION_WITH_SHARED_KEYS;
use crate::scenario::{VERSION_WITH_AUDITS, VERSION_WITH_RACES, VERSION_WITH_TESTS};
use crate::span::Span;

/// A fault that starts at one call of one test. `meridian hunt` writes these for its findings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TestFault {
    /// The ID of the test. Default: the calls that belong to no test.
    pub test: Option<String>,
    /// The phase of the test that makes the call. The fault ends with that phase.
    #[serde(default)]
    pub phase: Phase,
    /// The fixture or hook that makes the call.
    pub fixture: Option<String>,
    /// Counts only the calls made by this function, such as `app/store.py::seal`.
    #[serde(rename = "in")]
    pub function: Option<String>,
    /// The region of the call.
    pub region: String,
    /// The KMS, STS or IAM operation of the call, or WatchKeySet. `stale` and `other_client` need one of KMS.
    pub operation: String,
    /// Which of the matching calls triggers the fault, starting at 1. Retries are not counted.
    #[serde(default = "first")]
    pub call: usize,
    /// The effect of the fault.
    pub effect: TestEffect,
    /// With `hide`, `stale`, `hold` or `fault`: ends the fault after a number of requests.
    pub until: Option<Until>,
    /// With `hide`, `stale`, `hold` or `fault`: ends the fault after this time. With `refuse` (version 4): the
    /// same, but not during the first five attempts. An outage (version 5) then also outlasts retries, up to
    /// 2,000 attempts.
    #[serde(rename = "for")]
    pub lasting: Option<Span>,
    /// With `stale`: this many reads see the change before the first one misses it. Needs version 4.
    /// With `hide`, it counts distinct call paths and errors instead of requests.
    pub skip: Option<usize>,
    /// Fails the run unless the test's body has added this many items on balance, such as
    /// `{grants: 0}`. Needs version 4.
    pub adds: Option<BTreeMap<Item, usize>>,
    /// The same for the items that it has removed.
    pub removes: Option<BTreeMap<Item, usize>>,
}

/// A type of item in the state of KMS.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum Item {
    Grants,
    PolicyStatements,
    KeyMaterials,
    Aliases,
    Replicas,
    DisabledKeys,
    RotationSchedules,
    Tags,
    Descriptions,
    Rotations,
    Keys,
    MaterialsThatExpireEarly,
    EncryptionsUnderOldMaterial,
    StaleCacheHits,
}

impl Item {
    /// Whether no application means to add one.
    pub fn is_harmful(self) -> bool {
        matches!(
            self,
            Item::MaterialsThatExpireEarly
                | Item::EncryptionsUnderOldMaterial
                | Item::StaleCacheHits
        )
    }

    /// Such as `policy statements`.
    pub fn words(self) -> String {
        name_of(self).replace('_', " ")
    }
}

fn name_of(variant: impl Serialize) -> String {
    serde_json::json!(variant)
        .as_str()
        .unwrap_or_default()
        .to_owned()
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

/// The effect of a test fault. Only `fault`, `hold`, `other_client` and `operator` can affect other tests.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum TestEffect {
    /// The first attempts of this request fail.
    Refuse {
        /// An AWS error code, such as ThrottlingException.
        code: String,
        /// The number of attempts that fail, counting the SDK's retries.
        attempts: usize,
    },
    /// This request and the test's later requests to the region fail.
    Outage {
        /// An AWS error code, such as ServiceUnavailable.
        code: String,
        /// Ends the outage when another region has served a request, or three requests have failed.
        #[serde(default)]
        brief: bool,
        /// Ends the outage after this many attempts of one request, or after ten attempts and 10 s.
        /// Needs version 4. Default: 10.
        attempts: Option<usize>,
    },
    /// The first attempt takes effect, but the client gets DependencyTimeoutException.
    Lose,
    /// The response to the first attempt is delayed by this time.
    Delay(Span),
    /// The first attempt gets no response.
    Hang,
    /// The test's reads return this part of the region's state as it was before the call.
    Stale(StalePart),
    /// Injects a fault into the cluster. A fault on `keys` without a `key_id` applies to the key of
    /// the call.
    Fault(ClusterFault),
    /// Another client first calls an operation on the key of the call.
    OtherClient {
        /// An operation that needs only a key, such as RotateKeyOnDemand.
        operation: String,
        /// The region that the other client calls.
        region: String,
    },
    /// An outage in which the region closes each connection. This and the following effects need
    /// version 4.
    Disconnect,
    /// An outage without any response. Where a plugin can, it triggers the client's timeout at once.
    Silence,
    /// Holds the replication messages from the region of the call to this region. It ends before the
    /// test sends a request of its own.
    Hold(String),
    /// This list and later ones from the same code get an empty first page, and then short pages.
    ShortPages,
    /// The test's requests for this operation are throttled above AWS's request quota.
    Quota,
    /// The import token or session that this call gets is about to expire, and its expiration date
    /// says so. It is rejected from the test's next call into the application on.
    Expire,
    /// An operator first changes the key of the call: `rotate_imported`, `leave_pending`, `move_aliases`,
    /// `move_primary`, `add_replica` or `await_expiry`.
    Operator(OperatorAction),
    /// This time passes for the application whenever the test again calls the function that made this
    /// request. A call that then sends no request adds to `stale_cache_hits`. Needs version 5, and Python
    /// or Node.js.
    Idle(Span),
    /// The test's later requests see what this call changes as it was before. Only a request whose answer
    /// depends on the call is affected, and counts for `skip` and `until`. Needs version 6.
    Hide(Hide),
    /// Ends this WatchKeySet stream with UNAVAILABLE. Needs version 6.
    BreakStream {
        /// The number of messages that it delivers first.
        after: u64,
        /// The next stream for the key takes this long to open, so it can miss a state. Default: `0s`.
        reopen_delay: Option<Span>,
    },
    /// Leaves this WatchKeySet stream open and silent. Needs version 6.
    StallStream {
        /// The number of messages that it delivers first.
        after: u64,
    },
}

/// The requests that miss a write.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Hide {
    /// An operation, which may be a write. Default: all reads.
    pub from: Option<String>,
    /// Their region. Default: that of the hidden call.
    pub region: Option<String>,
    /// Affects only a call path that has already seen the write.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub again: bool,
}

impl TestEffect {
    /// Whether the test's requests are answered from an older state.
    pub fn is_stale(&self) -> bool {
        matches!(self, TestEffect::Stale(_) | TestEffect::Hide(_))
    }
}

/// What an operator does to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OperatorAction {
    /// Imports new key material into every region, and rotates to it.
    RotateImported,
    /// Imports new key material into the primary region only.
    LeavePending,
    /// Points the key's aliases to a new key, in every region.
    MoveAliases,
    /// Makes a replica the primary key.
    MovePrimary,
    /// Replicates the key to one more region.
    AddReplica,
    /// Advances the clock until the first of its key materials has expired.
    AwaitExpiry,
}

/// The end of a test fault, counted in the requests that can observe it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Until {
    /// The number of the test's requests that observe the fault.
    pub requests: usize,
    /// Counts only the requests to this region.
    pub region: String,
}

/// A part of a region's state: `WHOLE`, `ALIAS`, `TAG`, `POLICY`, `GRANTS` or `KEY_STATE`. Version 4
/// adds `SHARED_PROPERTIES` and `MATERIALS`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String")]
pub struct StalePart(pub Part);

impl TryFrom<String> for StalePart {
    type Error = String;

    fn try_from(name: String) -> Result<StalePart, String> {
        use Part::{Alias, Grants, KeyState, Policy, Tag, Whole};
        let parts = [
            Whole,
            Alias,
            Tag,
            Policy,
            Grants,
            KeyState,
            Part::SharedProperties,
            Part::Materials,
        ];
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

/// A fault in the short syntax, or in the JSON of `POST /chaos/faults`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "Value", into = "Value")]
pub struct ClusterFault(pub Box<v1::Fault>);

impl TryFrom<Value> for ClusterFault {
    type Error = String;

    fn try_from(json: Value) -> Result<ClusterFault, String> {
        if let Value::String(text) = &json {
            return match ShortFault::parse(text)
                .map_err(|why| format!("not a valid fault: {why}"))?
            {
                ShortFault {
                    action: ShortAction::Fault(fault),
                    at: None,
                    before: None,
                    lasting: None,
                } => Ok(ClusterFault(fault)),
                _ => {
                    Err("write only the effect and the target here, such as `cut eu-west-1`".into())
                }
            };
        }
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
    pub fn is_timed_outage(&self) -> bool {
        self.lasting.is_some()
            && matches!(
                self.effect,
                TestEffect::Outage { .. } | TestEffect::Disconnect | TestEffect::Silence
            )
    }

    /// The first version of scenarios that can have it.
    pub fn version(&self) -> u32 {
        let is_on_stream =
            self.operation == WATCH_KEY_SET && !matches!(self.effect, TestEffect::Fault(_));
        if is_on_stream || matches!(self.effect, TestEffect::Hide(_)) {
            return VERSION_WITH_RACES;
        }
        let mut items = self
            .adds
            .iter()
            .chain(&self.removes)
            .flat_map(BTreeMap::keys);
        if items.any(|it| it.is_harmful())
            || self.is_timed_outage()
            || matches!(self.effect, TestEffect::Idle(_))
        {
            return VERSION_WITH_AUDITS;
        }
        let has_new_effect = match &self.effect {
            TestEffect::Refuse { .. } => self.lasting.is_some(),
            TestEffect::Outage { attempts, .. } => attempts.is_some(),
            TestEffect::Stale(part) => matches!(part.0, Part::SharedProperties | Part::Materials),
            TestEffect::Lose
            | TestEffect::Delay(_)
            | TestEffect::Hang
            | TestEffect::Fault(_)
            | TestEffect::OtherClient { .. } => false,
            _ => true,
        };
        match has_new_effect || self.skip.is_some() || self.adds.is_some() || self.removes.is_some()
        {
            true => VERSION_WITH_SHARED_KEYS,
            false => VERSION_WITH_TESTS,
        }
    }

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
            TestEffect::Lose
            | TestEffect::Hang
            | TestEffect::Disconnect
            | TestEffect::Silence
            | TestEffect::ShortPages
            | TestEffect::Quota
            | TestEffect::Expire => name_of(&self.effect),
            TestEffect::Hide(it) => format!("hide from {}", it.from.as_deref().unwrap_or("reads")),
            TestEffect::BreakStream { after, .. } => format!("break_stream after {after}"),
            TestEffect::StallStream { after } => format!("stall_stream after {after}"),
            TestEffect::Hold(region) => format!("hold {region}"),
            TestEffect::Operator(action) => name_of(action),
            TestEffect::Idle(span) => format!("idle {span}"),
            TestEffect::Delay(span) => format!("delay {span}"),
            TestEffect::Stale(part) => format!("stale {}", part.0.as_str_name()),
            TestEffect::Fault(fault) => meridian_chaos::words(&fault.0),
            TestEffect::OtherClient { operation, region } => format!("{operation} {region}"),
        };
        let test = self.test.as_ref().map(|it| format!(" of {it}"));
        let (call, test) = (self.call_name(), test.unwrap_or_default());
        format!("{effect} at {call}{test}")
    }
}
