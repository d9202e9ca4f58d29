//! A simulated run, written as a trail and shuffled within each second, gives a scenario with the
//! same results.

use std::collections::{BTreeMap, BTreeSet};

use meridian_cloudtrail::Tally;
use meridian_judge::History;
use meridian_judge::history::{HistoryEvent, Invoked};
use meridian_kms::{ErrorCode, KeyRef, Operation};
use meridian_scenario::writing::flow;
use meridian_sim::dice::{Dice, Stream};
use meridian_sim::scenario::RunOptions;
use serde_json::{Value, json};

use crate::{US, arn, convert, play, record, with};

/// The records that CloudTrail would have, but for the expiry of key material: that is a gap.
fn trail(history: &History) -> Vec<Value> {
    let about = |at_ms: i64, region: usize, key: Option<KeyRef>, event: &str, parameters| {
        let region = history.regions[region].as_str();
        let resource = key.map(|key| json!([{"ARN": arn(region, &format!("key/{}", key.id))}]));
        with(
            record(at_ms / 1000, region, event, parameters),
            "resources",
            resource,
        )
    };
    let of_call = |call: &Invoked, event: &str| {
        let to = call.to.map(|it| history.regions[it].as_str());
        let parameters = match call.operation {
            Operation::ReplicateKey => json!({"replicaRegion": to}),
            Operation::UpdatePrimaryRegion => json!({"primaryRegion": to}),
            Operation::ScheduleKeyDeletion => json!({"pendingWindowInDays": 7}),
            _ => Value::Null,
        };
        about(call.at_ms, call.region, call.key, event, parameters)
    };
    let (mut calls, mut keys, mut records) = (BTreeMap::new(), BTreeSet::new(), Vec::new());
    let (mut answered, mut imported) = (BTreeSet::new(), BTreeMap::new());
    for event in &history.seen {
        match event {
            HistoryEvent::Invoke(call) => drop(calls.insert(call.call, call)),
            // The response to CreateKey is not in a history, but the new key is.
            HistoryEvent::Saw { at_ms, region, key } if keys.insert(key.key) => {
                let origin = if key.external { "EXTERNAL" } else { "AWS_KMS" };
                let parameters = json!({"origin": origin, "multiRegion": true});
                records.push(about(
                    *at_ms,
                    *region,
                    Some(key.key),
                    "CreateKey",
                    parameters,
                ));
            }
            HistoryEvent::Ok(it) if calls[&it.call].operation != Operation::CreateKey => {
                let call = calls[&it.call];
                let material = it.material.filter(|_| call.operation.is_write());
                answered.insert(it.call);
                imported.extend(material.map(|id| ((call.key, call.bytes), id.to_string())));
                let response = json!({"keyMaterialId": material.map(|id| id.to_string())});
                records.push(with(
                    of_call(call, call.operation.name()),
                    "responseElements",
                    response,
                ));
            }
            HistoryEvent::Fail { call, code, .. } => {
                let code = ErrorCode::from_name(code).unwrap_or(ErrorCode::KMSInternalException);
                let event = format!("{} {}", calls[call].operation.name(), code.name());
                records.push(of_call(calls[call], &event));
            }
            HistoryEvent::Gone { at_ms, region, key } => {
                records.push(about(*at_ms, *region, Some(*key), "DeleteKey", Value::Null));
            }
            _ => {}
        }
    }
    // A change is logged also if its client got no response.
    for event in &history.seen {
        if let HistoryEvent::Applied {
            call, effect: true, ..
        } = event
            && let Some(call) = calls.get(call).filter(|_| answered.insert(*call))
            && call.operation != Operation::CreateKey
        {
            let known = |bytes| imported.get(&(call.key, Some(bytes))).cloned();
            let material = call
                .bytes
                .map(|it| known(it).unwrap_or_else(|| it.to_string()));
            let record = of_call(call, call.operation.name());
            records.push(with(
                record,
                "responseElements",
                json!({"keyMaterialId": material}),
            ));
        }
    }
    records
}

