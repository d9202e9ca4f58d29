//! The operations of `control.proto`. They are sent to its HTTP routes, which earlier releases serve
//! too. An error means that the cluster refused, did not respond, or is not a Meridian cluster.

use std::time::Duration;

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use http::StatusCode;
use http_body_util::BodyExt as _;
use meridian_kms::RegionName;
use meridian_proto::control::{self, ControlOperation, Permission};
use meridian_proto::v1::{
    AddMemberRequest, GetHealthResponse, ListMembersResponse, MembershipChange, RegionStatus,
    ResetResponse, RoleSession,
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use crate::advice::advice;
use crate::call_failed::PROVE_IT;
use crate::cluster::{CALL_TIMEOUT, Cluster, DEFAULT_REGIONS};

/// A reset may seed a data directory again, and a new member copies its region's data.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(600);

/// A request to an HTTP route of an operation.
pub(crate) struct ControlRequest {
    operation: ControlOperation,
    pub(crate) method: &'static str,
    pub(crate) path: String,
    body: Bytes,
}

impl ControlRequest {
    pub(crate) fn new(operation: ControlOperation, parameters: &[&str]) -> Self {
        let route = operation.http_request(parameters);
        let (method, path) = route.expect("the schema has a route with these parameters");
        Self {
            operation,
            method,
            path,
            body: Bytes::new(),
        }
    }

    fn with_body(mut self, body: &Value) -> Self {
        self.body = body.to_string().into();
        self
    }

    /// The error for a response that is not a success.
    pub(crate) fn error(
        &self,
        cluster: &Cluster,
        status: StatusCode,
        body: &[u8],
    ) -> anyhow::Error {
        let body: Value = serde_json::from_slice(body).unwrap_or_default();
        let why = body["error"].as_str().map(meridian_escape::terminal);
        if !matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
            let url = self.url(cluster);
            return match why {
                Some(why) => anyhow!(why),
                None => anyhow!("{url} returned {status}; the cluster may be an earlier release"),
            };
        }
        let why = why.as_deref().unwrap_or("access denied");
        match self.operation.permission {
            Permission::Action(action) => advice(
                why,
                format!(
                    "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to the access key of a user \
                     with the permission {action}"
                ),
            ),
            Permission::Authenticated | Permission::Public => advice(
                format!("the cluster requires authentication: {why}"),
                PROVE_IT,
            ),
        }
    }

    fn url(&self, cluster: &Cluster) -> String {
        format!("{}{}", cluster.endpoint(), self.path)
    }

    /// Returns the body of the response, which may hold secrets.
    async fn bytes(&self, cluster: &Cluster) -> anyhow::Result<Zeroizing<Vec<u8>>> {
        let timeout = match self.method {
            "GET" => CALL_TIMEOUT,
            _ => CHANGE_TIMEOUT,
        };
        let response = tokio::time::timeout(timeout, async {
            let response = cluster.send(self.method, &self.path, self.body.clone());
            let (head, body) = response.await?.into_parts();
            Ok((head.status, body.collect().await?.to_bytes()))
        });
        let response = response
            .await
            .unwrap_or_else(|_| Err(anyhow!("the request timed out")));
        let (status, body) =
            response.with_context(|| format!("requesting {}", self.url(cluster)))?;
        let is_unhealthy =
            self.operation == control::GET_HEALTH && status == StatusCode::SERVICE_UNAVAILABLE;
        match status.is_success() || is_unhealthy {
            true => Ok(Zeroizing::new(body.into())),
            false => Err(self.error(cluster, status, &body)),
        }
    }

    async fn json<T: DeserializeOwned>(&self, cluster: &Cluster) -> anyhow::Result<T> {
        serde_json::from_slice(&self.bytes(cluster).await?)
            .context("the response is not from a Meridian cluster endpoint")
            .with_context(|| format!("requesting {}", self.url(cluster)))
    }
}

impl Cluster {
    /// The default regions in their order, then the others as the cluster lists them.
    pub async fn status(&self) -> anyhow::Result<Vec<RegionStatus>> {
        let request = ControlRequest::new(control::LIST_REGIONS, &[]);
        let mut regions: Vec<RegionStatus> = request.json(self).await?;
        regions.sort_by_key(|listed| {
            let usual = DEFAULT_REGIONS.iter();
            let place = usual.clone().position(|name| *name == listed.region);
            place.unwrap_or(usual.len())
        });
        Ok(regions)
    }

    /// An unhealthy cluster is not an error. An earlier release may report no `regions`.
    pub async fn health(&self) -> anyhow::Result<GetHealthResponse> {
        let request = ControlRequest::new(control::GET_HEALTH, &[]);
        request.json(self).await
    }

    /// Checks only that the endpoint responds.
    pub async fn check_live(&self) -> anyhow::Result<()> {
        let mut request = ControlRequest::new(control::GET_HEALTH, &[]);
        request.path += "?live";
        request.json::<GetHealthResponse>(self).await.map(drop)
    }

    pub async fn reset(&self) -> anyhow::Result<ResetResponse> {
        ControlRequest::new(control::RESET, &[]).json(self).await
    }

    /// The contents of a snapshot file.
    pub async fn save_snapshot(&self) -> anyhow::Result<Zeroizing<Vec<u8>>> {
        let request = ControlRequest::new(control::SAVE_SNAPSHOT, &[]);
        request.bytes(self).await
    }

    /// Credentials of the role with this name or ARN.
    pub async fn create_role_session(&self, role: &str) -> anyhow::Result<RoleSession> {
        let request = ControlRequest::new(control::CREATE_ROLE_SESSION, &[]);
        request.with_body(&json!({"role": role})).json(self).await
    }

    /// The nodes of one region, or of all.
    pub async fn list_members(
        &self,
        region: Option<&RegionName>,
    ) -> anyhow::Result<ListMembersResponse> {
        let region = region.map(RegionName::as_str);
        let request = ControlRequest::new(control::LIST_MEMBERS, region.as_slice());
        request.json(self).await
    }

    pub async fn add_member(
        &self,
        region: &RegionName,
        id: u64,
        peer_address: &str,
    ) -> anyhow::Result<MembershipChange> {
        let member = AddMemberRequest {
            region: region.to_string(),
            id,
            peer_address: peer_address.to_owned(),
        };
        let request = ControlRequest::new(control::ADD_MEMBER, &[]);
        request.with_body(&json!(member)).json(self).await
    }

    pub async fn update_member(
        &self,
        region: &RegionName,
        id: u64,
        peer_address: &str,
    ) -> anyhow::Result<MembershipChange> {
        let request =
            ControlRequest::new(control::UPDATE_MEMBER, &[region.as_str(), &id.to_string()]);
        let body = json!({"peer_address": peer_address});
        request.with_body(&body).json(self).await
    }

    pub async fn remove_member(
        &self,
        region: &RegionName,
        id: u64,
    ) -> anyhow::Result<MembershipChange> {
        let request =
            ControlRequest::new(control::REMOVE_MEMBER, &[region.as_str(), &id.to_string()]);
        request.json(self).await
    }
}
