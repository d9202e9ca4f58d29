//! `GET /_localstack/health`, `/_localstack/init` and `/_localstack/init/STAGE`.

use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Path, Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use serde_json::{Value, json};

use crate::Routes;

/// Only `READY` has scripts here.
const STAGES: [&str; 4] = ["BOOT", "START", "READY", "SHUTDOWN"];

const DOCUMENT_BYTES_MAX: usize = 1 << 20;

pub fn router() -> Router<Routes> {
    init_router().route("/_localstack/health", get(health))
}

/// The progress of the init scripts here and in the other emulator.
pub fn shared_router(routes: Routes) -> Router<Routes> {
    init_router().route_layer(from_fn_with_state(routes, with_others))
}

async fn with_others(State(routes): State<Routes>, request: Request, next: Next) -> Response {
    let Some(others) = &routes.others else {
        return next.run(request).await;
    };
    let mut copy = Request::new(Body::empty());
    *copy.uri_mut() = request.uri().clone();
    let theirs = others.forward(copy).await;
    if routes.init_scripts.list().is_empty() && routes.backend.is_healthy().await
        || theirs.status().is_server_error()
    {
        return theirs;
    }
    let ours = next.run(request).await;
    // moto has no such route.
    let Some(theirs) = document(theirs)
        .await
        .filter(|_| ours.status().is_success())
    else {
        return ours;
    };
    let mut both = document(ours).await.unwrap_or_default();
    merge(&mut both, &theirs);
    respond(StatusCode::OK, &both)
}

async fn document(response: Response) -> Option<Value> {
    let bytes = to_bytes(response.into_body(), DOCUMENT_BYTES_MAX)
        .await
        .ok()?;
    serde_json::from_slice(&bytes).ok()
}

/// A stage is completed if it is in both emulators, and has the scripts of both.
fn merge(ours: &mut Value, theirs: &Value) {
    match (ours, theirs) {
        (Value::Bool(ours), Value::Bool(theirs)) => *ours &= *theirs,
        (Value::Array(ours), Value::Array(theirs)) => ours.extend_from_slice(theirs),
        (Value::Object(ours), _) => {
            for (name, value) in ours {
                merge(value, &theirs[name]);
            }
        }
        _ => {}
    }
}

fn init_router() -> Router<Routes> {
    Router::new()
        .route("/_localstack/init", get(all_stages))
        .route("/_localstack/init/{stage}", get(one_stage))
}

/// It does not wait for the init scripts, which may poll it themselves.
async fn health(State(routes): State<Routes>) -> Response {
    // Health checks search for one of these two words, so each is used when LocalStack uses it.
    let is_eager = std::env::var("EAGER_SERVICE_LOADING");
    let is_eager = is_eager.is_ok_and(|it| ["1", "true"].contains(&it.to_lowercase().as_str()));
    let (status, state) = match routes.backend.is_healthy().await {
        true if is_eager || routes.backend.has_served_requests() => (StatusCode::OK, "running"),
        true => (StatusCode::OK, "available"),
        false => (StatusCode::SERVICE_UNAVAILABLE, "error"),
    };
    let health = json!({
        "services": {"iam": state, "kms": state, "sts": state},
        "edition": "community",
        "version": env!("CARGO_PKG_VERSION"),
    });
    respond(status, &health)
}

async fn all_stages(State(routes): State<Routes>) -> Response {
    let mut completed = json!({});
    for stage in STAGES {
        completed[stage] = is_completed(&routes, stage).await.into();
    }
    let stages = json!({"completed": completed, "scripts": scripts(&routes)});
    respond(StatusCode::OK, &stages)
}

async fn one_stage(State(routes): State<Routes>, Path(name): Path<String>) -> Response {
    let Some(stage) = STAGES.into_iter().find(|it| it.eq_ignore_ascii_case(&name)) else {
        let why = format!("unknown stage {name:?}: use one of {}\n", STAGES.join(", "));
        return (StatusCode::NOT_FOUND, why).into_response();
    };
    let completed = is_completed(&routes, stage).await;
    let scripts = match stage {
        "READY" => scripts(&routes),
        _ => Vec::new(),
    };
    respond(
        StatusCode::OK,
        &json!({"completed": completed, "scripts": scripts}),
    )
}

async fn is_completed(routes: &Routes, stage: &str) -> bool {
    match stage {
        "READY" => routes.init_scripts.are_completed() && routes.backend.is_healthy().await,
        "SHUTDOWN" => false,
        _ => true,
    }
}

fn scripts(routes: &Routes) -> Vec<Value> {
    let scripts = routes.init_scripts.list().into_iter();
    scripts
        .map(|(path, state)| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            json!({"stage": "READY", "name": name, "state": state})
        })
        .collect()
}

fn respond(status: StatusCode, document: &Value) -> Response {
    let headers = [(header::CONTENT_TYPE, "application/json")];
    (status, headers, with_spaces(document)).into_response()
}

/// JSON as Python writes it. Health checks use `grep '"completed": true'`, space included.
fn with_spaces(value: &Value) -> String {
    match value {
        Value::Array(items) => {
            let items: Vec<String> = items.iter().map(with_spaces).collect();
            format!("[{}]", items.join(", "))
        }
        Value::Object(members) => {
            let member = |(name, value)| format!("{}: {}", json!(name), with_spaces(value));
            let members: Vec<String> = members.iter().map(member).collect();
            format!("{{{}}}", members.join(", "))
        }
        scalar => scalar.to_string(),
    }
}
