//! Describes a fault in the words of its JSON.

use std::time::Duration;

use meridian_proto::proto_json::to_json;
use meridian_proto::v1;
use serde_json::Value;

use crate::{At, Fault};

/// Such as `us-east-1 → eu-west-1: cut` or `CreateKey in us-east-1: refuse
/// (ThrottlingException), first 3 only`.
pub fn words(fault: &v1::Fault) -> String {
    describe(fault, &[])
}

/// As [`words`], without the distribution of a delay.
pub fn brief_words(fault: &v1::Fault) -> String {
    describe(fault, &["distribution", "deviation_ms", "max_ms"])
}

fn describe(fault: &v1::Fault, omitted: &[&str]) -> String {
    let mut words = match &fault.at {
        Some(at) => format!("{}: {}", place_of(at), effect(fault, omitted)),
        None => effect(fault, omitted),
    };
    if let Some(share) = fault.probability {
        words += &format!(", {}%", (share * 1_000.0).round() / 10.0);
    }
    if let Some(every) = fault.every {
        words += &format!(", 1 in every {every}");
    }
    if let Some(first) = fault.first {
        words += &format!(", first {first} only");
    }
    if let Some(ms) = fault.period_ms {
        words += &format!(", on and off every {}", span(ms));
    }
    words
}

/// Such as `us-east-1 → eu-west-1`.
pub fn place_of(at: &At) -> String {
    match at {
        At::Link(link) => {
            let arrow = if link.both_directions { "↔" } else { "→" };
            format!("{} {arrow} {}", link.from, link.to)
        }
        At::Node(name) | At::Region(name) => name.clone(),
        At::Calls(it) => {
            let mut words = match (&it.operation, &it.service) {
                (Some(operation), _) => operation.clone(),
                (None, Some(service)) => format!("{} requests", service.to_uppercase()),
                (None, None) => "requests".into(),
            };
            if let Some(key) = &it.key_id {
                words += &format!(" on {key}");
            }
            if let Some(account) = &it.account {
                words += &format!(" by {account}");
            }
            format!("{words} in {}", it.region)
        }
        At::Keys(it) => {
            let material = it.key_material_id.iter().map(|id| format!("{id} of "));
            let key = it.key_id.as_deref().unwrap_or("all keys");
            format!("{}{key} in {}", material.collect::<String>(), it.region)
        }
        At::Everywhere(()) => "everywhere".into(),
    }
}

fn effect(fault: &v1::Fault, omitted: &[&str]) -> String {
    let only = v1::Fault {
        effect: fault.effect.clone(),
        ..v1::Fault::default()
    };
    let json = to_json("Fault", &only);
    let Some((name, it)) = json.as_object().and_then(|fields| fields.iter().next()) else {
        return "unknown fault".into();
    };
    let fields = it.as_object().into_iter().flatten();
    let fields = fields.filter(|(name, _)| !omitted.contains(&name.as_str()));
    let is_uniform = it["distribution"] == "EVEN" && omitted.is_empty();
    let fields: Vec<String> = fields
        .filter_map(|(name, value)| match name.as_str() {
            "by_ms" if is_uniform => Some(format!("0 to {}", field(name, value))),
            "distribution" if is_uniform => None,
            _ => Some(field(name, value)),
        })
        .collect();
    let name = name.replace('_', "-");
    match fields.is_empty() {
        true => name,
        false => format!("{name} ({})", fields.join(", ")),
    }
}

fn field(name: &str, value: &Value) -> String {
    let shown = match (value.as_i64(), value.as_str()) {
        (Some(ms), _) if name.ends_with("_ms") => {
            let sign = if ms < 0 { "-" } else { "" };
            format!("{sign}{}", span(ms.unsigned_abs()))
        }
        (_, Some(text)) if name != "code" => text.to_lowercase().replace('_', "-"),
        (_, Some(text)) => text.into(),
        _ => value.to_string(),
    };
    match name {
        "by_ms" | "code" | "phase" => shown,
        "distribution" => format!("{shown} distribution"),
        "part" => format!("{shown} only"),
        "writes" if value == true => "also writes".into(),
        "status_code" => format!("HTTP {shown}"),
        "bytes_per_s" => format!("{shown} bytes/s"),
        _ => {
            let name = name.strip_suffix("_ms").unwrap_or(name).replace('_', " ");
            format!("{name} {shown}")
        }
    }
}

fn span(ms: u64) -> String {
    humantime::format_duration(Duration::from_millis(ms)).to_string()
}

impl Fault {
    /// What is wrong as JSON, without what names it and when it ends.
    pub fn details(&self) -> Value {
        let only = v1::Fault {
            id: String::new(),
            duration_ms: None,
            ..self.to_proto(0)
        };
        to_json("Fault", &only)
    }
}

#[cfg(test)]
mod tests {
    use meridian_proto::proto_json::from_json;

    use super::*;

    #[test]
    fn faults_are_told_in_words() {
        for (json, told) in [
            (
                r#"{"link": {"from": "a/1", "to": "a/2", "both_directions": true}, "cut": {}}"#,
                "a/1 ↔ a/2: cut",
            ),
            (
                r#"{"link": {"from": "a", "to": "b"}, "delay": {"by_ms": 200, "distribution": "LOG_NORMAL"}}"#,
                "a → b: delay (200ms, log-normal distribution)",
            ),
            (
                r#"{"region": "a", "slow_replicas": {"by_ms": 8000, "distribution": "EVEN"}}"#,
                "a: slow-replicas (0 to 8s)",
            ),
            (
                r#"{"calls": {"region": "a"}, "refuse": {"code": "X", "status_code": 503}, "every": 3}"#,
                "requests in a: refuse (X, HTTP 503), 1 in every 3",
            ),
            (
                r#"{"region": "a", "stale": {"by_ms": 2000, "part": "KEY_STATE"}}"#,
                "a: stale (2s, key-state only)",
            ),
            (
                r#"{"node": "a/2", "skew_clock": {"by_ms": -90000}}"#,
                "a/2: skew-clock (-1m 30s)",
            ),
            (
                r#"{"calls": {"region": "a", "operation": "CreateKey"}, "refuse": {"code": "ThrottlingException"}, "probability": 0.125, "first": 3}"#,
                "CreateKey in a: refuse (ThrottlingException), 12.5%, first 3 only",
            ),
            (
                r#"{"keys": {"region": "a", "key_id": "k"}, "hold_material": {}}"#,
                "k in a: hold-material",
            ),
            (
                r#"{"region": "a", "crash": {}, "period_ms": 4000}"#,
                "a: crash, on and off every 4s",
            ),
        ] {
            assert_eq!(words(&from_json("Fault", json).unwrap()), told);
        }
    }
}
