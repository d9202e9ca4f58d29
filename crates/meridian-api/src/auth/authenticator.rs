//! `Authenticator`: finds the caller and the region of a request, for all protocols.

use std::sync::Arc;

use http::HeaderMap;
use http::header::AUTHORIZATION;
use http::request::Parts;
use meridian_iam::PrincipalKind;
use meridian_kms::{AccountId, Caller, RegionName, identity};

use crate::auth::authentication::{Authentication, Holder, issued, token};
use crate::auth::sigv4::{self, Credential};
use crate::backend::kms::Kms;
use crate::backend::last_known_iam::LastKnownIam;
use crate::backend::regions::Regions;
use crate::error::protocol_error::ProtocolError;
use crate::request::client::client_info;

/// The AWS SDKs send the same value with a request and with each of its retries.
const INVOCATION_ID: &str = "amz-sdk-invocation-id";

/// AWS's text for a signature that names a region that the endpoint does not serve.
pub(crate) const UNKNOWN_REGION: &str = "Credential should be scoped to a valid region.";

pub(crate) struct Authenticator {
    pub(crate) regions: Regions,
    pub(crate) authentication: Authentication,
    pub(crate) iam: Option<Arc<dyn LastKnownIam>>,
    /// The account of a caller whose credentials name none.
    pub(crate) default_account: AccountId,
    pub(crate) accepts_unsigned: bool,
    /// Only a recorded history needs invocation IDs.
    pub(crate) reads_invocation_id: bool,
}

/// The region and the caller of a KMS request.
pub(crate) struct Authenticated {
    pub(crate) region: RegionName,
    pub(crate) kms: Arc<dyn Kms>,
    pub(crate) caller: Caller,
}

/// What a request is for, which decides the IAM state that its access key is checked against.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// KMS, IAM or STS: the state of the request's region, or the last known one while it is down.
    Service,
    /// An operation on the cluster that needs a permission: the last known state, so that no fault
    /// locks out its author.
    Administration,
    /// One that needs none. It also works at a node that has no state yet.
    Status,
}

impl Authenticator {
    /// Authenticates a request to KMS.
    ///
    /// # Errors
    /// The signature is missing or wrong.
    pub(crate) async fn authenticate(
        &self,
        head: &Parts,
        body: &[u8],
        request_id: &str,
    ) -> Result<Authenticated, ProtocolError> {
        let (region, kms, mut caller);
        if self.is_accepted_unsigned(head) {
            (region, kms) = self.regions.first().ok_or_else(unknown_region)?;
            caller = sigv4::root(self.default_account, &region, request_id);
        } else {
            let credential = Credential::parse(head.headers.get(AUTHORIZATION))?;
            let holder = self
                .holder(Purpose::Service, &credential, (head, body))
                .await?;
            (region, kms) = self.regions.get(credential.region).ok_or_else(|| {
                let region = credential.region;
                tracing::warn!(
                    region,
                    "request for a region that this endpoint does not serve"
                );
                unknown_region()
            })?;
            credential.check_service()?;
            caller = holder.caller(
                &credential,
                &region,
                (head, body),
                request_id,
                self.iam.as_deref(),
            )?;
            caller.invocation = self.invocation_id(&head.headers);
        }
        caller.client = client_info(&head.headers, &head.extensions);
        Ok(Authenticated {
            region,
            kms,
            caller,
        })
    }

    /// Whether a request has no signature and needs none. A signature in the URL counts, because it
    /// names a region.
    pub(crate) fn is_accepted_unsigned(&self, head: &Parts) -> bool {
        self.accepts_unsigned
            && self.is_open()
            && !head.headers.contains_key(AUTHORIZATION)
            && head.uri.query().is_none_or(|it| !it.contains("X-Amz-"))
    }

