//! Explains simulated requests in the history, as a node explains real ones.

use std::sync::Arc;

use meridian_chaos::explain::{Applied, ClusterFacts, Evidence, RequestEnd, explain};
use meridian_chaos::request_key;
use meridian_judge::history::HistoryEvent;

use crate::call::CallResult;
use crate::planning::caller;
use crate::world::World;

impl World {
    /// `result` is absent if the client gets no response.
    pub(crate) fn record_outcome(&mut self, id: u64, result: Option<&CallResult>) {
        if !self.judge.keeps_history() || !self.judge.is_open(id) {
            return;
        }
        let Some(call) = self.calls.get(&id) else {
            return;
        };
        let end = match result {
            None => RequestEnd::Cancelled,
            Some(Ok(_)) => RequestEnd::Succeeded,
            Some(Err(error)) => error.request_end(),
        };
        let (caller, group) = (caller(call.account), &self.groups[call.region]);
        let applied = Applied {
            effects: call.effects.clone(),
            stage: call.stage,
            stale_read: call.stale_read.clone(),
            waited_for_leader: false,
        };
        let mut cluster = ClusterFacts {
            nodes: (1..=group.nodes.len() as u64).collect(),
            states: self
                .groups
                .iter()
                .map(|it| Arc::new(it.agreed().clone()))
                .collect(),
            has_all_states: true,
            ..ClusterFacts::default()
        };
        cluster.faults[0] = (self.faults.clone(), self.now_ms);
        let outcome = explain(&Evidence {
            region: self.names[call.region].as_str(),
            node: Some(call.node as u64 + 1),
            operation: call.request.operation().name(),
            key: request_key(group.agreed(), &caller, &call.request),
            end,
            applied: Some(&applied),
            cluster: &cluster,
        });
        if !outcome.is_empty() {
            let (at_ms, outcome) = (self.now_ms, Box::new(outcome));
            self.judge.see(&HistoryEvent::Outcome {
                at_ms,
                call: id,
                outcome,
            });
        }
    }
}
