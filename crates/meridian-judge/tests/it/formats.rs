//! The durable form of a history: golden bytes that today's code reads and
//! writes.

use meridian_crypto::MaterialId;
use meridian_judge::history::{FaultSite, HistoryEvent, Invoked, Manner, Returned};
use meridian_judge::key_snapshot::{KeySnapshot, MaterialSnapshot};
use meridian_judge::{History, HistoryError};
use meridian_kms::MaterialState;
use meridian_kms::Version;
use meridian_kms::{KeyRef, KeyState, Operation, RegionName, VecMap};

const GOLDEN: &str = include_str!("../golden/history_v1.jsonl");

fn region(name: &str) -> RegionName {
    name.parse().expect("the name of a region")
}

fn key() -> KeyRef {
    KeyRef {
        account: "111122223333".parse().expect("twelve digits"),
        id: "mrk-0123456789abcdef0123456789abcdef"
            .parse()
            .expect("a key ID"),
    }
}

fn key_snapshot() -> KeySnapshot {
    let version = Version {
        epoch: 1,
        number: 2,
    };
    let id = MaterialId::from_bytes([7; 32]);
    let eu = region("eu-west-1");
    KeySnapshot {
        key: key(),
        author: true,
        state: KeyState::Enabled,
        description: "mine".into(),
        aliases: Vec::new(),
        enabled: true,
        version,
        primary: region("us-east-1"),
        spec: meridian_crypto::KeySpec::SymmetricDefault,
        usage: Default::default(),
        days_until_deletion: None,
        external: true,
        replicas: VecMap::from_iter([(eu.clone(), version)]),
        materials: vec![MaterialSnapshot {
            id,
            state: MaterialState::Current,
            registered: version,
            held: true,
            expires: None,
            rotated: false,
        }],
        rotation: Some((Some(id), VecMap::from_iter([(eu.clone(), version)]))),
        rotation_ends: None,
        creating_until: None,
        handing_over_to: Some(eu.clone()),
        on_demand_rotations: 1,
        reported: VecMap::from_iter([(eu, vec![id])]),
    }
}

/// One line of every type.
fn history() -> History {
    let invoked = Invoked {
        at_ms: 1,
        call: 1,
        client: 0,
        region: 0,
        node: 2,
        operation: Operation::UpdateKeyDescription,
        invocation: None,
        key: Some(key()),
        description: Some("mine".into()),
        alias: None,
        to: None,
        ciphertext: None,
        bytes: None,
        cut_off: false,
        as_of_ms: None,
        manner: None,
    };
    let decrypt = Invoked {
        call: 2,
        operation: Operation::Decrypt,
        invocation: None,
        description: None,
        to: Some(1),
        ciphertext: Some(("text".into(), MaterialId::from_bytes([7; 32]))),
        bytes: Some(3),
        cut_off: true,
        as_of_ms: Some(-3),
        manner: Some(Manner {
            request: "c0de".into(),
            key_name: Some("alias/orders".into()),
            has_context: true,
            plaintext_length: Some(4096),
        }),
        ..invoked.clone()
    };
    let returned = Returned {
        at_ms: 9,
        call: 2,
        state: Some("Enabled".into()),
        description: Some("mine".into()),
        material: Some(MaterialId::from_bytes([7; 32])),
        text: Some("text".into()),
        bytes: Some(4),
    };
    let (region, at_ms) = (1, 5);
    History {
        regions: vec![self::region("us-east-1"), self::region("eu-west-1")],
        seen: vec![
            HistoryEvent::Invoke(invoked),
            HistoryEvent::Invoke(decrypt),
            HistoryEvent::Applied {
                at_ms,
                call: 1,
                effect: true,
            },
            HistoryEvent::Saw {
                at_ms,
                region,
                key: std::sync::Arc::new(key_snapshot()),
            },
            HistoryEvent::Told {
                at_ms,
                from: 0,
                to: 1,
                key: key(),
                sealed: 0,
                canary: false,
            },
            HistoryEvent::Ok(returned),
            HistoryEvent::Fail {
                at_ms,
                call: 3,
                code: "NotFoundException".into(),
                by_fault: false,
                sound: true,
            },
            HistoryEvent::Unknown {
                at_ms,
                call: 4,
                sound: false,
            },
            HistoryEvent::Restarted { region, node: 0 },
            HistoryEvent::PutBack { at_ms, region },
            HistoryEvent::Gone {
                at_ms,
                region,
                key: key(),
            },
            HistoryEvent::Healed {
                at_ms,
                due: vec![0, 1],
            },
            HistoryEvent::FaultBegan {
                at_ms,
                id: "03".into(),
                kind: "link cut".into(),
                site: FaultSite::Link(0, 1),
                fault: serde_json::json!({"from": "us-east-1", "to": "eu-west-1"}),
            },
            HistoryEvent::FaultBegan {
                at_ms,
                id: "04".into(),
                kind: "node crash".into(),
                site: FaultSite::Region(1),
                fault: serde_json::json!({"node": 2}),
            },
            HistoryEvent::FaultBegan {
                at_ms,
                id: "05".into(),
                kind: "time travel".into(),
                site: FaultSite::Everywhere,
                fault: serde_json::json!({"ms": 7}),
            },
            HistoryEvent::FaultEnded {
                at_ms,
                id: "03".into(),
                struck: 12,
            },
        ],
    }
}

