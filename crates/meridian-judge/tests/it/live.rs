//! What only a live history has: clients with many calls at once, keys that begin
//! with a description, ciphertexts of which nothing is known.

use std::sync::Arc;

use meridian_crypto::MaterialId;
use meridian_judge::history::{HistoryEvent, Invoked, Returned};
use meridian_judge::key_snapshot::{KeySnapshot, MaterialSnapshot};
use meridian_judge::record::judge_stream;
use meridian_judge::{History, Violation};
use meridian_kms::MaterialState;
use meridian_kms::Version;
use meridian_kms::{KeyRef, KeyState, Operation};

const OLD: MaterialId = MaterialId::from_bytes([1; 32]);
const NEW: MaterialId = MaterialId::from_bytes([2; 32]);

fn key() -> KeyRef {
    KeyRef {
        account: "111122223333".parse().expect("twelve digits"),
        id: "mrk-0123456789abcdef0123456789abcdef"
            .parse()
            .expect("a key ID"),
    }
}

/// The key with these materials, the last of which is current.
fn saw(ids: &[MaterialId]) -> HistoryEvent {
    let material = |(at, id): (usize, &MaterialId)| MaterialSnapshot {
        id: *id,
        state: match at + 1 == ids.len() {
            true => MaterialState::Current,
            false => MaterialState::NonCurrent,
        },
        registered: Version {
            epoch: 1,
            number: 1 + at as u64,
        },
        held: true,
        expires: None,
        rotated: at > 0,
    };
    let key = KeySnapshot {
        key: key(),
        author: true,
        state: KeyState::Enabled,
        description: "from the beginning".into(),
        aliases: Vec::new(),
        enabled: true,
        version: Version {
            epoch: 1,
            number: ids.len() as u64,
        },
        primary: "us-east-1".parse().expect("a region"),
        spec: meridian_crypto::KeySpec::SymmetricDefault,
        usage: Default::default(),
        days_until_deletion: None,
        external: false,
        replicas: Default::default(),
        materials: ids.iter().enumerate().map(material).collect(),
        rotation: None,
        rotation_ends: None,
        creating_until: None,
        handing_over_to: None,
        on_demand_rotations: 0,
        reported: Default::default(),
    };
    HistoryEvent::Saw {
        at_ms: 0,
        region: 0,
        key: Arc::new(key),
    }
}

fn invoke(call: u64, operation: Operation) -> HistoryEvent {
    HistoryEvent::Invoke(Invoked {
        at_ms: 0,
        call,
        client: 0,
        region: 0,
        node: 0,
        operation,
        invocation: None,
        key: Some(key()),
        description: None,
        alias: None,
        to: None,
        ciphertext: None,
        bytes: None,
        cut_off: false,
        as_of_ms: None,
        manner: None,
    })
}

fn encrypted(call: u64, material: MaterialId) -> HistoryEvent {
    HistoryEvent::Ok(Returned {
        call,
        material: Some(material),
        ..Returned::default()
    })
}

fn described(call: u64, description: &str) -> HistoryEvent {
    HistoryEvent::Ok(Returned {
        call,
        state: Some("Enabled".into()),
        description: Some(description.into()),
        ..Returned::default()
    })
}

fn healed() -> HistoryEvent {
    HistoryEvent::Healed {
        at_ms: 0,
        due: vec![0],
    }
}

fn judge(seen: Vec<HistoryEvent>) -> Option<Violation> {
    let regions = vec!["us-east-1".parse().expect("a region")];
    History { regions, seen }.judge().violation
}

fn broken(seen: Vec<HistoryEvent>) -> Option<&'static str> {
    judge(seen).map(|violation| violation.promise)
}

