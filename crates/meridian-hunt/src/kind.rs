//! The kinds of faults, with all that planning and judging know about each.

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::cause::Rule;
use InFixtures::{Always, InApplicationCode, Never};
use OnFailure::{AfterRetry, Is, Outage, Unusable};
use Source::{Documented, Inferred, Reported};

pub(crate) struct Properties {
    name: &'static str,
    /// The name that a release has given it, if that is another. `--only` and the JSON keep it.
    released_name: Option<&'static str>,
    source: Source,
    is_default: bool,
    /// It aims at a dependency that the fault-free run has shown, so it is tried before the kinds
    /// that fit any request.
    pub is_targeted: bool,
    /// One test can get several at once, because a correct application notices none.
    pub combines: bool,
    in_fixtures: InFixtures,
    /// The kinds from whose runs this one is planned.
    pub follows: &'static [Kind],
    pub on_failure: OnFailure,
    /// Correct code has other work to do after it, so a different end state is no damage.
    pub changes_state: bool,
    /// A correct application is slower under it.
    pub takes_time: bool,
}

/// What it means if a test fails under a fault.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnFailure {
    Is(Rule),
    /// The same, unless the client did not even retry.
    AfterRetry(Rule),
    /// The fault outlasts the SDK's retries, so the application's reaction decides.
    Outage,
    /// The key fails with this code in one region, for good.
    Unusable(&'static str),
}

/// Whether a kind is tried in fixtures. Nearly every fixture gives up under a refusal.
enum InFixtures {
    Never,
    InApplicationCode,
    Always,
}

/// Why we believe that AWS has a kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    Documented,
    /// By users of AWS.
    Reported,
    Inferred,
}

impl Source {
    pub fn name(self) -> &'static str {
        match self {
            Source::Documented => "documented",
            Source::Reported => "reported",
            Source::Inferred => "inferred",
        }
    }
}

macro_rules! kinds {
    ($($kind:ident $fields:tt)*) => {
        /// In the order in which they get their turn. Which test gets a fault depends on it.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Kind { $($kind),* }

        impl Kind {
            pub const ALL: [Kind; [$(Kind::$kind),*].len()] = [$(Kind::$kind),*];

            pub(crate) fn properties(self) -> &'static Properties {
                match self { $(Kind::$kind => const { &Properties $fields }),* }
            }
        }
    };
}

