//! Records the waits of clients. `polls.rs` and `streams.rs` recognize them, and this module writes
//! each with what blocked its key.

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_analysis::key::wait_cause;
use meridian_chaos::explain::{ClusterFacts, Explanation};
use meridian_chaos::key_names;
use meridian_judge::call::BYSTANDER;
use meridian_judge::history::HistoryEvent;
use meridian_judge::wait::{Wait, WaitCause, WaitEnd};
use meridian_kms::{Caller, Operation};

use crate::faults::active_faults::ActiveFaults;
use crate::recorder::agreed::AgreedRegion;
use crate::recorder::journal::Journal;
use crate::recorder::open_waits::{OpenWait, Poll, Waits};
use crate::recorder::{Recorder, State};

mod polls;
mod streams;

/// Waits that a client may still continue. Beyond this number, the oldest is over.
const CONTINUABLE_MAX: usize = 256;

/// A client that stops sooner after a new answer has not waited for another.
const REACTION_MS: i64 = 1_000;

/// The parts of the recorder's state that waits need.
pub(super) struct WaitLog<'a> {
    waits: &'a mut Waits,
    agreed: &'a [AgreedRegion],
    journal: &'a mut Journal,
}

/// Meridian's own clients explain their waits themselves.
fn is_application(caller: &Caller) -> bool {
    !caller.is_lookup() && caller.invocation.as_deref() != Some(BYSTANDER)
}

impl Recorder {
    /// Records waits from now on. Without an end of the run, the last ones would stay unwritten.
    pub fn begin_run(&self, faults: ActiveFaults) {
        self.state().waits = Some(Waits {
            faults,
            polls: Vec::new(),
            streams: BTreeMap::new(),
            streams_opened: 0,
            ended_streams: Vec::new(),
        });
    }

    pub fn end_run(&self) {
        let mut state = self.state();
        if state.end_waits().is_some() {
            let at_ms = state.journal.now_ms();
            state.journal.write(&HistoryEvent::RunEnded { at_ms });
        }
    }
}

impl State {
    pub(super) fn wait_log(&mut self) -> Option<WaitLog<'_>> {
        Some(WaitLog {
            waits: self.waits.as_mut()?,
            agreed: &self.agreed,
            journal: &mut self.journal,
        })
    }

    /// Writes all waits, and records no more.
    pub(super) fn end_waits(&mut self) -> Option<Waits> {
        let mut log = self.wait_log()?;
        log.end_open_streams();
        log.write_where(|_| true);
        self.waits.take()
    }
}

impl WaitLog<'_> {
    fn begin(&self, wait: Wait) -> OpenWait {
        let now_ms = self.journal.now_ms();
        OpenWait {
            wait: Wait {
                began_ms: now_ms,
                ended_ms: now_ms,
                ..wait
            },
            skipped_at_start: self.waits.faults.clock.jumped(),
            cluster: ClusterFacts::default(),
            explanation: None,
            last_state: None,
        }
    }

    fn cluster(&self) -> ClusterFacts {
        let states = self.agreed.iter().map(|it| Arc::new(it.region().clone()));
        let faults = &self.waits.faults;
        ClusterFacts::at(faults.clock.now_ms(), faults.current(), states.collect())
    }

    /// The client has waited until now.
    fn extend(&self, open: &mut OpenWait) {
        let skipped = self.waits.faults.clock.jumped() - open.skipped_at_start;
        open.wait.skipped_ms = u64::try_from(skipped.as_millis()).unwrap_or(u64::MAX);
        open.wait.ended_ms = self.journal.now_ms();
        open.cluster = self.cluster();
    }

    /// Writes those of the continuable waits that are over.
    fn write_where(&mut self, is_over: impl Fn(&Wait) -> bool) {
        let polls = self.waits.polls.extract_if(.., |it| is_over(&it.open.wait));
        let streams = self
            .waits
            .ended_streams
            .extract_if(.., |it| is_over(&it.wait));
        let waits: Vec<Wait> = polls
            .filter_map(Poll::finish)
            .chain(streams.map(OpenWait::finish))
            .collect();
        self.write(waits);
    }

    fn write(&mut self, waits: impl IntoIterator<Item = Wait>) {
        for wait in waits {
            let (at_ms, wait) = (self.journal.now_ms(), Box::new(wait));
            self.journal.write(&HistoryEvent::Waited { at_ms, wait });
        }
    }
}

impl OpenWait {
    /// The client has waited on in the state of [`OpenWait::cluster`], so its faults count.
    fn add_prolonging_faults(&mut self) {
        let Wait {
            key,
            region,
            faults,
            ..
        } = &mut self.wait;
        for fault in key
            .iter()
            .flat_map(|it| self.cluster.prolonging_wait(it, region))
        {
            if !faults.contains(&fault.id) {
                faults.push(fault.id.clone());
            }
        }
    }

    fn finish(mut self) -> Wait {
        if self.wait.end != WaitEnd::Answered {
            self.add_prolonging_faults();
            self.wait.cause = Some(self.cause());
        }
        let has_alias = self
            .wait
            .key_name
            .as_ref()
            .is_some_and(|it| it.contains("alias/"));
        if let Some(key) = self.wait.key.filter(|_| !has_alias) {
            let alias = self
                .cluster
                .states
                .iter()
                .find_map(|it| key_names(it, &key).into_iter().nth(1));
            self.wait.key_name = alias.or_else(|| Some(key.id.to_string()));
        }
        self.wait
    }

    fn cause(&self) -> WaitCause {
        use Operation::{DescribeKey, GetKeyRotationStatus, ListKeyRotations};
        let Wait {
            key,
            region,
            operation,
            error,
            ..
        } = &self.wait;
        let of_answer = WaitCause {
            state: match error {
                Some(code) => format!("{operation} failed with {code}"),
                None => format!("the answer of {operation} did not change"),
            },
            reasons: Vec::from_iter(self.explanation.as_ref().map(|it| it.text.clone())),
            ..WaitCause::default()
        };
        if self
            .explanation
            .as_ref()
            .is_some_and(Explanation::is_stale_answer)
        {
            return WaitCause {
                is_pending: true,
                ends_by_itself: true,
                ..of_answer
            };
        }
        let is_about_key_state = match (error, &self.explanation) {
            (Some(_), explanation) => explanation.as_ref().is_some_and(|it| it.key.is_some()),
            // A fault has silenced the stream.
            (None, Some(_)) if self.wait.is_stream() => false,
            (None, _) => matches!(
                Operation::from_name(operation),
                None | Some(DescribeKey | GetKeyRotationStatus | ListKeyRotations)
            ),
        };
        key.filter(|_| is_about_key_state)
            .map_or(of_answer, |key| wait_cause(&self.cluster, &key, region))
    }
}
