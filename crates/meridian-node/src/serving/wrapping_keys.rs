//! Wrapping keys made ahead, one for each GetParametersForImport. Generating an RSA key takes
//! up to seconds, and the call shall answer in milliseconds: one background thread keeps some
//! ready, as many of each size as were asked for lately, and none before anybody has made a key
//! for imports. When callers take them faster, each waits for a key of its own.
//!
//! An ephemeral cluster uses its keys again after a reset, and leaves them to the next cluster of a
//! hunt. Between resets, each import has its own.

use std::collections::VecDeque;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use meridian_crypto::{WrappingKey, WrappingKeySpec};
use prometheus_client::metrics::counter::Counter;

const SPECS: [WrappingKeySpec; 3] = [
    WrappingKeySpec::Rsa2048,
    WrappingKeySpec::Rsa3072,
    WrappingKeySpec::Rsa4096,
];

/// The most keys of one size that are kept ready.
const MOST: usize = 8;

/// The most keys of one size that are kept to be used again.
const SPARE_MAX: usize = 256;

type KeysBySize = [VecDeque<Arc<WrappingKey>>; SPECS.len()];

/// Wrapping keys that no cluster uses any more. Clones share them.
#[derive(Clone, Default)]
pub struct SpareWrappingKeys {
    keys: Arc<Mutex<KeysBySize>>,
    only_requested_sizes: bool,
}

impl SpareWrappingKeys {
    /// For a short-lived cluster, in which keys of the other sizes would take most of the CPU time.
    pub fn only_requested_sizes(&self) -> SpareWrappingKeys {
        SpareWrappingKeys {
            keys: self.keys.clone(),
            only_requested_sizes: true,
        }
    }

    fn add(&self, keys: &mut KeysBySize) {
        for (spare, keys) in self.lock().iter_mut().zip(keys) {
            spare.append(keys);
            spare.truncate(SPARE_MAX);
        }
    }

    fn lock(&self) -> MutexGuard<'_, KeysBySize> {
        self.keys.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A pool shared by the nodes of a process.
#[derive(Default)]
pub struct WrappingKeys {
    state: Mutex<State>,
    /// `None` if no key is ever used twice.
    spare: Option<SpareWrappingKeys>,
    /// Tells the generating thread that a key was taken, or that more are wanted.
    changed: Condvar,
    /// How often a caller had to wait, because none was ready.
    pub waited_for: Counter,
}

#[derive(Default)]
struct State {
    ready: KeysBySize,
    /// Given out since the last reset.
    used: KeysBySize,
    /// How many of each size to keep ready.
    wanted: [usize; SPECS.len()],
    stopped: bool,
}

impl WrappingKeys {
    pub fn new(spare: Option<SpareWrappingKeys>) -> WrappingKeys {
        WrappingKeys {
            spare,
            ..WrappingKeys::default()
        }
    }

    /// Makes the keys that are wanted until the pool stops.
    pub fn fill(self: &Arc<WrappingKeys>) -> std::io::Result<()> {
        let keys = self.clone();
        std::thread::Builder::new()
            .name("wrapping-keys".into())
            .spawn(move || {
                while let Some(size) = keys.next_wanted() {
                    let key = Arc::new(WrappingKey::generate(SPECS[size]));
                    keys.lock().ready[size].push_back(key);
                }
                // One may have been finished after the stop.
                keys.reset();
            })?;
        Ok(())
    }

    /// Somebody has made a key whose material will be imported.
    pub fn expect_import(&self) {
        if self
            .spare
            .as_ref()
            .is_some_and(|it| it.only_requested_sizes)
        {
            return;
        }
        let mut state = self.lock();
        state.wanted = state.wanted.map(|wanted| wanted.max(1));
        self.changed.notify_one();
    }

    /// A key of this size that nobody else gets; `None` if calls come faster than keys.
    pub fn take(&self, spec: WrappingKeySpec) -> Option<Arc<WrappingKey>> {
        let at = index_of(spec);
        let mut state = self.lock();
        let spare = self.spare.as_ref().and_then(|it| it.lock()[at].pop_front());
        let key = spare.or_else(|| state.ready[at].pop_front());
        match &key {
            Some(key) => self.mark_used(&mut state, key),
            None => {
                self.waited_for.inc();
                state.wanted[at] = MOST.min(state.wanted[at] + 1);
            }
        }
        self.changed.notify_one();
        key
    }

