//! The control operations over gRPC.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::IntoResponse as _;
use axum::routing::{post, post_service};
use bytes::Bytes;
use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt as _};
use http_body::Frame;
use http_body_util::StreamBody;
use meridian_api::{grpc_message, read_grpc_message};
use meridian_proto::control::{GET_HEALTH, SAVE_SNAPSHOT};
use meridian_proto::node::v1::change_member_request::Change;
use meridian_proto::v1::control_server::{Control, ControlServer};
use meridian_proto::v1::{self, MembershipChange, RequestBatch, SnapshotChunk};
use prost::Message as _;
use prost::encoding::{WireType, encode_key, encode_varint};
use tonic::metadata::GRPC_CONTENT_TYPE;
use tonic::{Request, Response, Status};

use crate::admin::control::service::ControlService;
use crate::admin::control::{lifecycle, members, request_log, status};
use crate::admin::host_check::{FOREIGN_HOST, is_foreign_host};

/// The size of a message in a stream. By default, clients accept 4 MiB.
const MESSAGE_BYTES: usize = 1 << 20;

type RpcResult<T> = Result<Response<T>, Status>;
type Messages<T> = BoxStream<'static, Result<T, Status>>;

/// The methods that need authorization.
pub fn router(control: Arc<ControlService>) -> Router {
    let server = post_service(ControlServer::from_arc(control.clone()));
    Router::new()
        .route("/meridian.v1.Control/{*method}", server)
        .route(
            SAVE_SNAPSHOT.grpc_path.expect("an rpc"),
            post(send_snapshot),
        )
        .with_state(control)
}

pub fn public_router(control: Arc<ControlService>) -> Router {
    let server = ControlServer::from_arc(control).max_decoding_message_size(MESSAGE_BYTES);
    Router::new().route(GET_HEALTH.grpc_path.expect("an rpc"), post_service(server))
}

impl Control for ControlService {
    type SaveSnapshotStream = Messages<SnapshotChunk>;
    type ListRequestsStream = Messages<RequestBatch>;
    type WatchRequestsStream = Messages<RequestBatch>;

    async fn list_regions(
        &self,
        _: Request<v1::ListRegionsRequest>,
    ) -> RpcResult<v1::ListRegionsResponse> {
        let regions = status::regions(&self.directory).await;
        Ok(Response::new(v1::ListRegionsResponse { regions }))
    }

    async fn get_health(
        &self,
        _: Request<v1::GetHealthRequest>,
    ) -> RpcResult<v1::GetHealthResponse> {
        Ok(Response::new(status::cluster_health(&self.checks).await))
    }

    async fn get_convergence(
        &self,
        request: Request<v1::GetConvergenceRequest>,
    ) -> RpcResult<v1::GetConvergenceResponse> {
        respond(lifecycle::convergence(self, request.into_inner().timeout_ms).await)
    }

    async fn reset(&self, _: Request<v1::ResetRequest>) -> RpcResult<v1::ResetResponse> {
        respond(lifecycle::reset(self).await)
    }

    async fn save_snapshot(
        &self,
        _: Request<v1::SaveSnapshotRequest>,
    ) -> RpcResult<Messages<SnapshotChunk>> {
        respond(lifecycle::snapshot(self).await.map(chunks))
    }

    async fn list_members(
        &self,
        request: Request<v1::ListMembersRequest>,
    ) -> RpcResult<v1::ListMembersResponse> {
        respond(members::list(&self.checks, request.into_inner().region).await)
    }

    async fn add_member(
        &self,
        request: Request<v1::AddMemberRequest>,
    ) -> RpcResult<MembershipChange> {
        let node = request.into_inner();
        let change = Change::Add(node.peer_address);
        respond(members::change(&self.directory, &node.region, node.id, change).await)
    }

    async fn update_member(
        &self,
        request: Request<v1::UpdateMemberRequest>,
    ) -> RpcResult<MembershipChange> {
        let node = request.into_inner();
        let change = Change::Update(node.peer_address);
        respond(members::change(&self.directory, &node.region, node.id, change).await)
    }

    async fn remove_member(
        &self,
        request: Request<v1::RemoveMemberRequest>,
    ) -> RpcResult<MembershipChange> {
        let node = request.into_inner();
        respond(members::change(&self.directory, &node.region, node.id, Change::Remove(true)).await)
    }

