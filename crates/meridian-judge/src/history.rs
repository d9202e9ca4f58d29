//! The events of a run, in order. The judge reads nothing else, so a history can be kept and judged
//! again.

use std::sync::Arc;

use meridian_chaos::explain::RequestOutcome;
use meridian_chaos::{At, Effect, Fault};
use meridian_kms::{KeyRef, RegionName};
use serde::{Deserialize, Serialize};

pub use crate::call::{Invoked, Returned};
use crate::key_snapshot::KeySnapshot;
pub use crate::manner::Manner;
use crate::wait::Wait;

/// One thing that was seen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[allow(
    clippy::large_enum_variant,
    reason = "judged by reference and not kept unless somebody wants the history"
)]
pub enum HistoryEvent {
    /// A client calls.
    Invoke(Invoked),
    /// The call has succeeded.
    Ok(Returned),
    /// The call has failed, and had no effect.
    Fail {
        /// Milliseconds since the history began.
        at_ms: i64,
        call: u64,
        /// AWS's code, or the cluster's own.
        code: String,
        /// A fault alone is to blame: the call was refused on purpose, or answered from a view
        /// that a fault keeps old.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        by_fault: bool,
        /// Nothing was wrong inside the region while the call ran.
        sound: bool,
    },
    /// Nobody knows whether the call had an effect.
    Unknown {
        /// Milliseconds since the history began.
        at_ms: i64,
        call: u64,
        /// Nothing was wrong inside the region while the call ran.
        sound: bool,
    },
    /// The faults that acted on a call, and its explanation. It comes before the end of the call.
    Outcome {
        /// Milliseconds since the history began.
        at_ms: i64,
        call: u64,
        outcome: Box<RequestOutcome>,
    },
    /// A request to STS or IAM has ended, or a message of a stream.
    OtherRequest {
        /// Milliseconds since the history began.
        at_ms: i64,
        region: usize,
        operation: String,
        /// The same for each retry of a request.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        invocation: Option<String>,
        /// The error code, if the client got one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        code: Option<String>,
        outcome: Box<RequestOutcome>,
    },
    /// A wait is over. That is known only later than its end.
    Waited {
        /// Milliseconds since the history began.
        at_ms: i64,
        wait: Box<Wait>,
    },
    /// The command or the scenario has ended. What follows is Meridian's own check.
    RunEnded {
        /// Milliseconds since the history began.
        at_ms: i64,
    },
    /// A region has agreed on the change that a call asked for.
    Applied {
        /// Milliseconds since the history began.
        at_ms: i64,
        call: u64,
        /// Whether it had an effect, or found that nothing had to change.
        effect: bool,
    },
    /// A region has agreed on something new about a key.
    Saw {
        /// Milliseconds since the history began.
        at_ms: i64,
        /// The region, by its place in the header.
        region: usize,
        /// The key as it is now.
        key: Arc<KeySnapshot>,
    },
    /// A region has deleted a key for good.
    Gone {
        /// Milliseconds since the history began.
        at_ms: i64,
        region: usize,
        key: KeyRef,
    },
    /// A region has told another a fact.
    Told {
        /// Milliseconds since the history began.
        at_ms: i64,
        /// The telling region.
        from: usize,
        /// The told region.
        to: usize,
        key: KeyRef,
        /// How many sealed materials the fact contains.
        sealed: usize,
        /// Bytes of an imported material are known to be in the fact; a live
        /// cluster knows no such bytes, and counts `sealed` only.
        canary: bool,
    },
    /// All faults have ended, and there was time to agree.
    Healed {
        /// Milliseconds since the history began.
        at_ms: i64,
        /// How many facts each region still has to send.
        due: Vec<usize>,
    },
    /// A node lost what it remembered, and starts again.
    Restarted { region: usize, node: usize },
    /// A region has come back in an earlier state.
    PutBack {
        /// Milliseconds since the history began.
        at_ms: i64,
        region: usize,
    },
    /// A fault begins.
    FaultBegan {
        /// Virtual milliseconds.
        at_ms: i64,
        /// Its ID among the active faults.
        id: String,
        /// Its kind, such as `link cut`.
        kind: String,
        /// Where it is wrong.
        site: FaultSite,
        /// The fault as JSON, to be shown.
        fault: serde_json::Value,
    },
    /// It is wrong no more.
    FaultEnded {
        /// Virtual milliseconds.
        at_ms: i64,
        /// The fault.
        id: String,
        /// How often it had an effect; zero if that is not known.
        struck: u64,
    },
    /// A region was started on first use. It comes last in the list of regions.
    RegionAdded {
        /// Milliseconds since the history began.
        at_ms: i64,
        name: RegionName,
    },
    /// The cluster was reset: its keys, faults and open calls are gone. The regions stay.
    Reset {
        /// Milliseconds since the history began.
        at_ms: i64,
    },
    /// The regions start from a saved state. The next `keys` events are `Saw` events that describe
    /// this state rather than changes.
    Restored {
        /// Milliseconds since the history began.
        at_ms: i64,
        keys: usize,
    },
}

