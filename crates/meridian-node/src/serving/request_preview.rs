//! Lets the harness ask what an arriving request would get from another state of its region.
//! Asking has no effect: it notes no key use, and passes no quota, fault, log or history.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use meridian_chaos::{AuthenticationError, Staleness};
use meridian_kms::iam::QueryRequest;
use meridian_kms::{AliasRef, Answer, Caller, KeyRef, Region, Request};
use meridian_proto::MemberValue;
use meridian_serving::{RequestView, Views as _};

use crate::serving::client_call::{ClientCall, UnwrappedMaterial};
use crate::serving::iam;
use crate::serving::kms::NodeKms;

pub enum AnyRequest {
    Kms(Box<Request>),
    /// A request to STS or IAM.
    Query(QueryRequest),
}

pub struct RequestPreview {
    pub(crate) kms: NodeKms,
    pub(crate) caller: Caller,
    pub(crate) request: AnyRequest,
    pub(crate) unwrapped: UnwrappedMaterial,
}

impl RequestPreview {
    /// The true state of the called region.
    pub fn newest(&self) -> Arc<Region> {
        self.kms.node().view.newest()
    }

    /// The true state of another region that the request checks too.
    pub fn peer_state(&self) -> Option<Arc<Region>> {
        let AnyRequest::Kms(request) = &self.request else {
            return None;
        };
        ClientCall::new(
            &self.kms.services,
            &self.caller,
            request,
            Staleness::default(),
        )
        .peer_state()
    }

    /// Whether the true state decides the request once an older one has accepted it.
    pub fn is_write(&self) -> bool {
        match &self.request {
            AnyRequest::Kms(request) => request.operation().is_write(),
            AnyRequest::Query(request) => !request.is_for_sts(),
        }
    }

    /// The keys and aliases that can decide the answer. `None` if any can.
    pub fn reads(&self, state: &Region) -> Option<(Vec<KeyRef>, Vec<AliasRef>)> {
        match &self.request {
            AnyRequest::Kms(request) => Some((
                state.keys_read_by(&self.caller, request)?,
                state.aliases_read_by(&self.caller, request),
            )),
            AnyRequest::Query(_) => Some(Default::default()),
        }
    }

    /// Hashes all that a KMS read's answer depends on, besides the state and the payload. Returns
    /// false for other requests.
    pub fn hash_read(&self, hasher: &mut impl Hasher) -> bool {
        match &self.request {
            AnyRequest::Kms(request) if !self.is_write() => {
                let header = request.ciphertext().and_then(meridian_crypto::parse);
                header.map(|it| it.material_id).hash(hasher);
                if let Some(MemberValue::Texts(tokens)) = request.member("GrantTokens") {
                    tokens.hash(hasher);
                }
                request.to_logged_json().hash(hasher);
                (&self.caller.principal, &self.caller.issued).hash(hasher);
                true
            }
            _ => false,
        }
    }

    /// The answer from `state`, which may be the peer's. `newest` is the called region's true state.
    pub fn answer(&self, state: &Arc<Region>, newest: &Arc<Region>) -> Answer {
        let (services, caller) = (&self.kms.services, &self.caller);
        match &self.request {
            AnyRequest::Kms(_) if !state.knows_access_key(caller) => {
                Answer::Error(AuthenticationError::UNRECOGNIZED_CLIENT.kms_code.to_owned())
            }
            AnyRequest::Kms(request) => {
                let call = ClientCall::new(services, caller, request, Staleness::default());
                Answer::of(call.preview(
                    &RequestView::older(state.clone(), newest.clone()),
                    &self.unwrapped,
                ))
            }
            AnyRequest::Query(request) => match iam::plan_stale(services, caller, request, state) {
                Ok(_) => Answer::Accepted,
                Err(error) => Answer::Error(error.code.to_string()),
            },
        }
    }
}
