//! gRPC: the services KeyManagement and KeySets of the schema, and reflection and health.

mod caller;
pub(crate) mod dispatch;
mod failure;
pub(crate) mod framing;
pub(crate) mod health;
mod health_list;
mod key_management;
mod key_sets;
mod reflection;
pub(crate) mod retries;
mod signature;
pub(crate) mod standard_services;