kinds! {
    RegionsDown {
        name: "regions-down", released_name: None, source: Reported,
        is_default: true, is_targeted: true, combines: false, in_fixtures: Never, follows: &[],
        on_failure: Outage, changes_state: false, takes_time: true,
    }
    Recovery {
        name: "recovery", released_name: Some("ending-outages"), source: Inferred,
        is_default: true, is_targeted: true, combines: false, in_fixtures: Never,
        follows: &[Kind::RegionsDown],
        on_failure: Outage, changes_state: false, takes_time: true,
    }
    PersistentErrors {
        name: "persistent-errors", released_name: Some("lasting-refusals"), source: Documented,
        is_default: true, is_targeted: false, combines: false, in_fixtures: Never, follows: &[],
        on_failure: Outage, changes_state: false, takes_time: true,
    }
    StaleRead {
        name: "stale-read", released_name: Some("late-reads"), source: Documented,
        is_default: true, is_targeted: true, combines: false, in_fixtures: Always, follows: &[],
        on_failure: Is(Rule::StaleRead), changes_state: false, takes_time: true,
    }
    ReplicationLag {
        name: "replication-lag", released_name: Some("slow-regions"), source: Documented,
        is_default: true, is_targeted: true, combines: false, in_fixtures: Always, follows: &[],
        on_failure: Is(Rule::ReplicationLag), changes_state: false, takes_time: true,
    }
    LostResponse {
        name: "lost-response", released_name: Some("lost-answers"), source: Inferred,
        is_default: true, is_targeted: true, combines: true, in_fixtures: Always, follows: &[],
        on_failure: AfterRetry(Rule::NotIdempotent), changes_state: false, takes_time: false,
    }
    RefusedCalls {
        name: "refused-calls", released_name: None, source: Documented,
        is_default: true, is_targeted: false, combines: true, in_fixtures: Never, follows: &[],
        on_failure: AfterRetry(Rule::ErrorHandling), changes_state: false, takes_time: true,
    }
    SlowCalls {
        name: "slow-calls", released_name: None, source: Inferred,
        is_default: true, is_targeted: false, combines: true, in_fixtures: Never, follows: &[],
        on_failure: Is(Rule::Timeout), changes_state: false, takes_time: true,
    }
    Rotations {
        name: "rotations", released_name: None, source: Documented,
        is_default: true, is_targeted: true, combines: true, in_fixtures: Never, follows: &[],
        on_failure: Is(Rule::Rotation), changes_state: true, takes_time: false,
    }
    ExpiredMaterial {
        name: "expired-material", released_name: None, source: Documented,
        is_default: true, is_targeted: true, combines: false, in_fixtures: Never, follows: &[],
        on_failure: Unusable("KMSInvalidStateException"), changes_state: true, takes_time: true,
    }
    // Each of its faults is judged by its own kind.
    CombinedFaults {
        name: "combined-faults", released_name: Some("second-faults"), source: Inferred,
        is_default: true, is_targeted: false, combines: false, in_fixtures: Never,
        follows: &[Kind::RegionsDown, Kind::PersistentErrors, Kind::LostResponse, Kind::StaleRead],
        on_failure: Is(Rule::Undecided), changes_state: false, takes_time: true,
    }
    // Disabling a key is meant to stop its users.
    DisabledKeys {
        name: "disabled-keys", released_name: None, source: Documented,
        is_default: false, is_targeted: true, combines: false, in_fixtures: Never, follows: &[],
        on_failure: Unusable("DisabledException"), changes_state: true, takes_time: false,
    }
    // A hung call costs the SDK's whole timeout.
    HungCalls {
        name: "hung-calls", released_name: None, source: Reported,
        is_default: false, is_targeted: false, combines: false, in_fixtures: Never, follows: &[],
        on_failure: Is(Rule::Timeout), changes_state: false, takes_time: true,
    }
    ShortPages {
        name: "short-pages", released_name: None, source: Documented,
        is_default: true, is_targeted: true, combines: false, in_fixtures: Never, follows: &[],
        on_failure: Is(Rule::Pagination), changes_state: false, takes_time: false,
    }
    UnreadableKeys {
        name: "unreadable-keys", released_name: None, source: Reported,
        is_default: true, is_targeted: true, combines: false, in_fixtures: Never, follows: &[],
        on_failure: Is(Rule::UnreadableKey), changes_state: true, takes_time: true,
    }
    OperatorChanges {
        name: "operator-changes", released_name: None, source: Documented,
        is_default: true, is_targeted: true, combines: false, in_fixtures: Never, follows: &[],
        on_failure: Is(Rule::OperatorChange), changes_state: true, takes_time: false,
    }
    Deadlines {
        name: "deadlines", released_name: None, source: Documented,
        is_default: true, is_targeted: true, combines: false, in_fixtures: InApplicationCode, follows: &[],
        on_failure: Is(Rule::Expiry), changes_state: true, takes_time: false,
    }
    Quotas {
        name: "quotas", released_name: None, source: Documented,
        is_default: true, is_targeted: true, combines: false, in_fixtures: Never, follows: &[],
        on_failure: Is(Rule::Throttling), changes_state: false, takes_time: true,
    }
    RareStaleness {
        name: "rare-staleness", released_name: None, source: Reported,
        is_default: true, is_targeted: true, combines: false, in_fixtures: InApplicationCode, follows: &[],
        on_failure: Is(Rule::StaleRead), changes_state: false, takes_time: true,
    }
    Caches {
        name: "caches", released_name: None, source: Documented,
        is_default: true, is_targeted: false, combines: true, in_fixtures: Never, follows: &[],
        on_failure: Is(Rule::StaleCache), changes_state: true, takes_time: false,
    }
    // `verdict/streams.rs` chooses the rule.
    Streams {
        name: "streams", released_name: None, source: Inferred,
        is_default: true, is_targeted: true, combines: false, in_fixtures: Never, follows: &[],
        on_failure: Is(Rule::NoReconnect), changes_state: false, takes_time: true,
    }
}

impl Kind {
    pub fn name(self) -> &'static str {
        self.properties().name
    }

    pub fn released_name(self) -> Option<&'static str> {
        self.properties().released_name
    }

    pub fn source(self) -> Source {
        self.properties().source
    }

    pub fn from_name(name: &str) -> Option<Kind> {
        Kind::ALL
            .into_iter()
            .find(|it| it.name() == name || it.released_name() == Some(name))
    }

    pub(crate) fn applies_to_fixtures(self, is_test_code: bool) -> bool {
        match self.properties().in_fixtures {
            Never => false,
            InApplicationCode => !is_test_code,
            Always => true,
        }
    }

    /// The kinds that `--only` selects.
    pub(crate) fn selected(only: &[Kind]) -> Vec<Kind> {
        let is_selected = |kind: &Kind| match only {
            [] => kind.properties().is_default,
            _ if *kind == Kind::RareStaleness && only.contains(&Kind::StaleRead) => true,
            _ => only
                .iter()
                .any(|it| it == kind || it.properties().follows.contains(kind)),
        };
        Kind::ALL.into_iter().filter(is_selected).collect()
    }
}

impl Serialize for Kind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.released_name().unwrap_or(self.name()))
    }
}

impl<'de> Deserialize<'de> for Kind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Kind, D::Error> {
        Kind::from_name(&String::deserialize(deserializer)?)
            .ok_or_else(|| D::Error::custom("unknown kind"))
    }
}
