//! Facts: self-contained snapshots with one author and a version that only
//! grows, so that losing, repeating or reordering them changes nothing.
//!
//! Bytes of imported material are in no fact (R6). Material that KMS generated
//! travels sealed for the one region that a fact is sent to.

use meridian_crypto::{MaterialId, Sealed};
use serde::{Deserialize, Serialize};

use crate::arn::{AccountId, KeyRef};
use crate::encoding::{self, FormatError};
use crate::identity::Account;
use crate::key_set::{ReplicaAttributes, ReplicaReport, SharedProperties};
use crate::vec_map::VecMap;

/// What one region tells another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fact {
    /// By the primary, to every replica.
    Shared(Box<SharedFact>),
    /// By a replica, to the primary.
    Report(ReplicaReport),
    /// By the region that IAM writes to, to every other; by any region to one that was put back.
    Account {
        id: AccountId,
        /// All that IAM knows of it.
        account: Box<Account>,
    },
}

/// The shared properties of a key set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedFact {
    pub key: KeyRef,
    /// The properties; `(epoch, number)` orders them.
    pub shared: SharedProperties,
    /// What a replica starts with, until it has reported once.
    pub attributes: Option<ReplicaAttributes>,
    /// Generated material, sealed for whoever holds this copy: on the wire for
    /// the receiving region, in a log entry under its root key.
    pub sealed: VecMap<MaterialId, Sealed>,
}

impl Fact {
    /// The form that crosses a link.
    pub fn encode(&self) -> Vec<u8> {
        encoding::encode_as(self.format(), self)
    }

    pub(crate) fn format(&self) -> u8 {
        match self {
            Fact::Account { account, .. } => account.format(),
            Fact::Shared(fact) => encoding::format_of(fact.shared.has_v5_fields()),
            Fact::Report(report) => encoding::format_of(report.has_v5_fields()),
        }
    }

    /// Reads what [`Fact::encode`] wrote.
    pub fn decode(bytes: &[u8]) -> Result<Fact, FormatError> {
        encoding::decode("fact", bytes)
    }

    /// The key that the fact is about, or what stands for its account.
    pub fn key(&self) -> KeyRef {
        match self {
            Fact::Shared(fact) => fact.key,
            Fact::Report(report) => report.key,
            Fact::Account { id, .. } => KeyRef::of_account(*id),
        }
    }
}

/// Why a fact can be neither sent nor taken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FactError {
    /// Its bytes cannot be read.
    #[error(transparent)]
    Format(#[from] FormatError),
    /// Its key material does not open.
    #[error("key material in the fact does not open: {0}")]
    Material(String),
}
