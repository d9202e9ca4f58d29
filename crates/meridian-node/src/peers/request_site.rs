//! Where a request is served, and what this process knows of the cluster there.

use std::sync::Arc;

use meridian_chaos::Faults;
use meridian_chaos::explain::{
    Applied, ClusterFacts, Evidence, RequestEnd, RequestOutcome, explain,
};
use meridian_kms::{KeyRef, Region, RegionName};

use crate::faults::active_faults::ActiveFaults;
use crate::peers::directory::Directory;

#[derive(Clone)]
pub struct RequestSite {
    pub region: RegionName,
    /// Unknown if the request is for the region as a whole.
    pub node: Option<u64>,
    pub directory: Arc<Directory>,
    pub faults: ActiveFaults,
}

/// What has been recorded about a request so far.
pub struct RequestTrace {
    pub operation: String,
    pub key: Option<KeyRef>,
    /// The faults when it arrived, and that time.
    pub arrived: (Faults, i64),
}

impl RequestSite {
    pub fn trace(&self, operation: &str) -> RequestTrace {
        RequestTrace {
            operation: operation.to_owned(),
            key: None,
            arrived: (self.faults.current(), self.faults.clock.now_ms()),
        }
    }

    /// Explains a request that has reached no node.
    pub fn explain_unserved(&self, operation: &str, end: RequestEnd<'_>) -> RequestOutcome {
        self.explain(
            &self.trace(operation),
            Some(&Applied::default()),
            end,
            Vec::new(),
        )
    }

    /// Also counts the request for the faults on nodes that acted on it, which nothing else counts.
    pub fn explain(
        &self,
        trace: &RequestTrace,
        applied: Option<&Applied>,
        end: RequestEnd<'_>,
        states: Vec<Arc<Region>>,
    ) -> RequestOutcome {
        let region = self.region.as_str();
        let cluster = ClusterFacts {
            faults: [
                trace.arrived.clone(),
                (self.faults.current(), self.faults.clock.now_ms()),
            ],
            has_all_states: self.directory.is_in_process(),
            states,
            nodes: self
                .directory
                .nodes(&self.region)
                .iter()
                .map(|it| it.id)
                .collect(),
            recovering_from: self.faults.lasting.crashes_in(region),
            expired: self.faults.lasting.expired(),
        };
        let outcome = explain(&Evidence {
            region,
            node: self.node,
            operation: &trace.operation,
            key: trace.key,
            end,
            applied,
            cluster: &cluster,
        });
        for id in &outcome.faults {
            let fault = cluster.faults.iter().find_map(|(set, _)| set.get(id));
            if let Some(fault) = fault.filter(|it| it.is_condition()) {
                self.faults.happened(fault);
            }
        }
        outcome
    }
}
