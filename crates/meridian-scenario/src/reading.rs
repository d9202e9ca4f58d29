//! From a file to a scenario, or to every mistake in it with its place.

use std::collections::BTreeSet;
use std::fmt;

use meridian_input::document::{Error, Kind, Node};
use meridian_input::limits::{KEYS, STEPS};
use meridian_input::yaml;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::action::{Action, Probe};
use crate::condition::Condition;
use crate::key_name::KeyName;
use crate::key_version::{SCENARIO_FIELDS, VERSION_WITH_SHARED_KEYS};
use crate::scenario::{
    Scenario, VERSION, VERSION_WITH_AUDITS, VERSION_WITH_RACES, VERSION_WITH_TESTS,
};
use crate::seed::Seed;
use crate::span::Span;
use crate::step::Trigger;
use crate::{check, proto_fields};

/// Mistakes that are named in one reading, at most.
const MISTAKES_MAX: usize = 100;

/// Something wrong with a file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Mistake {
    /// The line, counted from 1.
    pub line: u64,
    /// The column, counted from 1.
    pub column: u64,
    /// What is wrong, and what would be right.
    pub what: String,
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}: {}", self.line, self.column, self.what)
    }
}

impl From<Error> for Mistake {
    fn from(error: Error) -> Mistake {
        Mistake {
            line: error.position().line,
            column: error.position().column,
            what: error.what(),
        }
    }
}

/// Reads a scenario.
///
/// # Errors
/// Every mistake that can be told without guessing, in the order of the file:
/// first those of its shape, and if there are none those of its meaning.
pub fn read(text: &str) -> Result<Scenario, Vec<Mistake>> {
    read_with(text, |_| {})
}

/// Reads a scenario, and lets `rewrite` change the parsed document before it is checked.
///
/// # Errors
/// As [`read`].
pub fn read_with(text: &str, rewrite: impl FnOnce(&mut Value)) -> Result<Scenario, Vec<Mistake>> {
    read_with_seed(text, None, rewrite)
}

/// Like [`read_with`], for a scenario whose steps may use the names of this seed's keys.
///
/// # Errors
/// As [`read`].
pub fn read_with_seed(
    text: &str,
    seed: Option<&Seed>,
    rewrite: impl FnOnce(&mut Value),
) -> Result<Scenario, Vec<Mistake>> {
    let (scenario, _) = read_document(parse_document(text, rewrite)?, seed, false)?;
    Ok(scenario)
}

/// Like [`read_with_seed`], for a user's file. In version 1, unknown parameters and keys that share
/// a variable are returned as warnings, because release 0.1.0 accepted them.
///
/// # Errors
/// As [`read`].
pub fn read_with_warnings(
    text: &str,
    seed: Option<&Seed>,
    rewrite: impl FnOnce(&mut Value),
) -> Result<(Scenario, Vec<Mistake>), Vec<Mistake>> {
    let root = parse_document(text, rewrite)?;
    let is_lenient = matches!(
        root.get("version").map(Node::read::<u32>),
        Some(Ok(VERSION))
    );
    read_document(root, seed, is_lenient)
}

fn parse_document(text: &str, rewrite: impl FnOnce(&mut Value)) -> Result<Node, Vec<Mistake>> {
    let mut root = yaml::parse(text).map_err(|error| vec![error.into()])?;
    check_version_and_size(&root).map_err(|error| vec![error.into()])?;
    let mut value = root.to_json();
    rewrite(&mut value);
    root.update(value);
    Ok(root)
}

