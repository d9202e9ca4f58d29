//! What users are told about a key: its status, its actions and its changes.

use std::collections::BTreeSet;
use std::sync::Arc;

use meridian_analysis::key::{
    Annotator, KeyByRegion, KeyStatus, Level, actions, changes, key_status,
};
use meridian_chaos::Fault;
use meridian_judge::history::HistoryEvent;
use meridian_judge::key_snapshot::KeySnapshot;
use meridian_proto::proto_json::from_json;
use serde_json::{Value, from_value, json};

const US: &str = "us-east-1";
const EU: &str = "eu-west-1";
const AP: &str = "ap-southeast-2";
const KEY: &str = "000000000000/mrk-00000000000000000000000000000001";
const PENDING: &str = "PENDING_MULTI_REGION_IMPORT_AND_ROTATION";

fn id(number: u8) -> String {
    number.to_string().repeat(64)
}

fn material(number: u8, state: &str, held: bool) -> Value {
    json!({"id": id(number), "state": state, "held": held, "rotated": false,
           "registered": {"epoch": 0, "number": 1}})
}

/// A key with imported material in US and EU, with these members replaced.
fn snapshot(author: bool, members: &Value) -> KeySnapshot {
    let version = json!({"epoch": 0, "number": 1});
    let mut key = json!({
        "key": KEY, "author": author, "state": "Enabled", "enabled": true, "version": version,
        "primary": US, "spec": "SYMMETRIC_DEFAULT", "external": true, "replicas": {EU: version},
        "materials": [material(1, "CURRENT", true)], "on_demand_rotations": 0,
        "reported": {EU: [id(1)]},
    });
    key.as_object_mut()
        .unwrap()
        .extend(members.as_object().unwrap().clone());
    from_value(key).unwrap()
}

fn key(us: &Value, eu: &Value) -> KeyByRegion {
    let both = [(US, snapshot(true, us)), (EU, snapshot(false, eu))];
    both.map(|(region, it)| (region.parse().unwrap(), Arc::new(it)))
        .into()
}

/// The members of a key that has a second material.
fn second(state: &str, held: bool) -> Value {
    json!({"materials": [material(1, "CURRENT", true), material(2, state, held)]})
}

fn status(key: &KeyByRegion, faults: &[Value]) -> (Level, String) {
    let fault = |it: &Value| {
        let fault = from_json("Fault", &it.to_string()).unwrap();
        Fault::from_proto(fault, String::new(), 0).unwrap()
    };
    let faults: Vec<Fault> = faults.iter().map(fault).collect();
    let status = key_status(key, &BTreeSet::new(), &faults);
    (status.level, status.sentences.join(" "))
}

fn cut() -> Value {
    json!({"link": {"from": US, "to": EU, "both_directions": true}, "cut": {}})
}

#[test]
fn an_import_that_the_primary_has_not_heard_of_is_explained_by_its_fault() {
    let key = key(&second(PENDING, true), &second(PENDING, true));
    let start = "eu-west-1 has imported the new key material, but its acknowledgement has not reached the primary us-east-1";
    let slow = json!({"link": {"from": EU, "to": US}, "delay": {"by_ms": 5}});
    let hold = |key: &str| json!({"keys": {"region": EU, "key_id": key}, "hold_material": {}});
    for (faults, level, end) in [
        (vec![], Level::Waiting, "yet"),
        (
            vec![cut()],
            Level::Problem,
            "because the link between them is cut",
        ),
        (
            vec![slow.clone(), cut()],
            Level::Problem,
            "because the link between them is cut",
        ),
        (
            vec![slow],
            Level::Waiting,
            "because the link from eu-west-1 to us-east-1 is slow",
        ),
        (
            vec![json!({"link": {"from": US, "to": EU}, "cut": {}})],
            Level::Waiting,
            "yet",
        ),
        (
            vec![json!({"region": AP, "cut": {}})],
            Level::Waiting,
            "yet",
        ),
        (
            vec![json!({"region": EU, "cut": {}})],
            Level::Problem,
            "because eu-west-1 is cut off from the other regions",
        ),
        (
            vec![json!({"region": US, "crash": {}})],
            Level::Problem,
            "because us-east-1 is down",
        ),
        (
            vec![hold(&KEY[13..])],
            Level::Problem,
            "because a hold-material fault in eu-west-1 blocks replication",
        ),
        (vec![hold("another")], Level::Waiting, "yet"),
    ] {
        assert_eq!(
            status(&key, &faults),
            (level, format!("{start} {end}.")),
            "{faults:?}"
        );
    }
}

