//! The active faults of a process, and waiting until they end.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use meridian_chaos::{
    CallEffects, Condition, FactSummary, Fault, FaultError, Faults, IncomingCall, LinkEffects,
    Odds, Queue, Staleness, StreamProgress,
};
use meridian_compat::fault::old_label;
use meridian_proto::node::v1::SetFaultsRequest;
use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _};
use tokio::sync::watch;

use crate::faults::lasting_effects::LastingEffects;
use crate::time::emulated_clock::EmulatedClock;
use crate::time::timers::TimerKind;

/// The faults that a node obeys.
#[derive(Clone)]
pub struct ActiveFaults {
    faults: watch::Sender<Faults>,
    /// Orders the sets of different processes. Accessed only under the lock of `faults`.
    version: Arc<AtomicI64>,
    tally: Arc<Mutex<EffectCounts>>,
    pub lasting: Arc<LastingEffects>,
    pub clock: EmulatedClock,
}

/// What is counted while faults are active.
#[derive(Default)]
struct EffectCounts {
    /// How many calls each fault has seen, by its ID.
    turns: BTreeMap<String, u64>,
    /// How often each kind has had an effect.
    struck: BTreeMap<&'static str, u64>,
    /// The same before the last reset.
    struck_before_reset: BTreeMap<&'static str, u64>,
    /// As `struck`, by the labels that an earlier release had.
    struck_by_old_label: BTreeMap<String, u64>,
    /// How often each fault has had an effect, by its ID, since the last call of `take_strikes`.
    strikes: BTreeMap<String, u64>,
    /// The messages that wait for bandwidth.
    queue: Queue,
    /// What chance decides follows from its seed, if there is one.
    chance: Option<StdRng>,
}

impl EffectCounts {
    fn count(&mut self, fault: &Fault) {
        *self.struck.entry(fault.kind().name).or_default() += 1;
        let is_periodic = fault.when.period_ms.is_some();
        if let Some(label) = old_label(fault.kind(), &fault.effect, is_periodic) {
            *self.struck_by_old_label.entry(label).or_default() += 1;
        }
    }
}

/// Chance of a live cluster.
struct LiveOdds<'a>(MutexGuard<'a, EffectCounts>);

impl Odds for LiveOdds<'_> {
    fn below(&mut self, limit: u64) -> u64 {
        let range = 0..limit.max(1);
        match &mut self.0.chance {
            Some(chance) => chance.random_range(range),
            None => rand::random_range(range),
        }
    }

    fn turn(&mut self, fault: &str) -> u64 {
        let turns = self.0.turns.entry(fault.to_owned()).or_default();
        *turns += 1;
        *turns
    }

    fn queue(&mut self, way: &str, takes_ms: u64, now_ms: i64) -> u64 {
        self.0.queue.wait_ms(way, takes_ms, now_ms)
    }

    fn struck(&mut self, fault: &Fault) {
        self.0.count(fault);
        *self.0.strikes.entry(fault.id.clone()).or_default() += 1;
    }
}

impl Default for ActiveFaults {
    fn default() -> Self {
        ActiveFaults::new(EmulatedClock::default())
    }
}

impl ActiveFaults {
    pub fn new(clock: EmulatedClock) -> ActiveFaults {
        ActiveFaults {
            faults: watch::Sender::new(Faults::default()),
            version: Arc::default(),
            tally: Arc::default(),
            lasting: Arc::default(),
            clock,
        }
    }

    fn ask<T>(&self, calm: T, ask: impl FnOnce(&Faults, i64, &mut dyn Odds) -> T) -> T {
        let faults = self.faults.borrow();
        if faults.is_empty() {
            return calm;
        }
        let tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        ask(&faults, self.clock.now_ms(), &mut LiveOdds(tally))
    }

    /// What happens to a message of this size that is sent now.
    pub fn link_effects(&self, way: (&str, &str), bytes: u64) -> LinkEffects {
        self.ask(LinkEffects::NONE, |faults, now, odds| {
            faults.link_effects(way, bytes, now, odds)
        })
    }

    /// Whether a fault holds back this fact.
    pub fn withholds(&self, way: (&str, &str), fact: &FactSummary) -> bool {
        self.ask(false, |faults, now, odds| {
            faults.withholds(way, fact, now, odds)
        })
    }