fn assert_same_results(mut records: Vec<Value>, seed: u64) -> Tally {
    let mut dice = Dice::new(seed, Stream::Pauses);
    records.sort_by_cached_key(|it| (it["eventTime"].to_string(), dice.below(1 << 32)));
    let conversion = convert(&records);
    let tally = &conversion.tally;
    assert_eq!(tally.played, records.len(), "seed {seed}: {tally}");
    let calls = records.iter().filter(|it| it["eventName"] != "DeleteKey");
    let result = |it: &Value| {
        let words = ["eventName", "errorCode"].map(|member| it[member].as_str());
        let words: Vec<&str> = words.into_iter().flatten().collect();
        (
            it["awsRegion"].as_str().expect("a region").to_owned(),
            words.join(" "),
        )
    };
    let mut wanted: Vec<_> = calls.map(result).collect();
    // Not the seed that the conversion has checked itself with.
    let mut results = play(&conversion.text, seed + 1);
    wanted.sort();
    results.sort();
    assert_eq!(results, wanted, "seed {seed}");
    conversion.tally
}

/// Concurrent clients in three regions that have the delays of AWS.
fn workload(seed: u64) -> History {
    let mix = ["rotation", "replicas", "primaries", "regional"][seed as usize % 4];
    let profile = ["instant", "aws-typical"][seed as usize / 4 % 2];
    let text = format!(
        "{{version: 1, name: w, seed: {seed}, profile: {profile}, \
         workload: {{operations: 150, mix: {mix}}}}}"
    );
    history(&text)
}

/// One client that changes the states of two keys several times a second, and uses them.
fn state_changes(seed: u64) -> History {
    let mut text = format!(
        "version: 1\nname: s\nseed: {seed}\npace: 80ms\nkeys:\n\
         - {{name: a, origin: generated, region: {US}}}\n\
         - {{name: b, origin: generated, region: {US}}}\ntimeline:\n"
    );
    let mut dice = Dice::new(seed, Stream::Timeline);
    for number in 0..120 {
        let calls = [
            "enable", "disable", "schedule", "cancel", "describe", "encrypt", "encrypt",
        ];
        let (call, key) = (*dice.pick(&calls), *dice.pick(&["a", "b"]));
        let name = (call == "encrypt").then(|| format!("text-{number}"));
        let call = flow(&json!({call: {"key": key, "as": name}}));
        text += &format!("- {{region: {US}, call: {call}, expect: any}}\n");
    }
    history(&text)
}

fn history(text: &str) -> History {
    let scenario = meridian_scenario::read(text).expect("a scenario");
    let options = RunOptions {
        history: true,
        ..RunOptions::default()
    };
    meridian_sim::perform(&scenario, &options)
        .expect("a run")
        .history
}

/// A run of `meridian simulate`, unless a region loses data in it, which none of AWS does.
fn run_with_faults(seed: u64) -> Option<History> {
    let plan = meridian_sim::Plan {
        history: true,
        ..meridian_sim::Plan::new(seed)
    };
    let history = meridian_sim::run(&plan).history;
    let loses_data = history
        .seen
        .iter()
        .any(|it| matches!(it, HistoryEvent::PutBack { .. }));
    (!loses_data).then_some(history)
}

fn check(seeds: std::ops::Range<u64>) {
    let mut with_faults = 0;
    for seed in seeds {
        // A fault can cause any error, so the order has to be shown to be right without one.
        let mut records = trail(&state_changes(seed));
        let tally = assert_same_results(records.clone(), seed);
        assert_eq!((tally.by_fault, tally.inferred), (0, 0), "seed {seed}");
        assert_same_results(records.split_off(records.len() / 2), seed);

        let mut records = trail(&workload(seed));
        assert_same_results(records.clone(), seed);
        assert_same_results(records.split_off(records.len() / 3), seed);
        if let Some(history) = run_with_faults(seed) {
            assert_same_results(trail(&history), seed);
            with_faults += 1;
        }
    }
    assert!(with_faults > 0);
}

#[test]
fn a_few_runs_give_the_same_results() {
    check(0..5);
}

#[test]
#[ignore = "slow: converts and replays many simulated runs"]
fn many_runs_give_the_same_results() {
    check(5..105);
}
