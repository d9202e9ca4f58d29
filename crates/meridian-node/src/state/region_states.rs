//! The newest state of every region that has nodes in this process.
//!
//! A node stores each new state here before anybody else can see it. So whatever one region has
//! heard from another is here already, and the states read under one lock are consistent. A region
//! whose nodes are down keeps its last state.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use meridian_kms::{Region, RegionName};
use tokio::sync::watch;

/// A state for each of some regions.
pub type States = BTreeMap<RegionName, Arc<Region>>;

#[derive(Default)]
pub struct RegionStates(watch::Sender<Newest>);

#[derive(Default)]
struct Newest {
    states: States,
    /// The regions in which a node has caught up with the log. The state of any other may be older
    /// than its data directory.
    caught_up: BTreeSet<RegionName>,
    /// The state of each region before a reset, until the region has caught up again.
    before_reset: States,
}

impl RegionStates {
    /// A node of this region starts.
    pub fn add(&self, empty: &Arc<Region>) {
        self.0.send_modify(|newest| {
            let state = newest.states.entry(empty.name().clone());
            state.or_insert_with(|| empty.clone());
        });
    }

    /// A node has reached this state. Another node may be further.
    pub fn update(&self, state: &Arc<Region>) {
        self.0.send_if_modified(|newest| {
            let known = newest.states.get_mut(state.name());
            let older = known.filter(|known| known.position() <= state.position());
            older.map(|older| *older = state.clone()).is_some()
        });
    }

    /// Replaces a node's state by an equal one that another node has reached, so that the process
    /// holds each key once. The comparison skips what the two share already.
    pub fn deduplicate(&self, state: &mut Region) {
        let newest = self.0.borrow().states.get(state.name()).cloned();
        if let Some(equal) = newest.filter(|it| **it == *state) {
            *state = Region::clone(&equal);
        }
    }

    /// A node of this region has applied everything that was committed before it started.
    pub fn has_caught_up(&self, region: &RegionName) {
        self.0.send_if_modified(|newest| {
            newest.before_reset.remove(region);
            newest.caught_up.insert(region.clone())
        });
    }

    pub fn has_any_caught_up(&self) -> bool {
        !self.0.borrow().caught_up.is_empty()
    }

    /// False while the process has neither stored data nor heard from a leader.
    pub fn is_known(&self) -> bool {
        let newest = self.0.borrow();
        let has_data = newest.states.values().any(|it| it.position().step > 0);
        has_data || !newest.caught_up.is_empty() || !newest.before_reset.is_empty()
    }

    /// These states replace `previous` in a reset.
    pub fn follow_reset_of(&self, previous: &RegionStates) {
        let mut states = States::new();
        previous.for_each_last_known(|it| drop(states.insert(it.name().clone(), it.clone())));
        self.0.send_modify(|newest| newest.before_reset = states);
    }

    /// Visits the last known state of each region. During a reset, that is the one before it.
    pub fn for_each_last_known(&self, visit: impl FnMut(&Arc<Region>)) {
        let newest = self.0.borrow();
        let (states, before_reset) = (newest.states.values(), &newest.before_reset);
        let current = states.filter(|it| !before_reset.contains_key(it.name()));
        current.chain(before_reset.values()).for_each(visit);
    }

    /// Waits for the next state of any region, counted from this call.
    pub fn next_update(&self) -> impl Future<Output = ()> + use<> {
        let mut newest = self.0.subscribe();
        async move {
            if newest.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    }

    /// The states of all regions at one instant.
    ///
    /// # Errors
    /// Names a region that has not read its log within the timeout.
    pub async fn consistent(&self, timeout: Duration) -> Result<States, String> {
        self.wait(timeout, Newest::not_caught_up).await
    }

    /// Waits until no region has anything left to send, now or when a running rotation ends.
    ///
    /// # Errors
    /// Says what is left after the timeout.
    pub async fn converged(&self, timeout: Duration) -> Result<(), String> {
        self.wait(timeout, Newest::not_converged).await.map(drop)
    }

    async fn wait(
        &self,
        timeout: Duration,
        obstacle: fn(&Newest) -> Option<String>,
    ) -> Result<States, String> {
        let mut newest = self.0.subscribe();
        let done = async {
            let done = newest.wait_for(|it| obstacle(it).is_none()).await;
            done.map(|it| it.states.clone())
        };
        if let Ok(Ok(states)) = tokio::time::timeout(timeout, done).await {
            return Ok(states);
        }
        let newest = self.0.borrow();
        obstacle(&newest).map_or_else(|| Ok(newest.states.clone()), Err)
    }
}

impl Newest {
    fn not_caught_up(&self) -> Option<String> {
        let mut names = self.states.keys();
        let name = names.find(|name| !self.caught_up.contains(*name))?;
        Some(format!("{name} has had no leader since it started"))
    }

    fn not_converged(&self) -> Option<String> {
        let busy = || self.states.values().find(|it| !it.is_at_rest());
        self.not_caught_up()
            .or_else(|| busy().map(|region| what_is_left(region)))
    }
}

fn what_is_left(region: &Region) -> String {
    let name = region.name();
    let mut feeds = region.feeds().iter();
    if let Some((peer, _)) = feeds.find(|(_, feed)| !feed.is_empty()) {
        return format!("{name} has changes that {peer} has not acknowledged");
    }
    match region.awaited().next() {
        Some(peer) => format!("{name} was restored from a backup and is waiting for {peer}"),
        None => format!("{name} is still rotating a key or creating a replica"),
    }
}
