//! Runs of real applications, recorded so that the quick suite can judge them again. Only a debug
//! build records. `tests/applications/record_hunts.py` chooses the cases in `recorded/`.

use std::path::Path;

use meridian_harness::app::Exit;
use serde_json::{Value, json};

use crate::runner::{ERROR_LINES, Run, last_lines};
use crate::suite::hash;
use crate::verdict::{Evidence, Verdict};

/// Names the directory that gets a file for each verdict.
const DIRECTORY_VARIABLE: &str = "MERIDIAN_HUNT_RECORD";

pub fn record(evidence: &Evidence<'_>) {
    let Some(directory) = std::env::var_os(DIRECTORY_VARIABLE) else {
        return;
    };
    let run = |it: &Run| {
        json!({
            "trace": it.trace,
            "exit_code": it.exit.map(Exit::code),
            "output": last_lines(&it.output, ERROR_LINES),
            "missing_material": it.missing_material,
            "streams": it.trace.streams,
            "waits": it.waits,
        })
    };
    let case = json!({
        "expected": result(evidence),
        "kind": evidence.kind.name(),
        "is_rare": evidence.is_rare,
        "faults": evidence.faults,
        "fault_kinds": evidence.fault_kinds.iter().map(|it| it.name()).collect::<Vec<_>>(),
        "offset": evidence.offset,
        "without_faults": run(evidence.fault_free),
        "with_faults": run(evidence.run),
    })
    .to_string();
    let file = Path::new(&directory).join(format!("{:x}.json", hash(&case)));
    std::fs::write(file, case).expect("the directory for recorded runs is writable");
}

fn result(evidence: &Evidence<'_>) -> Value {
    let verdict = match evidence.verdict() {
        Verdict::NotReached { .. } => "not-reached",
        Verdict::Survived => "survived",
        Verdict::TestTimedOut => "test-timed-out",
        Verdict::TestSkipped => "test-skipped",
        Verdict::Outlasted => "outlasted",
        Verdict::Unnoticed => "unnoticed",
        Verdict::Problem(it) => {
            return json!({
                "verdict": it.cause.rule.name(),
                "severity": it.severity,
                "line": it.frame.map(|it| format!("{}:{}", it.file, it.line)),
                "id": it.cause.id,
                "released_id": it.released_id,
                "is_direct": it.is_direct,
                "is_silent": it.is_silent,
                "blamed": it.blamed,
                "noticed": it.noticed,
            });
        }
    };
    json!({"verdict": verdict})
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::os::unix::process::ExitStatusExt as _;
    use std::path::PathBuf;
    use std::process::ExitStatus;

    use meridian_harness::trace::Trace;
    use serde::de::DeserializeOwned;

    use super::*;
    use crate::kind::Kind;
    use crate::suite::Suite;

    /// Those of the variable, to compare a change with all that a run of the tests has recorded.
    fn cases() -> impl Iterator<Item = (PathBuf, Value)> {
        let own = Path::new(env!("CARGO_MANIFEST_DIR")).join("recorded");
        let directory = std::env::var_os(DIRECTORY_VARIABLE).map_or(own, PathBuf::from);
        directory.read_dir().unwrap().map(|entry| {
            let path = entry.unwrap().path();
            let case = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
            (path, case)
        })
    }

    fn read<T: DeserializeOwned>(value: &Value) -> T {
        T::deserialize(value).unwrap()
    }

    fn kind(name: &Value) -> Kind {
        Kind::from_name(name.as_str().unwrap()).unwrap()
    }

    fn run(it: &Value) -> Run {
        let exit = |code: u8| match code == Exit::TimedOut.code() {
            true => Exit::TimedOut,
            false => Exit::Status(ExitStatus::from_raw(i32::from(code) << 8)),
        };
        let mut trace: Trace = read(&it["trace"]);
        (0..)
            .zip(&mut trace.requests)
            .for_each(|(index, it)| it.index = index);
        trace.streams = read::<Option<_>>(&it["streams"]).unwrap_or_default();
        Run {
            trace,
            waits: read::<Option<_>>(&it["waits"]).unwrap_or_default(),
            exit: read::<Option<u8>>(&it["exit_code"]).map(exit),
            output: read(&it["output"]),
            missing_material: read(&it["missing_material"]),
            ..Run::default()
        }
    }

    #[test]
    fn recorded_runs_get_their_expected_verdicts() {
        let wrong = cases().filter_map(|(path, case)| {
            let without_faults = run(&case["without_faults"]);
            let actual = result(&Evidence {
                suite: &Suite::of(&without_faults.trace),
                fault_free: &without_faults,
                run: &run(&case["with_faults"]),
                kind: kind(&case["kind"]),
                is_rare: read(&case["is_rare"]),
                faults: &read::<Vec<_>>(&case["faults"]),
                fault_kinds: case["fault_kinds"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(kind)
                    .collect(),
                offset: read(&case["offset"]),
            });
            let expected = &case["expected"];
            (actual != *expected).then(|| {
                format!(
                    "{}\n  expected {expected}\n  actual   {actual}\n",
                    path.display()
                )
            })
        });
        let wrong: String = wrong.collect();
        assert!(wrong.is_empty(), "{wrong}");
    }

    #[test]
    fn every_kind_has_a_recorded_finding() {
        let findings = cases().filter(|(_, it)| it["expected"]["id"].is_string());
        let kinds: BTreeSet<Kind> = findings.map(|(_, it)| kind(&it["kind"])).collect();
        assert_eq!(kinds, Kind::ALL.into());
    }
}
