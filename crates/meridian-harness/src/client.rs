//! A connection to a running cluster: its front door, its regions, its chaos.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow};
use bytes::Bytes;
use http::uri::PathAndQuery;
use http::{HeaderMap, Method, StatusCode};
use http_body_util::{BodyExt, Full};
use meridian_judge::call::BYSTANDER;
use meridian_kms::Response;
use meridian_node::{ChaosService, RunningCluster};
use meridian_proto::Encoded;
use meridian_proto::v1::chaos_server::Chaos;
use meridian_proto::v1::key_sets_client::KeySetsClient;
use meridian_proto::v1::*;
use prost::Message;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tonic::client::Grpc;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::transport::{Channel, Endpoint};
use tonic::{Extensions, Request, Status, Streaming};
use tower::{Service, ServiceExt};
use zeroize::Zeroizing;

use crate::call_failed::{CallFailed, PROVE_IT};
use crate::error::advice;
use crate::signing::Credentials;

/// Where a client looks for a cluster by default: the address of `meridian up`.
pub const DEFAULT_ENDPOINT: &str = "http://127.0.0.1:4599";

/// The regions of a cluster by default.
pub const DEFAULT_REGIONS: [&str; 3] = ["us-east-1", "eu-west-1", "ap-southeast-2"];

/// How long to wait for a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long to wait for the answer to one call.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// The same for a reset, which may have to seed a data directory again.
const POST_TIMEOUT: Duration = Duration::from_secs(600);
/// The same for a verdict, which has every ciphertext tried in every region.
const VERDICT_TIMEOUT: Duration = Duration::from_secs(3600);

/// The region that a request is signed for which is about the cluster itself: any will do.
const ANY_REGION: &str = DEFAULT_REGIONS[0];

/// A cluster, reached through its front door.
#[derive(Clone)]
pub struct Cluster {
    endpoint: String,
    channel: Channel,
    account: Option<MetadataValue<Ascii>>,
    credentials: Option<Arc<Credentials>>,
    /// Its calls are not those of an application under test, and a history says so.
    is_bystander: bool,
    /// Faults and time of a cluster in the same process, which needs no right.
    own_chaos: Option<ChaosService>,
    /// The value of `x-meridian-client`. Only the command line has one.
    client_name: Option<&'static str>,
    retry_timeout: Duration,
}

/// One region of a cluster, reached through the cluster's front door.
#[derive(Clone)]
pub struct Region {
    name: String,
    metadata: MetadataValue<Ascii>,
    cluster: Cluster,
    invocation_id: Option<MetadataValue<Ascii>>,
}

/// A region in `GET /regions`, as far as a client needs it.
#[derive(Deserialize, Serialize)]
pub struct RegionStatus {
    pub region: String,
    /// Node ID of the leader, if there is one.
    pub leader: Option<u64>,
    /// How far the region's time was moved forward.
    pub clock_offset_ms: u64,
    /// The nodes that vote.
    pub nodes: Vec<NodeStatus>,
    /// Nodes that are being added, or that run without being members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub non_members: Vec<NodeStatus>,
}

/// A node in `GET /regions`.
#[derive(Deserialize, Serialize)]
pub struct NodeStatus {
    pub id: u64,
    pub reachable: bool,
    /// The release that it runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Why it refuses clients, and the remedy.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// `GET /health`, as far as a client needs it.
#[derive(Deserialize)]
pub struct Health {
    /// `ok`, or what is missing.
    pub status: String,
    /// The cause.
    pub message: Option<String>,
    pub regions_without_leader: Vec<String>,
    #[serde(default)]
    pub regions_without_seed: Vec<String>,
    /// Empty from a cluster of an earlier release.
    #[serde(default)]
    pub regions: Vec<RegionHealth>,
}

/// Whether a read and a write would succeed in a region.
#[derive(Deserialize, Serialize)]
pub struct RegionHealth {
    #[serde(skip_serializing)]
    pub region: String,
    pub status: String,
    pub reads: bool,
    pub writes: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

impl Cluster {
    /// Connects to the front door.
    ///
    /// # Errors
    /// If the URL or the account makes no sense, or nothing answers.
    pub async fn connect_to(endpoint: &str, account: Option<&str>) -> anyhow::Result<Self> {
        let account = account
            .map(MetadataValue::try_from)
            .transpose()
            .context("an account ID must have 12 digits")?;
        let address = Endpoint::from_shared(endpoint.to_owned())
            .ok()
            .filter(|address| address.uri().scheme_str() == Some("http"))
            .with_context(|| format!("{endpoint:?} is not a URL such as {DEFAULT_ENDPOINT}"))?
            .connect_timeout(CONNECT_TIMEOUT);
        let channel = address.connect().await.map_err(|_| {
            advice(
                format!("cannot connect to a cluster at {endpoint}"),
                "start one with `meridian up`, or set its address with --endpoint or MERIDIAN_ENDPOINT",
            )
        })?;
        Ok(Self {
            endpoint: endpoint.to_owned(),
            channel,
            account,
            credentials: Credentials::from_environment().map(Arc::new),
            is_bystander: false,
            own_chaos: None,
            client_name: None,
            retry_timeout: Duration::ZERO,
        })
    }

