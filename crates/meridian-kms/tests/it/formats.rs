//! The durable forms, byte by byte: log entries, snapshots, facts and preflight
//! messages. Whatever was written once must stay readable and mean the same: if
//! one of these fails, the form changed and needs a new version.
//!
//! The bytes in `golden/` are those of one story, which `UPDATE=1` plays again. Earlier
//! releases wrote the logs, snapshots and facts of version 1.

use crate::fixture;

mod accounts;
mod key_stores;
mod metadata;
mod specs;
mod story;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::OnceLock;

use meridian_kms::Fact;
use meridian_kms::FormatError;
use meridian_kms::{Entry, Operation, PreflightAnswer, PreflightQuestion, Region};
use story::{STORED, Stored, Story};

const UPDATE: &str = "UPDATE=1 cargo test -p meridian-kms --test it formats::";

/// The lines of a golden file.
fn golden(file: &str) -> Vec<String> {
    static UPDATED: OnceLock<()> = OnceLock::new();
    UPDATED.get_or_init(|| {
        if std::env::var_os("UPDATE").is_some() {
            write(&story::play());
        }
    });
    let text = std::fs::read_to_string(path(file));
    let text = text.unwrap_or_else(|error| panic!("golden/{file}: {error}; once: {UPDATE}"));
    assert!(!text.is_empty(), "golden/{file} shows nothing");
    text.lines().map(str::to_owned).collect()
}

/// Each version with each region.
fn all_versions() -> impl Iterator<Item = (u8, &'static str)> {
    [1, 5]
        .into_iter()
        .flat_map(|version| STORED.map(|it| (version, it)))
}

fn path(file: &str) -> PathBuf {
    let crate_root = PathBuf::from(env!("CARGO_MANIFEST_DIR"));
    crate_root.join("tests/golden").join(file)
}

fn write(story: &Story) {
    let put = |file: &str, lines: &[Vec<u8>]| {
        let lines: Vec<String> = lines.iter().map(|bytes| readable(bytes)).collect();
        std::fs::write(path(file), lines.join("\n") + "\n").unwrap();
    };
    std::fs::create_dir_all(path("")).unwrap();
    for Stored { name, log, region } in &story.regions {
        put(&format!("log_v5_{name}.txt"), log);
        let records = records(region).join("\n") + "\n";
        std::fs::write(path(&format!("snapshot_v5_{name}.txt")), records).unwrap();
    }
    put("facts_v5.txt", &story.facts);
    put("preflight_v1.txt", &story.preflight);
}

/// Bytes that are no plain text as `<1>`, so that a golden file is text.
fn readable(bytes: &[u8]) -> String {
    let show = |byte: &u8| match byte {
        b'<' | 0..b' ' | 127.. => format!("<{byte}>"),
        _ => char::from(*byte).into(),
    };
    bytes.iter().map(show).collect()
}

fn bytes(line: &str) -> Vec<u8> {
    let (text, rest) = line.split_once('<').unwrap_or((line, ""));
    let mut bytes = text.as_bytes().to_vec();
    if let Some((byte, rest)) = rest.split_once('>') {
        bytes.push(byte.parse().unwrap());
        bytes.extend(self::bytes(rest));
    }
    bytes
}

/// The records of a region, each as its key, a tab and its value.
fn records(region: &Region) -> Vec<String> {
    let records = region.records().into_iter();
    records
        .map(|(key, value)| format!("{}\t{}", readable(&key), readable(&value)))
        .collect()
}

/// The region that has these records.
fn region(records: &[String]) -> Result<Region, FormatError> {
    let records = records.iter().map(|it| it.split_once('\t').unwrap());
    Region::from_records(records.map(|(key, value)| (bytes(key), bytes(value))))
}

/// `CreateKey`, `Facts`, …: what the entries of a log do.
fn kinds<'a>(log: impl IntoIterator<Item = &'a [u8]>) -> BTreeSet<String> {
    let kind = |entry: &[u8]| {
        let entry: serde_json::Value = serde_json::from_slice(&entry[1..]).unwrap();
        let change = &entry["change"];
        let request = change.get("Request").unwrap_or(change);
        match request.as_str() {
            Some(name) => name.to_owned(),
            None => request.as_object().unwrap().keys().next().unwrap().clone(),
        }
    };
    log.into_iter().map(kind).collect()
}

