//! gRPC: the services KeyManagement and KeySets of the schema, and reflection and health.

mod caller;
pub(crate) mod dispatch;
mod key_management;
mod key_sets;
mod signature;
pub(crate) mod standard_services;