#[test]
fn a_pending_import_is_no_problem_unless_a_fault_blocks_it() {
    let waits = "The next rotation waits for eu-west-1 to import the new key material.";
    let mut us = second(PENDING, true);
    assert_eq!(
        status(&key(&us, &second(PENDING, false)), &[]),
        (Level::Waiting, waits.into())
    );
    us["version"] = json!({"epoch": 0, "number": 2});
    let late = "The latest change has not replicated from us-east-1 to eu-west-1 because the link between them is cut.";
    assert_eq!(
        status(&key(&us, &json!({})), &[cut()]),
        (Level::Problem, format!("{late} {waits}"))
    );
    assert_eq!(
        status(&key(&json!({}), &json!({})), &[cut()]),
        (Level::Ok, String::new())
    );
}

#[test]
fn new_material_is_ready_only_if_a_rotation_would_complete() {
    let mut us = second("PENDING_ROTATION", true);
    us["reported"] = json!({EU: [id(1), id(2)]});
    let (ready, lost) = (key(&us, &us), key(&us, &second("PENDING_ROTATION", false)));
    let generated = key(&json!({"external": false}), &json!({"external": false}));
    us["on_demand_rotations"] = 25.into();
    for (key, faults, start) in [
        (&ready, vec![], "The new key material is ready"),
        (&ready, vec![cut()], "A rotation would wait for eu-west-1"),
        (
            &generated,
            vec![cut()],
            "A rotation would wait for eu-west-1",
        ),
        (&lost, vec![], "The next rotation waits for eu-west-1"),
        (&key(&us, &us), vec![], "The key has used all of its 25"),
    ] {
        let (_, text) = status(key, &faults);
        assert!(text.starts_with(start) && !text.contains(". "), "{text}");
    }
}

#[test]
fn a_silent_region_is_told_from_one_that_has_deleted_its_replica() {
    let mut key = key(&second(PENDING, true), &json!({}));
    key.remove(EU);
    let deleted = "eu-west-1 has deleted its replica, but its acknowledgement has not reached the primary us-east-1";
    assert!(status(&key, &[cut()]).1.starts_with(deleted));
    let status = key_status(&key, &[EU.parse().unwrap()].into(), &[]);
    assert_eq!(
        status.sentences,
        ["The next rotation waits for eu-west-1, which is unreachable."]
    );
}

#[test]
fn a_region_that_cannot_use_the_key_and_a_second_primary_are_named() {
    let of_replica = |eu: &Value| status(&key(&json!({}), eu), &[]);
    let start = "eu-west-1 cannot use the key until it imports key material 111111111111";
    let mut eu = json!({"state": "PendingImport", "materials": [material(1, "CURRENT", false)]});
    assert_eq!(of_replica(&eu), (Level::Waiting, format!("{start}.")));
    eu["materials"][0]["expires"] = 5.into();
    assert_eq!(
        of_replica(&eu),
        (Level::Problem, format!("{start} again: it has expired."))
    );
    let both = "eu-west-1 and us-east-1 each claim to be the primary region.";
    assert_eq!(
        of_replica(&json!({"author": true})),
        (Level::Problem, both.into())
    );
}

/// Why an action is not possible in a region, or `yes`.
fn allowed(key: &KeyByRegion, action: &str, region: Option<&str>) -> String {
    let all = json!(actions(key, &[US, EU, AP].map(|it| it.parse().unwrap())));
    let mut all = all.as_array().unwrap().iter();
    let found = all.find(|it| it["action"] == action && it["region"].as_str() == region);
    found
        .map_or("not offered", |it| it["why_not"].as_str().unwrap_or("yes"))
        .into()
}

#[test]
fn actions_follow_the_state_table_and_the_rules_of_rotation() {
    let usual = json!({});
    let state = |it: &str| json!({"state": it});
    let (pending, lacks) = (second(PENDING, true), second(PENDING, false));
    let rotating = json!({"external": false, "rotation": [null, {}]});
    let single = json!({"key": "000000000000/12345678-1234-4234-8234-123456789012"});
    #[rustfmt::skip]
    let cases = [
        (&usual, &usual, "import_everywhere", Some(US), "yes"),
        (&usual, &usual, "rotate", Some(US), "Import new key material first."),
        (&usual, &usual, "replicate", Some(AP), "yes"),
        (&usual, &usual, "make_primary", Some(EU), "yes"),
        (&usual, &usual, "import_missing", Some(EU), "not offered"),
        (&pending, &lacks, "import_missing", Some(EU), "yes"),
        (&pending, &usual, "import_missing", Some(EU), "The ID of this key material has not replicated to eu-west-1 yet."),
        (&pending, &lacks, "rotate", Some(US), "eu-west-1 must import the key material first."),
        (&pending, &pending, "rotate", Some(US), "us-east-1 has not received every acknowledgement of the import."),
        (&second("PENDING_ROTATION", true), &pending, "rotate", Some(US), "yes"),
        (&json!({"external": false, "on_demand_rotations": 24}), &usual, "rotate", Some(US), "yes"),
        (&json!({"on_demand_rotations": 25}), &usual, "rotate", Some(US), "AWS allows only 25 on-demand rotations."),
        (&json!({"spec": "RSA_2048"}), &usual, "rotate", Some(US), "Only symmetric encryption keys can be rotated."),
        (&rotating, &usual, "rotate", Some(US), "A rotation is in progress."),
        (&rotating, &usual, "make_primary", Some(EU), "A rotation is in progress."),
        (&usual, &state("Disabled"), "make_primary", Some(EU), "The key is Disabled in eu-west-1."),
        (&usual, &state("Disabled"), "enable", Some(EU), "yes"),
        (&usual, &state("Updating"), "import_everywhere", Some(US), "The key is Updating in eu-west-1."),
        (&state("PendingReplicaDeletion"), &usual, "disable", Some(US), "The key is PendingReplicaDeletion in us-east-1."),
        (&state("PendingReplicaDeletion"), &usual, "cancel_deletion", Some(US), "yes"),
        (&single, &usual, "replicate", None, "This is a single-Region key."),
    ];
    for (us, eu, action, region, expected) in cases {
        assert_eq!(
            allowed(&key(us, eu), action, region),
            expected,
            "{action} of {us}, {eu}"
        );
    }
}