#[test]
fn calls_at_the_same_time_may_use_either_material_and_later_ones_only_the_newer() {
    let encrypt = Operation::Encrypt;
    let mut seen = vec![
        saw(&[OLD]),
        invoke(1, encrypt),
        invoke(2, encrypt),
        saw(&[OLD, NEW]),
        encrypted(2, NEW),
        encrypted(1, OLD),
    ];
    assert_eq!(broken(seen.clone()), None);
    seen.extend([invoke(3, encrypt), encrypted(3, OLD)]);
    assert_eq!(broken(seen), Some("sessions"));
}

#[test]
fn a_key_shows_the_description_that_it_was_created_with() {
    let describe = Operation::DescribeKey;
    let shown = |description| {
        let described = described(1, description);
        broken(vec![saw(&[OLD]), invoke(1, describe), described, healed()])
    };
    assert_eq!(shown("from the beginning"), None);
    assert_eq!(shown("another"), Some("linearizable per key"));
}

#[test]
fn a_description_from_an_older_view_is_left_out_and_not_looked_at() {
    let describe = Operation::DescribeKey;
    let nothing = HistoryEvent::Ok(Returned {
        call: 1,
        ..Returned::default()
    });
    let seen = vec![saw(&[OLD]), invoke(1, describe), nothing, healed()];
    assert_eq!(broken(seen), None);
}

#[test]
fn a_ciphertext_of_which_nothing_is_known_may_be_refused() {
    let refused = |ciphertext| {
        let HistoryEvent::Invoke(mut call) = invoke(1, Operation::Decrypt) else {
            unreachable!("it is an invocation")
        };
        call.ciphertext = ciphertext;
        let fail = HistoryEvent::Fail {
            at_ms: 0,
            call: 1,
            code: "InvalidCiphertextException".into(),
            by_fault: false,
            sound: true,
        };
        broken(vec![saw(&[OLD]), HistoryEvent::Invoke(call), fail])
    };
    assert_eq!(refused(None), None);
    let known = Some(("text".into(), OLD));
    assert_eq!(refused(known), Some("R2 decryptable everywhere"));
}

fn history(regions: &[&str], seen: Vec<HistoryEvent>) -> History {
    let regions = regions.iter().map(|it| it.parse().expect("a region"));
    let regions = regions.collect();
    History { regions, seen }
}

#[test]
fn after_a_reset_the_judge_starts_afresh_and_counts_on() {
    let (newer, older) = (saw(&[OLD, NEW]), saw(&[OLD]));
    let backwards = vec![newer.clone(), older.clone()];
    assert_eq!(broken(backwards), Some("R3 never backwards"));
    let reset = HistoryEvent::Reset { at_ms: 0 };
    let verdict = history(&["us-east-1"], vec![newer, reset, older]).judge();
    assert_eq!(verdict.violation, None);
    assert_eq!(verdict.checked["R3 never backwards"], 2);
}

#[test]
fn a_reset_hides_no_violation_and_a_stream_finds_the_same_causes() {
    let seen = vec![
        saw(&[OLD]),
        HistoryEvent::Reset { at_ms: 0 },
        saw(&[OLD]),
        invoke(1, Operation::DescribeKey),
        described(1, "never set"),
        HistoryEvent::Reset { at_ms: 0 },
        healed(),
    ];
    let history = history(&["us-east-1"], seen);
    let (text, verdict) = (history.write(), history.judge());
    let violation = verdict.violation.as_ref().unwrap();
    assert_eq!(violation.promise, "linearizable per key");
    let lines: Vec<usize> = violation.causes.iter().map(|it| it.line).collect();
    assert_eq!(lines, [4, 7]);
    assert_eq!(judge_stream(|| Ok(text.as_bytes())).unwrap(), (verdict, 7));
}