fn all_kinds() -> BTreeSet<String> {
    let writes = Operation::ALL
        .iter()
        .filter(|operation| operation.is_write());
    let inner = [
        "Facts",
        "FeedAcknowledged",
        "Tick",
        "AdvanceClock",
        "MaterialExpires",
        "AutomaticRotation",
        "RotationEnds",
        "ManagedKey",
        "KeysUsed",
        "KeyShared",
        "Account",
        "TellAccounts",
        "PeerRemoved",
    ];
    writes
        .map(|operation| operation.name())
        .chain(inner)
        .map(str::to_owned)
        .collect()
}

#[test]
fn log_entries_are_read_and_written_as_ever() {
    for (version, region) in all_versions() {
        for line in golden(&format!("log_v{version}_{region}.txt")) {
            let entry = Entry::decode(&bytes(&line)).unwrap();
            assert_eq!(readable(&entry.encode()), line);
        }
    }
}

#[test]
fn the_golden_logs_show_every_kind_of_change() {
    let lines = STORED.map(|region| golden(&format!("log_v5_{region}.txt")));
    let lines: Vec<Vec<u8>> = lines.iter().flatten().map(|line| bytes(line)).collect();
    let shown = kinds(lines.iter().map(Vec::as_slice));
    assert_eq!(shown, all_kinds(), "extend the story, then: {UPDATE}");
    let story = story::play();
    let told = story.regions.iter().flat_map(|it| &it.log);
    assert_eq!(kinds(told.map(Vec::as_slice)), all_kinds());
}

#[test]
fn snapshots_are_read_and_written_as_ever() {
    for (version, name) in all_versions() {
        let stored = golden(&format!("snapshot_v{version}_{name}.txt"));
        assert_eq!(records(&region(&stored).unwrap()), stored);
    }
}

#[test]
fn the_golden_snapshots_show_every_kind_of_record() {
    let stored = STORED.map(|region| golden(&format!("snapshot_v1_{region}.txt")));
    let kinds: BTreeSet<char> = stored
        .iter()
        .flatten()
        .flat_map(|it| it.chars().next())
        .collect();
    assert_eq!(String::from_iter(kinds), "Rafgikpsu");
    let due = |record: &String| record.starts_with("feu-west-1/");
    assert!(stored.iter().flatten().any(due), "a fact that is due");
}

/// As a node does that gets a snapshot from another.
#[test]
fn a_store_can_go_over_to_any_other_state() {
    let stored = STORED.map(|region| golden(&format!("snapshot_v1_{region}.txt")));
    let regions = stored.map(|records| region(&records).unwrap());
    for earlier in &regions {
        let stored = fixture::store(earlier.clone());
        for region in &regions {
            fixture::check_records(&stored, region);
        }
    }
}

/// Else two nodes of one region, one of which restarts from its log and one
/// from a snapshot, would go apart with an upgrade.
#[test]
fn an_old_log_comes_to_the_state_that_it_always_came_to() {
    for (version, name) in all_versions() {
        let mut region = Region::new(fixture::region(name));
        for line in golden(&format!("log_v{version}_{name}.txt")) {
            region.apply(&Entry::decode(&bytes(&line)).unwrap());
        }
        let stored = golden(&format!("snapshot_v{version}_{name}.txt"));
        assert_eq!(records(&region), stored);
    }
}