    /// Marks the requests as Meridian's own: those of the command line, or of a test fixture that
    /// runs it with `MERIDIAN_CLIENT=fixture`.
    pub fn for_command_line(mut self) -> Self {
        let is_fixture = std::env::var_os("MERIDIAN_CLIENT").is_some_and(|it| it == "fixture");
        self.client_name = Some(if is_fixture { "fixture" } else { "cli" });
        self
    }

    /// Sets [`Region::retry_timeout`] for all regions.
    pub fn with_retry_timeout(mut self, timeout: Duration) -> Self {
        self.retry_timeout = timeout;
        self
    }

    /// The same for somebody who calls while an application is under test in a cluster of ours.
    pub fn into_bystander(self, own: &RunningCluster) -> Self {
        Self {
            is_bystander: true,
            own_chaos: Some(own.chaos()),
            ..self
        }
    }

    /// The same through the port of one node. It connects with the first call.
    pub fn through(&self, node: std::net::SocketAddr) -> anyhow::Result<Self> {
        let endpoint = format!("http://{node}");
        let address = Endpoint::from_shared(endpoint.clone())?;
        Ok(Self {
            endpoint,
            channel: address.connect_timeout(CONNECT_TIMEOUT).connect_lazy(),
            ..self.clone()
        })
    }

    /// The URL that this cluster was reached at.
    pub fn endpoint(&self) -> &str {
        &self.endpoint
    }

    /// The regions of the cluster, in the order of [`status`](Self::status).
    ///
    /// # Errors
    /// If the answer does not come or is not that of a front door.
    pub async fn regions(&self) -> anyhow::Result<Vec<Region>> {
        let listed = self.status().await?;
        listed.iter().map(|it| self.region(&it.region)).collect()
    }

    /// How each region is: the usual ones in their usual order, then the others
    /// as the cluster lists them.
    ///
    /// # Errors
    /// If the answer does not come or is not that of a front door.
    pub async fn status(&self) -> anyhow::Result<Vec<RegionStatus>> {
        let mut regions: Vec<RegionStatus> = self.page("/regions").await?;
        regions.sort_by_key(|listed| {
            let usual = DEFAULT_REGIONS.iter();
            let place = usual.clone().position(|name| *name == listed.region);
            place.unwrap_or(usual.len())
        });
        Ok(regions)
    }

    /// What is missing until the cluster is ready.
    ///
    /// # Errors
    /// If the answer does not come or is not that of a front door.
    pub async fn health(&self) -> anyhow::Result<Health> {
        self.page("/health").await
    }

    /// Checks only that the endpoint responds.
    ///
    /// # Errors
    /// It does not, or is not a Meridian cluster.
    pub async fn check_live(&self) -> anyhow::Result<()> {
        self.page::<Health>("/health?live").await.map(drop)
    }

    async fn page<T: DeserializeOwned>(&self, path: &str) -> anyhow::Result<T> {
        let body = tokio::time::timeout(CALL_TIMEOUT, self.get(path)).await;
        let body = body.unwrap_or_else(|_| Err(anyhow!("the request timed out")));
        let page = body.and_then(|body| {
            serde_json::from_slice(&body)
                .context("the response is not from a Meridian cluster endpoint")
        });
        page.with_context(|| format!("requesting {}{path}", self.endpoint))
    }