    async fn create_role_session(
        &self,
        request: Request<v1::CreateRoleSessionRequest>,
    ) -> RpcResult<v1::RoleSession> {
        let role = request.into_inner().role;
        respond(self.iam.create_role_session(&role, false).await)
    }

    async fn list_requests(
        &self,
        request: Request<v1::ListRequestsRequest>,
    ) -> RpcResult<Messages<RequestBatch>> {
        check_host(self, request.metadata().as_ref())?;
        let (retained, _) = request_log::follow(self).await;
        Ok(Response::new(split(retained).boxed()))
    }

    async fn watch_requests(
        &self,
        request: Request<v1::WatchRequestsRequest>,
    ) -> RpcResult<Messages<RequestBatch>> {
        check_host(self, request.metadata().as_ref())?;
        let (retained, later) = request_log::follow(self).await;
        Ok(Response::new(
            split(retained).chain(later.flat_map(split)).boxed(),
        ))
    }
}

/// An error may quote the request, and must fit into the metadata.
fn respond<T>(result: Result<T, Status>) -> RpcResult<T> {
    let shorten = |it: Status| Status::new(it.code(), grpc_message(it.message()));
    result.map(Response::new).map_err(shorten)
}

fn check_host(control: &ControlService, headers: &HeaderMap) -> Result<(), Status> {
    match !control.is_enforced && is_foreign_host(headers) {
        true => Err(Status::permission_denied(FOREIGN_HOST)),
        false => Ok(()),
    }
}

/// At least one message, even for an empty batch.
fn split(batch: RequestBatch) -> impl Stream<Item = Result<RequestBatch, Status>> {
    let (mut parts, mut part, mut bytes) = (Vec::new(), Vec::new(), 0);
    for request in batch.requests {
        if bytes >= MESSAGE_BYTES {
            parts.push(std::mem::take(&mut part));
            bytes = 0;
        }
        bytes += request.encoded_len();
        part.push(request);
    }
    parts.push(part);
    let dropped = batch.dropped;
    stream::iter(parts).map(move |requests| Ok(RequestBatch { requests, dropped }))
}

fn chunks(mut file: Bytes) -> Messages<SnapshotChunk> {
    let chunks = std::iter::from_fn(move || {
        let data = file.split_to(file.len().min(MESSAGE_BYTES));
        (!data.is_empty()).then_some(Ok(SnapshotChunk { data }))
    });
    stream::iter(chunks).boxed()
}

/// Frames the chunks without tonic's codec, which would copy the snapshot's secrets through a buffer
/// that is not wiped.
async fn send_snapshot(
    State(control): State<Arc<ControlService>>,
    headers: HeaderMap,
    body: Body,
) -> axum::response::Response {
    let frames = async {
        let request = v1::SaveSnapshotRequest::decode(read_grpc_message(&headers, body).await?);
        let request = request.map_err(|error| Status::internal(error.to_string()))?;
        let mut chunks = control
            .save_snapshot(Request::new(request))
            .await?
            .into_inner();
        let mut frames = Vec::new();
        while let Some(chunk) = chunks.next().await.transpose()? {
            frames.extend([prefix(&chunk), chunk.data].map(Frame::data));
        }
        let ok = (Status::GRPC_STATUS, HeaderValue::from_static("0"));
        frames.push(Frame::trailers(HeaderMap::from_iter([ok])));
        Ok::<_, Status>(stream::iter(frames).map(Ok::<_, Infallible>))
    };
    match frames.await {
        Ok(frames) => {
            let body = Body::new(StreamBody::new(frames));
            ([(header::CONTENT_TYPE, GRPC_CONTENT_TYPE)], body).into_response()
        }
        Err(status) => status.into_http(),
    }
}

/// What precedes a chunk's data: gRPC's compression flag and length, then the field's tag and length.
fn prefix(chunk: &SnapshotChunk) -> Bytes {
    let SnapshotChunk { data } = chunk;
    let length = u32::try_from(chunk.encoded_len()).expect("a chunk is far below 4 GiB");
    let mut prefix = vec![0];
    prefix.extend(length.to_be_bytes());
    encode_key(1, WireType::LengthDelimited, &mut prefix);
    encode_varint(data.len() as u64, &mut prefix);
    prefix.into()
}
