//! `Cluster`: a connection to a running cluster, which sends signed HTTP and gRPC requests.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use bytes::Bytes;
use futures::stream::BoxStream;
use http::uri::PathAndQuery;
use http::{HeaderMap, Method};
use http_body_util::Full;
use meridian_proto::Encoded;
use meridian_proto::v1::ListFaultsResponse;
use meridian_proto::v1::chaos_server::Chaos;
use prost::Message;
use tonic::body::Body;
use tonic::client::Grpc;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::transport::{Channel, Endpoint};
use tonic::{Extensions, Request, Status};
use tower::ServiceExt as _;

use crate::advice::advice;
use crate::clock::CommandClock;
use crate::key_set::KeySet;
use crate::run_clock::RunClock;
use crate::signing::Credentials;

/// Where a client looks for a cluster by default: the address of `meridian up`.
pub const DEFAULT_ENDPOINT: &str = "http://127.0.0.1:4599";

/// The regions of a cluster by default.
pub const DEFAULT_REGIONS: [&str; 3] = ["us-east-1", "eu-west-1", "ap-southeast-2"];

/// How long to wait for a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long to wait for the answer to one call.
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// The region that a request is signed for which is about the cluster itself: any will do.
const ANY_REGION: &str = DEFAULT_REGIONS[0];

/// The faults and the clock of a cluster in this process. Calling them needs no permission.
pub type LocalChaos =
    Arc<dyn Chaos<WatchFaultsStream = BoxStream<'static, Result<ListFaultsResponse, Status>>>>;

/// A client for a cluster endpoint.
#[derive(Clone)]
pub struct Cluster {
    endpoint: String,
    /// Opens further connections.
    pub(crate) address: Arc<Endpoint>,
    pub(crate) channel: Channel,
    pub(crate) account: Option<MetadataValue<Ascii>>,
    pub(crate) credentials: Option<Arc<Credentials>>,
    /// Only the harness has one.
    pub(crate) local_chaos: Option<LocalChaos>,
    /// The value of `x-meridian-client`. Only the command line has one.
    pub(crate) client_name: Option<&'static str>,
    pub(crate) retry_timeout: Duration,
    on_progress: fn(String),
    pub(crate) clock: CommandClock,
    pub(crate) skips_waits: bool,
    pub(crate) run_clock: Option<Arc<RunClock>>,
    /// What the last `Watch` knew when it was dropped.
    pub(crate) last_watched: tokio::sync::watch::Sender<KeySet>,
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
            address: Arc::new(address),
            local_chaos: None,
            on_progress: drop,
            client_name: None,
            clock: CommandClock::start(None),
            skips_waits: false,
            run_clock: None,
            last_watched: Default::default(),
            retry_timeout: Duration::ZERO,
        })
    }

    /// Marks the requests as Meridian's own: those of the command line, or of a test fixture that
    /// runs it with `MERIDIAN_CLIENT=fixture`. `on_progress` gets what a workflow is waiting for.
    pub fn for_command_line(mut self, on_progress: fn(String)) -> Self {
        self.on_progress = on_progress;
        let is_fixture = std::env::var_os("MERIDIAN_CLIENT").is_some_and(|it| it == "fixture");
        self.client_name = Some(if is_fixture { "fixture" } else { "cli" });
        self
    }

    /// Sets [`Region::retry_timeout`](crate::Region::retry_timeout) for all regions.
    pub fn with_retry_timeout(mut self, timeout: Duration) -> Self {
        self.retry_timeout = timeout;
        self
    }

    /// For the harness's own requests to a cluster in this process. The history does not count them as
    /// the application's.
    pub fn for_harness(mut self, chaos: LocalChaos) -> Self {
        self.local_chaos = Some(chaos);
        self
    }

    /// The same through the port of one node. It connects with the first call.
    pub fn through(&self, node: std::net::SocketAddr) -> anyhow::Result<Self> {
        let endpoint = format!("http://{node}");
        let address = Endpoint::from_shared(endpoint.clone())?.connect_timeout(CONNECT_TIMEOUT);
        Ok(Self {
            endpoint,
            channel: address.connect_lazy(),
            address: Arc::new(address),
            ..self.clone()
        })
    }

    /// The URL that this cluster was reached at.
    pub fn endpoint(&self) -> &str {
        &self.endpoint
    }

    pub(crate) fn report_progress(&self, activity: impl Into<String>) {
        (self.on_progress)(activity.into());
    }

    /// Sends an HTTP request over the connection that gRPC uses.
    pub(crate) async fn send(
        &self,
        method: &str,
        path: &str,
        body: Bytes,
    ) -> anyhow::Result<http::Response<Body>> {
        let method: Method = method.parse()?;
        let request = http::Request::builder().method(&method).uri(path);
        let mut request = request.body(Body::new(Full::new(body.clone())))?;
        self.sign(request.headers_mut(), (method, path, &body), ANY_REGION);
        Ok(self.channel.clone().oneshot(request).await?)
    }

    /// Signs a request if there is something to sign with.
    pub(crate) fn sign(
        &self,
        headers: &mut HeaderMap,
        request: (Method, &str, &[u8]),
        region: &str,
    ) {
        if let Some(credentials) = &self.credentials {
            credentials.sign(headers, request, &self.endpoint, region);
        }
    }

    /// Calls a method that is about the cluster itself.
    pub(crate) async fn administer(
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
    pub(crate) async fn call(&self, path: &str, request: Request<Bytes>) -> Result<Bytes, Status> {
        let mut client = Grpc::new(self.channel.clone());
        let ready = client.ready().await;
        ready.map_err(|error| Status::from_error(error.into()))?;
        let path = PathAndQuery::try_from(path).expect("a method's path is one");
        let answered = client.unary(request, path, Encoded).await;
        answered.map(tonic::Response::into_inner)
    }
}

pub(crate) fn decoded<M: Message + Default>(answer: Result<Bytes, Status>) -> Result<M, Status> {
    M::decode(answer?).map_err(|error| Status::internal(error.to_string()))
}
