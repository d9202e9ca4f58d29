//! A command for each effect that the schema knows: the schema's comments are its help, the fields
//! of the effect its arguments.

use std::sync::LazyLock;

use clap::builder::{PossibleValue, PossibleValuesParser};
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, Command, FromArgMatches, Subcommand};
use meridian_proto::FaultKind;
use meridian_proto::proto_json::from_json;
use meridian_proto::v1::Fault;
use prost_reflect::{FieldDescriptor, FileDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value, json};

use super::synonyms;
pub use super::values::kebab;
use super::values::{self};

/// The words without a name: one or two for the place, then what the effect cannot do without.
const WORDS: [&str; 3] = ["WHERE", "WHAT", "MORE"];

static FAULT: LazyLock<MessageDescriptor> = LazyLock::new(|| {
    let fault = crate::proto_fields::descriptor("Fault");
    fault.expect("the schema has faults")
});

/// The fault that a command asks for.
pub struct FaultCommand(pub Fault);

impl Subcommand for FaultCommand {
    fn augment_subcommands(command: Command) -> Command {
        command.subcommands(effects().map(|effect| command_of(&effect)))
    }

    fn augment_subcommands_for_update(command: Command) -> Command {
        Self::augment_subcommands(command)
    }

    fn has_subcommand(name: &str) -> bool {
        effects().any(|effect| kebab(effect.name()) == name)
    }
}

impl FromArgMatches for FaultCommand {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let wrong = |why: String| clap::Error::raw(ErrorKind::ValueValidation, why + "\n");
        let (name, matches) = matches
            .subcommand()
            .ok_or_else(|| wrong("a fault name is required".into()))?;
        let effect = effects().find(|effect| kebab(effect.name()) == name);
        let effect = effect.ok_or_else(|| wrong(format!("unknown fault {name}")))?;
        let with_usage = |why: String| {
            clap::Error::raw(ErrorKind::ValueValidation, why).format(&mut command_of(&effect))
        };
        let json = Value::Object(read(&effect, matches).map_err(with_usage)?);
        Ok(FaultCommand(
            from_json("Fault", &json.to_string()).map_err(wrong)?,
        ))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// Parses the arguments of a `meridian chaos` command.
pub(super) fn parse(words: &[&str]) -> Result<Fault, String> {
    let command = Command::new("fault").subcommand_required(true);
    let command = FaultCommand::augment_subcommands(command);
    let matches = command.try_get_matches_from(["fault"].iter().chain(words));
    let read = matches.and_then(|matches| FaultCommand::from_arg_matches(&matches));
    read.map(|it| it.0).map_err(|error| {
        if let Some((name, fault)) = synonyms::suggestion(&error) {
            return format!("unknown fault `{name}`; use '{fault}'");
        }
        let text = error.to_string();
        let cause = text.lines().take_while(|line| !line.is_empty());
        let cause = cause.map(str::trim).collect::<Vec<_>>().join(" ");
        cause.trim_start_matches("error: ").to_owned()
    })
}

/// The heading under which the help lists an effect.
pub fn help_group(effect: &FieldDescriptor) -> &'static str {
    if is_at(effect, "link") || kinds(effect).any(|it| it.one_by_one) {
        "Network and request fault commands"
    } else if is_at(effect, "node") {
        "Node fault commands"
    } else {
        "Key fault commands"
    }
}

/// The effects that a running cluster knows.
pub fn effects() -> impl Iterator<Item = FieldDescriptor> {
    let effects = FAULT.oneofs().find(|oneof| oneof.name() == "effect");
    let effects = effects.expect("a fault has an effect");
    let known = |effect: &FieldDescriptor| kinds(effect).any(|kind| !kind.simulated);
    let all: Vec<FieldDescriptor> = effects.fields().filter(known).collect();
    all.into_iter()
}

pub fn kinds(effect: &FieldDescriptor) -> impl Iterator<Item = &'static FaultKind> {
    let name = effect.name().to_owned();
    FaultKind::ALL
        .iter()
        .filter(move |kind| kind.effect == name)
}

fn is_at(effect: &FieldDescriptor, place: &str) -> bool {
    kinds(effect).any(|kind| kind.place == place)
}

