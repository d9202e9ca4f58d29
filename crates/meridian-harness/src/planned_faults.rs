//! The faults that the run injects, as opposed to the application.

use std::collections::BTreeSet;

use meridian_chaos::Profile;
use meridian_scenario::{Action, Scenario};

use crate::tracer::FAULT_ID_PREFIX;

pub(crate) struct PlannedFaults {
    timeline_ids: BTreeSet<String>,
}

impl PlannedFaults {
    pub fn of(scenario: &Scenario) -> PlannedFaults {
        let ids = scenario
            .timeline
            .iter()
            .filter_map(|step| match &step.action {
                Action::Fault { fault, .. } => Some(fault.id.clone()),
                _ => None,
            });
        PlannedFaults {
            timeline_ids: ids.collect(),
        }
    }

    pub fn contains(&self, id: &str) -> bool {
        self.timeline_ids.contains(id)
            || id.starts_with(FAULT_ID_PREFIX)
            || Profile::of_fault(id).is_some()
    }
}