    /// Sends a `POST` without a body. Returns the body of the response, which may hold secrets.
    ///
    /// # Errors
    /// The cluster refuses, or does not answer.
    pub async fn post(&self, path: &str) -> anyhow::Result<Zeroizing<Vec<u8>>> {
        self.request(Method::POST, path, Vec::new()).await
    }

    /// The same with any method and body.
    ///
    /// # Errors
    /// The cluster refuses, or does not answer.
    pub async fn request(
        &self,
        method: Method,
        path: &str,
        body: Vec<u8>,
    ) -> anyhow::Result<Zeroizing<Vec<u8>>> {
        let url = format!("{}{path}", self.endpoint);
        let response = tokio::time::timeout(POST_TIMEOUT, self.send(method, path, body)).await;
        let response = response.unwrap_or_else(|_| Err(anyhow!("the request timed out")));
        let (status, body) = response.with_context(|| format!("calling {url}"))?;
        let body = Zeroizing::new(Vec::from(body));
        if status.is_success() {
            return Ok(body);
        }
        let refusal: serde_json::Value = serde_json::from_slice(&body).unwrap_or_default();
        Err(match (refusal["error"].as_str(), status) {
            (Some(why), StatusCode::FORBIDDEN) => advice(
                why,
                "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to the access key of a user with this permission",
            ),
            (Some(why), _) => anyhow!("{why}"),
            (None, _) => anyhow!("{url} returned {status}; the cluster may be an earlier release"),
        })
    }

    /// Goes over the connection that gRPC uses: the front door speaks both.
    async fn send(
        &self,
        method: Method,
        path: &str,
        body: Vec<u8>,
    ) -> anyhow::Result<(StatusCode, Bytes)> {
        let body = Bytes::from(body);
        let request = http::Request::builder().method(&method).uri(path);
        let mut request = request.body(tonic::body::Body::new(Full::new(body.clone())))?;
        self.sign(request.headers_mut(), (method, path, &body), ANY_REGION);
        let mut channel = self.channel.clone();
        let (head, body) = channel.ready().await?.call(request).await?.into_parts();
        Ok((head.status, body.collect().await?.to_bytes()))
    }

    async fn get(&self, path: &str) -> anyhow::Result<Bytes> {
        let (status, body) = self.send(Method::GET, path, Vec::new()).await?;
        // A cluster that is not healthy answers with this one, and says why.
        let answered = status.is_success() || status == StatusCode::SERVICE_UNAVAILABLE;
        if status == StatusCode::FORBIDDEN {
            return Err(advice("the cluster requires authentication", PROVE_IT));
        }
        anyhow::ensure!(answered, "status {status}");
        Ok(body)
    }

    /// The region of this name, whether or not the cluster has it.
    ///
    /// # Errors
    /// If the name cannot be one.
    pub fn region(&self, name: &str) -> anyhow::Result<Region> {
        let metadata = MetadataValue::try_from(name)
            .with_context(|| format!("{name:?} is not a region name such as eu-west-1"))?;
        let mut cluster = self.clone();
        if self.client_name.is_some() {
            // A connection reset in one region must not fail the requests to the others.
            let address = Endpoint::from_shared(self.endpoint.clone())?;
            cluster.channel = address.connect_timeout(CONNECT_TIMEOUT).connect_lazy();
        }
        Ok(Region {
            name: name.to_owned(),
            metadata,
            cluster,
            invocation_id: None,
        })
    }

    /// Signs a request if there is something to sign with.
    fn sign(&self, headers: &mut HeaderMap, request: (Method, &str, &[u8]), region: &str) {
        if let Some(credentials) = &self.credentials {
            credentials.sign(headers, request, &self.endpoint, region);
        }
    }

    /// Calls a method that is about the cluster itself.
    async fn administer(
        &self,
        path: &str,
        message: Bytes,
        within: Duration,
    ) -> Result<Bytes, Status> {
        let mut headers = HeaderMap::new();
        self.sign(&mut headers, (Method::POST, path, &message), ANY_REGION);
        let metadata = MetadataMap::from_headers(headers);
        let mut request = Request::from_parts(metadata, Extensions::default(), message);
        request.set_timeout(within);
        self.call(path, request).await
    }