/// The fields of an effect: those it cannot do without, and the others.
pub fn fields(effect: &FieldDescriptor) -> (Vec<FieldDescriptor>, Vec<FieldDescriptor>) {
    let Kind::Message(message) = effect.kind() else {
        return (Vec::new(), Vec::new());
    };
    message.fields().partition(|field| match field.kind() {
        Kind::Enum(it) => it.default_value().name() == "UNSPECIFIED",
        _ => !field.supports_presence(),
    })
}

/// The first sentence of the effect's description.
pub fn about(effect: &FieldDescriptor) -> String {
    let text = comment(effect.parent_message().parent_file(), effect.path());
    let first = text.split(". ").next().unwrap_or_default();
    first.trim_end_matches('.').to_owned()
}

/// A line for each kind of target.
pub fn usages(effect: &FieldDescriptor) -> Vec<String> {
    let (name, needed) = (kebab(effect.name()), fields(effect).0);
    let values: String = needed
        .iter()
        .map(|it| format!(" {}", value_name(it)))
        .collect();
    let targets = [
        ("link", "FROM TO"),
        ("node", "REGION/NODE"),
        ("region", "REGION"),
        ("calls", "REGION"),
        ("keys", "REGION"),
    ];
    let targets = targets.into_iter().filter(|it| is_at(effect, it.0));
    targets
        .map(|(_, shown)| format!("meridian chaos {name} {shown}{values} [OPTIONS]"))
        .collect()
}

/// The description, and what the words of the usage stand for.
fn long_about(effect: &FieldDescriptor) -> String {
    let file = effect.parent_message().parent_file();
    let mut lines = vec![comment(file.clone(), effect.path()), String::new()];
    if is_at(effect, "link") {
        lines.push("FROM TO: Two regions, or two nodes of one region.".into());
    }
    if is_at(effect, "node") {
        lines.push("REGION/NODE: One node, such as eu-west-1/2 or eu-west-1/leader.".into());
    }
    for field in fields(effect).0 {
        let about = comment(file.clone(), field.path());
        let mut line = format!("{}: {about}", value_name(&field));
        if let Kind::Enum(it) = field.kind() {
            let names = it
                .values()
                .skip(1)
                .map(|it| kebab(&it.name().to_lowercase()));
            line += &format!(" One of {}.", names.collect::<Vec<_>>().join(", "));
        }
        lines.push(line);
    }
    lines.join("\n").trim_end().to_owned()
}

fn command_of(effect: &FieldDescriptor) -> Command {
    let (needed, others) = fields(effect);
    let mut command = Command::new(kebab(effect.name()))
        .visible_aliases(synonyms::alias(effect.name()))
        .about(about(effect))
        .long_about(long_about(effect))
        .override_usage(usages(effect).join("\n       "));
    let only_links = kinds(effect).all(|kind| kind.place == "link");
    let least = usize::from(only_links) + 1 + needed.len();
    let most = usize::from(is_at(effect, "link")) + 1 + needed.len();
    for (index, word) in WORDS.into_iter().take(most).enumerate() {
        // The usage names them; a clock may be behind.
        let arg = Arg::new(word).required(index < least).hide(true);
        command = command.arg(arg.allow_hyphen_values(index > 0 && !is_at(effect, "link")));
    }
    for field in &others {
        command = command.arg(flag(field));
    }
    let option = |name: &'static str, value: &'static str, help: &'static str| {
        Arg::new(name).long(name).value_name(value).help(help)
    };
    if is_at(effect, "link") {
        let one_way = Arg::new("one-way")
            .long("one-way")
            .action(ArgAction::SetTrue);
        command = command.arg(one_way.help("Affect only the direction from FROM to TO"));
    }
    if is_at(effect, "calls") {
        command = command
            .arg(option(
                "operation",
                "NAME",
                "Affect only this operation, such as CreateKey or AssumeRole",
            ))
            .arg(option(
                "service",
                "NAME",
                "Affect requests to kms, sts or iam [default: that of --operation, or kms]",
            ))
            .arg(option(
                "account",
                "ACCOUNT",
                "Affect only requests from this account",
            ));
    }
    if is_at(effect, "keys") {
        let help = "Affect only the key material with this ID";
        command = command.arg(option("material-id", "ID", help).alias("material"));
    }
    if is_at(effect, "calls") || is_at(effect, "keys") {
        command = command.arg(option(
            "key",
            "KEY",
            "Affect only this key: key ID, ARN or alias",
        ));
    }
    if kinds(effect).any(|kind| kind.one_by_one) {
        command = command
            .arg(option(
                "probability",
                "FRACTION",
                "Affect only this fraction of requests or messages, from 0 to 1",
            ))
            .arg(option(
                "every",
                "N",
                "Affect only every Nth request or message",
            ))
            .arg(option(
                "first",
                "N",
                "Affect only the first N requests or messages",
            ));
    }
    command
        .arg(option(
            "period",
            "DURATION",
            "Flap: the fault is active in the first half of each period",
        ))
        .arg(option(
            "for",
            "DURATION",
            "End the fault after this time [default: at `meridian chaos heal`]",
        ))
}

