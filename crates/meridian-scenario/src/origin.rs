//! The origin of a key's material, as files and flags spell it.

use std::borrow::Cow;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Deserialize;

/// The source of a key's material.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum Origin {
    External,
    #[default]
    Generated,
}

const SPELLINGS: [(&str, Origin); 6] = [
    ("AWS_KMS", Origin::Generated),
    ("EXTERNAL", Origin::External),
    ("aws_kms", Origin::Generated),
    ("aws-kms", Origin::Generated),
    ("generated", Origin::Generated),
    ("external", Origin::External),
];

impl Origin {
    /// AWS's name.
    pub fn as_str(self) -> &'static str {
        match self {
            Origin::External => "EXTERNAL",
            Origin::Generated => "AWS_KMS",
        }
    }
}

impl FromStr for Origin {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Origin, &'static str> {
        let found = SPELLINGS
            .iter()
            .find(|(it, _)| it.eq_ignore_ascii_case(text));
        found
            .map(|(_, origin)| *origin)
            .ok_or("unknown origin; use AWS_KMS or EXTERNAL")
    }
}

impl TryFrom<String> for Origin {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Origin, &'static str> {
        text.parse()
    }
}

impl JsonSchema for Origin {
    fn schema_name() -> Cow<'static, str> {
        "Origin".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let spellings = SPELLINGS.map(|(spelling, _)| spelling);
        json_schema!({
            "description": "`AWS_KMS` (also `generated` or `aws-kms`), or `EXTERNAL` for imported key material, in upper or lower case.",
            "type": "string",
            "enum": spellings,
        })
    }
}
