//! `ControlService`: what the operations in this folder need.

use std::sync::Arc;

use meridian_api::OtherServices;

use crate::admin::cluster_control::LifecycleSlot;
use crate::admin::iam_state::IamState;
use crate::health::checks::HealthChecks;
use crate::peers::directory::Directory;
use crate::requests::log::RequestLog;

pub struct ControlService {
    pub directory: Arc<Directory>,
    pub checks: HealthChecks,
    pub iam: Arc<IamState>,
    pub lifecycle: LifecycleSlot,
    pub others: Option<OtherServices>,
    /// Of this process.
    pub request_log: Arc<RequestLog>,
    /// Whether authorization is enforced.
    pub is_enforced: bool,
}
