//! Lets Meridian take the place of LocalStack, moto or local-kms.
//!
//! Everything here translates their routes, tags, files and settings into Meridian's own. The rules
//! about keys know nothing of it. `docs/guide/migrating.md` is the manual.

pub mod local_kms;
pub mod localstack;
pub mod reset;
mod settings;
mod variables;

use std::sync::Arc;

use axum::Router;
use futures::future::BoxFuture;
use meridian_api::{AdminError, OtherServices};
use meridian_proto::v1::Fault;

pub use settings::{Emulator, LOCAL_KMS_ACCOUNT, MOTO_ACCOUNT, Settings};

/// The cluster behind the routes of this crate.
pub trait Backend: Send + Sync {
    /// The regions that run now.
    fn regions(&self) -> Vec<String>;

    /// Whether this region runs, or would start on first use.
    fn can_have_region(&self, name: &str) -> bool;

    /// Whether any request for KMS has been answered.
    fn has_served_requests(&self) -> bool;

    /// Whether every region has a leader and its seeded keys.
    fn is_healthy(&self) -> BoxFuture<'_, bool>;

    /// The active faults.
    fn faults(&self) -> Vec<Fault>;

    fn add_fault(&self, fault: Fault) -> BoxFuture<'_, Result<(), AdminError>>;

    fn remove_fault<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Result<(), AdminError>>;

    /// Returns the cluster to its seed.
    fn reset(&self) -> BoxFuture<'_, Result<(), AdminError>>;
}

/// What the routes of all ports of a process share.
#[derive(Clone)]
pub struct Routes {
    pub backend: Arc<dyn Backend>,
    /// The emulator that serves the other AWS services.
    pub others: Option<OtherServices>,
    pub init_scripts: Arc<localstack::InitScripts>,
    pub chaos_rules: Arc<localstack::ChaosRules>,
}

impl Routes {
    /// Health and progress, which anybody may read. With another emulator, that one reports health.
    pub fn for_monitoring(&self) -> Router {
        match self.others {
            Some(_) => localstack::status::shared_router(self.clone()).with_state(self.clone()),
            None => localstack::status::router()
                .route("/moto-api/", axum::routing::get("Meridian\n"))
                .with_state(self.clone()),
        }
    }

    /// Faults and resets, which need a right where authorization is enforced.
    pub fn for_administration(&self) -> Router {
        let routes = localstack::chaos::router().merge(reset::router());
        routes.with_state(self.clone())
    }
}