#[test]
fn histories_are_read_and_written_as_ever() {
    if std::env::var_os("UPDATE").is_some() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/history_v1.jsonl");
        std::fs::write(path, history().write()).expect("the golden file can be written");
        return;
    }
    assert_eq!(history().write(), GOLDEN);
    assert_eq!(History::read(GOLDEN).expect("it is one"), history());
}

#[test]
fn what_is_no_history_is_refused_with_its_line() {
    let error = |text: &str| History::read(text).err().map(|error| error.to_string());
    let none = "not a history file: the first line is not a history header";
    assert_eq!(error("").as_deref(), Some(none));
    assert_eq!(error("{}\n").as_deref(), Some(none));
    let newer = GOLDEN.replace("\"version\":1", "\"version\":2");
    assert!(matches!(
        History::read(&newer),
        Err(HistoryError::Version(2))
    ));
    let (header, _) = GOLDEN.split_once('\n').expect("it has lines");
    let damaged = format!("{header}\n{{\"type\":\"ok\"}}\n");
    assert!(matches!(
        History::read(&damaged),
        Err(HistoryError::Line { line: 2, .. })
    ));
    let strange = format!("{header}\n{{\"type\":\"restarted\",\"region\":2,\"node\":0}}\n");
    assert!(matches!(
        History::read(&strange),
        Err(HistoryError::Region { line: 2 })
    ));
}

#[test]
fn a_torn_last_line_is_left_out_and_a_torn_line_before_it_is_refused() {
    let whole = History::read(GOLDEN).expect("it is one");
    let torn = &GOLDEN[..GOLDEN.len() - 4];
    let read = History::read(torn).expect("all but its last line");
    assert_eq!(read.seen, whole.seen[..whole.seen.len() - 1]);
    let ended = format!("{torn}\n");
    assert!(matches!(
        History::read(&ended),
        Err(HistoryError::Line { .. })
    ));
}

#[test]
fn a_history_without_descriptions_is_read_as_ever() {
    let older = GOLDEN.replace(
        "\"state\":\"Enabled\",\"description\":\"mine\",\"enabled\"",
        "\"state\":\"Enabled\",\"enabled\"",
    );
    assert_ne!(older, GOLDEN);
    assert!(History::read(&older).is_ok());
}

#[test]
fn blank_lines_are_skipped_and_counted() {
    let spaced = format!("\n{}", GOLDEN.replace('\n', "\r\n \r\n"));
    assert_eq!(History::read(&spaced).expect("it is one"), history());
    let (header, _) = GOLDEN.split_once('\n').expect("it has lines");
    for (text, expected) in [
        (
            format!("{header}\n\n{{]\n"),
            "line 3 of the history is not valid JSON at column 2",
        ),
        // It is whole, so its writer was not killed.
        (
            format!("{header}\n{{}}"),
            "line 2 of the history is not an event: missing field `type`",
        ),
        (
            GOLDEN.replace("\"version\":1", "\"version\":\"1\""),
            "`version` must be the number",
        ),
    ] {
        let error = History::read(&text).expect_err("it is wrong").to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn outcomes_are_read_and_written_as_version_4() {
    let golden = include_str!("../golden/history_v4.jsonl");
    let history = History::read(golden).unwrap();
    assert_eq!(history.write(), golden);
    assert!(history.judge().violation.is_none());
}

#[test]
fn the_end_of_a_wait_is_read_and_written_as_version_5() {
    for field in ["rotation_ends", "creating_until"] {
        let text = GOLDEN.replacen("\"version\":1", "\"version\":5", 1);
        let text = text.replacen(
            "\"handing_over_to\"",
            &format!("\"{field}\":7,\"handing_over_to\""),
            1,
        );
        assert_eq!(History::read(&text).unwrap().write(), text);
    }
}

#[test]
fn waits_are_read_and_written_as_version_6() {
    let golden = include_str!("../golden/history_v6.jsonl");
    let history = History::read(golden).unwrap();
    assert_eq!(history.write(), golden);
    assert!(history.judge().violation.is_none());
}
