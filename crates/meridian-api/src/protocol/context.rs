//! `ApiContext`: the steps of a KMS request that AWS JSON and gRPC share.

use std::sync::Arc;

use meridian_kms::{KmsError, Request, Response};

use crate::auth::authenticator::{Authenticated, Authenticator};
use crate::error::call_error::CallError;
use crate::limits::validator::Validator;
use crate::observe::observation::Observation;

pub(crate) struct ApiContext {
    pub(crate) authenticator: Arc<Authenticator>,
    pub(crate) validator: Validator,
    /// A copy of a request without the secrets that other emulators accept in its tags.
    pub(crate) without_secrets: fn(&Request) -> Option<Request>,
}

impl ApiContext {
    /// Validates a decoded request and has its region execute it.
    pub(super) async fn execute(
        &self,
        call: Authenticated,
        request: Request,
        observation: &mut Observation<'_>,
    ) -> Result<Response, CallError> {
        self.validate(&call, &request, observation)?;
        let operation = request.operation();
        let response = call.kms.call(call.caller, request).await?;
        if response.operation() != operation {
            return Err(CallError::Internal(format!(
                "{} got the response of another operation.",
                operation.name()
            )));
        }
        observation.set_response(&response);
        Ok(response)
    }

    fn validate(
        &self,
        call: &Authenticated,
        request: &Request,
        observation: &mut Observation<'_>,
    ) -> Result<(), KmsError> {
        let redacted = (self.without_secrets)(request);
        let request = redacted.as_ref().unwrap_or(request);
        observation.set_request(&*call.kms, &call.caller, request);
        self.validator
            .check(&call.region, call.caller.account, request)
    }
}
