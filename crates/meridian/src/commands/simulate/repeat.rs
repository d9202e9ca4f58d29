//! Tells the user how to repeat a simulation.

use meridian_scenario::Numbers;
use meridian_sim::{Plan, Report};

use crate::console::Console;
use crate::failure::advice;
use crate::verdict::{causes, violated};

/// The command that runs this again.
pub fn replay(plan: &Plan) -> String {
    let mut line = format!("meridian simulate --random-seed {}", plan.seed);
    if plan.operations != Plan::new(plan.seed).operations {
        line += &format!(" --operations {}", plan.operations);
    }
    if !plan.skip_faults.is_empty() {
        line += &format!(" --skip-faults {}", Numbers(plan.skip_faults.clone()));
    }
    if !plan.skip_operations.is_empty() {
        let numbers = Numbers(plan.skip_operations.clone());
        line += &format!(" --skip-operations {numbers}");
    }
    line
}

/// Fails with the line that replays a run in which a promise was broken.
pub fn refuse(console: Console, plan: &Plan, report: &Report) -> anyhow::Result<()> {
    match &report.verdict.violation {
        None => Ok(()),
        Some(violation) => {
            causes(console, violation);
            Err(advice(
                format!(
                    "with random seed {}, {}",
                    report.seed,
                    violated(violation.promise, violation.at_ms, &violation.what)
                ),
                format!("reproduce it with `{}`", replay(plan)),
            ))
        }
    }
}
