//! A scenario: what a file says, part by part.

use meridian_chaos::Profile;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::limit::Limit;
use crate::numbers::Numbers;
use crate::span::Span;
use crate::step::{Step, Trigger};
use crate::test_fault::TestFault;

/// The version of a file that names no tests.
pub const VERSION: u32 = 1;

/// The version that adds `tests` and `test_faults`. No file has the number 2: it stands for the
/// faults of 909de28, whose files say 1.
pub const VERSION_WITH_TESTS: u32 = 3;

/// A timed story about a cluster.
#[derive(Clone, Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// The version of this format: 1, or 3 with `tests` or `test_faults`.
    pub version: u32,
    /// A short name in small letters and hyphens.
    pub name: String,
    /// What it is about, in a sentence.
    #[serde(default)]
    pub about: String,
    /// Every choice of a simulated run follows from this number.
    #[serde(default)]
    pub seed: u64,
    /// The cluster.
    #[serde(default)]
    pub topology: Topology,
    /// Lags that hold from the beginning of the timeline.
    #[serde(default)]
    pub profile: Lags,
    /// Keys that are there before the timeline begins.
    #[serde(default)]
    pub keys: Vec<KeyToBegin>,
    /// What happens, and when.
    #[serde(default)]
    pub timeline: Vec<Step>,
    /// The time between two steps, where the second does not say when it happens.
    #[serde(default)]
    pub pace: Span,
    /// Clients that work on keys of their own meanwhile.
    #[serde(default)]
    pub workload: Option<Workload>,
    /// The command of your application. It starts with the timeline, and the scenario is over once
    /// both are. It needs a real cluster.
    #[serde(default)]
    pub run: Vec<String>,
    /// The IDs of the only tests that the command runs; all of its tests when left out.
    #[serde(default)]
    pub tests: Vec<String>,
    /// Faults that start at a call of a test, and end with that test.
    #[serde(default)]
    pub test_faults: Vec<TestFault>,
    /// What the application may lose: `Decrypt answered 99.9%`, `recovers within 5s`.
    #[serde(default)]
    pub limits: Vec<Limit>,
    /// The promises that are judged, by name; all when left out.
    #[serde(default)]
    pub invariants: Vec<String>,
    /// What the judge is expected to say.
    #[serde(default)]
    pub expect: ExpectedVerdict,
    /// When the timeline is over at the latest, counted from its beginning.
    #[serde(default = "ten_minutes")]
    pub time_limit: Span,
    /// In place of topology, keys, timeline and workload: a run of `meridian
    /// simulate`, drawn from its seed.
    #[serde(default)]
    pub drawn: Option<Drawn>,
}

impl Scenario {
    /// Does it say something that only a real application can do?
    pub fn needs_application(&self) -> bool {
        let waits = |step: &Step| matches!(step.trigger, Trigger::Before(_));
        let has_command = !self.run.is_empty() || self.names_tests();
        has_command || !self.limits.is_empty() || self.timeline.iter().any(waits)
    }

    /// Does it need to know which test makes each call?
    pub fn names_tests(&self) -> bool {
        !self.tests.is_empty() || !self.test_faults.is_empty()
    }
}

fn ten_minutes() -> Span {
    Span::of_ms(600_000)
}

/// The cluster of a scenario.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Topology {
    /// Names of regions.
    pub regions: Vec<String>,
    /// Nodes of each region; their IDs count from 1.
    pub nodes_per_region: u64,
}

impl Default for Topology {
    fn default() -> Topology {
        let regions = ["us-east-1", "eu-west-1", "ap-southeast-2"];
        Topology {
            regions: regions.map(str::to_owned).to_vec(),
            nodes_per_region: 3,
        }
    }
}

/// A profile of `meridian chaos profile`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Lags {
    /// As fast as the links are.
    #[default]
    Instant,
    /// What a user of AWS meets on most days.
    AwsTypical,
    /// Minutes.
    AwsWorst,
    /// Worse than AWS: lossy links, refused calls, lost answers.
    Adversarial,
}

impl From<Lags> for Profile {
    fn from(lags: Lags) -> Profile {
        match lags {
            Lags::Instant => Profile::Instant,
            Lags::AwsTypical => Profile::AwsTypical,
            Lags::AwsWorst => Profile::AwsWorst,
            Lags::Adversarial => Profile::Adversarial,
        }
    }
}

impl From<Profile> for Lags {
    fn from(profile: Profile) -> Lags {
        match profile {
            Profile::Instant => Lags::Instant,
            Profile::AwsTypical => Lags::AwsTypical,
            Profile::AwsWorst => Lags::AwsWorst,
            Profile::Adversarial => Lags::Adversarial,
        }
    }
}

/// Where a key's material comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    /// Imported by its owner: AWS's `EXTERNAL`.
    External,
    /// Generated by the service: AWS's `AWS_KMS`.
    Generated,
}

/// A key that is there when the timeline begins: created, replicated, and with
/// its materials imported in every region and rotated to, one after the other.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyToBegin {
    /// What the timeline calls it.
    pub name: String,
    /// Where its material comes from.
    pub origin: Origin,
    /// The region of the primary, or of the only key.
    pub region: String,
    /// Regions of its replicas.
    #[serde(default)]
    pub replicas: Vec<String>,
    /// Its aliases in every region, with `alias/`.
    #[serde(default)]
    pub aliases: Vec<String>,
    /// Whether it can have replicas.
    #[serde(default = "yes")]
    pub multi_region: bool,
    /// AWS's `KeySpec`; a symmetric encryption key when left out.
    #[serde(default)]
    pub spec: Option<String>,
    /// AWS's `KeyUsage`, which goes with `spec`.
    #[serde(default)]
    pub usage: Option<String>,
    /// Imported materials by number, the oldest first: equal numbers are equal
    /// bytes. Only for the origin `external`.
    #[serde(default)]
    pub materials: Vec<u64>,
}

pub(crate) fn yes() -> bool {
    true
}

/// Clients in the background.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Workload {
    /// Operations of all clients together.
    pub operations: u32,
    /// How many clients.
    #[serde(default = "four")]
    pub clients: u32,
    /// What they mostly do.
    #[serde(default)]
    pub mix: Mix,
}

fn four() -> u32 {
    4
}

/// What the clients of a workload mostly do; every mix has a little of all.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Mix {
    /// Import and rotate.
    #[default]
    Rotation,
    /// Let replicas come and go.
    Replicas,
    /// Move primaries.
    Primaries,
    /// One region's own calls: enable, disable, describe, encrypt.
    Regional,
}

/// What the judge is expected to say.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ExpectedVerdict {
    /// Every promise was kept.
    #[default]
    Pass,
    /// This promise was broken.
    Violation(String),
}

/// A run of `meridian simulate`, whole or without some of its parts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Drawn {
    /// The seed.
    pub seed: u64,
    /// Operations of its clients.
    pub operations: usize,
    /// Faults of its timeline that are left out, by number: `0-4,7`.
    #[serde(default)]
    pub skip_faults: Numbers,
    /// Operations that are left out, by number.
    #[serde(default)]
    pub skip_operations: Numbers,
}