/// Where a fault is. A region is its index in the header.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultSite {
    /// In every region.
    Everywhere,
    /// Inside a region, or at its front door.
    Region(usize),
    /// Between two regions, in one direction or both.
    Link(usize, usize),
    /// Between a region and all others.
    Around(usize),
}

impl FaultSite {
    /// Where a fault is, in a cluster of these regions.
    fn of(fault: &Fault, regions: &[RegionName]) -> FaultSite {
        let place = |name: &str| regions.iter().position(|it| it.as_str() == name);
        if let Some(region) = fault.region() {
            return match (&fault.at, &fault.effect, place(region)) {
                (At::Region(_), Effect::Cut(()), Some(region)) => FaultSite::Around(region),
                (_, _, Some(region)) => FaultSite::Region(region),
                (_, _, None) => FaultSite::Everywhere,
            };
        }
        let ends = fault.link().map(|it| (place(&it.from), place(&it.to)));
        match ends {
            Some((Some(from), Some(to))) => FaultSite::Link(from, to),
            _ => FaultSite::Everywhere,
        }
    }
}

impl HistoryEvent {
    /// A fault with these details begins in a cluster of these regions.
    pub fn fault_began(
        at_ms: i64,
        fault: &Fault,
        details: serde_json::Value,
        regions: &[RegionName],
    ) -> HistoryEvent {
        HistoryEvent::FaultBegan {
            at_ms,
            id: fault.id.clone(),
            kind: fault.kind().name.to_owned(),
            site: FaultSite::of(fault, regions),
            fault: details,
        }
    }

    /// The time in milliseconds since the history began, if the event has one.
    pub fn at_ms(&self) -> Option<i64> {
        match self {
            HistoryEvent::Invoke(call) => Some(call.at_ms),
            HistoryEvent::Ok(returned) => Some(returned.at_ms),
            HistoryEvent::Fail { at_ms, .. }
            | HistoryEvent::Unknown { at_ms, .. }
            | HistoryEvent::Outcome { at_ms, .. }
            | HistoryEvent::OtherRequest { at_ms, .. }
            | HistoryEvent::Applied { at_ms, .. }
            | HistoryEvent::Saw { at_ms, .. }
            | HistoryEvent::Gone { at_ms, .. }
            | HistoryEvent::Told { at_ms, .. }
            | HistoryEvent::Healed { at_ms, .. }
            | HistoryEvent::PutBack { at_ms, .. }
            | HistoryEvent::FaultBegan { at_ms, .. }
            | HistoryEvent::FaultEnded { at_ms, .. }
            | HistoryEvent::RegionAdded { at_ms, .. }
            | HistoryEvent::Waited { at_ms, .. }
            | HistoryEvent::RunEnded { at_ms }
            | HistoryEvent::Reset { at_ms }
            | HistoryEvent::Restored { at_ms, .. } => Some(*at_ms),
            HistoryEvent::Restarted { .. } => None,
        }
    }

