//! The open streams of a run, and their deadlines.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use meridian_kms::KeyRef;
use meridian_node::EmulatedClock;

/// How much the transit times of two requests may differ.
const JITTER: Duration = Duration::from_millis(250);

const KNOWN_DEADLINES_MAX: usize = 64;

#[derive(Default)]
pub(super) struct Streams {
    /// Only `--skip-waits` moves this clock, so `meridian clock skip` expires no deadline.
    pub deadlines: EmulatedClock,
    /// The time that has passed for programs without a plugin.
    pub skipped_ms: u64,
    /// The cluster and the key of each of their open streams, by its request ID.
    pub without_plugin: BTreeMap<String, (usize, Option<KeyRef>)>,
    known_deadlines: VecDeque<KnownDeadline>,
    pub last_traffic: Option<Instant>,
}

struct KnownDeadline {
    arrived: Instant,
    timeout: Duration,
    /// By [`Streams::deadlines`].
    due: Duration,
}

impl Streams {
    pub fn advance_deadlines(&self, by_ms: u64) {
        self.deadlines
            .jump_to(self.deadlines.skipped_ms().saturating_add_unsigned(by_ms));
    }

    pub fn note_traffic(&mut self) {
        // real time: the program's own.
        self.last_traffic = Some(Instant::now());
    }

    /// Several streams can share one deadline, such as that of a Go context. A program whose clock
    /// does not move subtracts only real time from it, which tells it from a new timeout.
    pub fn due_without_plugin(&mut self, arrived: Instant, timeout: Duration) -> Duration {
        let shared = self.known_deadlines.iter().find(|known| {
            let passed = arrived - known.arrived;
            known.timeout.abs_diff(passed + timeout) < JITTER.min(passed / 2)
        });
        if let Some(known) = shared {
            return known.due;
        }
        let due = self.deadlines.elapsed() + timeout;
        self.known_deadlines.push_front(KnownDeadline {
            arrived,
            timeout,
            due,
        });
        self.known_deadlines.truncate(KNOWN_DEADLINES_MAX);
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shared_deadline_includes_skipped_time_and_a_new_timeout_does_not() {
        let (mut streams, start) = (Streams::default(), Instant::now());
        let (minute, pause) = (Duration::from_secs(60), Duration::from_millis(120));
        let first = streams.due_without_plugin(start, minute);
        streams.advance_deadlines(40_000);
        assert_eq!(
            streams.due_without_plugin(start + pause, minute - pause),
            first
        );
        assert!(
            streams.due_without_plugin(start + pause, minute) >= first + Duration::from_secs(40)
        );
    }
}
