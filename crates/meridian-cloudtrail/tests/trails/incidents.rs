//! Small incidents: each has to play, with no more faults and inferred calls than it needs.

use meridian_cloudtrail::Conversion;
use meridian_kms::{ErrorCode, Operation};
use serde_json::{Value, json};

use crate::{EU, KEY, US, arn, call, convert, play, record, with};

/// The results of the calls in order, which are the same under ten seeds.
fn results(conversion: &Conversion) -> Vec<String> {
    let results = play(&conversion.text, 0);
    for seed in 1..10 {
        assert_eq!(play(&conversion.text, seed), results);
    }
    results.into_iter().map(|(_, result)| result).collect()
}

/// Converts records that the states of keys explain, all of them.
fn explained(records: &[Value]) -> Conversion {
    let conversion = convert(records);
    let tally = &conversion.tally;
    let counts = (tally.played, tally.by_fault, tally.inferred);
    assert_eq!(counts, (records.len(), 0, 0), "{}", conversion.text);
    results(&conversion);
    conversion
}

fn in_eu(second: i64, event: &str) -> Value {
    record(second, EU, event, Value::Null)
}

fn replicate(second: i64) -> Value {
    record(second, US, "ReplicateKey", json!({"replicaRegion": EU}))
}

fn by_name(second: i64, event: &str, name: &str) -> Value {
    record(second, US, event, json!({"keyId": name}))
}

fn of_key(record: Value, id: &str) -> Value {
    let region = record["awsRegion"].as_str().expect("a region").to_owned();
    with(
        record,
        "resources",
        json!([{"ARN": arn(&region, &format!("key/{id}"))}]),
    )
}

fn refused(second: i64, state: &str) -> Value {
    let message = format!("{} is {state}.", arn(US, &format!("key/{KEY}")));
    let record = with(
        call(second, "Encrypt KMSInvalidStateException"),
        "errorMessage",
        message,
    );
    with(record, "resources", Value::Null)
}

fn import(second: i64, region: &str, kind: &str, material: &str) -> Value {
    let parameters = json!({"importType": format!("{kind}_KEY_MATERIAL")});
    let record = record(second, region, "ImportKeyMaterial", parameters);
    with(
        record,
        "responseElements",
        json!({"keyMaterialId": material}),
    )
}

#[test]
fn an_incident_becomes_a_scenario() {
    let conversion = convert(&[
        by_name(0, "Decrypt", "alias/shop/orders"),
        call(5, "Encrypt ThrottlingException"),
        call(5, "Encrypt ThrottlingException"),
        call(6, "DisableKey"),
        call(60, "GenerateDataKey DisabledException"),
    ]);
    let wanted = include_str!("incident.yaml");
    assert_eq!(conversion.text, wanted);
    assert_eq!(results(&conversion).len(), 5);
}

#[test]
fn every_order_of_one_second_gives_the_same_calls() {
    let events = [
        "CreateKey",
        "Encrypt",
        "DisableKey",
        "Encrypt DisabledException",
    ];
    for number in 0..24 {
        let mut left = events.to_vec();
        let picks = [number % 4, number / 4 % 3, number / 12, 0];
        let conversion = explained(&picks.map(|pick| call(0, left.remove(pick))));
        assert_eq!(results(&conversion), events);
    }
}

#[test]
fn a_later_record_decides_the_order_of_a_second() {
    for (later, last) in [
        ("Encrypt", "EnableKey"),
        ("Encrypt DisabledException", "DisableKey"),
    ] {
        for [one, other] in [["EnableKey", "DisableKey"], ["DisableKey", "EnableKey"]] {
            let records = [
                call(0, one),
                call(0, other),
                call(1, "DescribeKey"),
                call(2, later),
            ];
            assert_eq!(results(&explained(&records))[1], last);
        }
    }
}

#[test]
fn the_state_before_the_first_record_is_made_first() {
    for records in [
        vec![
            call(0, "Decrypt DisabledException"),
            call(1, "Decrypt DisabledException"),
        ],
        vec![
            call(0, "Encrypt DisabledException"),
            call(2, "EnableKey"),
            call(3, "Decrypt"),
        ],
        vec![refused(0, "pending deletion"), call(1, "CancelKeyDeletion")],
        vec![
            call(0, "DescribeKey"),
            call(1, "Encrypt KMSInvalidStateException"),
        ],
        vec![
            refused(0, "pending import"),
            import(1, US, "EXISTING", "a"),
            call(2, "Decrypt"),
        ],
        vec![
            refused(0, "pending import"),
            import(1, US, "NEW", "a"),
            call(2, "Encrypt"),
        ],
        vec![in_eu(0, "Decrypt DisabledException"), call(0, "Decrypt")],
        vec![call(0, "Encrypt"), in_eu(1, "RotateKeyOnDemand")],
        vec![call(0, "DescribeKey NotFoundException")],
    ] {
        explained(&records);
    }
}