pub fn flag_name(field: &FieldDescriptor) -> String {
    kebab(field.name().trim_end_matches("_ms"))
}

fn flag(field: &FieldDescriptor) -> Arg {
    let name = flag_name(field);
    let file = field.parent_message().parent_file();
    let arg = Arg::new(name.clone())
        .long(name)
        .value_name(value_name(field))
        .help(
            comment(file.clone(), field.path())
                .trim_end_matches('.')
                .to_owned(),
        );
    if field.kind() == Kind::Bool {
        return arg.value_name(None).action(ArgAction::SetTrue);
    }
    let Kind::Enum(it) = field.kind() else {
        return arg;
    };
    let value = |it: prost_reflect::EnumValueDescriptor| {
        let help = comment(file.clone(), it.path());
        PossibleValue::new(kebab(&it.name().to_lowercase())).help(help)
    };
    arg.value_parser(PossibleValuesParser::new(it.values().map(value)))
}

pub fn value_name(field: &FieldDescriptor) -> String {
    match field.name().ends_with("_ms") {
        true => "DURATION".into(),
        false => field.name().to_uppercase(),
    }
}

/// The fault as JSON.
fn read(effect: &FieldDescriptor, matches: &ArgMatches) -> Result<Map<String, Value>, String> {
    let given = |name: &str| match matches.try_get_one::<String>(name) {
        Ok(Some(text)) => Some(text.as_str()),
        _ => None,
    };
    let (needed, others) = fields(effect);
    let words: Vec<&str> = WORDS.into_iter().filter_map(given).collect();
    let places = words.len().checked_sub(needed.len()).filter(|it| *it > 0);
    let Some(places) = places else {
        let names: Vec<String> = needed.iter().map(value_name).collect();
        return Err(format!("expected a target followed by {}", names.join(" ")));
    };
    let (places, values) = words.split_at(places);
    let mut what = Map::new();
    let value = |label: &str, field: &FieldDescriptor, text: &str| {
        values::parse(field, text).map_err(|error| format!("{label}: {error}"))
    };
    for (field, text) in needed.iter().zip(values) {
        what.insert(field.name().into(), value(&value_name(field), field, text)?);
    }
    for field in &others {
        let flag = flag_name(field);
        if field.kind() == Kind::Bool && matches.get_flag(&flag) {
            what.insert(field.name().into(), true.into());
        } else if let Some(text) = given(&flag) {
            what.insert(
                field.name().into(),
                value(&format!("--{flag}"), field, text)?,
            );
        }
    }
    let mut fault = Map::from_iter([(effect.name().to_owned(), Value::Object(what))]);
    let (place, at) = match places {
        [from, to] => {
            let one_way = matches!(matches.try_get_one::<bool>("one-way"), Ok(Some(true)));
            (
                "link",
                json!({"from": from, "to": to, "both_directions": !one_way}),
            )
        }
        [node] if node.contains('/') => ("node", json!(node)),
        [region] if is_at(effect, "calls") => {
            let (operation, key) = (given("operation"), given("key"));
            let account = given("account");
            let calls = json!({"region": region, "operation": operation, "key_id": key, "account": account, "service": given("service")});
            ("calls", calls)
        }
        [region] if is_at(effect, "keys") => {
            let (key, material) = (given("key"), given("material-id"));
            (
                "keys",
                json!({"region": region, "key_id": key, "key_material_id": material}),
            )
        }
        [region] => ("region", json!(region)),
        _ => return Err("expected a region, a node, or the two ends of a link".into()),
    };
    fault.insert(place.into(), at);
    for (flag, name) in [
        ("probability", "probability"),
        ("every", "every"),
        ("first", "first"),
        ("period", "period_ms"),
        ("for", "duration_ms"),
    ] {
        if let (Some(text), Some(field)) = (given(flag), FAULT.get_field_by_name(name)) {
            fault.insert(name.into(), value(&format!("--{flag}"), &field, text)?);
        }
    }
    Ok(fault)
}

