//! Judges `cases.txt`: the branches of the verdict that no recorded run reaches.

use meridian_harness::app::Exit;
use meridian_harness::trace::{Returned, TestFailure, TestOutcome};
use serde_json::{from_value, json};

use super::{Evidence, Verdict};
use crate::fixture::{run, trace};
use crate::kind::Kind;
use crate::runner::Run;
use crate::suite::Suite;

/// The requests of test `a`, unless they end in `other-test`. `3x` before one repeats it.
fn requests(text: &str) -> Run {
    let requests = text.split("; ").flat_map(|it| {
        let (count, request) = it.split_once("x ").unwrap_or(("1", it));
        let test = if request.ends_with("other-test") {
            "b"
        } else {
            "a"
        };
        vec![format!("{test} {request}"); count.parse().unwrap()]
    });
    let mut run = run(trace(&requests.collect::<Vec<_>>().join(";")));
    for request in &mut run.trace.requests {
        for item in &mut request.effect.items {
            item.name = request.index.to_string();
        }
    }
    run.trace.triggers = vec![Some(0)];
    run
}

fn end_test(run: &mut Run, outcome: &str) {
    let record = run.trace.tests.get_mut("a").unwrap();
    match outcome.split_once(' ').unwrap_or((outcome, "")) {
        ("passes", _) => {}
        ("catches", _) => record.returned = Some(Returned::Raised),
        ("hangs", _) => (record.outcome, run.exit) = (None, Some(Exit::TimedOut)),
        ("loses-material", _) => {
            let keys = run.trace.requests.iter().filter_map(|it| it.key);
            run.missing_material = Some((keys.collect(), String::new()));
        }
        (category, error) => {
            record.outcome = Some(TestOutcome::Failed(TestFailure {
                message: error.split(" / ").next().unwrap().into(),
                details: error.replace(" / ", "\n"),
                timed_out: category == "deadline",
                category: from_value(json!(category)).unwrap(),
                returned: (category == "false").then_some(Returned::False),
                ..TestFailure::default()
            }));
        }
    }
}

fn words(evidence: &Evidence<'_>) -> String {
    let it = match evidence.verdict() {
        Verdict::Problem(it) => it,
        Verdict::TestTimedOut => return "timed-out".into(),
        Verdict::Survived => return format!("survived swallows={}", evidence.swallows_error()),
        _ => return "not-tried".into(),
    };
    let released = it.released_id.as_ref().and_then(|it| it.rsplit_once('-'));
    format!(
        "{} {:?} direct={} text={} hides={} counted={} released={} {} {} {}",
        it.cause.rule.name(),
        it.severity,
        it.is_direct,
        it.rests_on_text,
        it.hides_cause,
        it.damage.is_some(),
        released.unwrap_or_default().0,
        it.cause.id,
        it.earlier_ids.join(","),
        it.error,
    )
}

#[test]
fn each_case_gets_its_verdict() {
    let lines = include_str!("cases.txt").lines();
    let (mut heading, mut wrong) = (Vec::new(), String::new());
    for line in lines.filter(|it| !it.is_empty() && !it.starts_with('#')) {
        let fields: Vec<&str> = line.trim().split(" | ").collect();
        if !line.starts_with(' ') {
            heading = fields;
            continue;
        }
        let (fault_free, mut run) = (requests(heading[2]), requests(fields[0]));
        end_test(&mut run, fields[1]);
        let kind = Kind::from_name(heading[0]).unwrap();
        let suite = Suite::of(&fault_free.trace);
        let all: Vec<_> = fault_free.trace.requests.iter().collect();
        let actual = words(&Evidence {
            faults: &[suite.calls(&all)[0].fault(serde_json::from_str(heading[1]).unwrap())],
            suite: &suite,
            fault_free: &fault_free,
            run: &run,
            kind,
            is_rare: heading.get(3) == Some(&"rare"),
            offset: 0,
            fault_kinds: vec![kind],
        });
        if !fields[2]
            .split(' ')
            .all(|word| actual.split(' ').any(|it| it == word))
        {
            wrong += &format!("{line}\n    got {actual}\n");
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}
