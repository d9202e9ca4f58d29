//! How everything is written that is stored or sent to another region: one byte for the
//! version, then readable JSON in which secrets are sealed.

use serde::{Deserialize, Serialize};

/// The version that everything else is written in.
pub const FORMAT: u8 = 1;

/// The version of what releases up to 0.2.0 do not know: the steps of seeding, clock advances that
/// keep sessions, and accounts with OIDC providers or revoked access keys of the seed file.
pub(crate) const FORMAT_4: u8 = 4;

/// The version of every log entry since 0.4.0, and of keys and facts with the fields that it added.
pub(crate) const FORMAT_5: u8 = 5;

/// Most entries, facts and records fit into so many bytes, and are written without growing.
const USUAL_BYTES_MAX: usize = 1000;

/// Why bytes cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FormatError {
    /// Written by a later release.
    #[error(
        "format version {0} is not known; this release reads versions {FORMAT}, {FORMAT_4} and {FORMAT_5}"
    )]
    Version(u8),
    /// Damaged, or never ours.
    #[error("not a {what}: {error}")]
    Malformed {
        /// Which form was expected.
        what: String,
        /// What is wrong.
        error: String,
    },
}

impl FormatError {
    pub(crate) fn malformed(what: impl Into<String>, error: impl ToString) -> FormatError {
        FormatError::Malformed {
            what: what.into(),
            error: error.to_string(),
        }
    }
}

/// The version of a key or a fact.
pub(crate) fn format_of(has_v5_fields: bool) -> u8 {
    if has_v5_fields { FORMAT_5 } else { FORMAT }
}

pub(crate) fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    encode_as(FORMAT, value)
}

pub(crate) fn encode_as<T: Serialize>(version: u8, value: &T) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(USUAL_BYTES_MAX);
    bytes.push(version);
    serde_json::to_writer(&mut bytes, value).expect("everything in it is representable");
    // The log keeps its entries in memory, with whatever room they have left.
    bytes.as_slice().into()
}

/// Reads what [`encode`] wrote; `what` names it in an error.
pub(crate) fn decode<T: for<'de> Deserialize<'de>>(
    what: &str,
    bytes: &[u8],
) -> Result<T, FormatError> {
    let json = without_version(bytes)?;
    serde_json::from_slice(json).map_err(|error| FormatError::malformed(what, error))
}

/// What follows the version; nothing if there is none, which nobody can read.
pub(crate) fn without_version(bytes: &[u8]) -> Result<&[u8], FormatError> {
    match bytes.split_first() {
        Some((&(FORMAT | FORMAT_4 | FORMAT_5), rest)) => Ok(rest),
        Some((&version, _)) => Err(FormatError::Version(version)),
        None => Ok(bytes),
    }
}
