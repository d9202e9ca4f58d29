//! `Validator`: rejects a decoded request that breaks AWS's constraints or quotas.

use std::sync::Arc;

use meridian_kms::{AccountId, KmsError, RegionName, Request, StoreRef};
use meridian_proto::validation_message;

use crate::limits::throttle::Throttle;

pub(crate) struct Validator {
    pub(crate) throttle: Option<Arc<Throttle>>,
}

impl Validator {
    /// # Errors
    /// ValidationException, which names every violation, or ThrottlingException.
    pub(crate) fn check(
        &self,
        region: &RegionName,
        account: AccountId,
        request: &Request,
        stores: impl FnOnce() -> Vec<StoreRef>,
    ) -> Result<(), KmsError> {
        reject_violations(&request.violations())?;
        if let Request::CreateKey(_) | Request::PutKeyPolicy(_) | Request::ReplicateKey(_) = request
            && let Some(policy) = request.text_member("Policy")
        {
            for warning in meridian_iam::unknown_service_warnings(policy) {
                tracing::warn!("{warning}");
            }
        }
        match &self.throttle {
            Some(throttle) => throttle.admit(region, account, request, &stores()),
            None => Ok(()),
        }
    }
}

/// # Errors
/// ValidationException, unless the list is empty.
pub(crate) fn reject_violations(violations: &[String]) -> Result<(), KmsError> {
    match validation_message(violations) {
        None => Ok(()),
        Some(message) => Err(KmsError::validation(message)),
    }
}