    /// Calls a method, compiled once for all of them.
    async fn call(&self, path: &str, request: Request<Bytes>) -> Result<Bytes, Status> {
        let mut client = Grpc::new(self.channel.clone());
        let ready = client.ready().await;
        ready.map_err(|error| Status::from_error(error.into()))?;
        let path = PathAndQuery::try_from(path).expect("a method's path is one");
        let answered = client.unary(request, path, Encoded).await;
        answered.map(tonic::Response::into_inner)
    }
}

fn decoded<M: Message + Default>(answer: Result<Bytes, Status>) -> Result<M, Status> {
    M::decode(answer?).map_err(|error| Status::internal(error.to_string()))
}

/// Defines a method per chaos call.
macro_rules! chaos_calls {
    ($($(#[$doc:meta])* $method:ident: $operation:literal $request:ident -> $response:ident within $timeout:expr;)*) => {
        impl Cluster {
            $($(#[$doc])*
            pub async fn $method(&self, message: $request) -> Result<$response, CallFailed> {
                let answer = match &self.own_chaos {
                    Some(own) => {
                        let answer = Chaos::$method(own, Request::new(message)).await;
                        answer.map(tonic::Response::into_inner)
                    }
                    None => {
                        let path = concat!("/meridian.v1.Chaos/", $operation);
                        let message = message.encode_to_vec().into();
                        decoded(self.administer(path, message, $timeout).await)
                    }
                };
                answer.map_err(|status| CallFailed::new($operation, "", &status))
            })*
        }
    };
}

chaos_calls! {
    /// Makes a fault active.
    add_fault: "AddFault" AddFaultRequest -> AddFaultResponse within CALL_TIMEOUT;
    /// Ends one fault.
    remove_fault: "RemoveFault" RemoveFaultRequest -> RemoveFaultResponse within CALL_TIMEOUT;
    /// Ends all faults.
    clear_faults: "ClearFaults" ClearFaultsRequest -> ClearFaultsResponse within CALL_TIMEOUT;
    /// Replaces the faults of the last profile by those of another.
    set_profile: "SetProfile" SetProfileRequest -> ListFaultsResponse within CALL_TIMEOUT;
    /// The active faults.
    list_faults: "ListFaults" ListFaultsRequest -> ListFaultsResponse within CALL_TIMEOUT;
    /// Moves the time of every region forward.
    advance_clock: "AdvanceClock" AdvanceClockRequest -> AdvanceClockResponse within CALL_TIMEOUT;
    /// The time of every region.
    get_clock: "GetClock" GetClockRequest -> GetClockResponse within CALL_TIMEOUT;
    /// What the judge says of a cluster that records itself: waits for it to come
    /// to rest.
    get_verdict: "GetVerdict" GetVerdictRequest -> Verdict within VERDICT_TIMEOUT;
}

impl Region {
    /// Such as `eu-west-1`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// How long a caller may retry one request. Each method here makes a single attempt.
    pub fn retry_timeout(&self) -> Duration {
        self.cluster.retry_timeout
    }

    /// The same region with another [`retry_timeout`](Self::retry_timeout).
    pub fn with_retry_timeout(&self, timeout: Duration) -> Region {
        let mut region = self.clone();
        region.cluster.retry_timeout = timeout;
        region
    }

    /// A client for the attempts of one request, which share an invocation ID as an SDK's do.
    pub fn for_one_request(&self) -> Region {
        let id = MetadataValue::try_from(uuid::Uuid::new_v4().to_string());
        Region {
            invocation_id: Some(id.expect("a UUID is ASCII")),
            ..self.clone()
        }
    }

    /// The same region, asked by another account.
    ///
    /// # Errors
    /// If the account makes no sense.
    pub fn asked_by(&self, account: &str) -> anyhow::Result<Region> {
        let account = MetadataValue::try_from(account);
        let account = account.context("an account ID must have 12 digits")?;
        let mut region = self.clone();
        region.cluster.account = Some(account);
        // A signature would name another.
        region.cluster.credentials = None;
        Ok(region)
    }

    /// A message with who asks where, and signed if there is something to sign with.
    fn request<T>(&self, path: &str, message: T, encoded: &[u8]) -> Request<T> {
        let mut headers = HeaderMap::new();
        let signed = (Method::POST, path, encoded);
        self.cluster.sign(&mut headers, signed, &self.name);
        let mut metadata = MetadataMap::from_headers(headers);
        metadata.insert("x-meridian-region", self.metadata.clone());
        if let Some(account) = &self.cluster.account {
            metadata.insert("x-meridian-account", account.clone());
        }
        let (header, value) = match self.cluster.client_name {
            Some(name) => ("x-meridian-client", name),
            // Scenario steps share a connection, so a `reset` fault must fail only its own request.
            None => ("x-meridian-reset", "status"),
        };
        metadata.insert(header, MetadataValue::from_static(value));
        let invocation = match self.cluster.is_bystander {
            true => Some(MetadataValue::from_static(BYSTANDER)),
            false => self.invocation_id.clone(),
        };
        if let Some(invocation) = invocation {
            metadata.insert("amz-sdk-invocation-id", invocation);
        }
        Request::from_parts(metadata, Extensions::default(), message)
    }

    /// Any operation of KMS.
    pub async fn call(&self, request: &meridian_kms::Request) -> Result<Response, CallFailed> {
        let operation = request.operation();
        let answer = self.send(operation.name(), request.encode_proto().into());
        let answer = answer.await.and_then(|answer| {
            let decoded = Response::decode_proto(operation, answer);
            decoded.map_err(|error| Status::internal(error.to_string()))
        });
        answer.map_err(|status| CallFailed::new(operation.name(), &self.name, &status))
    }

    async fn send(&self, operation: &str, message: Bytes) -> Result<Bytes, Status> {
        let path = format!("/meridian.v1.KeyManagement/{operation}");
        let mut request = self.request(&path, message.clone(), &message);
        request.set_timeout(CALL_TIMEOUT);
        self.cluster.call(&path, request).await
    }

    /// The state of a key in this region, at once and after every change.
    pub async fn watch_key_set(&self, key_id: &str) -> Result<Streaming<KeySetState>, CallFailed> {
        let watch = WatchKeySetRequest {
            key_id: Some(key_id.to_owned()),
            ..Default::default()
        };
        let encoded = watch.encode_to_vec();
        let mut request = self.request("/meridian.v1.KeySets/WatchKeySet", watch, &encoded);
        // A scenario's watches are Meridian's own lookups too.
        let name = MetadataValue::from_static(self.cluster.client_name.unwrap_or("cli"));
        request.metadata_mut().insert("x-meridian-client", name);
        let mut client = KeySetsClient::new(self.cluster.channel.clone());
        match client.watch_key_set(request).await {
            Ok(answer) => Ok(answer.into_inner()),
            Err(status) => Err(CallFailed::new("WatchKeySet", &self.name, &status)),
        }
    }
}

/// Defines a method per operation that a command calls by itself.
macro_rules! operations {
    ($($method:ident: $operation:literal $request:ident -> $response:ident;)*) => {
        impl Region {
            $(#[doc = concat!("AWS's ", $operation, ", in this region.")]
            pub async fn $method(&self, message: $request) -> Result<$response, CallFailed> {
                let answer = self.send($operation, message.encode_to_vec().into()).await;
                decoded(answer).map_err(|status| CallFailed::new($operation, &self.name, &status))
            })*
        }
    };
}

operations! {
    create_key: "CreateKey" CreateKeyRequest -> CreateKeyResponse;
    describe_key: "DescribeKey" DescribeKeyRequest -> DescribeKeyResponse;
    list_keys: "ListKeys" ListKeysRequest -> ListKeysResponse;
    list_aliases: "ListAliases" ListAliasesRequest -> ListAliasesResponse;
    get_parameters_for_import: "GetParametersForImport" GetParametersForImportRequest -> GetParametersForImportResponse;
    import_key_material: "ImportKeyMaterial" ImportKeyMaterialRequest -> ImportKeyMaterialResponse;
}
