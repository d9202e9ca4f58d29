//! The explanation of a request, as histories store it and outputs display it.

use meridian_kms::{KeyRef, Reason, ReasonKind, shortened};
use serde::{Deserialize, Serialize};

use crate::{Fault, Profile, words};

/// A text names no more faults than this.
const NAMED_MAX: usize = 3;
/// An error message can repeat a whole policy.
const REASON_BYTES_MAX: usize = 2048;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestOutcome {
    /// The IDs of the faults that acted on the request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<String>,
    /// Present if it failed or returned old data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explanation: Option<Explanation>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Explanation {
    pub cause: Cause,
    pub certainty: Certainty,
    /// The category in the request log.
    pub kind: ReasonKind,
    /// What happened, with the faults that caused it.
    pub text: String,
    /// What the application can do about it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advice: Option<String>,
    /// The IDs of the faults that caused it.
    #[serde(default)]
    pub faults: Vec<String>,
    /// The key whose state or absence is the cause.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<KeyRef>,
    /// The alias that was not found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alias: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Certainty {
    Certain,
    Possible,
}

/// `docs/reference/results.md` describes each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    InjectedFault,
    RegionUnavailable,
    OtherRegionUnreachable,
    Cancelled,
    StaleRead,
    ChangeNotReplicated,
    KeyNotReplicated,
    MaterialNotReplicated,
    ImportNotReplicated,
    ReplicaCreating,
    PrimaryChanging,
    RotationPending,
    ImportMissing,
    MaterialMissing,
    KeyNotFound,
    AliasNotFound,
    KeyDisabled,
    KeyPendingDeletion,
    /// Also a cause that a newer release has added.
    #[serde(other)]
    Rejected,
}

impl RequestOutcome {
    pub fn is_empty(&self) -> bool {
        self.faults.is_empty() && self.explanation.is_none()
    }
}

impl Explanation {
    /// The text, then the advice.
    pub fn full_text(&self) -> String {
        match &self.advice {
            Some(advice) => format!("{} {advice}", self.text),
            None => self.text.clone(),
        }
    }

    /// Whether the true state would certainly have given another answer.
    pub fn is_stale_answer(&self) -> bool {
        self.cause == Cause::StaleRead && self.certainty == Certainty::Certain
    }

    pub(super) fn new(cause: Cause, kind: ReasonKind, text: impl Into<String>) -> Explanation {
        Explanation {
            cause,
            certainty: Certainty::Certain,
            kind,
            text: shortened(text.into(), REASON_BYTES_MAX),
            advice: None,
            faults: Vec::new(),
            key: None,
            alias: None,
        }
    }

    pub(super) fn of_reason(cause: Cause, reason: &Reason) -> Explanation {
        Explanation::new(cause, reason.kind, &reason.text)
    }

    pub(super) fn injected(faults: &[&Fault]) -> Explanation {
        let text = format!("An injected fault caused it: {}.", names(faults));
        Explanation {
            faults: ids(faults),
            ..Explanation::new(Cause::InjectedFault, ReasonKind::Fault, text)
        }
    }

    pub(super) fn possible(mut self) -> Explanation {
        self.certainty = Certainty::Possible;
        self
    }

    pub(super) fn advise(mut self, advice: impl Into<String>) -> Explanation {
        self.advice = Some(advice.into());
        self
    }

    pub(super) fn caused_by(mut self, faults: &[&Fault]) -> Explanation {
        if faults.is_empty() {
            return self;
        }
        let start = match self.certainty {
            Certainty::Certain => "Caused",
            Certainty::Possible => "Possibly caused",
        };
        let source = match faults.iter().all(|it| Profile::of_fault(&it.id).is_some()) {
            true => "the",
            false => "an injected fault:",
        };
        self.text = format!("{} {start} by {source} {}.", self.text, names(faults));
        self.faults = ids(faults);
        if self.kind == ReasonKind::Unavailable {
            self.kind = ReasonKind::Fault;
        }
        self
    }

    /// For faults that hold up replication. Whether one inside a region does depends on who leads.
    pub(super) fn delayed_by(self, faults: &[&Fault]) -> Explanation {
        match faults.iter().any(|it| it.is_on_single_nodes()) {
            true => self.possible().caused_by(faults),
            false => self.caused_by(faults),
        }
    }

    pub(super) fn is_certain_fault(&self) -> bool {
        self.certainty == Certainty::Certain && !self.faults.is_empty()
    }
}

fn ids(faults: &[&Fault]) -> Vec<String> {
    faults.iter().map(|it| it.id.clone()).collect()
}

/// A profile stands for all its faults.
pub fn names(faults: &[&Fault]) -> String {
    let single = faults
        .iter()
        .filter(|it| Profile::of_fault(&it.id).is_none());
    let named = single.clone().take(NAMED_MAX);
    let mut names: Vec<String> = named.map(|it| words(&it.to_proto(0))).collect();
    names.sort_unstable();
    names.dedup();
    if let more @ 1.. = single.skip(NAMED_MAX).count() {
        names.push(format!("{more} more"));
    }
    let profile = faults.iter().find_map(|it| Profile::of_fault(&it.id));
    names.extend(profile.map(|it| format!("profile {}", it.name())));
    names.join("; ")
}
