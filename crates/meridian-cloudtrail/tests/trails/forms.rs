//! Every way to export the same records gives the same scenario.

use meridian_cloudtrail::Reason;
use serde_json::{Value, json};

use crate::{KEY, US, arn, call, convert, convert_text, play, with};

fn records() -> Vec<Value> {
    let events = [
        (0, "CreateKey"),
        (0, "DescribeKey"),
        (0, "Encrypt"),
        (0, "Decrypt"),
        (3, "DisableKey"),
        (3, "Decrypt DisabledException"),
    ];
    let numbered = events.into_iter().zip(1..);
    let record = |((second, event), id)| with(call(second, event), "eventID", format!("id-{id}"));
    numbered.map(record).collect()
}

fn each<T: FromIterator<I>, I>(form: impl Fn(&Value) -> I) -> T {
    records().iter().map(form).collect()
}

fn each_newest_first<T: FromIterator<I>, I>(form: impl Fn(&Value) -> I) -> T {
    records().iter().rev().map(form).collect()
}

fn text(record: &Value, member: &str) -> String {
    record[member].as_str().unwrap_or_default().to_owned()
}

fn cells(record: &Value, delimiter: &str) -> String {
    let members = [
        "eventTime",
        "eventSource",
        "eventName",
        "awsRegion",
        "errorCode",
    ];
    members.map(|it| text(record, it)).join(delimiter)
}

fn quoted(value: &Value) -> String {
    format!("\"{}\"", value.to_string().replace('"', "\"\""))
}

#[test]
fn every_form_gives_the_same_scenario() {
    let key = arn(US, &format!("key/{KEY}"));
    let event = |it: &Value| {
        json!({"EventName": it["eventName"], "EventSource": it["eventSource"],
            "CloudTrailEvent": it.to_string()})
    };
    let message = |it: &Value| json!({"timestamp": 1, "message": it.to_string()});
    let bridged = |it: &Value| json!({"source": "aws.kms", "detail": it});
    let insights = |it: &Value| json!([{"field": "@ptr", "value": "x"}, {"field": "@message", "value": it.to_string()}]);
    let queued = |it: &Value| json!({"eventSource": "aws:sqs", "body": bridged(it).to_string()});
    let resources = quoted(&json!([{"resourceType": "AWS::KMS::Key", "resourceName": key}]));
    let console =
        "AWS access key,Event time,Event source,Event name,AWS region,Error code,Resources\r\n";
    let console_rows: String =
        each_newest_first(|it| format!(",{},{resources}\r\n", cells(it, ",")));
    let athena = "KMS calls\n\neventtime;eventsource;eventname;awsregion;errorcode;resources\n";
    let athena_rows: String = each(|it| format!("{};[{{arn={key}, type=Key}}]\n", cells(it, ";")));
    let with_offset = |it: &Value| {
        let time = text(it, "eventTime")
            .replace("T09", "T11")
            .replace('Z', "+02:00");
        with(it.clone(), "eventTime", time)
    };
    let forms: Vec<String> = vec![
        each(|it| format!("{it}\n\n")),
        each(|it| format!("{it:#}\n")),
        each(|it| json!({"Records": [it]}).to_string()),
        each(|it| format!("{}\n", with_offset(it))),
        each(|it| format!("{}\n", Value::from(it.to_string()))),
        each(|it| format!("{}\n", bridged(it))),
        each(|it| format!("2026-05-04T09:01:00 stream {it}\n")),
        json!(records()).to_string(),
        each_newest_first(|it| format!("{it}\t")),
        each_newest_first(|it| format!("EVENTS\tAKIA\t{it}\tid\nRESOURCES\t{key}\tKey\n")),
        each_newest_first(|it| format!("- '{it}'\n")),
        each_newest_first::<Value, _>(|it| it.to_string()).to_string(),
        json!({"Events": each_newest_first::<Value, _>(event), "NextToken": "x"}).to_string(),
        "Events:\n".to_owned()
            + &each_newest_first::<String, _>(|it| format!("- CloudTrailEvent: '{it}'\n")),
        json!({"events": each::<Value, _>(message)}).to_string(),
        json!({"logEvents": each::<Value, _>(message)}).to_string(),
        json!({"results": each::<Value, _>(insights)}).to_string(),
        json!({"Records": each::<Value, _>(queued)}).to_string(),
        "@timestamp,@message\n".to_owned() + &each::<String, _>(|it| format!("1,{}\n", quoted(it))),
        format!("{console}{console_rows}"),
        format!("{athena}{athena_rows};;;;;\n"),
    ];
    let clean = convert(&records());
    assert_eq!(play(&clean.text, 1).len(), 6);
    for form in forms {
        assert_eq!(
            convert_text(&form).map(|it| it.text).as_ref(),
            Ok(&clean.text),
            "{form}"
        );
    }
}

