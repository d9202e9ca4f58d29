//! Formats one request of the log. Every string in it comes from a client, and is escaped.

use std::collections::BTreeMap;
use std::time::{Duration, UNIX_EPOCH};

use meridian_escape::terminal;
use meridian_proto::v1::LoggedRequest;
use serde_json::json;

use crate::console::{bad, bold, dim, good, rendered};

/// The end of the year 9999, which is as far as RFC 3339 goes.
const LAST_MS: u64 = 253_402_300_799_999;

pub fn is_failed(record: &LoggedRequest) -> bool {
    record.result != "ok"
}

pub fn json_line(record: &LoggedRequest) -> String {
    terminal(&json!(record).to_string()) + "\n"
}

/// One line, and for a failure its error and its reason below.
pub fn text(record: &LoggedRequest, verbose: bool) -> String {
    let time_ms = u64::try_from(record.time_ms)
        .unwrap_or_default()
        .min(LAST_MS);
    let time = humantime::format_rfc3339_millis(UNIX_EPOCH + Duration::from_millis(time_ms));
    let result = match is_failed(record) {
        true => bad(&terminal(&record.result)),
        false => good("ok"),
    };
    let mut text = format!(
        "{}  {:14}  {:15}  {result}  {:.1}ms",
        dim(&time.to_string()),
        terminal(record.region()),
        terminal(&record.operation),
        record.latency_ms
    );
    let (arn, caller) = (terminal(record.key_arn()), terminal(record.caller()));
    let key = match terminal(record.key_id()) {
        named if named.is_empty() => arn.rsplit('/').next().unwrap_or_default().to_owned(),
        named => named,
    };
    let context = |pairs: &BTreeMap<String, String>| match pairs.is_empty() {
        true => String::new(),
        false => terminal(&json!(pairs).to_string()),
    };
    for (label, value) in [
        ("key=", key),
        (
            "caller=",
            caller.rsplit(':').next().unwrap_or_default().to_owned(),
        ),
        ("context=", context(&record.encryption_context)),
        (
            "destination-context=",
            context(&record.destination_encryption_context),
        ),
    ] {
        if !value.is_empty() {
            text += &format!("  {}{value}", dim(label));
        }
    }
    let message = terminal(record.message());
    // A read that returned old data has only an explanation.
    let explanation = record.explanation.as_ref().map_or("", |it| &it.text);
    let mut reason = terminal(record.reason.as_ref().map_or(explanation, |it| &it.text));
    if reason.trim_end_matches('.') == message.trim_end_matches('.') {
        reason.clear();
    }
    let mut below = vec![("error: ", message), ("reason:", reason)];
    if verbose {
        below.extend([
            ("request ID:", terminal(&record.id)),
            ("key ARN:   ", arn),
            ("caller ARN:", caller),
            ("user agent:", terminal(record.user_agent())),
        ]);
    }
    for (label, value) in below.iter().filter(|(_, value)| !value.is_empty()) {
        text += &format!("\n    {} {value}", bold(label));
    }
    rendered(&text) + "\n"
}

#[cfg(test)]
mod tests {
    use anstream::adapter::strip_str;
    use serde_json::from_value;

    use super::*;

    #[test]
    fn a_failure_has_its_reason_below() {
        let record = json!({
            "id": "r1", "time_ms": 1_700_000_000_123_u64, "region": "us-east-1",
            "caller": "arn:aws:iam::000000000000:user/ann", "operation": "Decrypt",
            "key_arn": "arn:aws:kms:us-east-1:000000000000:key/mrk-1",
            "encryption_context": {"tenant": "a"}, "result": "InvalidCiphertextException",
            "latency_ms": 1.26, "reason": {"kind": "other", "text": "The context differs."},
        });
        assert_eq!(
            strip_str(&text(&from_value(record).unwrap(), false)).to_string(),
            "2023-11-14T22:13:20.123Z  us-east-1       Decrypt          InvalidCiphertextException  \
             1.3ms  key=mrk-1  caller=user/ann  context={\"tenant\":\"a\"}\n    \
             reason: The context differs.\n"
        );
    }

    #[test]
    fn a_reason_that_repeats_the_error_is_left_out() {
        let record = json!({"message": "Too soon", "reason": {"text": "Too soon."}});
        let printed = strip_str(&text(&from_value(record).unwrap(), false)).to_string();
        assert!(printed.ends_with("ms\n    error:  Too soon\n"), "{printed}");
    }

    #[test]
    fn no_member_can_control_the_terminal() {
        let text_in = "a\x1b[2J\u{9b}\r\n\u{202e}\x7f";
        let mut record = json!({"encryption_context": {text_in: text_in}, "reason": {"text": text_in.repeat(2)}});
        for name in "id region caller user_agent operation key_id key_arn result message".split(' ')
        {
            record[name] = text_in.into();
        }
        let record: LoggedRequest = from_value(record).unwrap();
        let (printed, line) = (text(&record, true), json_line(&record));
        assert_eq!((printed.lines().count(), line.lines().count()), (7, 1));
        for raw in ["\x1b[2J", "\u{9b}", "\r", "\u{202e}", "\x7f"] {
            assert!(!printed.contains(raw) && !line.contains(raw), "{raw:?}");
        }
        assert_eq!(
            serde_json::from_str::<LoggedRequest>(&line).unwrap(),
            record
        );
    }
}
