//! Who exists: the users and roles of accounts, and what their policies let them do.
//!
//! An [`Account`] is one value. IAM changes it in one region, and the other regions hear of it by
//! their feeds, as of keys, so for a while they can know less.

mod account;
pub(crate) mod aws_managed;
mod entity_kind;
pub(crate) mod ids;
mod issued;
mod known;
mod oidc_provider;
pub(crate) mod service_linked;
pub(crate) mod unique_ids;

pub use account::{AccessKey, Account, Entity, Kind, ManagedPolicy, PolicyVersion, Revocation};
pub use aws_managed::is_unknown_aws_policy;
pub(crate) use entity_kind::EntityKind;
pub use ids::{account_of, may_be_issued};
pub use issued::Issued;
pub use known::Known;
pub use oidc_provider::{IssuerKeys, OidcProvider};
pub use service_linked::is_unknown_linked_service;
pub use unique_ids::is_seeded_policy;
