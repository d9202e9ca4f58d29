//! Writes scenario files: a run of the simulator, or a finding of a hunt.

use meridian_escape::yaml;
use serde_json::{Value, json};

use crate::scenario::{Drawn, ExpectedVerdict, Scenario, VERSION, VERSION_WITH_TESTS};
use crate::span::Span;

/// The text of a file that runs it again and expects the same of the judge.
pub fn write(name: &str, about: &str, drawn: &Drawn, expect: &ExpectedVerdict) -> String {
    let expect = match expect {
        ExpectedVerdict::Pass => "pass".to_owned(),
        ExpectedVerdict::Violation(promise) => format!("{{violation: {}}}", yaml(promise)),
    };
    let mut text = format!(
        "version: {VERSION}\nname: {}\nabout: {}\ndrawn:\n  seed: {}\n  operations: {}\n",
        yaml(name),
        yaml(about),
        drawn.seed,
        drawn.operations
    );
    for (field, numbers) in [
        ("skip_faults", &drawn.skip_faults),
        ("skip_operations", &drawn.skip_operations),
    ] {
        if !numbers.0.is_empty() {
            text += &format!("  {field}: {}\n", yaml(&numbers.to_string()));
        }
    }
    text + &format!("expect: {expect}\n")
}

/// The text of a file with a scenario's name, regions, tests, test faults and limits.
pub fn write_test_faults(scenario: &Scenario) -> String {
    let (name, about) = (yaml(&scenario.name), yaml(&scenario.about));
    let topology = flow(&json!({"regions": scenario.topology.regions}));
    let faults = || scenario.test_faults.iter();
    let version = match faults().map(crate::TestFault::version).max() {
        // In version 3, faults that name no test turn off the newer plugins.
        Some(version) if faults().all(|it| it.test.is_none()) => {
            version.max(crate::key_version::VERSION_WITH_SHARED_KEYS)
        }
        version => version.unwrap_or(VERSION_WITH_TESTS),
    };
    let version = scenario
        .limits
        .iter()
        .map(|it| it.what.version())
        .fold(version, u32::max);
    let mut text =
        format!("version: {version}\nname: {name}\nabout: {about}\ntopology: {topology}\n");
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
        let fields =
            "test phase fixture in region operation call effect skip until for adds removes"
                .split(' ');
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
pub fn flow(value: &Value) -> String {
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
            let fields = fields.map(|(name, value)| format!("{}: {}", yaml(name), flow(value)));
            format!("{{{}}}", join(fields.collect()))
        }
        Value::Array(items) => format!("[{}]", join(items.iter().map(flow).collect())),
        Value::String(text) if is_duration(text) => text.clone(),
        Value::String(text) => yaml(text),
        other => other.to_string(),
    }
}

/// A duration as Meridian prints it, which YAML cannot take for anything but text.
fn is_duration(text: &str) -> bool {
    text.parse::<Span>().is_ok_and(|it| it.to_string() == text)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn text() -> impl Strategy<Value = String> {
        prop_oneof![
            prop::collection::vec(any::<char>(), 0..12).prop_map(String::from_iter),
            "[-?:,{}#&*!|>'\"%@`~<=. \n\r\t0-9a-z\\[\\]\\\\\u{85}\u{2028}]{0,8}",
            "0|007|1e3|0x1f|1\ns|5s|1m 30s|No|~|null|<<|---|\\.inf",
        ]
    }

    fn value() -> impl Strategy<Value = Value> {
        let scalar = prop_oneof![
            text().prop_map(Value::from),
            any::<i64>().prop_map(Value::from),
            any::<bool>().prop_map(Value::from),
        ];
        scalar.prop_recursive(3, 20, 4, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
                prop::collection::vec((text(), inner), 0..4).prop_map(Value::from_iter),
            ]
        })
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: prop::test_runner::RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn any_value_reads_back_from_its_line(value in value()) {
            let root = meridian_input::yaml::parse(&format!("a: {}\nb: 1\n", flow(&value)));
            prop_assert_eq!(root.map(|it| it.to_json()), Ok(json!({"a": value, "b": 1})));
        }

        #[test]
        fn any_test_name_reads_back_from_a_scenario(about in text(), test in text()) {
            let fault = "{region: us-east-1, operation: Encrypt, effect: hang, for: ~}";
            let file = format!("version: 3\nname: n\ntest_faults: [{fault}]");
            let mut scenario = crate::read(&file).unwrap();
            scenario.about = about;
            scenario.tests = vec![test.clone()];
            scenario.test_faults[0].test = Some(test);
            prop_assert_eq!(crate::read(&write_test_faults(&scenario)), Ok(scenario));
        }
    }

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
