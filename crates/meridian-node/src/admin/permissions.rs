//! Applies the permissions that `proto/` declares for the operations on the cluster itself.

use std::sync::Arc;

use axum::http::Method;
use meridian_api::{AdministrativeCall, Authorizer};
use meridian_kms::{Authority, Timestamp, may_administer};
use meridian_proto::control::{self, Permission};

use crate::admin::iam_state::IamState;

/// What a request does, if it does anything to the cluster.
pub fn find(method: &Method, path: &str) -> Option<AdministrativeCall> {
    let operation = control::find(method.as_str(), path)?;
    let action = match operation.permission {
        Permission::Action(action) => Some(action),
        // Public operations are routed past authorization.
        Permission::Authenticated | Permission::Public => None,
    };
    let name = operation.name;
    Some(AdministrativeCall { name, action })
}

/// The caller's last known policies decide.
pub fn authorizer(iam: Arc<IamState>) -> Authorizer {
    Arc::new(move |caller, action| {
        let identity = iam.identity(caller);
        let authority = Authority::Enforced(identity.as_deref());
        may_administer((authority, caller), action, Timestamp(iam.clock.now_ms()))
    })
}