    /// The IDs of the faults that hold back facts.
    pub fn withholding(&self) -> Vec<String> {
        self.ask(Vec::new(), |faults, now, _| faults.withholding(now))
    }

    /// The age in milliseconds at which a fault lets import tokens expire.
    pub fn tokens_expire_after_ms(&self, region: &str) -> Option<u64> {
        self.ask(None, |faults, now, odds| {
            faults.tokens_expire_after_ms(region, now, odds)
        })
    }

    /// How long a new replica in a region stays Creating, in milliseconds.
    pub fn creating_ms(&self, region: &str) -> Option<u64> {
        self.ask(None, |faults, now, odds| {
            faults.creating_ms(region, now, odds)
        })
    }

    /// How much longer a rotation on demand takes in a region, in milliseconds.
    pub fn rotations_slower_by_ms(&self, region: &str) -> u64 {
        self.ask(0, |faults, now, odds| {
            faults.rotations_slower_by_ms(region, now, odds)
        })
    }

    /// Waits until a node does not stand still.
    pub async fn resumed(&self, region: &str, node: u64) {
        if !self.is_calm() {
            self.until(|set, now| !set.condition(region, node, now).paused)
                .await;
        }
    }

    /// Is this direction cut now?
    pub fn cuts(&self, from: &str, to: &str) -> bool {
        self.ask(false, |faults, now, _| faults.cuts(from, to, now))
    }

    /// The condition that a node is in now.
    pub fn condition(&self, region: &str, node: u64) -> Condition {
        self.ask(Condition::default(), |faults, now, _| {
            faults.condition(region, node, now)
        })
    }

    /// Has all that chance decides follow from this number.
    pub fn set_seed(&self, seed: u64) {
        let mut tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        tally.chance = Some(StdRng::seed_from_u64(seed));
    }

    /// Whether there is no fault at all.
    pub fn is_calm(&self) -> bool {
        self.faults.borrow().is_empty()
    }

    /// What the active faults, and those for this one call, do to it.
    pub fn call_effects(&self, call: &IncomingCall<'_>, scoped: &[Arc<Fault>]) -> CallEffects {
        let faults = self.faults.borrow();
        let tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        faults.call_effects(call, scoped, self.clock.now_ms(), &mut LiveOdds(tally))
    }

    /// How faults end a stream now, if they do.
    pub fn stream_effects(
        &self,
        call: &IncomingCall<'_>,
        stream: &mut StreamProgress,
        has_message: bool,
    ) -> Option<CallEffects> {
        let faults = self.faults.borrow();
        let tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        faults.stream_effects(
            call,
            stream,
            has_message,
            self.clock.now_ms(),
            &mut LiveOdds(tally),
        )
    }

    /// How old the view is that answers a read at a node now.
    pub fn staleness(&self, region: &str, node: u64, is_write: bool) -> Staleness {
        self.ask(Staleness::default(), |faults, now, odds| {
            faults.staleness(region, node, is_write, now, odds)
        })
    }

    /// How long the region of a node takes to hear what IAM has changed, in milliseconds.
    pub fn principals_lag_ms(&self, region: &str, node: u64) -> Option<u64> {
        self.ask(None, |faults, now, _| {
            faults.principals_lag_ms(region, node, now)
        })
    }

    /// Counts an effect of a fault that does not act on single messages, requests or reads.
    pub fn happened(&self, fault: &Fault) {
        let mut tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        tally.count(fault);
    }

    /// Takes over the set of another process, unless this one has seen a later change.
    ///
    /// # Errors
    /// One of the faults is invalid.
    pub fn replace_if_newer(&self, set: SetFaultsRequest) -> Result<(), FaultError> {
        self.clock.jump_to(set.skipped_ms);
        let sent_ms = self.clock.now_ms() - (self.clock.skipped_ms() - set.skipped_ms);
        let (version, faults) = (set.version, &Faults::from_proto(set.faults, sent_ms)?);
        let is_newer = self.faults.send_if_modified(|active| {
            let is_newer = self.version.fetch_max(version, Relaxed) < version;
            if is_newer {
                active.clone_from(faults);
            }
            is_newer
        });
        if is_newer {
            self.forget_all_but(faults);
        }
        Ok(())
    }

