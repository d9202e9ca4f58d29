//! Creates a multi-Region key with imported key material, and rotates it, over gRPC with tonic.
//!
//! ```text
//! cargo build --example rotate_tonic
//! meridian test --skip-waits -- target/debug/examples/rotate_tonic
//! ```
//!
//! It waits for each state with WatchKeySet, reopens a broken stream, and retries transient errors.
//! In your own project, write the schema with `meridian proto`, and generate the module `v1` from it
//! with tonic-prost-build. docs/guide/import-and-rotate.md explains the steps.

use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use aws_lc_rs::rsa::{OAEP_SHA256_MGF1SHA256, OaepPublicEncryptingKey, PublicEncryptingKey};
use meridian_proto::v1::key_management_client::KeyManagementClient;
use meridian_proto::v1::key_sets_client::KeySetsClient;
use meridian_proto::v1::{self, KeySetState};
use tonic::metadata::MetadataValue;
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status};
use zeroize::Zeroizing;

const PRIMARY: &str = "us-east-1";
const REPLICAS: [&str; 2] = ["eu-west-1", "ap-southeast-2"];
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// KMS is eventually consistent: even after a stream has shown a change, a request may miss it.
const NOT_YET: &[&str] = &["NotFoundException", "KMSInvalidStateException"];
const MATERIAL_NOT_YET: &[&str] = &[
    "NotFoundException",
    "KMSInvalidStateException",
    "IncorrectKeyMaterialException",
];

type Kms = KeyManagementClient<Channel>;

/// The optional argument is the timeout in seconds.
#[tokio::main]
async fn main() -> Result<()> {
    let target = std::env::var("MERIDIAN_GRPC_TARGET").unwrap_or_else(|_| "127.0.0.1:4599".into());
    let timeout = std::env::args().nth(1).map_or(Ok(3600), |it| it.parse())?;
    let (key, material) = create_and_rotate(&target, Duration::from_secs(timeout)).await?;
    println!("rotated {key} to {material}");
    Ok(())
}

/// Returns the IDs of the key and of its current key material.
///
/// # Errors
/// KMS rejects a request, or the timeout expires.
pub async fn create_and_rotate(target: &str, timeout: Duration) -> Result<(String, String)> {
    let client = Client {
        channel: Channel::from_shared(format!("http://{target}"))?.connect_lazy(),
        deadline: Instant::now() + timeout,
    };
    let key = client.create().await?;
    // In production, keep the key material: KMS cannot export it, and a new replica needs it.
    let first = random_material()?;
    let first_id = client.import_into_primary(&key, &first).await?;
    client.replicate(&key).await?;
    client.import_into_replicas(&key, &first, &first_id).await?;

    let second = random_material()?;
    let second_id = client.import_into_primary(&key, &second).await?;
    client
        .import_into_replicas(&key, &second, &second_id)
        .await?;
    client.rotate(&key, &second_id).await?;
    Ok((key, second_id))
}

struct Client {
    channel: Channel,
    /// All work shares it.
    deadline: Instant,
}

impl Client {
    async fn create(&self) -> Result<String> {
        let message = v1::CreateKeyRequest {
            origin: Some("EXTERNAL".into()),
            multi_region: Some(true),
            description: Some(format!("Rotation example {:x}", rand::random::<u128>())),
            ..Default::default()
        };
        let mut backoff = self.backoff();
        loop {
            match Kms::new(self.channel.clone())
                .create_key(request(PRIMARY, message.clone(), REQUEST_TIMEOUT))
                .await
            {
                Ok(response) => {
                    return response
                        .into_inner()
                        .key_metadata
                        .and_then(|it| it.key_id)
                        .context("no key ID");
                }
                Err(status) if !is_transient(&status) => return Err(status.into()),
                // CreateKey is not idempotent. If only its response was lost, the description finds the key.
                Err(status) => {
                    backoff.sleep(status).await?;
                    if let Some(key) = self.find(message.description()).await? {
                        return Ok(key);
                    }
                }
            }
        }
    }

