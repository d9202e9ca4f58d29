//! What one region has answered is true in the others, unless something is wrong between them.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use meridian_kms::{Region, RegionName};
use meridian_serving::time_limits;
use tokio::time::{sleep, timeout};

use crate::peers::leaders::Leaders;
use crate::serving::services::Services;

/// How long a region may take before it is asked whether it has a leader at all.
const DOUBT_AFTER: Duration = Duration::from_millis(50);

impl Services {
    /// Waits until no region is behind with a change, except those that a fault hinders or that
    /// have no leader. Those that take long hear of it only after the answer, which the metrics
    /// count.
    pub(super) async fn others_know(&self, behind: impl Fn(&Region) -> BTreeSet<RegionName>) {
        let awaited = |region: &Region| {
            let mut peers = behind(region);
            peers.retain(|peer| *peer != self.node.region && !self.is_hindered(peer));
            peers
        };
        let mut views = self.node.view.follow();
        let in_vain = async {
            loop {
                sleep(DOUBT_AFTER).await;
                let peers = awaited(&self.node.view.applied());
                if !Leaders(&self.node.directory).is_there_any(&peers).await {
                    return;
                }
            }
        };
        tokio::select! {
            biased;
            _ = views.wait_for(|region| awaited(region).is_empty()) => {}
            _ = timeout(time_limits::OTHERS, in_vain) => {
                self.answered_early.fetch_add(1, Ordering::Relaxed);
            }
        }
    }

    /// Whether a fault may make another region hear late of this one.
    fn is_hindered(&self, peer: &RegionName) -> bool {
        self.node
            .faults
            .hinders(self.node.region.as_str(), peer.as_str())
    }
}