    /// The set with its version, for another process.
    pub fn versioned(&self) -> SetFaultsRequest {
        let faults = self.faults.borrow();
        SetFaultsRequest {
            version: self.version.load(Relaxed),
            skipped_ms: self.clock.skipped_ms(),
            faults: faults.to_proto(self.clock.now_ms()),
        }
    }

    fn forget_all_but(&self, faults: &Faults) {
        let mut tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        let still = |id: &str| faults.get(id).is_some();
        tally.turns.retain(|id, _| still(id));
        let fault = |way: &str| way.split(' ').next().is_some_and(&still);
        tally.queue.retain(fault);
    }

    /// Changes the faults in one step.
    pub fn change<T>(&self, change: impl FnOnce(&mut Faults) -> T) -> T {
        let (mut changed, mut faults) = (None, Faults::default());
        self.faults.send_modify(|active| {
            changed = Some(change(active));
            faults = active.clone();
            // The time makes it newer than a change that this process has missed.
            let version = self.clock.now_ms().max(self.version.load(Relaxed) + 1);
            self.version.store(version, Relaxed);
        });
        self.forget_all_but(&faults);
        changed.expect("send_modify calls its closure")
    }

    /// The set.
    pub fn current(&self) -> Faults {
        self.faults.borrow().clone()
    }

    /// Starts the counts of [`fired`](Self::fired) and of single faults at zero again.
    pub fn reset_counts(&self) {
        self.lasting.clear();
        let struck = self.struck();
        let mut tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        *tally = EffectCounts {
            struck_before_reset: struck,
            chance: tally.chance.take(),
            ..EffectCounts::default()
        };
    }

    /// How often each kind has had an effect in this process, across all resets.
    pub fn struck(&self) -> BTreeMap<&'static str, u64> {
        let tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        let mut struck = tally.struck_before_reset.clone();
        for (kind, times) in &tally.struck {
            *struck.entry(kind).or_default() += times;
        }
        struck
    }

    /// The same since the last reset, for `fired` and the metrics. A kind that was renamed is there
    /// under both labels.
    pub fn fired(&self) -> BTreeMap<String, u64> {
        let tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        let mut fired = tally.struck_by_old_label.clone();
        fired.extend(
            tally
                .struck
                .iter()
                .map(|(&kind, &times)| (kind.into(), times)),
        );
        fired
    }

    /// How often a fault has had an effect in this process since the last call.
    pub fn take_strikes(&self, id: &str) -> u64 {
        let mut tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        tally.strikes.remove(id).unwrap_or_default()
    }

    /// How often a fault has had an effect in this process since the last call of `take_strikes`.
    pub fn strikes(&self, id: &str) -> u64 {
        let tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        tally.strikes.get(id).copied().unwrap_or_default()
    }

    /// Follows the set.
    pub fn follow(&self) -> watch::Receiver<Faults> {
        self.faults.subscribe()
    }

    /// Waits until `wanted` is true. It is asked whenever the faults change or one of them begins
    /// or ends.
    pub async fn until(&self, wanted: impl Fn(&Faults, i64) -> bool) {
        let mut changes = self.faults.subscribe();
        loop {
            let (start, now) = (self.clock.elapsed(), self.clock.now_ms());
            let (end, turn) = {
                let faults = changes.borrow_and_update();
                if wanted(&faults, now) {
                    return;
                }
                (faults.next_end_ms(now), faults.next_change_ms(now))
            };
            let due = |at_ms: i64| start + Duration::from_millis(at_ms.abs_diff(now));
            tokio::select! {
                // The sender lives as long as this value does.
                _ = changes.changed() => {}
                () = self.clock.sleep_until(end.map(due), TimerKind::Deadline) => {}
                () = self.clock.sleep_until(turn.map(due), TimerKind::Retry), if turn != end => {}
            }
        }
    }
}

/// The faults that are active now, by their IDs.
pub fn active(faults: &Faults, now_ms: i64) -> BTreeMap<String, Fault> {
    let named = |fault: &Fault| (fault.id.clone(), fault.clone());
    faults.iter(now_ms).map(named).collect()
}