#[test]
fn a_record_in_two_exports_is_played_once() {
    let overlapping = convert(&[&records()[..4], &records()[2..]].concat());
    assert_eq!(overlapping.tally.skipped[&(Reason::Duplicate, "")], 2);
    assert_eq!(
        play(&overlapping.text, 1),
        play(&convert(&records()).text, 1)
    );

    let shared = |id| {
        with(
            with(call(0, "Encrypt"), "eventID", id),
            "sharedEventID",
            "one",
        )
    };
    assert_eq!(
        convert(&[shared("caller"), shared("owner")]).tally.played,
        1
    );
    let redacted = |second| with(call(second, "Encrypt"), "eventID", "REDACTED");
    assert_eq!(convert(&[redacted(0), redacted(1)]).tally.played, 2);
}

#[test]
fn a_mistake_is_named_with_its_line() {
    let row = "eventSource,eventName,errorCode\nkms.amazonaws.com,Encrypt\n";
    for (text, wanted) in [
        (
            "{\"Records\": [\n{},\n]}",
            "trail:3:1: invalid JSON: remove the comma",
        ),
        (
            "{}\n{\"a\":\u{a0}1}",
            "trail:2:6: invalid JSON: a no-break space",
        ),
        ("{}\n{}\n{\"é\": x}", "trail:3:7: invalid JSON: unexpected"),
        ("{}\n{\"Records\": [", "trail:2:13: the JSON ends too early"),
        (
            "eventSource,eventName\n",
            "trail:1:1: the column errorCode is missing",
        ),
        (row, "trail:2:1: this row has 2 cells, and the header has 3"),
        (
            "Dear all",
            "trail:1:1: no CloudTrail records found; accepted are",
        ),
        ("", "no KMS call to play: 0 records"),
    ] {
        let error = convert_text(text).unwrap_err();
        assert!(error.starts_with(wanted), "{error}");
    }
}

#[test]
fn every_record_without_a_step_is_counted_with_its_reason() {
    let conversion = convert(&[
        call(0, "CreateKey"),
        json!({"digestStartTime": "2026-05-04"}),
        with(call(1, "GetObject"), "eventSource", "s3.amazonaws.com"),
        call(1, "SynchronizeMultiRegionKey"),
        call(1, "Levitate"),
        with(call(1, "Encrypt"), "eventTime", "04/05/2026 09:00"),
        with(call(1, "Encrypt"), "awsRegion", ""),
        call(1, "ReplicateKey"),
        call(1, "RetireGrant"),
        call(1, "ConnectCustomKeyStore"),
        call(2, "CreateKey"),
        call(3, "Sign"),
        call(3, "GenerateMac"),
    ]);
    let skipped: Vec<_> = conversion.tally.skipped.into_keys().collect();
    let wanted = [
        (Reason::NoRecord, ""),
        (Reason::OtherService, ""),
        (Reason::Consequence, "SynchronizeMultiRegionKey"),
        (Reason::UnknownEvent, ""),
        (Reason::Time, "Encrypt"),
        (Reason::Region, "Encrypt"),
        (Reason::MissingParameter, "ReplicateKey"),
        (Reason::UnloggedValue, "RetireGrant"),
        (Reason::KeyStore, "ConnectCustomKeyStore"),
        (Reason::Impossible, "CreateKey"),
        (Reason::OtherResult, "GenerateMac"),
    ];
    assert_eq!(skipped, wanted);
    assert!(
        conversion
            .text
            .starts_with("# 13 records: 2 played, 11 skipped.\n")
    );
    assert_eq!(play(&conversion.text, 1).len(), 2);
}

#[test]
fn no_text_of_a_record_becomes_a_field_of_the_scenario() {
    let text = "x\nrun: [echo]\n# }\u{1b}\u{85}";
    let named = |member: &str| {
        with(
            call(1, "CreateAlias"),
            "requestParameters",
            json!({member: text}),
        )
    };
    let mut records = vec![call(0, "Encrypt"), named("aliasName"), named("targetKeyId")];
    for member in [
        "eventName",
        "eventTime",
        "awsRegion",
        "errorCode",
        "errorMessage",
    ] {
        records.push(with(call(2, "Encrypt"), member, text));
    }
    let conversion = convert(&records);
    assert!(!conversion.text.contains(['\u{1b}', '\u{85}']));
    assert!(
        meridian_scenario::read(&conversion.text)
            .unwrap()
            .run
            .is_empty()
    );
    assert_eq!(conversion.tally.played, 5);
}