#[test]
fn a_restored_key_is_judged_from_the_state_that_it_has() {
    let HistoryEvent::Saw { key, .. } = saw(&[OLD, NEW]) else {
        unreachable!()
    };
    let disabled_replica = HistoryEvent::Saw {
        at_ms: 0,
        region: 0,
        key: Arc::new(KeySnapshot {
            author: false,
            enabled: false,
            state: KeyState::Disabled,
            ..KeySnapshot::clone(&key)
        }),
    };
    assert!(broken(vec![disabled_replica.clone()]).is_some());
    let described_as = |state: &str| {
        broken(vec![
            HistoryEvent::Restored { at_ms: 0, keys: 1 },
            disabled_replica.clone(),
            invoke(1, Operation::DescribeKey),
            HistoryEvent::Ok(Returned {
                call: 1,
                state: Some(state.into()),
                description: Some(key.description.clone()),
                ..Returned::default()
            }),
            HistoryEvent::Reset { at_ms: 0 },
        ])
    };
    assert_eq!(described_as("Disabled"), None);
    assert_eq!(described_as("Enabled"), Some("linearizable per key"));
}

#[test]
fn a_seeded_key_is_judged_from_its_state_before_the_first_write() {
    let HistoryEvent::Saw { key, .. } = saw(&[OLD]) else {
        unreachable!()
    };
    for (state, description) in [
        (KeyState::Disabled, "from the beginning"),
        (KeyState::PendingDeletion, "from the beginning"),
        (KeyState::Enabled, "seeded"),
    ] {
        let changed = HistoryEvent::Saw {
            at_ms: 0,
            region: 0,
            key: Arc::new(KeySnapshot {
                state,
                enabled: state != KeyState::Disabled,
                days_until_deletion: (state == KeyState::PendingDeletion).then_some(30),
                description: description.into(),
                ..KeySnapshot::clone(&key)
            }),
        };
        let shows_change = HistoryEvent::Ok(Returned {
            call: 2,
            state: Some(format!("{state:?}")),
            description: Some(description.into()),
            ..Returned::default()
        });
        let check = |write: Option<Operation>, response: &HistoryEvent| {
            let mut events = Vec::from_iter(write.map(|it| invoke(1, it)));
            events.extend([
                saw(&[OLD]),
                changed.clone(),
                invoke(2, Operation::DescribeKey),
            ]);
            events.extend([response.clone(), HistoryEvent::Reset { at_ms: 0 }]);
            broken(events)
        };
        let violated = Some("linearizable per key");
        assert_eq!(check(None, &shows_change), None, "{state:?}");
        assert_eq!(check(None, &described(2, &key.description)), violated);
        assert_eq!(check(Some(Operation::CreateKey), &shows_change), violated);
        assert_eq!(check(Some(Operation::TagResource), &shows_change), violated);
    }
}

#[test]
fn version_3_is_read_and_written_as_ever() {
    let text = r#"{"format":"meridian history","version":3,"regions":["us-east-1"]}
{"type":"region_added","at_ms":1,"name":"eu-west-1"}
{"type":"restarted","region":1,"node":0}
{"type":"reset","at_ms":2}
{"type":"restored","at_ms":3,"keys":0}
"#;
    let read = History::read(text).unwrap();
    assert_eq!(
        read,
        history(&["us-east-1", "eu-west-1"], read.seen.clone())
    );
    assert_eq!(read.write(), text);
}

#[test]
fn joined_histories_share_regions_and_continue_calls_and_times() {
    let call = |at_ms, call, region| {
        let HistoryEvent::Invoke(invoked) = invoke(call, Operation::Encrypt) else {
            unreachable!()
        };
        HistoryEvent::Invoke(Invoked {
            at_ms,
            region,
            ..invoked
        })
    };
    let first = history(&["us-east-1"], vec![call(10, 1, 0)]);
    let second = history(
        &["eu-west-1", "us-east-1"],
        vec![call(1, 1, 0), call(2, 2, 1)],
    );
    let reset = HistoryEvent::Reset { at_ms: 10 };
    let seen = vec![call(10, 1, 0), reset, call(11, 3, 1), call(12, 4, 0)];
    let joined = History::concat(vec![first, second]);
    assert_eq!(joined, history(&["us-east-1", "eu-west-1"], seen));
}
