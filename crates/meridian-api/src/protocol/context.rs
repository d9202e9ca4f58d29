//! `ApiContext`: the steps of a KMS request that AWS JSON and gRPC share.

use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::ready;
use meridian_kms::{Caller, RegionName, Request, Response};

use crate::auth::authenticator::Authenticator;
use crate::backend::kms::Kms;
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
    ///
    /// This is no `async fn`, whose future would hold two copies of the caller and the request.
    pub(super) fn execute<'a>(
        &self,
        (region, kms): (&RegionName, &'a dyn Kms),
        mut caller: Caller,
        request: Request,
        observation: &'a mut Observation<'_>,
    ) -> impl Future<Output = Result<Response, CallError>> {
        let operation = request.operation();
        let redacted = (self.without_secrets)(&request);
        let public = redacted.as_ref().unwrap_or(&request);
        observation.mark_lookup(&mut caller);
        observation.set_request(kms, &caller, public);
        let stores = || {
            kms.state()
                .map_or_else(Vec::new, |it| it.key_stores_used(&caller, public))
        };
        let response = match self.validator.check(region, caller.account, public, stores) {
            Ok(()) => kms.call(caller, request, observation.slot.clone()),
            Err(error) => {
                let error = error.into();
                kms.rejected(&caller, public, &error, &observation.slot);
                ready(Err(error)).boxed()
            }
        };
        async move {
            let response = response.await?;
            if response.operation() != operation {
                return Err(CallError::Internal(format!(
                    "{} got the response of another operation.",
                    operation.name()
                )));
            }
            observation.set_response(&response);
            Ok(response)
        }
    }
}