    /// Changes the time, if the event has one.
    pub fn set_at_ms(&mut self, now_ms: i64) {
        match self {
            HistoryEvent::Invoke(call) => call.at_ms = now_ms,
            HistoryEvent::Ok(returned) => returned.at_ms = now_ms,
            HistoryEvent::Fail { at_ms, .. }
            | HistoryEvent::Unknown { at_ms, .. }
            | HistoryEvent::Outcome { at_ms, .. }
            | HistoryEvent::OtherRequest { at_ms, .. }
            | HistoryEvent::Applied { at_ms, .. }
            | HistoryEvent::Saw { at_ms, .. }
            | HistoryEvent::Gone { at_ms, .. }
            | HistoryEvent::Told { at_ms, .. }
            | HistoryEvent::Healed { at_ms, .. }
            | HistoryEvent::PutBack { at_ms, .. }
            | HistoryEvent::FaultBegan { at_ms, .. }
            | HistoryEvent::FaultEnded { at_ms, .. }
            | HistoryEvent::RegionAdded { at_ms, .. }
            | HistoryEvent::Waited { at_ms, .. }
            | HistoryEvent::RunEnded { at_ms }
            | HistoryEvent::Reset { at_ms }
            | HistoryEvent::Restored { at_ms, .. } => *at_ms = now_ms,
            HistoryEvent::Restarted { .. } => {}
        }
    }

    /// The regions that it is about.
    pub fn regions(&self) -> impl Iterator<Item = usize> {
        let (one, other) = match self {
            HistoryEvent::Invoke(call) => (Some(call.region), call.to),
            HistoryEvent::Saw { region, .. }
            | HistoryEvent::OtherRequest { region, .. }
            | HistoryEvent::Gone { region, .. }
            | HistoryEvent::Restarted { region, .. }
            | HistoryEvent::PutBack { region, .. } => (Some(*region), None),
            HistoryEvent::Told { from, to, .. } => (Some(*from), Some(*to)),
            HistoryEvent::Healed { due, .. } => (due.len().checked_sub(1), None),
            HistoryEvent::FaultBegan { site, .. } => match site {
                FaultSite::Everywhere => (None, None),
                FaultSite::Region(region) | FaultSite::Around(region) => (Some(*region), None),
                FaultSite::Link(from, to) => (Some(*from), Some(*to)),
            },
            HistoryEvent::Ok(_)
            | HistoryEvent::Fail { .. }
            | HistoryEvent::Unknown { .. }
            | HistoryEvent::Outcome { .. }
            | HistoryEvent::Applied { .. }
            | HistoryEvent::FaultEnded { .. }
            | HistoryEvent::RegionAdded { .. }
            | HistoryEvent::Waited { .. }
            | HistoryEvent::RunEnded { .. }
            | HistoryEvent::Reset { .. }
            | HistoryEvent::Restored { .. } => (None, None),
        };
        one.into_iter().chain(other)
    }

    /// The call that it is about, if it is about one.
    pub fn call(&self) -> Option<u64> {
        match self {
            HistoryEvent::Invoke(invoked) => Some(invoked.call),
            HistoryEvent::Ok(returned) => Some(returned.call),
            HistoryEvent::Fail { call, .. }
            | HistoryEvent::Unknown { call, .. }
            | HistoryEvent::Outcome { call, .. }
            | HistoryEvent::Applied { call, .. } => Some(*call),
            HistoryEvent::Saw { .. }
            | HistoryEvent::OtherRequest { .. }
            | HistoryEvent::Gone { .. }
            | HistoryEvent::Told { .. }
            | HistoryEvent::Healed { .. }
            | HistoryEvent::Restarted { .. }
            | HistoryEvent::PutBack { .. }
            | HistoryEvent::FaultBegan { .. }
            | HistoryEvent::FaultEnded { .. }
            | HistoryEvent::RegionAdded { .. }
            | HistoryEvent::Waited { .. }
            | HistoryEvent::RunEnded { .. }
            | HistoryEvent::Reset { .. }
            | HistoryEvent::Restored { .. } => None,
        }
    }

    /// The oldest version of the history format that has this event.
    pub fn format_version(&self) -> u32 {
        match self {
            HistoryEvent::Waited { .. } | HistoryEvent::RunEnded { .. } => 6,
            HistoryEvent::Saw { key, .. } if key.rotation_ends.or(key.creating_until).is_some() => {
                5
            }
            HistoryEvent::Outcome { .. } | HistoryEvent::OtherRequest { .. } => 4,
            HistoryEvent::RegionAdded { .. }
            | HistoryEvent::Reset { .. }
            | HistoryEvent::Restored { .. } => 3,
            _ => 1,
        }
    }
}
