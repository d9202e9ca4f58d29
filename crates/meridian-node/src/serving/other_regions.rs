//! Implements for a real node what `meridian-serving` needs to wait for other regions.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use meridian_kms::{Region, RegionName};
use meridian_serving::{Link, Peers};

use crate::peers::leaders::Leaders;
use crate::serving::services::Services;
use crate::time::timers::TimerKind;

impl Peers for Services {
    async fn state(&self) -> Arc<Region> {
        self.node.view.applied()
    }

    async fn state_after(&self, seen: &Arc<Region>) -> Option<Arc<Region>> {
        let mut states = self.node.view.follow();
        let next = states.wait_for(|state| !Arc::ptr_eq(state, seen)).await;
        next.ok().map(|state| Arc::clone(&state))
    }

    async fn link(&self, region: &RegionName) -> Link {
        let way = (self.node.region.as_str(), region.as_str());
        Link::between(
            &self.node.faults.follow().borrow(),
            way,
            self.node.faults.clock.now_ms(),
        )
    }

    async fn any_has_leader(&self, regions: &BTreeSet<RegionName>) -> bool {
        Leaders(&self.node.directory).is_there_any(regions).await
    }

    async fn sleep(&self, duration: Duration) {
        self.node
            .faults
            .clock
            .sleep(duration, TimerKind::Delay)
            .await;
    }

    fn count_early_answer(&self) {
        self.answered_early.fetch_add(1, Ordering::Relaxed);
    }
}