fn read_document(
    mut root: Node,
    seed: Option<&Seed>,
    is_lenient: bool,
) -> Result<(Scenario, Vec<Mistake>), Vec<Mistake>> {
    let mut warnings = match is_lenient {
        true => proto_fields::remove_unknown_parameters(&mut root),
        false => Vec::new(),
    };
    let mut shape = Shape::default();
    let mut scenario = shape.read(&mut root);
    let Shape {
        mut mistakes,
        words,
    } = shape;
    if let Some(scenario) = &mut scenario {
        complete_steps(scenario);
        if scenario.version < VERSION_WITH_AUDITS {
            expect_status_200(scenario);
        }
        let too_new = SCENARIO_FIELDS
            .mistakes(&root, scenario.version)
            .chain(too_new_steps(&root, scenario.version))
            .map(Mistake::from);
        mistakes.extend(too_new.take(MISTAKES_MAX.saturating_sub(mistakes.len())));
        let mut found = check::mistakes(scenario, seed, &words);
        for (path, what) in check::shared_variables(scenario) {
            match is_lenient {
                true => warnings.push(root.error_at(&path, what)),
                false => found.push((path, what)),
            }
        }
        let found = found
            .into_iter()
            .take(MISTAKES_MAX.saturating_sub(mistakes.len()));
        mistakes.extend(found.map(|(path, what)| Mistake::from(root.error_at(&path, what))));
    }
    let warnings = warnings.into_iter().take(MISTAKES_MAX).map(Mistake::from);
    match scenario.filter(|_| mistakes.is_empty()) {
        Some(scenario) => Ok((scenario, warnings.collect())),
        None => Err(mistakes.into_iter().collect()),
    }
}

/// One error for each step that a file of this version cannot have.
fn too_new_steps(root: &Node, version: u32) -> impl Iterator<Item = Error> {
    let timeline = root
        .get("timeline")
        .filter(|_| version < VERSION_WITH_SHARED_KEYS);
    let steps = timeline.into_iter().flat_map(Node::items);
    steps.filter_map(|it| it.get("keep_sessions")).map(|it| {
        let what = format!("`keep_sessions` needs version {VERSION_WITH_SHARED_KEYS}");
        Error::at(it.position, what)
    })
}

/// The mistakes after which no other is worth naming.
fn check_version_and_size(root: &Node) -> Result<(), Error> {
    if let Some(Ok(version)) = root.get("version").map(Node::read::<u32>)
        && ![
            VERSION,
            VERSION_WITH_TESTS,
            VERSION_WITH_SHARED_KEYS,
            VERSION_WITH_AUDITS,
            VERSION_WITH_RACES,
        ]
        .contains(&version)
    {
        let what = format!(
            "unsupported version {version}; this release reads version {VERSION}, version {VERSION_WITH_TESTS}, version {VERSION_WITH_SHARED_KEYS}, version {VERSION_WITH_AUDITS} and version {VERSION_WITH_RACES}"
        );
        return Err(root.error_at(&["version"], what));
    }
    for (field, items, limit) in [("timeline", "steps", STEPS), ("keys", "keys", KEYS)] {
        let count = root.get(field).map_or(0, |it| it.items().len());
        if count > limit {
            let what = format!("`{field}` has {count} {items}, more than the limit of {limit}");
            return Err(root.error_at(&[field], what));
        }
    }
    Ok(())
}

/// What is wrong with the shape of a file.
#[derive(Default)]
struct Shape {
    mistakes: BTreeSet<Mistake>,
    /// The words of the parts that could not be read.
    words: BTreeSet<String>,
}

impl Shape {
    /// A part that cannot be read is noted and replaced or removed, so that the others are read too.
    fn read(&mut self, root: &mut Node) -> Option<Scenario> {
        let timeline = self.list(root, "timeline", proto_fields::in_step, |index, step| {
            let name = step.get("step").and_then(Node::text);
            let name = name.map_or_else(|| format!("step {index}"), str::to_owned);
            json!({"step": name, "at": "0s", "advance": "0s"})
        })?;
        let keys = self.list(
            root,
            "keys",
            |_| Ok(()),
            |index, _| {
                let name = format!("key {index}");
                json!({"name": name, "origin": "generated", "region": "us-east-1"})
            },
        )?;
        let test_faults = self.list(
            root,
            "test_faults",
            proto_fields::in_test_fault,
            |_, _| json!({"region": "us-east-1", "operation": "Encrypt", "effect": "hang"}),
        )?;
        let lists = ["timeline", "keys", "test_faults"].map(|it| (it, take_items(root, it)));
        let scenario = self.other_fields(root);
        for (field, items) in lists {
            if let Some(Kind::List(list)) = root.get_mut(field).map(|it| &mut it.kind) {
                *list = items;
            }
        }
        Some(Scenario {
            timeline,
            keys,
            test_faults,
            ..scenario?
        })
    }

