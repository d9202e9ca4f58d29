//! `Region`: KMS requests to one region, over gRPC.

use std::time::Duration;

use anyhow::Context as _;
use bytes::Bytes;
use http::{HeaderMap, Method};
use meridian_judge::call::BYSTANDER;
use meridian_kms::Response;
use meridian_proto::v1::key_sets_client::KeySetsClient;
use meridian_proto::v1::*;
use prost::Message as _;
use tonic::metadata::{Ascii, MetadataMap, MetadataValue};
use tonic::{Extensions, Request, Status, Streaming};

use crate::call_failed::CallFailed;
use crate::clock::CommandClock;
use crate::cluster::{CALL_TIMEOUT, Cluster, decoded};

/// One region of a cluster, reached through the cluster's front door.
#[derive(Clone)]
pub struct Region {
    name: String,
    metadata: MetadataValue<Ascii>,
    pub(crate) cluster: Cluster,
    invocation_id: Option<MetadataValue<Ascii>>,
}

impl Cluster {
    /// The regions of the cluster, in the order of [`status`](Self::status).
    ///
    /// # Errors
    /// If the answer does not come or is not that of a front door.
    pub async fn regions(&self) -> anyhow::Result<Vec<Region>> {
        let listed = self.status().await?;
        listed.iter().map(|it| self.region(&it.region)).collect()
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
            cluster.channel = self.address.connect_lazy();
        }
        Ok(Region {
            name: name.to_owned(),
            metadata,
            cluster,
            invocation_id: None,
        })
    }
}

impl Region {
    /// Such as `eu-west-1`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Says what a workflow is waiting for.
    pub(crate) fn report_progress(&self, activity: impl Into<String>) {
        self.cluster.report_progress(activity);
    }

    pub fn clock(&self) -> &CommandClock {
        &self.cluster.clock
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
        let id = uuid::Uuid::new_v4().to_string();
        if let Some(run) = &self.cluster.run_clock {
            run.last_request.send_replace(id.clone());
        }
        let id = MetadataValue::try_from(id);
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
        let client = self.cluster.client_name.unwrap_or("scenario");
        metadata.insert("x-meridian-client", MetadataValue::from_static(client));
        if self.cluster.client_name.is_none() {
            // Scenario steps share a connection, so a `reset` fault must fail only its own request.
            metadata.insert("x-meridian-reset", MetadataValue::from_static("status"));
        }
        let invocation = match self.cluster.local_chaos.is_some() {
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
