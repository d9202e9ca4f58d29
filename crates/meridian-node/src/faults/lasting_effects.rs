//! Remembers the faults whose effect outlasts them, so that a later failure still names its cause.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use meridian_chaos::Fault;
use meridian_chaos::explain::ExpiredMaterial;

/// Older expiries are forgotten.
const EXPIRED_MAX: usize = 1_000;

#[derive(Default)]
pub struct LastingEffects(Mutex<State>);

#[derive(Default)]
struct State {
    /// By region and node.
    crashes: BTreeMap<(String, u64), Arc<Fault>>,
    expired: Arc<Vec<ExpiredMaterial>>,
}

impl LastingEffects {
    pub fn node_crashed(&self, region: &str, node: u64, fault: Arc<Fault>) {
        self.state()
            .crashes
            .insert((region.to_owned(), node), fault);
    }

    pub fn node_recovered(&self, region: &str, node: u64) {
        self.state().crashes.remove(&(region.to_owned(), node));
    }

    pub fn crashes_in(&self, region: &str) -> Vec<Arc<Fault>> {
        let state = self.state();
        let here = state.crashes.iter().filter(|((it, _), _)| it == region);
        here.map(|(_, fault)| fault.clone()).collect()
    }

    pub fn material_expired(&self, material: ExpiredMaterial) {
        let mut state = self.state();
        let expired = Arc::make_mut(&mut state.expired);
        if expired.len() == EXPIRED_MAX {
            expired.remove(0);
        }
        expired.push(material);
    }

    pub fn expired(&self) -> Arc<Vec<ExpiredMaterial>> {
        self.state().expired.clone()
    }

    pub fn clear(&self) {
        *self.state() = State::default();
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
