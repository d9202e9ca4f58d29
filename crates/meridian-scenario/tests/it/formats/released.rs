//! Compares a scenario with the `Debug` dump that a release made of it. The dumps never change, so
//! this file says how today's types map to them.

use meridian_scenario::Scenario;

/// Fields that no released file can set. With any other value, they fail the comparison.
const ADDED_FIELDS: [&str; 7] = [
    "headers: {},",
    "service: None,",
    "attempts: None,",
    "skip: None,",
    "adds: None,",
    "removes: None,",
    "lasting: None,",
];

/// The lines of a dump, without indentation. Some operations were an enum and are now text.
pub fn lines(dump: &str) -> Vec<String> {
    let lines = dump.lines().map(str::trim);
    lines
        .filter(|it| !ADDED_FIELDS.contains(it))
        .map(|it| match it.starts_with("operation: ") {
            true => it.replace('"', ""),
            false => it.to_owned(),
        })
        .collect()
}

/// The dump of a scenario, with its keys in the released layout.
pub fn dump(mut scenario: Scenario) -> String {
    let mut keys = String::new();
    for key in std::mem::take(&mut scenario.keys) {
        assert!(key.id.is_none() && key.account.is_none() && key.policy.is_none());
        assert!(key.description.is_empty() && key.tags.is_empty() && key.grants.is_empty());
        assert!(key.shared_with.is_empty() && key.rotated_to.is_empty());
        assert!(!key.rotates_automatically && key.rotation_period_days.is_none());
        assert!(key.state.is_none() && key.overrides.is_empty());
        let replicas: Vec<_> = key.replicas.iter().map(ToString::to_string).collect();
        let fields: [(&str, &dyn std::fmt::Debug); 9] = [
            ("name", key.name.as_ref().expect("released keys have names")),
            ("origin", &key.origin),
            ("region", &key.region.as_str()),
            ("replicas", &replicas),
            ("aliases", &key.aliases),
            ("multi_region", &key.is_multi_region()),
            ("spec", &key.spec),
            ("usage", &key.usage),
            ("materials", &key.materials),
        ];
        let fields = fields.map(|(name, value)| format!("{name}: {value:#?},\n"));
        keys += &format!("KeyToBegin {{\n{}}},\n", fields.concat());
    }
    let mut dump = lines(&format!("{scenario:#?}")).join("\n");
    // A probe's status is now optional, but each released file has one.
    for status in 100..600 {
        let optional = format!("\nstatus: Some(\n{status},\n),");
        dump = dump.replace(&optional, &format!("\nstatus: {status},"));
    }
    // The same holds for the type of an import.
    for name in ["New", "Existing"] {
        let optional = format!("import_type: Some(\n{name},\n),");
        dump = dump.replace(&optional, &format!("import_type: {name},"));
    }
    match keys.is_empty() {
        true => dump,
        false => dump.replacen("keys: []", &format!("keys: [\n{keys}]"), 1),
    }
}
