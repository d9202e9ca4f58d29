//! The control operations over HTTP. `control.proto` has their routes and messages.

use std::sync::Arc;

use axum::extract::{Path, RawQuery, State};
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::response::sse::{Event, Sse};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use futures::{StreamExt as _, stream};
use meridian_api::AdminError;
use meridian_proto::control;
use meridian_proto::node::v1::change_member_request::Change;
use meridian_proto::v1::{AddMemberRequest, CreateRoleSessionRequest, RegionStatus};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tonic::{Code, Status};

use crate::admin::control::service::ControlService;
use crate::admin::control::{lifecycle, members, request_log, status};
use crate::admin::host_check::reject_foreign_host;
use crate::http::operation::RouterExt as _;

const NO_STORE: (HeaderName, &str) = (header::CACHE_CONTROL, "no-store");

type Service = State<Arc<ControlService>>;
type JsonResult = Result<Json<Value>, AdminError>;
/// A region and a node ID.
type NodePath = Path<(String, String)>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Update {
    peer_address: String,
}

pub fn router(service: Arc<ControlService>) -> Router {
    Router::new()
        .operation(control::LIST_REGIONS, list_regions)
        .operation(control::GET_CONVERGENCE, get_convergence)
        .operation(control::RESET, reset)
        .operation(control::SAVE_SNAPSHOT, save_snapshot)
        .operation(control::LIST_MEMBERS, list_members)
        .operation(control::ADD_MEMBER, add_member)
        .operation(control::UPDATE_MEMBER, update_member)
        .operation(control::REMOVE_MEMBER, remove_member)
        .operation(control::CREATE_ROLE_SESSION, create_role_session)
        .operation(control::LIST_REQUESTS, list_requests)
        .operation(control::WATCH_REQUESTS, watch_requests)
        .with_state(service)
}

async fn list_regions(service: Service) -> Json<Vec<RegionStatus>> {
    Json(status::regions(&service.directory).await)
}

async fn get_convergence(service: Service, RawQuery(query): RawQuery) -> JsonResult {
    let timeout_ms = query.filter(|it| !it.is_empty()).map(|query| {
        let ms = query
            .strip_prefix("timeout_ms=")
            .and_then(|it| it.parse().ok());
        ms.ok_or_else(|| format!("expected timeout_ms=N with a whole number, not {query:?}"))
    });
    let timeout_ms = timeout_ms.transpose().map_err(AdminError::bad_request)?;
    respond(lifecycle::convergence(&service, timeout_ms).await)
}

async fn reset(service: Service) -> JsonResult {
    respond(lifecycle::reset(&service).await)
}

async fn save_snapshot(service: Service) -> Result<Response, AdminError> {
    let file = lifecycle::snapshot(&service).await.map_err(http_error)?;
    let content_type = (header::CONTENT_TYPE, "application/octet-stream");
    Ok(([content_type, NO_STORE], file).into_response())
}

async fn list_members(service: Service, region: Option<Path<String>>) -> JsonResult {
    respond(members::list(&service.checks, region.map(|it| it.0)).await)
}

async fn add_member(service: Service, body: String) -> JsonResult {
    let example = r#"{"region": "us-east-1", "id": 4, "peer_address": "10.0.0.4:4700"}"#;
    let node: AddMemberRequest = parse(&body, example)?;
    let change = Change::Add(node.peer_address);
    respond(members::change(&service.directory, &node.region, node.id, change).await)
}

async fn update_member(service: Service, node: NodePath, body: String) -> JsonResult {
    let update: Update = parse(&body, r#"{"peer_address": "10.0.0.4:4700"}"#)?;
    change_member(service, node, Change::Update(update.peer_address)).await
}

async fn remove_member(service: Service, node: NodePath) -> JsonResult {
    change_member(service, node, Change::Remove(true)).await
}

async fn change_member(
    service: Service,
    Path((region, id)): NodePath,
    change: Change,
) -> JsonResult {
    // An ID that is not a number gets the same error as 0.
    let id = id.parse().unwrap_or(0);
    respond(members::change(&service.directory, &region, id, change).await)
}

async fn create_role_session(service: Service, body: String) -> JsonResult {
    let request: CreateRoleSessionRequest = parse(&body, r#"{"role": "carts"}"#)?;
    respond(service.iam.create_role_session(&request.role, false).await)
}

async fn list_requests(service: Service, headers: HeaderMap) -> Response {
    if let Some(rejection) = reject_foreign_host(&headers).filter(|_| !service.is_enforced) {
        return rejection;
    }
    let (retained, _) = request_log::follow(&service).await;
    ([NO_STORE], Json(retained)).into_response()
}

async fn watch_requests(service: Service, headers: HeaderMap) -> Response {
    if let Some(rejection) = reject_foreign_host(&headers).filter(|_| !service.is_enforced) {
        return rejection;
    }
    let (retained, later) = request_log::follow(&service).await;
    let batches = stream::iter([retained]).chain(later);
    let events = batches.map(|it| Event::default().json_data(it));
    ([NO_STORE], Sse::new(events)).into_response()
}

fn parse<T: DeserializeOwned>(body: &str, example: &str) -> Result<T, AdminError> {
    serde_json::from_str(body)
        .map_err(|why| AdminError::bad_request(format!("expected a body like {example}: {why}")))
}

fn respond(result: Result<impl Serialize, Status>) -> JsonResult {
    result.map(|it| Json(json!(it))).map_err(http_error)
}

fn http_error(status: Status) -> AdminError {
    match status.code() {
        Code::Unavailable => AdminError(StatusCode::SERVICE_UNAVAILABLE, status.message().into()),
        _ => status.into(),
    }
}