    /// Reads the items of a list one by one. `substitute` gives a harmless item for a wrong one.
    fn list<T: DeserializeOwned>(
        &mut self,
        root: &mut Node,
        field: &str,
        prepare: fn(&mut Node) -> Result<(), Error>,
        substitute: fn(usize, &Node) -> Value,
    ) -> Option<Vec<T>> {
        let Some(Kind::List(items)) = root.get_mut(field).map(|it| &mut it.kind) else {
            return Some(Vec::new());
        };
        let mut list = Vec::with_capacity(items.len());
        for (index, item) in items.iter_mut().enumerate() {
            list.push(match prepare(item).and_then(|()| item.read()) {
                Ok(read) => read,
                Err(error) => {
                    self.note(error)?;
                    note_words(item, &mut self.words);
                    *item = Node::from_json(substitute(index, item), item.position);
                    item.read().ok()?
                }
            });
        }
        Some(list)
    }

    fn other_fields(&mut self, root: &mut Node) -> Option<Scenario> {
        loop {
            let error = match root.read() {
                Ok(scenario) => return Some(scenario),
                Err(error) => error,
            };
            let position = error.position();
            // A missing field has the position of the whole, and nothing can be removed for it.
            let is_missing = error.what().starts_with("missing field");
            let is_new = !self.mistakes.contains(&error.clone().into());
            self.note(error).filter(|()| is_new && !is_missing)?;
            let Kind::Map(entries) = &mut root.kind else {
                return None;
            };
            let index = entries.iter().rposition(|it| it.position <= position)?;
            note_words(&entries[index].value, &mut self.words);
            match entries[index].name.as_str() {
                "name" => entries[index].value.kind = Kind::text("unnamed"),
                "version" => entries[index].value.kind = Kind::number(VERSION),
                _ => drop(entries.remove(index)),
            }
        }
    }

    /// Returns `None` once there are enough.
    fn note(&mut self, error: Error) -> Option<()> {
        self.mistakes.insert(error.into());
        (self.mistakes.len() < MISTAKES_MAX).then_some(())
    }
}

fn take_items(root: &mut Node, field: &str) -> Vec<Node> {
    match root.get_mut(field).map(|it| &mut it.kind) {
        Some(Kind::List(items)) => std::mem::take(items),
        _ => Vec::new(),
    }
}

/// Steps without a name are called by their numbers, and so are their faults; those
/// without a time keep the pace. A condition on an ARN is about the region in that ARN.
fn complete_steps(scenario: &mut Scenario) {
    if scenario.version >= crate::scenario::VERSION_WITH_RACES {
        crate::call_defaults::complete_calls(scenario);
    }
    for (index, step) in scenario.timeline.iter_mut().enumerate() {
        if step.trigger == Trigger::Next {
            step.delay = Span::of_ms(step.delay.ms() + scenario.pace.ms());
        }
        if let Trigger::When(condition) = &mut step.trigger {
            complete_condition(condition);
        }
        if let Action::Holds { condition, .. } = &mut step.action {
            complete_condition(condition);
        }
        if step.name.is_empty() {
            step.name = format!("{}", index + 1);
            if let Action::Fault { fault, .. } = &mut step.action
                && fault.id.is_empty()
            {
                fault.id.clone_from(&step.name);
            }
        }
    }
}

fn expect_status_200(scenario: &mut Scenario) {
    let of_steps = scenario
        .timeline
        .iter_mut()
        .filter_map(|step| match &mut step.action {
            Action::Probe(it) => Some(&mut it.probe),
            _ => None,
        });
    for probe in of_steps.chain(scenario.service.iter_mut().flat_map(|it| &mut it.probes)) {
        if let Probe::Http { status, .. } = probe {
            status.get_or_insert(200);
        }
    }
}

fn complete_condition(condition: &mut Condition) {
    if condition.regions.is_empty() {
        let region = KeyName::of(&condition.key).region;
        condition.regions.extend(region.map(str::to_owned));
    }
}

/// Every word in a value.
fn note_words(node: &Node, words: &mut BTreeSet<String>) {
    words.extend(node.text().map(str::to_owned));
    let values = node.entries().iter().map(|it| &it.value);
    values
        .chain(node.items())
        .for_each(|it| note_words(it, words));
}

#[cfg(test)]
mod tests;