/// What the schema says above a definition.
pub fn comment(file: FileDescriptor, path: &[i32]) -> String {
    let info = file.file_descriptor_proto().source_code_info.iter();
    let mut places = info.flat_map(|info| &info.location);
    let found = places.find(|place| place.path == path);
    let text = found.map_or("", |place| place.leading_comments());
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use meridian_proto::proto_json::to_json;

    use super::*;

    fn fault(line: &str) -> Result<Value, String> {
        let command = FaultCommand::augment_subcommands(Command::new("chaos"));
        let words = std::iter::once("chaos").chain(line.split(' '));
        let matches = command.try_get_matches_from(words);
        let fault = matches.and_then(|it| FaultCommand::from_arg_matches(&it));
        let fault = fault.map_err(|error| error.to_string())?;
        Ok(to_json("Fault", &fault.0))
    }

    #[test]
    fn a_command_says_the_same_as_its_json() {
        for (line, json) in [
            (
                "cut us-east-1 eu-west-1 --for 30s",
                json!({"link": {"from": "us-east-1", "to": "eu-west-1", "both_directions": true},
                    "cut": {}, "duration_ms": 30_000}),
            ),
            (
                "crash eu-west-1/2",
                json!({"node": "eu-west-1/2", "crash": {}}),
            ),
            (
                "crash eu-west-1 --period 10s",
                json!({"region": "eu-west-1", "crash": {}, "period_ms": 10_000}),
            ),
            (
                "refuse us-east-1 ThrottlingException --operation CreateKey --first 3",
                json!({"calls": {"region": "us-east-1", "operation": "CreateKey"},
                    "refuse": {"code": "ThrottlingException"}, "first": 3}),
            ),
            (
                "skew-clock a/1 -90s",
                json!({"node": "a/1", "skew_clock": {"by_ms": -90_000}}),
            ),
            (
                "stale a 2s --part shared-properties --probability 0.5",
                json!({"region": "a", "stale": {"by_ms": 2_000, "part": "SHARED_PROPERTIES"}, "probability": 0.5}),
            ),
            (
                "delay a b 20ms --distribution pareto --one-way",
                json!({"link": {"from": "a", "to": "b"}, "delay": {"by_ms": 20, "distribution": "PARETO"}}),
            ),
            (
                "stretch a creating --key k",
                json!({"keys": {"region": "a", "key_id": "k"}, "stretch": {"phase": "CREATING"}}),
            ),
            (
                "expire-tokens a --older-than 1m",
                json!({"region": "a", "expire_tokens": {"older_than_ms": 60_000}}),
            ),
        ] {
            assert_eq!(fault(line), Ok(json), "{line}");
        }
    }

    #[test]
    fn what_a_command_lacks_is_said() {
        assert!(fault("delay a").unwrap_err().contains("DURATION"));
        assert!(fault("delay a b soon").unwrap_err().contains("30s"));
        assert!(
            fault("stale a 2s --part all")
                .unwrap_err()
                .contains("key-state")
        );
        assert!(
            fault("change-leader a")
                .unwrap_err()
                .contains("change-leader")
        );
    }

    #[test]
    fn every_command_has_a_help() {
        for effect in effects() {
            let mut command = command_of(&effect);
            let help = command.render_long_help().to_string();
            assert!(
                command
                    .get_about()
                    .is_some_and(|about| !about.to_string().is_empty()),
                "{help}"
            );
        }
    }
}
