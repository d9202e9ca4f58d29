//! The result of `meridian test` as JSON. `docs/reference/results.md` lists the members.

use meridian_harness::app::Exit;
use serde_json::{Value, json};

use crate::commands::test::run::Run;

pub fn document(runs: &[Run], exit_code: u8) -> Value {
    let runs: Vec<Value> = runs.iter().map(run).collect();
    json!({"exit_code": exit_code, "runs": runs})
}

fn run(run: &Run) -> Value {
    let result = &run.result;
    json!({
        "name": run.name,
        "command": run.command,
        "again": run.again,
        "status": result.status(),
        "failure": result.failure(),
        "exit_code": result.exit_code(),
        "command_exit_code": result.exit.map(Exit::code),
        "no_calls_causes": result.no_calls_causes(),
        "missing_keys": result.missing_keys(),
        "unresolved_waits": result.application.unresolved_waits(),
        "time": result.time,
        "faults": result.faults,
        "gaps": result.gaps,
        "warnings": result.warnings().collect::<Vec<_>>(),
        "limits": result.limits,
        "steps": result.steps,
        "application": result.application,
        "service": result.service_result(),
        "violation": result.outcome.violation,
    })
}