#[test]
fn a_key_is_found_however_a_record_names_it() {
    let unresolved = |record| with(record, "resources", Value::Null);
    let conversion = explained(&[
        unresolved(by_name(0, "Encrypt", "alias/orders")),
        by_name(1, "Encrypt", &arn(US, "alias/orders")),
        unresolved(by_name(2, "Encrypt", KEY)),
        unresolved(by_name(3, "DisableKey", &arn(US, &format!("key/{KEY}")))),
        unresolved(by_name(4, "Encrypt DisabledException", "alias/orders")),
        unresolved(by_name(5, "Encrypt NotFoundException", "alias/oders")),
        unresolved(by_name(
            6,
            "Encrypt NotFoundException",
            &arn(EU, &format!("key/{KEY}")),
        )),
    ]);
    assert_eq!(
        meridian_scenario::read(&conversion.text)
            .unwrap()
            .keys
            .len(),
        1
    );
}

#[test]
fn calls_through_a_service_are_played_on_a_stand_in_for_its_key() {
    let through = |record, service| with(record, "userIdentity", json!({"invokedBy": service}));
    let conversion = explained(&[
        through(
            by_name(0, "GenerateDataKey", "alias/aws/sqs"),
            "sqs.amazonaws.com",
        ),
        through(call(1, "Decrypt"), "AWS Internal"),
    ]);
    assert_eq!(results(&conversion), ["GenerateDataKey", "Decrypt"]);
    assert!(
        conversion
            .text
            .contains("stands in for the AWS managed key")
    );
}

#[test]
fn an_alias_can_have_another_target_in_each_region_and_at_each_time() {
    let named = || json!({"keyId": "alias/app"});
    let update = json!({"aliasName": "alias/app", "targetKeyId": "green"});
    explained(&[
        of_key(record(0, US, "Encrypt", named()), "blue"),
        of_key(record(0, EU, "Encrypt", named()), "european"),
        of_key(record(1, US, "Encrypt", named()), "green"),
        of_key(record(1, US, "UpdateAlias", update), "green"),
        of_key(record(1, US, "Decrypt", named()), "blue"),
        of_key(record(2, EU, "Decrypt", named()), "european"),
    ]);
}

#[test]
fn a_call_waits_for_its_replica() {
    let copy = with(
        in_eu(0, "CreateKey"),
        "userIdentity",
        json!({"invokedBy": "kms.amazonaws.com"}),
    );
    let records = [
        in_eu(0, "Decrypt"),
        copy,
        call(0, "Encrypt"),
        replicate(0),
        call(0, "CreateKey"),
    ];
    let wanted = ["CreateKey", "Encrypt", "ReplicateKey", "Decrypt"];
    assert_eq!(results(&convert(&records)), wanted);
}

#[test]
fn a_new_replica_is_creating_for_as_long_as_it_refused_calls() {
    let conversion = explained(&[
        replicate(0),
        in_eu(0, "Encrypt KMSInvalidStateException"),
        in_eu(20, "DescribeKey"),
        call(30, "Encrypt"),
        in_eu(40, "Decrypt KMSInvalidStateException"),
        in_eu(40, "Decrypt"),
    ]);
    assert_eq!(conversion.text.matches("slow_replicas").count(), 1);
}

#[test]
fn a_rotation_fails_until_every_region_has_the_material() {
    explained(&[
        in_eu(0, "Encrypt"),
        import(1, US, "NEW", "second"),
        call(1, "RotateKeyOnDemand KMSInvalidStateException"),
        call(2, "RotateKeyOnDemand"),
        import(2, EU, "EXISTING", "second"),
        record(3, US, "UpdatePrimaryRegion", json!({"primaryRegion": EU})),
        in_eu(4, "DeleteExpiredKeyMaterial"),
        in_eu(4, "Decrypt KMSInvalidStateException"),
    ]);
}