    /// Authenticates a request that may be signed for any region and service. Returns the caller,
    /// that region, and the caller's IAM user ID.
    ///
    /// # Errors
    /// The signature is missing or wrong.
    pub(crate) async fn identify(
        &self,
        purpose: Purpose,
        (head, body): (&Parts, &[u8]),
        request_id: &str,
    ) -> Result<(Caller, RegionName, String), ProtocolError> {
        let credential = Credential::parse(head.headers.get(AUTHORIZATION))?;
        let holder = self.holder(purpose, &credential, (head, body)).await?;
        let region: RegionName = credential.region.parse().map_err(|_| unknown_region())?;
        let mut caller = holder.caller(
            &credential,
            &region,
            (head, body),
            request_id,
            self.iam.as_deref(),
        )?;
        caller.invocation = self.invocation_id(&head.headers);
        caller.client = client_info(&head.headers, &head.extensions);
        caller.client.signed_region = Some(region.clone());
        let user_id = match self.authentication.role_arn(credential.access_key_id) {
            None => caller.user_id(None).into_owned(),
            // The ID of a seed's role follows from its ARN, whose path a session's ARN lacks.
            Some(role_arn) => {
                let role = Caller {
                    principal: role_arn.to_owned(),
                    ..caller.clone()
                };
                let session = caller.principal.rsplit('/').next().unwrap_or_default();
                format!("{}:{session}", role.user_id(None))
            }
        };
        Ok((caller, region, user_id))
    }

    /// The ID that a request shares with its retries.
    pub(crate) fn invocation_id(&self, headers: &HeaderMap) -> Option<String> {
        let id = self
            .reads_invocation_id
            .then(|| headers.get(INVOCATION_ID))??;
        id.to_str().ok().map(str::to_owned)
    }

    /// Whether authorization is not enforced, so that callers are who they claim to be.
    pub(crate) fn is_open(&self) -> bool {
        matches!(self.authentication, Authentication::Open)
    }

    /// Whether the signature must be verified. On an open cluster that is still so for access keys
    /// from its own IAM and STS, because policies limit their holders.
    pub(crate) fn must_verify(&self, headers: &HeaderMap) -> bool {
        let credential = || Credential::parse(headers.get(AUTHORIZATION)).ok();
        !self.is_open() || credential().is_some_and(|it| identity::may_be_issued(it.access_key_id))
    }

    async fn holder(
        &self,
        purpose: Purpose,
        credential: &Credential<'_>,
        (head, body): (&Parts, &[u8]),
    ) -> Result<Holder<'_>, ProtocolError> {
        let id = credential.access_key_id;
        let cluster = &*self.regions.cluster;
        if let Some(invocation) = self.invocation_id(&head.headers) {
            cluster.request_arrived(&invocation);
        }
        let holder = self
            .authentication
            .holder(credential, self.default_account, cluster);
        let is_revocable = matches!(&holder, Ok(Holder::Known { key, .. })
            if key.identity().principal.kind != PrincipalKind::Root);
        let may_be_issued = identity::may_be_issued(id);
        let Some(iam) = self.iam.as_ref().filter(|_| is_revocable || may_be_issued) else {
            return holder;
        };
        let mut is_known = true;
        if let Some(caught_up) = iam.catching_up() {
            if purpose != Purpose::Status {
                caught_up.await;
            }
            is_known = iam.is_known();
        }
        let needs_state = !is_known && purpose != Purpose::Status;
        if may_be_issued {
            let in_region = || self.regions.issued_key(credential.region, id, token(head));
            let (key, is_current) = match (purpose == Purpose::Service).then(in_region) {
                Some(Some(key)) => (Some(key), true),
                Some(None) => (iam.holder(id, token(head)), false),
                None => (iam.holder(id, token(head)), is_known),
            };
            let if_unknown = match is_current {
                true => ProtocolError::UnrecognizedClient,
                false => ProtocolError::IamUnavailable,
            };
            let time = self.authentication.client_time(cluster);
            if let Some(key) = key
                && let Some(caller) = issued(key, credential, (head, body), time, if_unknown)?
            {
                return match needs_state {
                    true => Err(ProtocolError::IamUnavailable),
                    false => Ok(Holder::Issued(caller)),
                };
            }
        }
        match is_revocable && needs_state {
            true => Err(ProtocolError::IamUnavailable),
            false => holder,
        }
    }
}

fn unknown_region() -> ProtocolError {
    ProtocolError::InvalidSignature(UNKNOWN_REGION.into())
}
