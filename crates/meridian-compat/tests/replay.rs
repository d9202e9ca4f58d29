//! The log of each release, replayed by the current code, gives the state that the release had.
//!
//! If a change of an `apply` rule fails this test, the rule needs a new entry version, and
//! `log_entry.rs` a correction for the older entries. The fixtures never change.

#![allow(
    clippy::unwrap_used,
    reason = "a test fails where a fixture is missing"
)]

use std::fs;
use std::path::{Path, PathBuf};

use meridian_compat::{log_entry, snapshot};
use meridian_kms::Region;
use serde_json::{Value, json};

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/releases/fixtures")
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).unwrap();
    entries.map(|entry| entry.unwrap().path()).collect()
}

/// The fixtures write a byte that is not printable as `<number>`.
fn unescape(text: &str) -> Vec<u8> {
    let mut pieces = text.split('<');
    let mut bytes = pieces.next().unwrap().as_bytes().to_vec();
    for piece in pieces {
        let (number, rest) = piece.split_once('>').unwrap();
        bytes.push(number.parse().unwrap());
        bytes.extend(rest.bytes());
    }
    bytes
}

fn read_snapshot(text: &str) -> Region {
    if text.starts_with('{') {
        return snapshot::read(text.as_bytes()).unwrap();
    }
    let records = text.lines().map(|line| line.split_once('\t').unwrap());
    Region::from_records(records.map(|(key, value)| (unescape(key), unescape(value)))).unwrap()
}

fn printable(region: &Region) -> Vec<String> {
    let records = region.records().into_iter();
    let line = |(key, value): (Vec<u8>, Vec<u8>)| [key, value].concat().escape_ascii().to_string();
    records.map(line).collect()
}

#[test]
fn the_logs_of_every_release_replay_to_its_snapshots() {
    let releases = files(&fixtures());
    assert!(releases.len() >= 2);
    for release in releases {
        let mut logs = files(&release.join("logs"));
        logs.retain(|it| it.extension().is_some_and(|it| it == "log"));
        assert!(!logs.is_empty(), "{}", release.display());
        for log in logs {
            let snapshot = fs::read_to_string(log.with_extension("snapshot")).unwrap();
            let expected = read_snapshot(&snapshot);
            let mut region = Region::new(expected.name().clone());
            for line in fs::read_to_string(&log).unwrap().lines() {
                let entry = match line.starts_with('{') {
                    true => line.as_bytes().to_vec(),
                    false => unescape(line),
                };
                log_entry::apply(&mut region, &entry).unwrap();
            }
            assert_eq!(
                printable(&region),
                printable(&expected),
                "{}",
                log.display()
            );
        }
    }
}

#[test]
fn an_entry_of_an_unknown_version_is_refused_by_its_number() {
    let mut region = Region::new("us-east-1".parse().unwrap());
    for entry in [&br#"{"v":7,"body":{}}"#[..], b"\x07{}"] {
        let error = log_entry::apply(&mut region, entry).err().unwrap();
        assert!(error.to_string().contains("version 7"), "{error}");
    }
}

/// The old log of us-east-1, replayed up to and including the first entry that has this text.
fn old_region_after(text: &str) -> Region {
    let log = fs::read_to_string(fixtures().join("6ab203b/logs/us-east-1.log")).unwrap();
    let end = log.lines().position(|line| line.contains(text)).unwrap();
    let mut region = Region::new("us-east-1".parse().unwrap());
    for line in log.lines().take(end + 1) {
        log_entry::apply(&mut region, line.as_bytes()).unwrap();
    }
    region
}

fn apply_old_request(region: &mut Region, request: Value) {
    let body = json!({"at": region.now().0 + 1, "change": {"Request": request}});
    let entry = json!({"v": 1, "body": body}).to_string();
    log_entry::apply(region, entry.as_bytes()).unwrap();
}

#[test]
fn an_old_rotation_is_cancelled_when_its_material_is_deleted() {
    let mut region = old_region_after("RotateKeyOnDemand");
    let mut keys = region.keys().values();
    let key = keys
        .find(|it| it.shared.rotation.is_some())
        .unwrap()
        .clone();
    let request = json!({"key": key.key, "material": key.shared.pending().unwrap().id});
    apply_old_request(&mut region, json!({"DeleteImportedKeyMaterial": request}));
    let shared = &region.key(&key.key).unwrap().shared;
    assert_eq!(shared.rotation, None);
    assert_eq!(shared.version, key.shared.next_version());
}

#[test]
fn an_old_alias_may_have_moved_to_a_key_of_another_type() {
    let mut region = old_region_after("CreateAlias");
    let (name, before) = region.aliases().get_min().unwrap().clone();
    let target = "111122223333/1234abcd-12ab-34cd-56ef-1234567890ab";
    let key = json!({
        "key": target, "origin": "EXTERNAL", "multi_region": false, "description": "", "tags": {},
        "spec": "HMAC_256", "usage": "GENERATE_VERIFY_MAC",
    });
    apply_old_request(&mut region, json!({"CreateKey": key}));
    let request = json!({"alias": name, "target": target});
    apply_old_request(&mut region, json!({"UpdateAlias": request}));
    let after = &region.aliases()[&name];
    assert!(target.ends_with(&after.target.to_string()));
    assert_eq!(
        (after.created, after.updated),
        (before.created, region.now())
    );
}