#[test]
fn keys_are_deleted_when_the_trail_says() {
    let schedule = |second| {
        record(
            second,
            US,
            "ScheduleKeyDeletion",
            json!({"pendingWindowInDays": 7}),
        )
    };
    let week = 7 * 86_400;
    explained(&[
        of_key(schedule(0), "new"),
        of_key(call(10, "DeleteKey"), "old"),
        of_key(call(11, "DescribeKey NotFoundException"), "old"),
        of_key(call(12, "DescribeKey"), "less-old"),
        of_key(call(13, "DeleteKey"), "less-old"),
        of_key(call(14, "DescribeKey"), "new"),
        of_key(call(week + 100, "DeleteKey"), "new"),
        of_key(call(week + 101, "Encrypt NotFoundException"), "new"),
    ]);
    explained(&[
        schedule(0),
        in_eu(1, "ScheduleKeyDeletion"),
        in_eu(5 * week, "DeleteKey"),
        call(5 * week + 1, "DescribeKey"),
        call(6 * week, "DeleteKey"),
    ]);
}

#[test]
fn a_call_that_is_missing_from_the_trail_is_added() {
    let conversion = convert(&[call(0, "ScheduleKeyDeletion"), call(9, "Encrypt")]);
    assert_eq!(
        conversion.tally.inferred, 2,
        "CancelKeyDeletion and EnableKey"
    );
    assert_eq!(results(&conversion), ["ScheduleKeyDeletion", "Encrypt"]);
}

#[test]
fn every_operation_is_played_with_any_error() {
    let operations = Operation::ALL.iter().map(|it| it.name());
    let operations: Vec<&str> = operations
        .filter(|it| !it.ends_with("CustomKeyStore"))
        .collect();
    let codes = ErrorCode::ALL.iter().map(|it| it.name()).cycle();
    let events = operations
        .iter()
        .zip(codes)
        .map(|(name, code)| format!("{name} {code}"));
    let denied = operations
        .iter()
        .map(|name| format!("{name} AccessDeniedException"));
    let events: Vec<String> = events.chain(denied).collect();
    let records: Vec<Value> = (0..)
        .zip(&events)
        .map(|(second, it)| call(second, it))
        .collect();
    assert_eq!(results(&convert(&records)), events);

    let short = convert(&[
        call(0, "Decrypt AccessDenied"),
        call(1, "Encrypt InternalFailure"),
    ]);
    assert_eq!(results(&short)[0], "Decrypt AccessDeniedException");
    assert!(
        short
            .text
            .contains("code: InternalFailure, status_code: 500")
    );
}

#[test]
fn every_operation_that_needs_no_earlier_response_succeeds() {
    let parameters = json!({"replicaRegion": EU, "signingAlgorithm": "ECDSA_SHA_384"});
    let operations = Operation::ALL.iter().map(|it| it.name());
    let records = operations.map(|name| {
        let parameters = if name == "Sign" || name == "ReplicateKey" {
            parameters.clone()
        } else {
            Value::Null
        };
        of_key(record(0, US, name, parameters), name)
    });
    let conversion = convert(&records.collect::<Vec<_>>());
    let skipped: Vec<&str> = conversion
        .tally
        .skipped
        .keys()
        .map(|(_, name)| *name)
        .collect();
    let wanted = "UpdatePrimaryRegion Decapsulate DeriveSharedSecret ReEncrypt RetireGrant \
        RevokeGrant Verify VerifyMac ConnectCustomKeyStore CreateCustomKeyStore \
        DeleteCustomKeyStore DisconnectCustomKeyStore UpdateCustomKeyStore";
    assert_eq!(skipped.join(" "), wanted);
    assert_eq!(play(&conversion.text, 1).len(), conversion.tally.played);
    assert!(conversion.text.contains("ECC_NIST_P384"));
}

#[test]
#[ignore = "slow: simulates a long trail"]
fn a_long_trail_gives_a_scenario_that_plays() {
    let events = [
        "Encrypt",
        "Decrypt",
        "Decrypt ThrottlingException",
        "GenerateDataKey",
    ];
    let record = |number: usize| {
        let record = call(number as i64 / 50, events[number % events.len()]);
        of_key(record, &format!("key-{}", number % 25))
    };
    let conversion = convert(&(0..25_000).map(record).collect::<Vec<_>>());
    assert_eq!(play(&conversion.text, 1).len(), 25_000);
}
