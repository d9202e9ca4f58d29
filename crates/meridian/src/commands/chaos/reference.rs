//! Generates docs/reference/faults.md from the schema.

use meridian_chaos::Profile;
use prost_reflect::{FieldDescriptor, Kind};

use crate::generated::{assert_current, cell};
use crate::profiles;
use meridian_scenario::fault_syntax::command::kebab;
use meridian_scenario::fault_syntax::command::{
    about, comment, effects, fields, flag_name, kinds, usages, value_name,
};

const HEAD: &str = r#"# Faults

A fault has an effect, such as `cut`, and a target, such as a link between two regions. This page
lists every effect of a live cluster; the simulator has [five more](../contributing/verify.md#simulator-only-faults).
[Faults and scenarios](../guide/faults.md) shows how to use them.

`meridian chaos` has a command for each effect. `POST /chaos/faults`, gRPC and scenarios take the
same fault as JSON or YAML, and `--print` converts a command to JSON:

    meridian chaos refuse us-east-1 ThrottlingException --operation CreateKey --first 3 --print

## Targets

| Target | Command line | JSON |
|---|---|---|
| link: between two regions, or two nodes of one region | `us-east-1 eu-west-1` | `"link": {"from": "us-east-1", "to": "eu-west-1"}` |
| node | `eu-west-1/2` | `"node": "eu-west-1/2"` |
| region, with all its nodes | `eu-west-1` | `"region": "eu-west-1"` |
| calls: client requests to a region | `eu-west-1`, narrowed by `--operation`, `--service`, `--key`, `--account` | `"calls": {"region": "eu-west-1"}`, narrowed by `operation`, `service`, `key_id`, `account` |
| keys in a region | `eu-west-1`, narrowed by `--key`, `--material-id` | `"keys": {"region": "eu-west-1"}`, narrowed by `key_id`, `key_material_id` |

A command affects both directions of a link unless you add `--one-way`. JSON affects one direction
unless you add `"both_directions": true`.

`--key` takes a key ID, a key ARN, an alias ARN, or an alias with or without `alias/`. It matches
however a request names that key.

A fault on calls affects KMS, unless its `--service` is `sts` or `iam` or its `--operation` belongs to
one of them. us-east-1 serves all IAM requests, or the first region if the cluster started without it.

A fault that can never apply is refused: an account without 12 digits, a malformed key ARN or key
material ID, `--first` below `--every`, or a probability that rounds to 0 (the smallest is 0.001).
The number of active faults is [limited](limits.md).

## Duration and frequency

| Option | JSON | Meaning |
|---|---|---|
| `--for 30s` | `"duration_ms": 30000` | End the fault after this time. Without it, the fault lasts until `meridian chaos heal` |
| `--period 4s` | `"period_ms": 4000` | Flap: the fault is active in the first half of each period |
| `--probability 0.2` | `"probability": 0.2` | Affect only this fraction of the messages or requests |
| `--every 3` | `"every": 3` | Affect only every third message or request |
| `--first 3` | `"first": 3` | Affect only the first three messages or requests |
"#;

/// A target as JSON.
fn place(name: &str, effect: &str) -> &'static str {
    match name {
        "link" => r#""link": {"from": "us-east-1", "to": "eu-west-1"}"#,
        "node" => r#""node": "eu-west-1/2""#,
        "region" => r#""region": "eu-west-1""#,
        "calls" if matches!(effect, "short_pages" | "break_stream" | "stall_stream") => {
            r#""calls": {"region": "us-east-1"}"#
        }
        "calls" => r#""calls": {"region": "us-east-1", "operation": "CreateKey"}"#,
        "keys" => r#""keys": {"region": "eu-west-1"}"#,
        _ => r#""everywhere": {}"#,
    }
}

/// A value that a field can have.
fn example(field: &FieldDescriptor) -> String {
    match (field.name(), field.kind()) {
        ("code", _) => r#""ThrottlingException""#.into(),
        (_, Kind::Enum(it)) => {
            let name = it.values().last().map(|it| it.name().to_owned());
            format!("{:?}", name.unwrap_or_default())
        }
        _ => "500".into(),
    }
}

