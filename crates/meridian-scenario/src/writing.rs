//! Writes scenario files: a run of the simulator, or a finding of a hunt.

use serde_json::{Value, json};

use crate::scenario::{Drawn, ExpectedVerdict, Scenario, VERSION, VERSION_WITH_TESTS};
use crate::span::Span;

/// The text of a file that runs it again and expects the same of the judge.
pub fn write(name: &str, about: &str, drawn: &Drawn, expect: &ExpectedVerdict) -> String {
    // A string of JSON is one of YAML, too.
    let quoted = |text: &str| Value::from(text).to_string();
    let expect = match expect {
        ExpectedVerdict::Pass => "pass".to_owned(),
        ExpectedVerdict::Violation(promise) => format!("{{violation: {}}}", quoted(promise)),
    };
    let mut text = format!(
        "version: {VERSION}\nname: {}\nabout: {}\ndrawn:\n  seed: {}\n  operations: {}\n",
        quoted(name),
        quoted(about),
        drawn.seed,
        drawn.operations
    );
    for (field, numbers) in [
        ("skip_faults", &drawn.skip_faults),
        ("skip_operations", &drawn.skip_operations),
    ] {
        if !numbers.0.is_empty() {
            text += &format!("  {field}: {}\n", quoted(&numbers.to_string()));
        }
    }
    text + &format!("expect: {expect}\n")
}

/// The text of a file with a scenario's name, regions, tests, test faults and limits.
pub fn write_test_faults(scenario: &Scenario) -> String {
    let (name, about) = (json!(scenario.name), json!(scenario.about));
    let topology = flow(&json!({"regions": scenario.topology.regions}));
    let mut text = format!(
        "version: {VERSION_WITH_TESTS}\nname: {name}\nabout: {about}\ntopology: {topology}\n"
    );
    let limits: Vec<String> = scenario.limits.iter().map(ToString::to_string).collect();
    for (field, items) in [("tests", &scenario.tests), ("limits", &limits)] {
        if !items.is_empty() {
            text += &format!("{field}: {}\n", flow(&json!(items)));
        }
    }
    if !scenario.test_faults.is_empty() {
        text += "test_faults:\n";
    }
    for fault in &scenario.test_faults {
        let fault = json!(fault);
        let fields = "test phase fixture in region operation call effect until for".split(' ');
        let fields = fields.filter(|name| !fault[name].is_null());
        let lines: Vec<String> = fields
            .map(|name| format!("{name}: {}", flow(&fault[name])))
            .collect();
        text += &format!("  - {}\n", lines.join("\n    "));
    }
    text
}

/// What people look for first in a line.
const FIRST: [&str; 3] = ["name", "at", "region"];

/// A value on one line. What is null is left out.
pub(crate) fn flow(value: &Value) -> String {
    let join = |parts: Vec<String>| parts.join(", ");
    match value {
        Value::Object(fields) => {
            let fields = fields.iter().filter(|(_, value)| !value.is_null());
            let mut fields: Vec<_> = fields.collect();
            fields.sort_by_key(|(name, _)| {
                let place = FIRST.iter().position(|first| first == name);
                place.unwrap_or(FIRST.len())
            });
            let fields = fields.into_iter();
            let fields = fields.map(|(name, value)| format!("{name}: {}", flow(value)));
            format!("{{{}}}", join(fields.collect()))
        }
        Value::Array(items) => format!("[{}]", join(items.iter().map(flow).collect())),
        Value::String(text) if is_plain(text) => text.clone(),
        // A string of JSON is one of YAML, too.
        other => other.to_string(),
    }
}

/// Does YAML read this text as text without quotes?
fn is_plain(text: &str) -> bool {
    let is_safe = |it: char| it.is_ascii_alphanumeric() || "/-_@".contains(it);
    let is_word =
        text.starts_with(|it: char| it.is_ascii_alphabetic()) && text.chars().all(is_safe);
    let others = ["true", "false", "null", "yes", "no", "on", "off", "y", "n"];
    let is_other = others.contains(&text.to_lowercase().as_str());
    (is_word && !is_other) || text.parse::<Span>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_quotes_only_where_it_needs_them() {
        let value =
            serde_json::json!({"b": ["1m 30s", "no", "a: b", 7], "c": null, "region": "us-1"});
        assert_eq!(
            flow(&value),
            r#"{region: us-1, b: [1m 30s, "no", "a: b", 7]}"#
        );
    }

    #[test]
    fn what_is_written_is_read_as_the_same() {
        let drawn = Drawn {
            seed: 7421,
            operations: 200,
            skip_faults: "0-3,5".parse().expect("numbers"),
            skip_operations: "".parse().expect("no numbers"),
        };
        let expect = ExpectedVerdict::Violation("R1 import before rotate".into());
        let text = write("seed-7421", "it says \"no\": why?", &drawn, &expect);
        let scenario = crate::read(&text).expect("it is right");
        assert_eq!(scenario.drawn, Some(drawn));
        assert_eq!(scenario.expect, expect);
        assert_eq!(scenario.about, "it says \"no\": why?");
    }
}