    /// Searches repeatedly, because ListKeys may not show a new key at once.
    async fn find(&self, description: &str) -> Result<Option<String>> {
        for _ in 0..20 {
            for key in self.list_keys().await? {
                let message = v1::DescribeKeyRequest {
                    key_id: Some(key.clone()),
                    ..Default::default()
                };
                match self.call(PRIMARY, Kms::describe_key, message, &[]).await {
                    Ok(it)
                        if it
                            .key_metadata
                            .as_ref()
                            .is_some_and(|it| it.description() == description) =>
                    {
                        return Ok(Some(key));
                    }
                    // A listed key may be someone else's, deleted, or not visible yet.
                    Err(status)
                        if !has_code(&status, &["AccessDeniedException", "NotFoundException"]) =>
                    {
                        return Err(status.into());
                    }
                    _ => {}
                }
            }
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
        Ok(None)
    }

    async fn list_keys(&self) -> Result<Vec<String>> {
        let (mut keys, mut marker) = (Vec::new(), None);
        loop {
            let page = self
                .call(
                    PRIMARY,
                    Kms::list_keys,
                    v1::ListKeysRequest {
                        marker,
                        ..Default::default()
                    },
                    &[],
                )
                .await?;
            keys.extend(page.keys.into_iter().filter_map(|it| it.key_id));
            marker = page.next_marker;
            if marker.is_none() {
                return Ok(keys);
            }
        }
    }

    async fn replicate(&self, key: &str) -> Result<()> {
        for region in REPLICAS {
            let message = v1::ReplicateKeyRequest {
                key_id: Some(key.into()),
                replica_region: Some(region.into()),
                ..Default::default()
            };
            match self
                .call(PRIMARY, Kms::replicate_key, message, NOT_YET)
                .await
            {
                // A retry gets AlreadyExistsException if only the response was lost.
                Err(status) if !has_code(&status, &["AlreadyExistsException"]) => {
                    return Err(status.into());
                }
                _ => {}
            }
        }
        Ok(())
    }

    async fn import_into_primary(&self, key: &str, material: &[u8]) -> Result<String> {
        let is_known = |it: &Status| has_code(it, &["IncorrectKeyMaterialException"]);
        match self.import(PRIMARY, key, material, true).await {
            // After a lost response, the material is no longer new. Importing it again gives its ID.
            Err(error) if error.downcast_ref().is_some_and(is_known) => {
                self.import(PRIMARY, key, material, false).await
            }
            result => result,
        }
    }

    async fn import_into_replicas(&self, key: &str, material: &[u8], id: &str) -> Result<()> {
        for region in REPLICAS {
            // A replica rejects the material until the primary has sent it the ID.
            self.wait(region, key, |it| {
                it.key_state != "Creating" && material_state(it, id).is_some()
            })
            .await?;
            self.import(region, key, material, false).await?;
        }
        Ok(())
    }

    async fn import(
        &self,
        region: &'static str,
        key: &str,
        material: &[u8],
        is_new: bool,
    ) -> Result<String> {
        let message = v1::GetParametersForImportRequest {
            key_id: Some(key.into()),
            wrapping_algorithm: Some("RSAES_OAEP_SHA_256".into()),
            wrapping_key_spec: Some("RSA_2048".into()),
        };
        let parameters = self
            .call(region, Kms::get_parameters_for_import, message, NOT_YET)
            .await?;
        let (import_type, retry_on) = match is_new {
            true => ("NEW_KEY_MATERIAL", NOT_YET),
            false => ("EXISTING_KEY_MATERIAL", MATERIAL_NOT_YET),
        };
        let message = v1::ImportKeyMaterialRequest {
            key_id: Some(key.into()),
            import_type: Some(import_type.into()),
            encrypted_key_material: Some(wrap(material, parameters.public_key())?.into()),
            import_token: parameters.import_token,
            expiration_model: Some("KEY_MATERIAL_DOES_NOT_EXPIRE".into()),
            ..Default::default()
        };
        let imported = self
            .call(region, Kms::import_key_material, message, retry_on)
            .await?;
        imported.key_material_id.context("no key material ID")
    }

    /// Rotates once every replica has acknowledged its import, and waits for every region.
    async fn rotate(&self, key: &str, id: &str) -> Result<()> {
        // PENDING_ROTATION passes, so a new stream may never show it.
        let is_acknowledged = |it: &KeySetState| {
            matches!(material_state(it, id), Some("PENDING_ROTATION" | "CURRENT"))
        };
        let is_current = |it: &KeySetState| it.current_key_material_id() == id;
        let mut backoff = self.backoff();
        while !is_current(&self.wait(PRIMARY, key, is_acknowledged).await?) {
            let message = v1::RotateKeyOnDemandRequest {
                key_id: Some(key.into()),
            };
            match self
                .call(PRIMARY, Kms::rotate_key_on_demand, message, &[])
                .await
            {
                Ok(_) => break,
                // After a lost response, the rotation may be running or finished.
                Err(status) if has_code(&status, NOT_YET) || status.code() == Code::Aborted => {
                    backoff.sleep(status).await?
                }
                Err(status) => return Err(status.into()),
            }
        }
        for region in std::iter::once(PRIMARY).chain(REPLICAS) {
            self.wait(region, key, is_current).await?;
        }
        Ok(())
    }

    /// Returns the first state that is ready, and reopens the stream if it breaks.
    async fn wait(
        &self,
        region: &'static str,
        key: &str,
        is_ready: impl Fn(&KeySetState) -> bool,
    ) -> Result<KeySetState> {
        let mut backoff = self.backoff();
        loop {
            let message = v1::WatchKeySetRequest {
                key_id: Some(key.into()),
                wait_for_key: Some(true),
            };
            let timeout = self.deadline.saturating_duration_since(Instant::now());
            let watch = async {
                let mut client = KeySetsClient::new(self.channel.clone());
                let mut states = client
                    .watch_key_set(request(region, message, timeout))
                    .await?
                    .into_inner();
                while let Some(state) = states.message().await? {
                    if is_ready(&state) {
                        return Ok(state);
                    }
                }
                Err(Status::not_found("the key was deleted"))
            };
            // tonic itself enforces the deadline only until the stream is open.
            match tokio::time::timeout(timeout, watch).await? {
                Err(status) if is_transient(&status) => {
                    // The server's own timeouts have a code of AWS.
                    ensure!(
                        status.code() != Code::DeadlineExceeded || error_code(&status).is_some(),
                        "timed out waiting for {key} in {region}"
                    );
                    backoff.sleep(status).await?;
                }
                result => return Ok(result?),
            }
        }
    }

    /// Sends a request until it succeeds, or fails for good.
    async fn call<M: Clone, R>(
        &self,
        region: &'static str,
        send: impl AsyncFn(&mut Kms, Request<M>) -> Result<Response<R>, Status>,
        message: M,
        retry_on: &[&str],
    ) -> Result<R, Status> {
        let (mut kms, mut backoff) = (Kms::new(self.channel.clone()), self.backoff());
        loop {
            match send(&mut kms, request(region, message.clone(), REQUEST_TIMEOUT)).await {
                Err(status) if is_transient(&status) || has_code(&status, retry_on) => {
                    backoff.sleep(status).await?
                }
                result => return result.map(Response::into_inner),
            }
        }
    }

    fn backoff(&self) -> Backoff {
        Backoff {
            delay: Duration::from_millis(100),
            deadline: self.deadline,
        }
    }
}

struct Backoff {
    delay: Duration,
    deadline: Instant,
}

impl Backoff {
    /// Sleeps longer each time, with jitter. After the deadline, it returns the error instead.
    async fn sleep(&mut self, error: Status) -> Result<(), Status> {
        if Instant::now() >= self.deadline {
            return Err(error);
        }
        tokio::time::sleep(self.delay.mul_f64(rand::random_range(0.5..1.0))).await;
        self.delay = self.delay.mul_f64(1.5).min(Duration::from_secs(2));
        Ok(())
    }
}

fn request<M>(region: &'static str, message: M, timeout: Duration) -> Request<M> {
    let mut request = Request::new(message);
    request
        .metadata_mut()
        .insert("x-meridian-region", MetadataValue::from_static(region));
    request.set_timeout(timeout);
    request
}

/// AWS's error code. A transport error has none.
fn error_code(status: &Status) -> Option<&str> {
    status.metadata().get("x-amzn-errortype")?.to_str().ok()
}

fn has_code(status: &Status, codes: &[&str]) -> bool {
    error_code(status).is_some_and(|it| codes.contains(&it))
}

/// Throttling, a server error, a timeout or a broken connection.
fn is_transient(status: &Status) -> bool {
    use Code::{Cancelled, DeadlineExceeded, Internal, Unavailable, Unknown};
    matches!(
        status.code(),
        Unavailable | DeadlineExceeded | Internal | Cancelled | Unknown
    ) || has_code(status, &["ThrottlingException"])
}

fn material_state<'a>(state: &'a KeySetState, id: &str) -> Option<&'a str> {
    let material = state.materials.iter().find(|it| it.key_material_id == id)?;
    Some(&material.key_material_state)
}

fn random_material() -> Result<Zeroizing<Vec<u8>>> {
    let mut material = Zeroizing::new(vec![0; 32]);
    aws_lc_rs::rand::fill(&mut material)?;
    Ok(material)
}

fn wrap(material: &[u8], public_key: &[u8]) -> Result<Vec<u8>> {
    let key = OaepPublicEncryptingKey::new(PublicEncryptingKey::from_der(public_key)?)?;
    let mut wrapped = vec![0; key.ciphertext_size()];
    key.encrypt(&OAEP_SHA256_MGF1SHA256, material, &mut wrapped, None)?;
    Ok(wrapped)
}
