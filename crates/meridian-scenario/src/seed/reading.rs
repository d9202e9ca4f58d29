//! From a file to a seed, or to the first mistake in it.
//!
//! No part of the text is ever shown: a line beside a mistake may hold a secret.

use meridian_input::document::{Error, Node};
use meridian_input::yaml;
use meridian_kms::AccountId;

use crate::key_version::{SEED_FIELDS, VERSION_WITH_SHARED_KEYS};
use crate::seed::check;
use crate::seed::{Seed, VERSION};

/// What is wrong with a seed file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SeedError {
    /// Not of the format.
    #[error("line {line}, column {column}: {what}")]
    Shape {
        /// Counted from 1.
        line: u64,
        /// Counted from 1.
        column: u64,
        /// What would be right.
        what: String,
    },
    /// Of the format, and wrong.
    #[error("{0}")]
    Meaning(String),
}

impl From<Error> for SeedError {
    fn from(error: Error) -> SeedError {
        SeedError::Shape {
            line: error.position().line,
            column: error.position().column,
            what: error.what(),
        }
    }
}

impl SeedError {
    pub(crate) fn meaning(what: impl Into<String>) -> SeedError {
        SeedError::Meaning(what.into())
    }
}

/// Reads YAML or JSON.
///
/// # Errors
/// The first mistake.
pub fn read(text: &str) -> Result<Seed, SeedError> {
    read_document(&yaml::parse(text)?, AccountId::default())
}

/// The same from the parsed file.
///
/// # Errors
/// The first mistake.
pub fn read_document(root: &Node, default_account: AccountId) -> Result<Seed, SeedError> {
    let located = |path: &[String], what| SeedError::meaning(root.error_at(path, what).to_string());
    if let Some(Ok(version)) = root.get("version").map(Node::read::<u32>)
        && ![VERSION, VERSION_WITH_SHARED_KEYS].contains(&version)
    {
        let what = format!(
            "unsupported version {version}; this release reads version {VERSION} and version {VERSION_WITH_SHARED_KEYS}"
        );
        return Err(located(&["version".into()], what));
    }
    let mut seed: Seed = root.read()?;
    if let Some(error) = SEED_FIELDS.mistakes(root, seed.version).next() {
        return Err(error.into());
    }
    seed.default_account = default_account;
    for key in &mut seed.keys {
        key.account
            .get_or_insert_with(|| default_account.to_string());
    }
    check::check(&seed).map_err(|(path, what)| located(&path, what))?;
    // Principals, policies and access keys are checked by making use of them.
    seed.directory()?;
    Ok(seed)
}
