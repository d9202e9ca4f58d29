//! Scenarios with old faults.

use serde_json::Value;

use crate::fault;

/// How long after a lost ReplicateKey response the replica exists, at most.
const REPLICATION_TIME: &str = "2s";

/// Rewrites a parsed scenario into the current form. A fault that is not valid stays as it is, and
/// the scenario's reader reports it.
pub fn upgrade(scenario: &mut Value) {
    let Some(Value::Array(steps)) = scenario.get_mut("timeline") else {
        return;
    };
    let mut loses_responses = false;
    for fault in steps.iter_mut().filter_map(|step| step.get_mut("fault")) {
        if fault::upgrade(fault) == Ok(true) {
            loses_responses |= fault.get("calls").is_some() && fault.get("lose").is_some();
        }
    }
    if loses_responses {
        wait_after_lost_replications(steps);
    }
}

/// In the old simulator a client whose response was lost waited for its timeout, so a replica
/// existed by the next step. Now the client gets its error at once.
fn wait_after_lost_replications(steps: &mut [Value]) {
    let is_lost =
        |step: &&Value| step["expect"] == "unknown" && step["call"].get("replicate").is_some();
    let lost = steps.iter().filter(is_lost);
    let lost: Vec<Value> = lost.filter_map(|step| step.get("step").cloned()).collect();
    for step in steps.iter_mut().filter_map(Value::as_object_mut) {
        if step.get("after").is_some_and(|name| lost.contains(name)) {
            step.entry("delay").or_insert(REPLICATION_TIME.into());
        }
    }
}
