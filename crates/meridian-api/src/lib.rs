//! Serves AWS JSON 1.1, gRPC and AWS's query protocol. All three call the [`Kms`] trait.
//!
//! An [`ApiConfig`] builds a [`Port`] for all regions of a [`Cluster`], or for one, and [`serve()`]
//! runs it. Every request to KMS, IAM or STS passes through `protocol/kms_api.rs`, which has it
//! authenticated, decoded, validated and executed, and writes its audit record before the response
//! is sent. Requests about the cluster itself, such as faults, go to an [`Administration`].
//!
//! Each folder uses only those before it: `error`, `request`, `backend`, `auth`, `limits`, `audit`,
//! `observe`, `protocol`, `routing`, `server`.
//!
//! There are no rules about keys here, no Raft and no disk.
//!
//! | Topic | Start with |
//! |---|---|
//! | a gRPC stream | `protocol/grpc/` |
//! | an unauthenticated connection | `server/` |
//! | an IAM or STS request | `protocol/aws_query.rs`, then `iam.rs` in `meridian-serving` |
//! | an audit record | `audit/cloud_trail.rs` |

mod audit;
mod auth;
mod backend;
mod error;
mod limits;
mod observe;
mod protocol;
mod request;
mod routing;
mod server;

pub use audit::auditor::Auditor;
pub use audit::{cloud_trail, event_bridge};
pub use auth::authentication::Authentication;
pub use auth::revocation::STREAM_CHECK_INTERVAL;
pub use backend::cluster::Cluster;
pub use backend::health::RegionHealth;
pub use backend::kms::{KeySetStates, Kms};
pub use backend::last_known_iam::LastKnownIam;
pub use backend::machine_clock::machine_now_ms;
pub use backend::outcome_slot::OutcomeSlot;
pub use backend::regions::Scope;
pub use error::admin_error::AdminError;
pub use error::call_error::{CallError, http_status};
pub use error::message_size::grpc_message;
pub use limits::throttle::Throttle;
pub use observe::observer::{Observer, RefusedCall};
pub use observe::request_record::RequestRecord;
pub use protocol::grpc::framing::read_message as read_grpc_message;
pub use protocol::grpc::retries::GRPC_INVOCATION_PREFIX;
pub use routing::administration::{Administration, AdministrativeCall, Authorizer};
pub use routing::allowed_origins::AllowedOrigin;
pub use routing::config::{ApiConfig, ApiOptions};
pub use routing::cors::is_domain_name;
pub use routing::other_services::OtherServices;
pub use routing::port::{CONSOLE_PATH, Port};
pub use server::connection::{Connection, Connections, accept_clients};
pub use server::connection_limiter::ConnectionLimiter;
pub use server::serve::serve;
pub use server::socket::{Duplex, Socket};

// Earlier names.
pub use self::{
    ApiConfig as Front, ApiOptions as FrontOptions, Authorizer as Judge, CONSOLE_PATH as HOME,
    Connection as Arrival, ConnectionLimiter as Crowd, Connections as Arrivals,
    accept_clients as clients, is_domain_name as is_name_of_any_site,
};
