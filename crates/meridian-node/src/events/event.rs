//! One event as `GET /events` sends it.

use std::sync::Arc;

use meridian_judge::history::HistoryEvent;
use meridian_kms::{KeyRef, RegionName};
use serde::Serialize;

/// Something that has happened.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub enum Event {
    /// As a history has it: what became of a key, or a fault.
    Recorded(Arc<HistoryEvent>),
    /// How a key is where the events begin. It became so at some time before.
    Earlier {
        #[serde(flatten)]
        event: Arc<HistoryEvent>,
        earlier: bool,
    },
    Live(LiveEvent),
    /// Any of these, from another process.
    Elsewhere(serde_json::Value),
}

/// What only a running cluster tells.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum LiveEvent {
    /// Forget what you know: everything that is kept follows.
    Begin {
        /// When the events began, in milliseconds since the Unix epoch. All other times count from
        /// then.
        began_ms: i64,
        /// From when on everything is kept.
        at_ms: i64,
        /// The other events name them by their place in this list.
        regions: Vec<RegionName>,
        /// How many keys of the regions are not told, because there are too many.
        keys_left_out: usize,
    },
    /// Everything that was kept has been sent. What follows is new.
    Now {
        at_ms: i64,
        /// The emulated date, in milliseconds since the Unix epoch. It does not follow from `at_ms`,
        /// because a reset sets only the date back.
        date_ms: i64,
        /// How far that is ahead of the machine's date.
        skipped_ms: i64,
    },
    /// There is one more region, at the end of the list.
    RegionAdded { at_ms: i64, name: RegionName },
    /// No node of a region answers this process, so nothing is told of its keys; or one does again.
    Contact {
        at_ms: i64,
        region: usize,
        answers: bool,
    },
    /// After a gap in the events of a region: every other key is gone from it.
    HasOnly {
        at_ms: i64,
        region: usize,
        keys: Vec<String>,
    },
    /// Calls that have ended, in sums.
    Calls {
        /// When the time ended that they ended in.
        at_ms: i64,
        /// How long it was.
        lasted_ms: i64,
        sums: Vec<CallSum>,
    },
    /// A call was refused. Of many in a short time, only some are told.
    Refused {
        at_ms: i64,
        region: usize,
        operation: &'static str,
        #[serde(skip_serializing_if = "Option::is_none")]
        key_id: Option<String>,
        code: &'static str,
        message: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        reason: Option<meridian_kms::Reason>,
        #[serde(skip_serializing_if = "Option::is_none")]
        explanation: Option<Box<meridian_chaos::explain::Explanation>>,
    },
}

/// Calls that ended in the same way.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct CallSum {
    pub region: usize,
    /// AWS's name of the operation.
    pub operation: &'static str,
    /// `ok`, the code of an error, or `Cancelled` where the client left before the answer.
    pub outcome: &'static str,
    pub count: u64,
}

impl Event {
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("an event is JSON")
    }

    pub fn earlier(event: HistoryEvent) -> Event {
        Event::Earlier {
            event: Arc::new(event),
            earlier: true,
        }
    }

    /// When a key or a fault changed, if it says that.
    pub fn changed_at_ms(&self) -> Option<i64> {
        match self {
            Event::Recorded(event) | Event::Earlier { event, .. } => event.at_ms(),
            Event::Elsewhere(event) => event["at_ms"].as_i64(),
            Event::Live(_) => None,
        }
    }

    /// The key, if it says what became of one in this process.
    pub fn key(&self) -> Option<KeyRef> {
        let (Event::Recorded(event) | Event::Earlier { event, .. }) = self else {
            return None;
        };
        match &**event {
            HistoryEvent::Saw { key, .. } => Some(key.key),
            HistoryEvent::Gone { key, .. } => Some(*key),
            _ => None,
        }
    }

    /// Whether it says what became of clients' calls.
    pub fn is_about_calls(&self) -> bool {
        let Event::Live(event) = self else {
            return false;
        };
        matches!(event, LiveEvent::Calls { .. } | LiveEvent::Refused { .. })
    }
}

impl From<HistoryEvent> for Event {
    fn from(event: HistoryEvent) -> Event {
        Event::Recorded(Arc::new(event))
    }
}

impl From<LiveEvent> for Event {
    fn from(event: LiveEvent) -> Event {
        Event::Live(event)
    }
}
