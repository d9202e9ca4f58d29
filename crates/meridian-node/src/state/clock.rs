//! The clock of a node: the emulated clock, plus what faults do to it, plus the offset from `clock
//! advance`. The offset is part of the replicated region, so it survives a restart.
//!
//! The machine's clock can be wrong. It counts only while it agrees with those of most nodes of the
//! region (`clock_check.rs`); otherwise the time is what the region has last agreed on.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use meridian_api::machine_now_ms;
use meridian_kms::{Region, RegionClock, RegionName, Timestamp};
use meridian_raft::NodeId;

use crate::faults::active_faults::ActiveFaults;
use crate::time::emulated_clock::EmulatedClock;

/// How far the clocks of two machines may be apart.
pub const APART_MAX_MS: i64 = 60_000;

/// One node's clock.
#[derive(Clone)]
pub struct Clock {
    region: RegionName,
    node: NodeId,
    faults: ActiveFaults,
    /// The time at which a fault has stopped the clock, or 0.
    frozen_at_ms: Arc<AtomicI64>,
    of_region: Arc<Mutex<RegionClock>>,
    /// Whether the machine's clock agrees with others; nothing where there are none.
    agreement: Option<Arc<Mutex<Option<Reading>>>>,
}

/// What the machine's clock showed, and when by a clock that nobody sets.
#[derive(Clone, Copy)]
pub struct Reading {
    clock_ms: i64,
    at: Instant,
}

impl Reading {
    /// Reads it now.
    pub fn take() -> Reading {
        Reading {
            // real time: compared with other machines.
            clock_ms: machine_now_ms(),
            // real time: shows that the clock was set.
            at: Instant::now(),
        }
    }
}

impl Clock {
    /// The clock of a node that obeys these faults.
    pub fn new(region: RegionName, node: NodeId, faults: ActiveFaults) -> Clock {
        Clock {
            region,
            node,
            faults,
            frozen_at_ms: Arc::default(),
            of_region: Arc::default(),
            agreement: None,
        }
    }

    /// The same for a node whose machine's clock counts only while others agree with it.
    #[must_use]
    pub fn compared(self) -> Clock {
        let agreement = Some(Arc::default());
        Clock { agreement, ..self }
    }

    /// Most nodes of the region agree with this reading of the machine's clock, or with none. It was
    /// taken before they were asked: the clock may have been set since.
    pub fn note_agreement(&self, agreed: Option<Reading>) {
        if let Some(agreement) = &self.agreement {
            *agreement.lock().unwrap_or_else(PoisonError::into_inner) = agreed;
        }
    }

    /// Whether the machine's clock counts: others agreed with it, and it has not been set since.
    pub fn is_agreed(&self) -> bool {
        let Some(agreement) = &self.agreement else {
            return true;
        };
        let agreement = *agreement.lock().unwrap_or_else(PoisonError::into_inner);
        agreement.is_some_and(|agreed| {
            let passed = i64::try_from(agreed.at.elapsed().as_millis()).unwrap_or(i64::MAX);
            let expected = agreed.clock_ms.saturating_add(passed);
            // real time: as in the reading.
            machine_now_ms().abs_diff(expected) <= APART_MAX_MS.unsigned_abs()
        })
    }

    /// The time in the node's region, as this node believes.
    pub fn now(&self, region: &Region) -> Timestamp {
        if !self.is_agreed() {
            return region.now();
        }
        let own = Timestamp(self.own_ms());
        let mut of_region = self
            .of_region
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        of_region.now(region, own)
    }

    /// The cluster's clock, without this node's faults.
    pub fn emulated(&self) -> &EmulatedClock {
        &self.faults.clock
    }

    fn own_ms(&self) -> i64 {
        let now = self.emulated().now_ms();
        let condition = self.faults.condition(self.region.as_str(), self.node);
        if !condition.clock_frozen {
            if self.frozen_at_ms.load(Ordering::Relaxed) != 0 {
                self.frozen_at_ms.store(0, Ordering::Relaxed);
            }
            return now.saturating_add(condition.clock_skew_ms);
        }
        let frozen = &self.frozen_at_ms;
        let first = frozen.compare_exchange(0, now, Ordering::Relaxed, Ordering::Relaxed);
        let stands_at = first.map_or_else(|already| already, |_| now);
        stands_at.saturating_add(condition.clock_skew_ms)
    }
}

#[cfg(test)]
mod tests {
    use meridian_chaos::{At, Effect, Fault, Faults};
    use meridian_proto::v1::Skew;

    use super::*;

    #[test]
    fn a_clock_is_skewed_or_stands_still_while_its_fault_lasts() {
        let faults = ActiveFaults::default();
        let name: RegionName = "us-east-1".parse().unwrap();
        let clock = Clock::new(name.clone(), 2, faults.clone());
        let region = Region::new(name);
        let add = |id: &str, node: &str, effect| {
            let fault = Fault::new(id, At::Node(node.into()), effect);
            faults.change(|set| set.add(fault));
        };
        let before = clock.now(&region);
        let by_ms = -3_600_000;
        add("other", "us-east-1/1", Effect::SkewClock(Skew { by_ms }));
        assert!(clock.now(&region) >= before);
        add("own", "us-east-1/2", Effect::SkewClock(Skew { by_ms }));
        assert!(clock.now(&region) < before);
        add("ice", "us-east-1/2", Effect::StopClock(()));
        let stopped = clock.now(&region);
        while machine_now_ms() <= stopped.0 - by_ms {
            std::hint::spin_loop();
        }
        assert_eq!(clock.now(&region), stopped);
        faults.change(Faults::clear);
        assert!(clock.now(&region) > before);
    }

    #[test]
    fn a_clock_with_which_nobody_agrees_does_not_count() {
        let name: RegionName = "us-east-1".parse().unwrap();
        let clock = Clock::new(name.clone(), 2, ActiveFaults::default()).compared();
        let region = Region::new(name);
        assert!(!clock.is_agreed());
        assert_eq!(clock.now(&region), region.now());
        clock.note_agreement(Some(Reading::take()));
        assert!(clock.now(&region) > region.now());
        clock.note_agreement(None);
        assert_eq!(clock.now(&region), region.now());
        // The clock was set while others were asked.
        let before = Reading::take();
        clock.note_agreement(Some(Reading {
            clock_ms: before.clock_ms - 2 * APART_MAX_MS,
            ..before
        }));
        assert_eq!(clock.now(&region), region.now());
    }
}