    /// Generates a key for a caller that could not take one. Blocks.
    pub fn generate(&self, spec: WrappingKeySpec) -> Arc<WrappingKey> {
        let key = Arc::new(WrappingKey::generate(spec));
        self.mark_used(&mut self.lock(), &key);
        key
    }

    fn mark_used(&self, state: &mut State, key: &Arc<WrappingKey>) {
        let used = &mut state.used[index_of(key.spec())];
        if self.spare.is_some() && used.len() < SPARE_MAX {
            used.push_back(key.clone());
        }
    }

    /// The cluster has lost all its imports, so their keys may be used again.
    pub fn reset(&self) {
        let Some(spare) = &self.spare else { return };
        let mut state = self.lock();
        spare.add(&mut state.used);
        spare.add(&mut state.ready);
        state.wanted = Default::default();
    }

    /// Ends the generating thread.
    pub fn stop(&self) {
        self.lock().stopped = true;
        self.changed.notify_all();
        self.reset();
    }

    /// Waits until the pool wants a key; one of the size it has fewest of.
    fn next_wanted(&self) -> Option<usize> {
        let mut state = self.lock();
        loop {
            if state.stopped {
                return None;
            }
            let spare = |at: usize| self.spare.as_ref().map_or(0, |it| it.lock()[at].len());
            let available = |at: &usize| state.ready[*at].len() + spare(*at);
            let missing = (0..SPECS.len()).filter(|at| available(at) < state.wanted[*at]);
            if let Some(spec) = missing.min_by_key(available) {
                return Some(spec);
            }
            state = self
                .changed
                .wait(state)
                .unwrap_or_else(PoisonError::into_inner);
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn index_of(spec: WrappingKeySpec) -> usize {
    let index = SPECS.iter().position(|it| *it == spec);
    index.expect("all sizes are listed")
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    fn ready(keys: &WrappingKeys) -> [usize; SPECS.len()] {
        keys.lock().ready.each_ref().map(VecDeque::len)
    }

    fn wait_until_ready(keys: &WrappingKeys, wanted: [usize; SPECS.len()]) {
        let began = Instant::now();
        while ready(keys) != wanted {
            assert!(
                began.elapsed() < Duration::from_secs(60),
                "{:?}",
                ready(keys)
            );
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    #[test]
    fn a_key_is_used_again_only_after_its_cluster_was_reset_or_stopped() {
        let (spec, spare) = (WrappingKeySpec::Rsa2048, SpareWrappingKeys::default());
        let [first, second] = [(); 2].map(|()| WrappingKeys::new(Some(spare.clone())));
        let key = first.generate(spec);
        assert!(first.take(spec).is_none() && second.take(spec).is_none());
        first.reset();
        assert!(Arc::ptr_eq(&first.take(spec).unwrap(), &key));
        assert!(first.take(spec).is_none() && second.take(spec).is_none());
        first.stop();
        assert!(Arc::ptr_eq(&second.take(spec).unwrap(), &key));
    }

    #[test]
    fn a_test_run_wants_only_the_requested_size() {
        let keys = WrappingKeys::new(Some(SpareWrappingKeys::default().only_requested_sizes()));
        keys.expect_import();
        keys.take(WrappingKeySpec::Rsa3072);
        assert_eq!(keys.lock().wanted, [0, 1, 0]);
    }

    #[test]
    fn keys_are_made_for_those_who_import() {
        let keys = Arc::<WrappingKeys>::default();
        keys.fill().unwrap();
        assert!(keys.take(WrappingKeySpec::Rsa2048).is_none());
        wait_until_ready(&keys, [1, 0, 0]);
        keys.expect_import();
        wait_until_ready(&keys, [1, 1, 1]);

        assert!(keys.take(WrappingKeySpec::Rsa4096).is_some());
        assert_eq!(keys.waited_for.get(), 1);
        keys.stop();
    }
}