/// A list item for an argument or option, with the values of an enum below it.
fn parameter(shown: &str, field: &FieldDescriptor) -> String {
    let file = field.parent_message().parent_file();
    let about = comment(file.clone(), field.path());
    let mut text = format!("- `{shown}` (JSON: `{}`): {about}\n", field.name());
    if let Kind::Enum(it) = field.kind() {
        for value in it.values().filter(|it| it.name() != "UNSPECIFIED") {
            let (name, about) = (value.name(), comment(file.clone(), value.path()));
            let word = kebab(&name.to_lowercase());
            text += &format!("  - `{word}` (`{name}`): {about}\n");
        }
    }
    text
}

fn section(effect: &FieldDescriptor) -> String {
    let (needed, others) = fields(effect);
    let shown: Vec<String> = needed
        .iter()
        .map(|it| format!("{:?}: {}", it.name(), example(it)))
        .collect();
    let name = effect.name();
    let about = comment(effect.parent_message().parent_file(), effect.path());
    let alias = meridian_scenario::fault_syntax::synonyms::alias(name)
        .map(|it| format!(" The command has the alias `{it}`."));
    let about = about + &alias.unwrap_or_default();
    let usages = usages(effect).join("\n");
    let title = kebab(name);
    let mut text = format!("\n### {title}\n\n{about}\n\n```sh\n{usages}\n```\n\n```json\n");
    for kind in kinds(effect).filter(|kind| !kind.simulated) {
        let at = place(kind.place, name);
        text += &format!("{{{at}, \"{name}\": {{{}}}}}\n", shown.join(", "));
    }
    text += "```\n\n";
    for field in &needed {
        text += &parameter(&value_name(field), field);
    }
    for field in &others {
        let shown = match field.kind() {
            Kind::Bool => format!("--{}", flag_name(field)),
            _ => format!("--{} {}", flag_name(field), value_name(field)),
        };
        text += &parameter(&shown, field);
    }
    text.trim_end().to_owned() + "\n"
}

#[test]
fn the_page_of_faults_is_current() {
    let countable = effects().filter(|it| kinds(it).any(|kind| kind.one_by_one));
    let countable: Vec<String> = countable.map(|it| format!("`{}`", it.name())).collect();
    let mut text = format!(
        "{HEAD}\nThe last three apply to {}.\n",
        countable.join(", ")
    );
    text += "\n## Profiles\n\nA profile is a preset of faults for all regions: \
             `meridian chaos profile NAME`.\n`meridian chaos list --verbose` lists its faults.\n\n\
             | Profile | Effect |\n|---|---|\n";
    for profile in Profile::ALL {
        text += &format!(
            "| `{}` | {} |\n",
            profile.name(),
            profiles::summary(profile)
        );
    }
    text += "\n## Effects\n\n| Effect | Targets | Summary |\n|---|---|---|\n";
    for effect in effects() {
        let live = kinds(&effect).filter(|kind| !kind.simulated);
        let places = live.map(|kind| kind.place).collect::<Vec<_>>().join(", ");
        let (name, about) = (kebab(effect.name()), cell(&about(&effect)));
        text += &format!("| [`{name}`](#{name}) | {places} | {about} |\n");
    }
    text.extend(effects().map(|effect| section(&effect)));
    assert_current("faults.md", &text);
}

#[test]
fn every_example_is_a_fault() {
    for effect in effects() {
        let section = section(&effect);
        for line in section.lines().filter(|line| line.starts_with('{')) {
            let fault =
                meridian_proto::proto_json::from_json::<meridian_proto::v1::Fault>("Fault", line);
            let fault = fault.unwrap_or_else(|why| panic!("{line}: {why}"));
            let checked = meridian_chaos::Fault::from_proto(fault, "id".into(), 0);
            assert!(checked.is_ok(), "{line}: {checked:?}");
        }
    }
}
