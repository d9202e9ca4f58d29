//! The one schema of Meridian, and its two encodings.
//!
//! The files in `proto/` are the only description of the messages. From them
//! come the Rust types in [`v1`] and [`node`] with their protobuf encoding, the
//! gRPC stubs (feature `grpc`), and [`AwsJson`]: AWS's JSON and AWS's limits
//! for the same types. A request that came as JSON and one that came as
//! protobuf are the same value, checked by the same [`AwsJson::violations`].
//!
//! Nothing here knows what an operation does.

mod aws_json;
pub mod control;
#[cfg(feature = "grpc")]
mod encoded;
mod fault_kind;
mod health;
#[cfg(feature = "proto-json")]
pub mod proto_json;
mod redacted;

pub use aws_json::{
    AwsJson, Json, MemberValue, Members, Path, SerializationError, in_words, iso_8601,
    validation_message,
};
#[cfg(feature = "grpc")]
pub use encoded::Encoded;
pub use fault_kind::FaultKind;

/// The messages of `meridian.v1`, and with the feature `grpc` its clients and
/// servers.
#[allow(unused_variables, clippy::all, reason = "generated")]
pub mod v1 {
    include!(concat!(env!("OUT_DIR"), "/meridian.v1.rs"));
    include!(concat!(env!("OUT_DIR"), "/impls.rs"));
}

/// What the nodes of a cluster say to each other.
pub mod node {
    /// The messages of `meridian.node.v1`, and with the feature `grpc` their client and server.
    #[allow(clippy::all, reason = "generated")]
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/meridian.node.v1.rs"));
        include!(concat!(env!("OUT_DIR"), "/node_impls.rs"));
    }
}

/// The compiled schema with its imports, as clients see it, for gRPC reflection and for tests
/// that compare it with other models.
pub const FILE_DESCRIPTOR_SET: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors.bin"));

macro_rules! sources {
    ($($name:literal),*) => {
        [$(($name, include_str!(concat!("../../../proto/meridian/v1/", $name)))),*]
    };
}

/// The name and the text of each file of `meridian.v1`.
pub const SOURCES: [(&str, &str); 6] = sources!(
    "audit.proto",
    "chaos.proto",
    "control.proto",
    "kms.proto",
    "options.proto",
    "values.proto"
);
