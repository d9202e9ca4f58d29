//! Splits a file into its documents, recognizes their format, and reads their fields.

use meridian_input::document::{Error, Kind, Node};
use meridian_input::{Position, yaml};
use meridian_kms::Timestamp;
use serde::de::{DeserializeOwned, IgnoredAny};

use crate::seed::expiry::parse_time;

pub const EXPECTED: &str = "expected Terraform state, or the output of `aws kms` describe-key, list-keys, \
    list-aliases, list-grants, list-key-rotations, list-resource-tags, get-key-policy or \
    get-key-rotation-status, with `--output json` and without `--query`";

#[derive(Clone, Copy)]
pub enum Format {
    Terraform,
    AwsCli,
    CloudFormation,
}

impl Format {
    pub fn of(root: &Node) -> Option<Format> {
        let has = |names: &[&str]| names.iter().any(|it| root.get(it).is_some());
        // The seed files of local-kms also have `Keys` and `Aliases`.
        let lists = |name, field, other| {
            let list = root.get(name).filter(|it| matches!(it.kind, Kind::List(_)));
            !has(&[other])
                && list.is_some_and(|it| it.items().iter().all(|it| it.get(field).is_some()))
        };
        if has(&["keys", "accounts"]) {
            // A seed file, perhaps with a wrong field.
            None
        } else if has(&["terraform_version", "format_version", "lineage"]) {
            Some(Format::Terraform)
        } else if has(&["AWSTemplateFormatVersion", "Resources"]) {
            Some(Format::CloudFormation)
        } else {
            let is_output = has(&[
                "KeyMetadata",
                "Policy",
                "Tags",
                "Grants",
                "Rotations",
                "KeyRotationEnabled",
            ]) || lists("Keys", "KeyArn", "Aliases")
                || lists("Aliases", "AliasArn", "Keys");
            (is_output && !has(&["version"])).then_some(Format::AwsCli)
        }
    }

    /// How to get a seed file from it.
    pub fn hint(self) -> &'static str {
        match self {
            Format::Terraform => {
                "this is Terraform or OpenTofu state; convert it with `meridian seed import FILE > keys.yaml`"
            }
            Format::AwsCli => {
                "this is output of the AWS CLI; convert it with `meridian seed import FILE > keys.yaml`"
            }
            Format::CloudFormation => {
                "this is a CloudFormation or CDK template, which has no key IDs; save the deployed keys \
                 with the script in docs/guide/failover.md, and convert them with `meridian seed import`"
            }
        }
    }
}

/// What to do with a text that describes keys in another format than that of a seed file.
pub fn conversion_hint(text: &str) -> Option<&'static str> {
    let first = yaml::parse(first_document(text)).ok()?;
    Format::of(&first).map(Format::hint)
}

/// The first of several JSON objects, or else all of the text.
fn first_document(text: &str) -> &str {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    match values.next() {
        Some(Ok(_)) if text.trim_start().starts_with('{') => &text[..values.byte_offset()],
        _ => text,
    }
}

/// Visits one YAML document, or each of several JSON objects. Only one is in memory at a time.
pub fn for_each(
    text: &str,
    mut visit: impl FnMut(&Node) -> Result<(), Error>,
) -> Result<(), Error> {
    let mut rest = text;
    loop {
        let document = first_document(rest);
        if let Err(error) = yaml::parse(document).and_then(|root| visit(&root)) {
            let (start, within) = (
                Position::of(text, text.len() - rest.len()),
                error.position(),
            );
            let position = Position {
                line: start.line + within.line - 1,
                column: within.column
                    + if within.line == 1 {
                        start.column - 1
                    } else {
                        0
                    },
            };
            return Err(Error::at(position, error.what()));
        }
        // Joined files may each have a byte-order mark.
        rest = rest[document.len()..]
            .trim_start_matches(|it: char| it.is_whitespace() || it == '\u{feff}');
        if rest.is_empty() {
            return Ok(());
        }
    }
}

/// Terraform writes an unset field as null or as an empty string.
pub fn optional<T: DeserializeOwned>(node: &Node, name: &str) -> Result<Option<T>, Error> {
    let value = node
        .get(name)
        .filter(|it| !it.is_null() && it.text() != Some(""));
    let read = value.map(Node::read).transpose();
    read.map_err(|it| Error::at(it.position(), format!("`{name}`: {}", it.what())))
}

pub fn required<T: DeserializeOwned>(node: &Node, name: &str) -> Result<T, Error> {
    optional(node, name)?.ok_or_else(|| Error::at(node.position, format!("missing field `{name}`")))
}

pub fn list<'a>(node: &'a Node, name: &str) -> Result<&'a [Node], Error> {
    match node.get(name).map(|it| &it.kind) {
        None | Some(Kind::Null) => Ok(&[]),
        Some(Kind::List(items)) => Ok(items),
        Some(_) => Err(node.error_at(&[name], format!("`{name}`: expected a list"))),
    }
}

/// Version 1 of the AWS CLI prints seconds since 1970, and version 2 prints text.
pub fn time(node: &Node, name: &str) -> Result<Option<Timestamp>, Error> {
    const SECONDS_UNTIL_YEAR_10000: f64 = 253_402_300_800.0;
    let Some(text) = optional::<String>(node, name)? else {
        return Ok(None);
    };
    let seconds = text
        .parse()
        .ok()
        .filter(|it| (0.0..SECONDS_UNTIL_YEAR_10000).contains(it));
    let time = seconds
        .map(|it: f64| Timestamp((it * 1000.0) as i64))
        .or_else(|| parse_time(&text));
    time.map(Some)
        .ok_or_else(|| node.error_at(&[name], format!("`{name}`: expected a time")))
}
