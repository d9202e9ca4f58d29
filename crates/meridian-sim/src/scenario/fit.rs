//! Refuses scenarios that the simulator cannot run, before anything happens.

use meridian_chaos::{Fault, Nodes};
use meridian_scenario::{Action, Scenario};

use crate::group::NODES;

/// A scenario that cannot be performed in virtual time.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// Another number of nodes.
    #[error("simulated regions have {NODES} nodes, not {0}")]
    NodesPerRegion(u64),
    /// A fault at a place that is not simulated.
    #[error(
        "step {step}: the simulator has no links between the nodes of a region; use `cut` on a \
         node, or run on a live cluster"
    )]
    NodeLink { step: String },
    /// A call that needs more than regions.
    #[error("step {step}: custom key stores are not simulated; run on a live cluster")]
    KeyStore { step: String },
    /// A key of the seed file that KMS rejects.
    #[error("seeding key {key}: {what}")]
    Seed { key: String, what: String },
    /// A fault that cannot be.
    #[error("step {step}: {what}")]
    Fault {
        step: String,
        /// Why not.
        what: String,
    },
}

/// The nodes of the cluster that a scenario is about.
pub(super) fn nodes(scenario: &Scenario) -> Nodes {
    let topology = &scenario.topology;
    let ids: Vec<u64> = (1..=topology.nodes_per_region).collect();
    let regions = topology.regions.iter().cloned();
    regions.map(|region| (region, ids.clone())).collect()
}

/// Can all of it be simulated?
pub(super) fn check(scenario: &Scenario) -> Result<(), Refusal> {
    let wanted = scenario.topology.nodes_per_region;
    if wanted != NODES as u64 {
        return Err(Refusal::NodesPerRegion(wanted));
    }
    let nodes = nodes(scenario);
    for step in &scenario.timeline {
        if let Action::Call { call, .. } = &step.action
            && call.operation() == "CreateCustomKeyStore"
        {
            let step = step.name.clone();
            return Err(Refusal::KeyStore { step });
        }
        let Action::Fault { fault, .. } = &step.action else {
            continue;
        };
        let step = || step.name.clone();
        let fault = Fault::checked(fault.clone(), &nodes, String::new(), 0);
        let fault = fault.map_err(|error| Refusal::Fault {
            step: step(),
            what: error.to_string(),
        })?;
        if fault.link().is_some_and(|link| link.from.contains('/')) {
            return Err(Refusal::NodeLink { step: step() });
        }
    }
    Ok(())
}
