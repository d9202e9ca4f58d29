//! The running timers of the emulated clock, which decide how far it may jump.

use std::collections::BTreeMap;
use std::time::Duration;

/// Retries are exact for this long after a deadline, or after the start of a skip.
const EXACT_RETRIES: Duration = Duration::from_secs(120);

/// After that, a retry may be late by this fraction of the time since.
const RETRY_SLACK_DIVISOR: u32 = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimerKind {
    /// A key's deadline, the end of a fault, or a step of a scenario.
    Deadline,
    /// A delayed message or request.
    Delay,
    /// Something that can repeat without end, such as a retry over a cut link or a periodic fault.
    /// A long skip fires these ever more rarely, so that a year does not take millions of steps.
    Retry,
}

/// When a timer is due, and a unique number.
pub(super) type TimerId = (Duration, u64);

#[derive(Default)]
pub(super) struct Timers {
    running: BTreeMap<TimerId, TimerKind>,
    added: u64,
    /// The last jump has woken the timers up to this time.
    woken_until: Duration,
    exact_since: Duration,
}

impl Timers {
    pub fn add(&mut self, due: Duration, kind: TimerKind) -> TimerId {
        self.added += 1;
        self.running.insert((due, self.added), kind);
        (due, self.added)
    }

    pub fn remove(&mut self, id: TimerId) {
        self.running.remove(&id);
    }

    pub fn make_retries_exact(&mut self, now: Duration) {
        self.exact_since = now;
    }

    pub fn jumped_to(&mut self, now: Duration) {
        let is_deadline = |(_, kind)| kind == TimerKind::Deadline;
        if self
            .waiting()
            .take_while(|(due, _)| *due <= now)
            .any(is_deadline)
        {
            self.exact_since = now;
        }
        self.woken_until = now;
    }

    /// The first timer that is no retry.
    pub fn next_event(&self) -> Option<Duration> {
        let event = self.waiting().find(|(_, kind)| *kind != TimerKind::Retry);
        event.map(|(due, _)| due)
    }

    /// The latest time to which the clock may jump.
    pub fn next_stop(&self, now: Duration) -> Option<Duration> {
        let slack = now.saturating_sub(self.exact_since + EXACT_RETRIES) / RETRY_SLACK_DIVISOR;
        let (first, _) = self.waiting().next()?;
        self.next_event()
            .into_iter()
            .chain([first.saturating_add(slack)])
            .min()
    }

    fn waiting(&self) -> impl Iterator<Item = (Duration, TimerKind)> {
        let later = self.running.range((self.woken_until, u64::MAX)..);
        later.map(|((due, _), kind)| (*due, *kind))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn endless_retries_take_few_steps_and_are_exact_again_after_a_deadline() {
        let year = SECOND * 365 * 86_400;
        let (mut timers, mut now, mut stops) = (Timers::default(), Duration::ZERO, Vec::new());
        timers.add(year, TimerKind::Deadline);
        while now < year + SECOND * 2 {
            let retry = timers.add(now + SECOND, TimerKind::Retry);
            now = timers.next_stop(now).unwrap();
            timers.jumped_to(now);
            timers.remove(retry);
            stops.push(now);
        }
        assert_eq!(stops[119], SECOND * 120);
        assert!(stops.ends_with(&[year, year + SECOND, year + SECOND * 2]));
        assert!(stops.len() < 300, "{}", stops.len());
    }
}
