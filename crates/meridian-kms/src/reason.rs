//! Why a request failed, beyond what AWS tells its client.

mod from_code;

use meridian_crypto::MaterialId;
use serde::{Deserialize, Serialize};

use crate::arn::{KeyRef, RegionName};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reason {
    pub kind: ReasonKind,
    /// One or two sentences, without any secret.
    pub text: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<Box<ReasonDetail>>,
}

/// What a region found, for failures that replication lag or a fault can explain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReasonDetail {
    KeyNotFound(KeyRef),
    AliasNotFound(String),
    Creating(KeyRef),
    Updating(KeyRef),
    PendingImport(KeyRef),
    Disabled(KeyRef),
    PendingDeletion(KeyRef),
    /// The key has no material with this ID.
    UnknownMaterial(KeyRef, MaterialId),
    /// These replicas have not confirmed their import of the material.
    ImportsUnconfirmed(KeyRef, MaterialId, Vec<RegionName>),
    /// Only a primary key can do this.
    NotPrimary(KeyRef),
    /// A time in the request has passed, by the region's clock.
    Expired,
    /// A rotation is running, or other material waits for one.
    RotationPending(KeyRef),
    RegionUnreachable(RegionName),
    /// The import token would be valid without a fault.
    TokenExpiredEarly,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ReasonKind {
    EncryptionContext,
    Policy,
    KeyMaterial,
    Fault,
    KeyState,
    NotFound,
    InvalidRequest,
    Credentials,
    Unavailable,
    /// Also a kind that a newer release has added.
    #[serde(other)]
    Other,
}

impl Reason {
    pub fn new(kind: ReasonKind, text: impl Into<String>) -> Reason {
        Reason {
            kind,
            text: text.into(),
            detail: None,
        }
    }

    #[must_use]
    pub fn with_detail(mut self, detail: ReasonDetail) -> Reason {
        self.detail = Some(Box::new(detail));
        self
    }
}