#[test]
fn changes_are_named_after_their_calls() {
    let usual = json!({});
    let (pending, ready) = (second(PENDING, true), second("PENDING_ROTATION", true));
    let mut rotating = ready.clone();
    rotating["rotation"] = json!([id(2), {}]);
    let mut asked = rotating.clone();
    asked["on_demand_rotations"] = 1.into();
    let rotated =
        json!({"materials": [material(1, "NON_CURRENT", true), material(2, "CURRENT", true)]});
    let mut expired = second(PENDING, false);
    expired["materials"][1]["expires"] = 5.into();
    let moved =
        json!({"author": false, "primary": EU, "replicas": {US: {"epoch": 0, "number": 1}}});
    let about_second = |name: &str| json!([{"type": name, "material": id(2)}]);
    #[rustfmt::skip]
    let cases = [
        (true, &usual, &usual, json!([])),
        (true, &usual, &pending, json!([{"type": "ImportKeyMaterial", "material": id(2), "new": true}])),
        (false, &usual, &second(PENDING, false), json!([])),
        (true, &pending, &ready, about_second("MaterialReady")),
        (true, &ready, &asked, about_second("RotateKeyOnDemand")),
        (true, &ready, &rotating, json!([{"type": "AutomaticRotation"}])),
        (false, &rotating, &rotated, about_second("MaterialCurrent")),
        (false, &pending, &expired, about_second("MaterialExpired")),
        (true, &pending, &usual, about_second("DeleteImportedKeyMaterial")),
        (false, &pending, &usual, about_second("MaterialDiscarded")),
        (true, &json!({"replicas": {}}), &usual, json!([{"type": "ReplicateKey", "to": EU}])),
        (true, &usual, &moved, json!([{"type": "UpdatePrimaryRegion", "to": EU}])),
        (false, &usual, &json!({"author": true}), json!([{"type": "BecamePrimary"}])),
        (false, &usual, &json!({"state": "Disabled", "enabled": false}), json!([{"type": "DisableKey"}])),
    ];
    for (author, old, new, expected) in cases {
        let found = changes(Some(&snapshot(author, old)), &snapshot(author, new));
        assert_eq!(json!(found), expected, "from {old} to {new}");
    }
}

#[test]
fn a_status_travels_with_the_event_that_changes_it() {
    let saw = |at_ms: i64, region: usize| {
        let key = snapshot(region == 0, &second(PENDING, true));
        json!({"type": "saw", "at_ms": at_ms, "region": region, "key": key})
    };
    let events: Vec<HistoryEvent> = from_value(json!([
        saw(1, 0),
        saw(1, 1),
        {"type": "fault_began", "at_ms": 2, "id": "a", "kind": "link cut", "site": {"link": [0, 1]}, "fault": cut()},
        saw(3, 1),
        {"type": "fault_ended", "at_ms": 4, "id": "a", "struck": 1},
    ]))
    .unwrap();
    let events: Vec<_> = events.iter().map(|it| (it, false)).collect();
    let all = Annotator::new(from_value(json!([US, EU])).unwrap()).annotate(&events);
    let level = |it: &KeyStatus| it.level;
    let levels: Vec<_> = all
        .iter()
        .map(|it| it.statuses.values().next().map(level))
        .collect();
    let (waiting, problem) = (Some(Level::Waiting), Some(Level::Problem));
    assert_eq!(levels, [None, waiting, problem, None, waiting]);
    assert_eq!(
        json!(all[2].words),
        json!({"place": "us-east-1 ↔ eu-west-1", "effect": "cut"})
    );
}
