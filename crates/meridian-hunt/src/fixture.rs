//! Traces for tests, in a short notation.

use meridian_harness::trace::{
    Attempt, AttemptEnd, CallDetails, Client, Frame, KeyFacts, Race, Scope, StreamFacts,
    TestOutcome, TestRecord, Trace, TracedRequest,
};
use meridian_harness::write_effect::{ItemChange, WriteEffect};
use meridian_kms::{KeyId, KeyRef, RegionName};
use meridian_scenario::Phase;
use meridian_scenario::test_fault::Item;

use crate::runner::Run;
use crate::suite::{hash, is_write};

pub fn run(trace: Trace) -> Run {
    Run {
        trace,
        ..Run::default()
    }
}

/// Requests separated by `;`. Each has a test, `us` or `eu`, an operation, a stack such as
/// `app:1<test:2`, and any of the flags `replicated`, `imported`, `other-key`, `rotating`, `setup`,
/// `shared`, `go`, `missing`, `invalid`, `unanswered`, and `refused`, `lost` or `affected` (by fault 0).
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
            _ if has("invalid") => AttemptEnd::Failed("KMSInvalidStateException".into()),
            _ if has("lost") => AttemptEnd::Lost("DependencyTimeoutException".into()),
            _ if has("unanswered") => AttemptEnd::NoResponse,
            _ => AttemptEnd::Succeeded,
        };
        let passed = TestRecord {
            outcome: Some(TestOutcome::Passed),
            ..TestRecord::default()
        };
        trace.tests.insert((*test).into(), passed);
        trace.requests.push(TracedRequest {
            index,
            scope: Scope {
                test: Some((*test).into()),
                phase: if has("setup") {
                    Phase::Setup
                } else {
                    Phase::Body
                },
                shared: has("shared"),
                ..Scope::default()
            },
            call_path: hash((stack, operation, place)),
            races: Vec::new(),
            awaited_by: Default::default(),
            missed: None,
            stream: (*operation == "WatchKeySet").then_some(StreamFacts {
                has_deadline: true,
                messages: 1,
            }),
            is_grpc: false,
            stack: stack.split('<').map(frame).collect(),
            region: region(place),
            operation: (*operation).into(),
            details: CallDetails::default(),
            client: Client {
                is_sdk: true,
                can_time_out: true,
                sees_cache_hits: has("cached"),
                name: has("go").then(|| "store".into()),
                has_new_stack: has("go"),
                ..Client::default()
            },
            effect: effect(operation),
            key: (!operation.starts_with("List")).then(|| KeyRef {
                account: Default::default(),
                id: KeyId::from_random([u8::from(has("other-key")); 16], true),
            }),
            key_facts: has("replicated").then(|| KeyFacts {
                primary: region("us"),
                others: vec![region("eu")],
                usable_in: vec![region("eu")],
                is_imported: has("imported"),
                can_rotate: !has("imported"),
                is_steady: true,
                rotates_by_alias: false,
                awaits_rotation: has("rotating"),
                has_aliases: false,
                expires_unevenly: false,
            }),
            by_alias: *operation != "DescribeKey",
            target_region: None,
            attempts: vec![Attempt {
                request_id: format!("request-{index}"),
                at_ms: 0,
                skipped_ms: 0,
                end,
            }],
            faults: ["refused", "lost", "affected"]
                .into_iter()
                .any(has)
                .then_some(0)
                .into_iter()
                .collect(),
        });
        add_races(&mut trace.requests);
    }
    trace
}

/// In these traces, the last request depends on every other kind of write to its key.
fn add_races(requests: &mut [TracedRequest]) {
    let (request, earlier) = requests.split_last_mut().expect("one was added");
    for write in earlier.iter_mut().filter(|it| is_write(it)) {
        if request.shares_faults_with(write)
            && request.may_share_key_with(write)
            && request.operation != write.operation
        {
            write.races.push(Race {
                id: request.call_path,
                request: request.index,
                answer: "success".into(),
                stale_answer: "NotFoundException".into(),
                is_error: true,
            });
        }
    }
}

fn effect(operation: &str) -> WriteEffect {
    let item = match operation {
        "CreateKey" => Item::Keys,
        "CreateAlias" | "DeleteAlias" => Item::Aliases,
        "CreateGrant" | "RevokeGrant" => Item::Grants,
        "ImportKeyMaterial" => Item::KeyMaterials,
        "RotateKeyOnDemand" => Item::Rotations,
        _ => return WriteEffect::default(),
    };
    let is_added = !matches!(operation, "DeleteAlias" | "RevokeGrant");
    WriteEffect {
        items: vec![ItemChange {
            item,
            name: String::new(),
            is_added,
        }],
    }
}

pub fn region(place: &str) -> RegionName {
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

#[test]
fn a_hedge_that_is_cancelled_after_a_success_is_not_the_result() {
    let throttled = AttemptEnd::Refused("ThrottlingException".into());
    for (first, result) in [
        (AttemptEnd::Succeeded, AttemptEnd::Succeeded),
        (throttled, AttemptEnd::NoResponse),
    ] {
        let mut request = trace("a us Encrypt app:1").requests.remove(0);
        let attempt = |end| Attempt {
            end,
            ..request.attempts[0].clone()
        };
        request.attempts = vec![attempt(first), attempt(AttemptEnd::NoResponse)];
        assert_eq!(*request.end(), result);
    }
}
