//! A scenario: what a file says, part by part.

use meridian_chaos::Profile;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::key::InitialKey;
use crate::limit::Limit;
use crate::numbers::Numbers;
use crate::service::Service;
use crate::span::Span;
use crate::step::{Step, Trigger};
use crate::test_fault::TestFault;

/// The version of a file that names no tests.
pub const VERSION: u32 = 1;

/// The version that adds `tests` and `test_faults`. No file has the number 2: it stands for the
/// faults of 909de28, whose files say 1.
pub const VERSION_WITH_TESTS: u32 = 3;

/// The version that adds the checks of what a rotation leaves behind, and the steps that empty a service's caches.
pub(crate) const VERSION_WITH_AUDITS: u32 = 5;

/// The version that adds the test fault `hide`.
pub(crate) const VERSION_WITH_RACES: u32 = 6;

/// A scenario: a timeline of KMS calls, faults and checks that runs against a cluster.
#[derive(Clone, Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Scenario {
    /// The format version: 1, 3, 4, 5 or 6. Each adds to the one before.
    pub version: u32,
    /// The name shown in reports: lowercase letters, digits and hyphens.
    pub name: String,
    /// A one-sentence description.
    #[serde(default)]
    pub about: String,
    /// The random seed for delays and faults. A simulated run with the same seed repeats exactly.
    #[serde(default)]
    pub seed: u64,
    /// The regions and nodes of the cluster. Default: three regions of three nodes.
    #[serde(default)]
    pub topology: Topology,
    /// The profile that is active when the timeline starts.
    #[serde(default)]
    #[schemars(extend("default" = "instant"))]
    pub profile: Lags,
    /// Keys that are created before the timeline starts.
    #[serde(default)]
    pub keys: Vec<InitialKey>,
    /// The steps.
    #[serde(default)]
    pub timeline: Vec<Step>,
    /// The pause before each step that has no trigger.
    #[serde(default)]
    pub pace: Span,
    /// Background clients that use keys of their own while the timeline runs.
    #[serde(default)]
    pub workload: Option<Workload>,
    /// Your application's command and its arguments. It starts with the timeline, and the scenario
    /// ends when both have finished. It finds the cluster in its environment, and the ID of a key
    /// such as `orders` in `MERIDIAN_KEY_ORDERS`.
    #[serde(default)]
    pub run: Vec<String>,
    /// Instead of `run`: an application that does not exit, such as a server. Needs version 4.
    #[serde(default)]
    pub service: Option<Service>,
    /// The IDs of the tests to run. Default: all tests of the command.
    #[serde(default)]
    pub tests: Vec<String>,
    /// Faults that start at one call of one test and end with that test.
    #[serde(default)]
    pub test_faults: Vec<TestFault>,
    /// Objectives that your application must meet, such as `Decrypt succeeded 99.9%`.
    #[serde(default)]
    pub limits: Vec<Limit>,
    /// The names of the guarantees to check. Default: all.
    #[serde(default)]
    pub invariants: Vec<String>,
    /// The expected result of checking the guarantees.
    #[serde(default)]
    #[schemars(extend("default" = "pass"))]
    pub expect: ExpectedVerdict,
    /// The longest time that the timeline may take. Steps that have not finished by then fail.
    #[serde(default = "ten_minutes")]
    pub time_limit: Span,
    /// Repeats a run of `meridian simulate` instead of running `topology`, `keys`, `timeline` and
    /// `workload`. `meridian simulate --shrink` writes it.
    #[serde(default)]
    pub drawn: Option<Drawn>,
}

impl Scenario {
    /// Does it say something that only a real application can do?
    pub fn needs_application(&self) -> bool {
        let waits = |step: &Step| matches!(step.trigger, Trigger::Before(_));
        let has_command = !self.run.is_empty() || self.service.is_some() || self.names_tests();
        has_command || !self.limits.is_empty() || self.timeline.iter().any(waits)
    }

    /// Does it need to know which test makes each call?
    pub fn names_tests(&self) -> bool {
        !self.tests.is_empty() || !self.test_faults.is_empty()
    }

    /// Whether it has the limit that is checked on the effects of the application's writes.
    pub fn audits_expiry(&self) -> bool {
        self.limits
            .iter()
            .any(|it| it.what == crate::LimitKind::NoEarlyExpiry)
    }
}

fn ten_minutes() -> Span {
    Span::of_ms(600_000)
}

/// The regions and nodes of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Topology {
    /// The region names.
    pub regions: Vec<String>,
    /// The number of nodes in each region: 1, 3 or 5. Node IDs start at 1.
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

/// A set of delays and faults, as in `meridian chaos profile`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Lags {
    /// No added delays.
    #[default]
    Instant,
    /// The delays that AWS users see on most days.
    AwsTypical,
    /// Delays of minutes.
    AwsWorst,
    /// Worse than AWS: lossy links, failed requests and lost responses.
    Adversarial,
    /// Every request, also a write, sees each change two seconds late.
    AlwaysStale,
}

impl From<Lags> for Profile {
    fn from(lags: Lags) -> Profile {
        match lags {
            Lags::Instant => Profile::Instant,
            Lags::AwsTypical => Profile::AwsTypical,
            Lags::AwsWorst => Profile::AwsWorst,
            Lags::Adversarial => Profile::Adversarial,
            Lags::AlwaysStale => Profile::AlwaysStale,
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
            Profile::AlwaysStale => Lags::AlwaysStale,
        }
    }
}

pub(crate) fn yes() -> bool {
    true
}

/// Background clients that make random calls on keys of their own.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Workload {
    /// The total number of operations of all clients.
    pub operations: u32,
    /// The number of concurrent clients.
    #[serde(default = "four")]
    pub clients: u32,
    /// The operations that the clients make most often.
    #[serde(default)]
    #[schemars(extend("default" = "rotation"))]
    pub mix: Mix,
}

fn four() -> u32 {
    4
}

/// The operations that a workload makes most often. Every mix includes some of each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Mix {
    /// Import key material and rotate.
    #[default]
    Rotation,
    /// Create and delete replica keys.
    Replicas,
    /// Change the primary region.
    Primaries,
    /// Operations within one region: enable, disable, describe and encrypt.
    Regional,
}

/// The expected result of checking the guarantees.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ExpectedVerdict {
    /// No guarantee is violated.
    #[default]
    Pass,
    /// The guarantee with this name is violated.
    Violation(String),
}

/// A run of `meridian simulate`, optionally without some of its faults and operations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Drawn {
    /// The random seed of the run.
    pub seed: u64,
    /// The number of client operations.
    pub operations: usize,
    /// The numbers of the faults to skip. Default: none.
    #[serde(default)]
    pub skip_faults: Numbers,
    /// The numbers of the operations to skip. Default: none.
    #[serde(default)]
    pub skip_operations: Numbers,
}
