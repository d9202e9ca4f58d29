//! Traces for tests, in a short notation.

use meridian_harness::trace::{
    Attempt, AttemptEnd, Frame, KeyFacts, Scope, TestOutcome, TestRecord, Trace, TracedRequest,
};
use meridian_kms::RegionName;

/// Requests separated by `;`. Each has a test, `us` or `eu`, an operation, a stack such as
/// `app:1<test:2`, and any of the flags `replicated`, `refused` (by fault 0) and `missing`.
pub fn trace(text: &str) -> Trace {
    let mut trace = Trace::default();
    for (index, request) in text.split(';').enumerate() {
        let words: Vec<&str> = request.split_whitespace().collect();
        let [test, place, operation, stack, flags @ ..] = &words[..] else {
            panic!("{request:?} is too short");
        };
        let has = |flag| flags.contains(&flag);
        let end = match (has("refused"), has("missing")) {
            (true, _) => AttemptEnd::Refused("ServiceUnavailable".into()),
            (_, true) => AttemptEnd::Failed("NotFoundException".into()),
            _ => AttemptEnd::Succeeded,
        };
        let passed = TestRecord {
            outcome: Some(TestOutcome::Passed),
            ..TestRecord::default()
        };
        trace.tests.insert((*test).into(), passed);
        trace.requests.push(TracedRequest {
            scope: Scope {
                test: Some((*test).into()),
                ..Scope::default()
            },
            is_grpc: false,
            stack: stack.split('<').map(frame).collect(),
            region: region(place),
            operation: (*operation).into(),
            key: None,
            key_facts: has("replicated").then(|| KeyFacts {
                primary: region("us"),
                others: vec![region("eu")],
                usable_in: vec![region("eu")],
                is_imported: false,
                can_rotate: true,
            }),
            by_alias: true,
            target_region: None,
            attempts: vec![Attempt {
                request_id: format!("request-{index}"),
                end,
            }],
            faults: has("refused").then_some(0).into_iter().collect(),
        });
    }
    trace
}

fn region(place: &str) -> RegionName {
    format!("{place}-test-1").parse().expect("a region")
}

fn frame(text: &str) -> Frame {
    let (file, line) = text.split_once(':').expect("a file and a line");
    Frame {
        file: file.into(),
        line: line.parse().expect("a line"),
        function: format!("function_{line}"),
        in_test: file == "test",
    }
}
