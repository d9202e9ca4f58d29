//! Waits until the nodes of this process have done all that is due by the emulated clock.
//!
//! Elections and commits take real time, so this waits for them, except where a fault prevents them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use meridian_chaos::Condition;
use meridian_kms::{Change, RegionName};
use meridian_proto::node::v1::{StepClockRequest, StepClockResponse};
use meridian_raft::{NodeId, STALL_MAX};
use tokio::time::{sleep, timeout};

use crate::background::stale_views;
use crate::faults::active_faults::ActiveFaults;
use crate::peers::directory::Directory;
use crate::routing::all_regions::AllRegions;
use crate::state::raft_node::RaftNode;
use crate::time::pending_work::Dependencies;

/// How often to look for a node that is starting.
const START_POLL: Duration = Duration::from_millis(2);

/// How often a wait checks whether a fault has stopped what it waits for.
const FAULT_POLL: Duration = Duration::from_millis(20);

/// How long a new `stale` fault waits for a node that has just started.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(1);

/// For each region, the nodes that no fault stops.
pub type WorkingNodes = BTreeMap<RegionName, Vec<NodeId>>;

#[derive(Clone)]
pub struct DueWork {
    pub directory: Arc<Directory>,
    pub regions: Arc<AllRegions>,
    pub faults: ActiveFaults,
}

impl DueWork {
    /// This process's part in one step of a skip.
    pub async fn step(&self, request: StepClockRequest) -> StepClockResponse {
        let clock = &self.faults.clock;
        clock.jump_to(request.skipped_ms);
        let finished = async {
            let work_count = self.finish().await;
            if request.save {
                join_all(
                    self.running(&self.working_nodes())
                        .iter()
                        .map(|it| save_clock(it)),
                )
                .await;
            }
            work_count
        };
        let finished = timeout(Duration::from_millis(request.timeout_ms), finished).await;
        if request.save {
            clock.make_retries_exact();
        }
        StepClockResponse {
            skipped_ms: clock.skipped_ms(),
            max_step_ms: clock.max_step_ms(),
            next_event_ms: clock.next_event_ms(),
            incomplete: finished.is_err().then(|| self.what_is_left()),
            work_count: finished.unwrap_or_default(),
        }
    }

    /// Returns the count of all work so far.
    pub async fn finish(&self) -> u64 {
        loop {
            let working = self.working_nodes();
            let changed = async {
                loop {
                    sleep(FAULT_POLL).await;
                    if self.working_nodes() != working {
                        return;
                    }
                }
            };
            tokio::select! {
                biased;
                count = self.finish_at(&working) => if self.working_nodes() == working {
                    return count;
                },
                () = changed => {}
            }
        }
    }

    async fn finish_at(&self, working: &WorkingNodes) -> u64 {
        let nodes = |region: &RegionName| working.get(region).map_or(&[][..], Vec::as_slice);
        let can_finish = |it: &Dependencies| {
            it.node
                .iter()
                .all(|(region, id)| nodes(region).contains(id))
                && it.peer.iter().all(|region| !nodes(region).is_empty())
        };
        let clock = &self.faults.clock;
        loop {
            let count = clock.work().idle(can_finish).await;
            let here = self.here(working).into_iter();
            join_all(here.map(|(region, id)| self.catch_up(region, id, nodes(region)))).await;
            clock.announce_jump();
            if clock.work().idle(can_finish).await == count {
                return count;
            }
        }
    }

    /// Waits until a node runs, follows a working leader, and has applied what that has.
    async fn catch_up(&self, region: &RegionName, id: NodeId, working: &[NodeId]) {
        loop {
            if let Some(node) = self.node(region, id)
                && let Some((leader, term)) = node.known_leader()
                && working.contains(&leader)
                && node.view.clock().is_agreed()
            {
                let is_current = self.node(region, leader).is_some_and(|it| {
                    it.leads_in_term() == Some(term)
                        && it.view.applied().position() <= node.view.applied().position()
                });
                if is_current && node.has_caught_up() || node.barrier().await {
                    return;
                }
            }
            sleep(START_POLL).await;
        }
    }

    /// Makes sure that a new `stale` fault has the state before the next write.
    pub async fn keep_stale_views(&self) {
        let (faults, now_ms) = (self.faults.current(), self.faults.clock.now_ms());
        if !faults.iter(now_ms).any(|it| it.is_on_reads()) {
            return;
        }
        let keep = |node: Arc<RaftNode>| async move {
            let caught_up = timeout(CATCH_UP_TIMEOUT, node.barrier());
            if node.has_caught_up() || node.is_leader() && caught_up.await == Ok(true) {
                stale_views::keep_current(&node);
            }
        };
        join_all(self.running(&self.working_nodes()).into_iter().map(keep)).await;
    }

    pub fn working_nodes(&self) -> WorkingNodes {
        let (faults, now_ms) = (self.faults.current(), self.faults.clock.now_ms());
        let of_region = |region: RegionName| {
            let ids: Vec<NodeId> = self
                .directory
                .nodes(&region)
                .iter()
                .map(|it| it.id)
                .collect();
            let is_stopped = |id, it: Condition| {
                Duration::from_millis(it.disk_delay_ms) >= STALL_MAX
                    || it.start_delay_ms > 0 && self.may_be_starting(&region, id)
            };
            let working = faults.working_nodes(region.as_str(), &ids, now_ms, is_stopped);
            (region, working)
        };
        self.directory.names().into_iter().map(of_region).collect()
    }

    fn may_be_starting(&self, name: &RegionName, id: NodeId) -> bool {
        self.regions
            .local(name)
            .is_some_and(|region| match region.has(id) {
                true => region.node(id).is_none(),
                false => region
                    .pick()
                    .is_none_or(|it| it.node().known_leader().is_none()),
            })
    }

    fn what_is_left(&self) -> String {
        let working = self.working_nodes();
        let lacks_leader = |(region, id): &(&RegionName, NodeId)| {
            self.node(region, *id)
                .is_none_or(|it| it.known_leader().is_none())
        };
        match self.here(&working).into_iter().find(lacks_leader) {
            Some((region, id)) => format!("node {region}/{id} has no leader"),
            None => "commits or replication did not finish in time".to_owned(),
        }
    }

    fn here<'a>(&self, working: &'a WorkingNodes) -> Vec<(&'a RegionName, NodeId)> {
        let all = working
            .iter()
            .flat_map(|(region, ids)| ids.iter().map(move |id| (region, *id)));
        all.filter(|(region, id)| self.regions.has(region, *id))
            .collect()
    }

    fn running(&self, working: &WorkingNodes) -> Vec<Arc<RaftNode>> {
        let here = self.here(working).into_iter();
        here.filter_map(|(region, id)| self.node(region, id))
            .collect()
    }

    fn node(&self, region: &RegionName, id: NodeId) -> Option<Arc<RaftNode>> {
        Some(self.regions.local(region)?.node(id)?.node().clone())
    }
}

/// Every entry has the skipped time, so a region that misses this one stores it with its next.
async fn save_clock(node: &RaftNode) {
    let is_saved = node.view.applied().skipped_ms() >= node.faults.clock.skipped_ms();
    if node.is_leader()
        && !is_saved
        && let Err(error) = node.propose(Change::Tick).await
    {
        tracing::debug!(?error, "the skipped time is not committed");
    }
}