#[test]
fn entries_and_records_about_seeding_have_version_4() {
    const KEY: &str = "111122223333/1234abcd-12ab-34cd-56ef-1234567890ab";
    let empty = Region::new(fixture::region(STORED[0]));
    let mut seeded = empty.clone();
    for step in [
        &format!(r#"{{"Key":{{"key":"{KEY}","digest":"0a"}}}}"#),
        r#""File""#,
    ] {
        let line = format!(r#"<4>{{"at":1,"leader":0,"change":{{"Seeded":{step}}}}}"#);
        let entry = Entry::decode(&bytes(&line)).unwrap();
        assert_eq!(readable(&entry.encode()), line);
        seeded.apply(&entry);
    }
    let stored = records(&seeded);
    assert_eq!(stored[1..], ["d\t<4>true", &format!("d{KEY}\t<4>\"0a\"")]);
    assert!(region(&stored).unwrap() == seeded);
    fixture::check_records(&fixture::store(seeded), &empty);
}

#[test]
fn facts_are_read_and_written_as_ever() {
    let lines = [golden("facts_v1.txt"), golden("facts_v5.txt")].concat();
    let facts: Vec<Fact> = lines
        .iter()
        .map(|line| Fact::decode(&bytes(line)).unwrap())
        .collect();
    for (fact, line) in facts.iter().zip(&lines) {
        assert_eq!(&readable(&fact.encode()), line);
    }
    let shows = |wanted: fn(&Fact) -> bool| facts.iter().any(wanted);
    assert!(shows(|fact| matches!(fact, Fact::Report(_))));
    assert!(shows(|fact| matches!(fact, Fact::Account { .. })));
    assert!(shows(
        |fact| matches!(fact, Fact::Shared(shared) if !shared.sealed.is_empty())
    ));
    assert!(shows(
        |fact| matches!(fact, Fact::Shared(shared) if shared.shared.rotation.is_some())
    ));
}

#[test]
fn preflight_messages_are_read_and_written_as_ever() {
    let lines = golden("preflight_v1.txt");
    let [question, nothing, key, asked, denied] = &lines[..] else {
        panic!("a question, an answer without a key, one with one, and both about a caller");
    };
    for line in [question, asked] {
        assert_eq!(
            &readable(&PreflightQuestion::decode(&bytes(line)).unwrap().encode()),
            line
        );
    }
    for line in [nothing, key, denied] {
        assert_eq!(
            &readable(&PreflightAnswer::decode(&bytes(line)).unwrap().encode()),
            line
        );
    }
}

#[test]
fn forms_of_a_later_release_are_refused_by_their_version() {
    let later = |line: &str| bytes(&line.replacen("<1>", "<2>", 1));
    let entry = later(&golden(&format!("log_v1_{}.txt", STORED[0]))[0]);
    assert!(matches!(
        Entry::decode(&entry),
        Err(FormatError::Version(2))
    ));
    let stored = golden(&format!("snapshot_v1_{}.txt", STORED[0]));
    let record = stored.last().unwrap().replacen("<1>", "<2>", 1);
    assert!(matches!(
        region(&[stored[0].clone(), record]),
        Err(FormatError::Version(2))
    ));
    let fact = later(&golden("facts_v1.txt")[0]);
    assert_eq!(Fact::decode(&fact), Err(FormatError::Version(2)));
    let question = later(&golden("preflight_v1.txt")[0]);
    assert_eq!(
        PreflightQuestion::decode(&question),
        Err(FormatError::Version(2))
    );
}

/// An earlier release must reject these, because it would drop the new fields.
#[test]
fn providers_and_kept_sessions_are_stored_in_version_4() {
    let advance = r#"{"AdvanceClockKeepingSessions":{"ms":5}}"#;
    let account = concat!(
        r#"{"Account":{"id":"111122223333","account":{"version":1,"users":{},"roles":{},"#,
        r#""groups":{},"instance_profiles":{},"policies":{},"oidc_providers":{"a.test":{"#,
        r#""arn":"arn:aws:iam::111122223333:oidc-provider/a.test","client_ids":["c"],"#,
        r#""thumbprints":[],"created":0,"tags":{}}}},"others":[]}}"#,
    );
    for (change, field) in [(advance, "kept_sessions_ms"), (account, "oidc_providers")] {
        let bytes = format!("\x04{{\"at\":1,\"leader\":0,\"change\":{change}}}").into_bytes();
        let entry = Entry::decode(&bytes).unwrap();
        assert_eq!(entry.encode(), bytes);
        let mut region = Region::new("us-east-1".parse().unwrap());
        region.apply(&entry);
        let records = region.records();
        let mut values = records.iter().map(|it| String::from_utf8_lossy(&it.1));
        assert!(values.any(|it| it.starts_with('\x04') && it.contains(field)));
        assert!(Region::from_records(records.into_iter()).unwrap() == region);
    }
}
