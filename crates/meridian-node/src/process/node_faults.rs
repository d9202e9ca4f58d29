//! Waits for the faults that stop a node, start it again or delay its start.

use std::time::Duration;

use meridian_chaos::Faults;

use crate::process::node::RunningNode;
use crate::time::timers::TimerKind;

impl RunningNode {
    /// Waits until a fault wants this node dead.
    pub async fn crashed(&self) {
        self.wait_until_down(true).await;
        let node = self.kms().node();
        let (region, faults) = (node.region.as_str(), node.faults.current());
        let mut here = faults.there_in(region, node.faults.clock.now_ms());
        if let Some(crash) = here.find(|it| it.is_crash() && it.is_at_node(region, node.id)) {
            node.faults
                .lasting
                .node_crashed(region, node.id, crash.clone());
        }
    }

    /// Waits until no fault wants this node dead any more. Nobody can tell a process of its faults
    /// while its only node is stopped: it asks the other processes.
    pub async fn revived(&self) {
        const PAUSE: Duration = Duration::from_millis(200);
        let asking = async {
            loop {
                self.process.chaos(true).sync().fetch_all().await;
                // real time: polls other processes.
                tokio::time::sleep(PAUSE).await;
            }
        };
        tokio::select! {
            () = self.wait_until_down(false) => {}
            () = asking => {}
        }
    }

    /// Is its disk gone with it?
    pub fn is_replaced(&self) -> bool {
        let node = self.kms().node();
        let condition = node.faults.condition(node.region.as_str(), node.id);
        condition.replaced
    }

    /// Waits as long as a fault delays the start.
    pub async fn start_delayed(&self) {
        let node = self.kms().node();
        let (region, id) = (node.region.as_str(), node.id);
        let delay_ms = node.faults.condition(region, id).start_delay_ms;
        let healed = |set: &Faults, now| set.condition(region, id, now).start_delay_ms == 0;
        tokio::select! {
            () = node.faults.until(healed) => {}
            () = node.faults.clock.sleep(Duration::from_millis(delay_ms), TimerKind::Deadline) => {}
        }
    }

    async fn wait_until_down(&self, wanted: bool) {
        let node = self.kms().node();
        let (region, id) = (node.region.as_str(), node.id);
        let is_down = |set: &Faults, now| set.condition(region, id, now).down == wanted;
        self.process.faults.until(is_down).await;
    }
}
