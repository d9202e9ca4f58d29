//! Does what AWS KMS does in one region: a state machine, and the rules about its keys.
//!
//! A request passes through in two steps. [`Region::plan`] checks it, and does
//! whatever needs secrets or randomness; a read is answered there. A write
//! becomes a [`Change`], which the node proposes; once it is committed,
//! [`Region::apply`] carries it out, the same on every node. A fact from
//! another region takes the same way: [`Region::plan_facts`], then `apply`.
//!
//! There is no clock, no socket, no disk, no task and no source of randomness
//! in this crate: time and [`Entropy`](meridian_crypto::Entropy) come in as
//! arguments.
//!
//! | Topic | Start with |
//! |---|---|
//! | a rotation | `ops/rotate_key_on_demand.rs`, then `key_set.rs` and `region/rotation_end.rs` |
//! | a stale answer | `preview.rs`, then `region/older_view.rs` and `region/write_delta.rs` |
//! | an IAM or STS request | `iam/plan.rs`; a web identity token: `iam/web_identity.rs` |
//! | a restart with a seed file | `region/seeded.rs` |
//! | an external key store | `planning/external.rs` encrypts with KMS's own material and returns a request for the proxy; the node plans again with the response |
//! | audit records of a region's own actions | `audit/service_event.rs`, which compares the state before and after |

// The fixture names this crate as the tests outside of it do.
#[cfg(test)]
extern crate self as meridian_kms;

#[cfg(test)]
mod fixture;

mod access;
mod arn;
mod audit;
mod cryptography;
mod encoding;
mod entry;
mod error;
pub mod iam;
pub mod identity;
mod key;
mod key_set;
mod key_store;
mod ops;
mod page;
mod plan;
mod planning;
pub mod planted;
mod preview;
mod principal_arn;
mod reason;
mod region;
mod replication;
mod request;
mod rules;
mod time;
mod vec_map;

pub use access::administration::may_administer;
pub use arn::{AccountId, AliasName, AliasRef, KeyId, KeyRef, KmsArn, Partition, RegionName};
pub use audit::service_event::{ServiceEvent, ServiceEventKind, service_events};
pub use audit::trace::event_id;
pub use encoding::{FORMAT, FormatError};
pub use entry::{Change, CommitResult, Entry};
pub use error::{ErrorCode, KmsError, shortened};
pub use key::grant_operation::valid as valid_grant_operations;
pub use key::tag::{TAGS_PER_KEY_MAX, is_tag_character};
pub use key::{Deletion, Grant, Key, Party, Role};
pub use key_set::{
    KeyState, KeyUsage, MaterialState, ON_DEMAND_ROTATIONS_MAX, Origin, RotationBlocker,
    SYMMETRIC_DEFAULT, Version,
};
pub use key_store::{StoreId, StoreRef};
pub use ops::RequestChange;
pub use ops::create_grant::fits_grant_constraint;
pub use ops::create_key::spec_and_usage;
pub use ops::get_parameters_for_import::{lacks_wrapping_key, wrapping_key_needed};
pub use ops::replicate_key::is_of_unknown_region;
pub use ops::rotate_key_on_demand::ROTATION_TAKES_MS;
pub use plan::Plan;
pub use preview::Answer;
pub use principal_arn::is_grant_principal;
pub use reason::{Reason, ReasonDetail, ReasonKind};
pub use region::{
    Feed, Moment, OlderPart, Position, Region, RegionClock, SeedDigest, SeedStep, Seeded, Standing,
    Use, WATCH_KEY_SET, WriteDelta,
};
pub use replication::about::About;
pub use replication::fact::{Fact, FactError, SharedFact};
pub use replication::feeding::{Acknowledgement, Feeding};
pub use replication::outgoing::Outgoing;
pub use request::{
    Authority, Caller, Chosen, ClientInfo, Consistency, Context, Inquiry, Operation, PlanAnswers,
    PlanEffects, PreflightAnswer, PreflightQuestion, ProxyAnswer, ProxyExchange, ProxyQuestion,
    Request, Response, Wrapping,
};
pub use rules::Rules;
pub use time::Timestamp;
pub use vec_map::{VecMap, VecSet};
