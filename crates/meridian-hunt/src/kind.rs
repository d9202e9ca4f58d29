//! The kinds of faults, by the names that `--only` takes.

use serde::{Serialize, Serializer};

/// In the order in which they get their turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Kind {
    RegionsDown,
    EndingOutages,
    LastingRefusals,
    LateReads,
    SlowRegions,
    LostAnswers,
    RefusedCalls,
    SlowCalls,
    Rotations,
    ExpiredMaterial,
    SecondFaults,
    DisabledKeys,
    HungCalls,
    ShortPages,
    UnreadableKeys,
    OperatorChanges,
    Deadlines,
    Quotas,
    RareStaleness,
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

impl Kind {
    pub const ALL: [Kind; 19] = [
        Kind::RegionsDown,
        Kind::EndingOutages,
        Kind::LastingRefusals,
        Kind::LateReads,
        Kind::SlowRegions,
        Kind::LostAnswers,
        Kind::RefusedCalls,
        Kind::SlowCalls,
        Kind::Rotations,
        Kind::ExpiredMaterial,
        Kind::SecondFaults,
        Kind::DisabledKeys,
        Kind::HungCalls,
        Kind::ShortPages,
        Kind::UnreadableKeys,
        Kind::OperatorChanges,
        Kind::Deadlines,
        Kind::Quotas,
        Kind::RareStaleness,
    ];

    pub fn name(self) -> &'static str {
        match self {
            Kind::RegionsDown => "regions-down",
            Kind::EndingOutages => "recovery",
            Kind::LastingRefusals => "persistent-errors",
            Kind::LateReads => "stale-read",
            Kind::SlowRegions => "replication-lag",
            Kind::LostAnswers => "lost-response",
            Kind::RefusedCalls => "refused-calls",
            Kind::SlowCalls => "slow-calls",
            Kind::Rotations => "rotations",
            Kind::ExpiredMaterial => "expired-material",
            Kind::SecondFaults => "combined-faults",
            Kind::DisabledKeys => "disabled-keys",
            Kind::HungCalls => "hung-calls",
            Kind::ShortPages => "short-pages",
            Kind::UnreadableKeys => "unreadable-keys",
            Kind::OperatorChanges => "operator-changes",
            Kind::Deadlines => "deadlines",
            Kind::Quotas => "quotas",
            Kind::RareStaleness => "rare-staleness",
        }
    }

    /// The name that a release has given it, if that is another. `--only` and the JSON keep it.
    pub fn released_name(self) -> Option<&'static str> {
        Some(match self {
            Kind::EndingOutages => "ending-outages",
            Kind::LastingRefusals => "lasting-refusals",
            Kind::LateReads => "late-reads",
            Kind::SlowRegions => "slow-regions",
            Kind::LostAnswers => "lost-answers",
            Kind::SecondFaults => "second-faults",
            _ => return None,
        })
    }

    pub fn source(self) -> Source {
        match self {
            Kind::LastingRefusals
            | Kind::LateReads
            | Kind::SlowRegions
            | Kind::RefusedCalls
            | Kind::Rotations
            | Kind::ExpiredMaterial
            | Kind::DisabledKeys
            | Kind::OperatorChanges
            | Kind::Deadlines
            | Kind::Quotas
            | Kind::ShortPages => Source::Documented,
            Kind::RegionsDown | Kind::HungCalls | Kind::UnreadableKeys | Kind::RareStaleness => {
                Source::Reported
            }
            Kind::EndingOutages | Kind::LostAnswers | Kind::SlowCalls | Kind::SecondFaults => {
                Source::Inferred
            }
        }
    }

    pub fn from_name(name: &str) -> Option<Kind> {
        Kind::ALL
            .into_iter()
            .find(|it| it.name() == name || it.released_name() == Some(name))
    }

    /// Disabling a key is meant to stop its users, and a hung call costs the SDK's whole timeout.
    pub(crate) fn is_default(self) -> bool {
        !matches!(self, Kind::DisabledKeys | Kind::HungCalls)
    }

    /// The kinds from whose runs this one is planned.
    pub(crate) fn follows(self) -> &'static [Kind] {
        match self {
            Kind::EndingOutages => &[Kind::RegionsDown],
            Kind::SecondFaults => &[
                Kind::RegionsDown,
                Kind::LastingRefusals,
                Kind::LostAnswers,
                Kind::LateReads,
            ],
            _ => &[],
        }
    }

    /// Whether one test can get several at once, because a correct application notices none.
    pub(crate) fn combines(self) -> bool {
        matches!(
            self,
            Kind::LostAnswers | Kind::RefusedCalls | Kind::SlowCalls | Kind::Rotations
        )
    }

    /// Whether it is tried in fixtures, where a failure is only a warning. Nearly every fixture gives
    /// up under the others.
    pub(crate) fn applies_to_fixtures(self, is_test_code: bool) -> bool {
        match self {
            Kind::LateReads | Kind::SlowRegions | Kind::LostAnswers => true,
            Kind::Deadlines | Kind::RareStaleness => !is_test_code,
            _ => false,
        }
    }

    /// The kinds that `--only` selects.
    pub(crate) fn selected(only: &[Kind]) -> Vec<Kind> {
        let is_selected = |kind: &Kind| match only {
            [] => kind.is_default(),
            _ if *kind == Kind::RareStaleness && only.contains(&Kind::LateReads) => true,
            _ => only
                .iter()
                .any(|it| it == kind || it.follows().contains(kind)),
        };
        Kind::ALL.into_iter().filter(is_selected).collect()
    }
}

impl Serialize for Kind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.released_name().unwrap_or(self.name()))
    }
}
