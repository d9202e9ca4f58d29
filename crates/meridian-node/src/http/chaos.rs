//! Faults over plain HTTP, for tests in any language:
//!
//! * `POST /chaos/faults` with a fault as JSON: `{"id": "…"}`
//! * `GET /chaos/faults`: `{"faults": […], "allowed": true}`
//! * `DELETE /chaos/faults`, `DELETE /chaos/faults/ID`: `{"removed": 1}`
//! * `PUT /chaos/profile/NAME`: the faults that are active then
//! * `POST /chaos/verdict`: what the judge says of a cluster that records itself
//!
//! A fault is the message `meridian.v1.Fault` in protobuf's JSON form, such as
//! `{"link": {"from": "us-east-1", "to": "eu-west-1"}, "cut": {}}`.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::{Json, Router};
use meridian_api::AdminError;
use meridian_compat::{fault, output};
use meridian_proto::control;
use meridian_proto::proto_json::to_json;
use meridian_proto::v1::ListFaultsResponse;
use serde_json::{Value, json};

use crate::admin::chaos_service::ChaosService;
use crate::http::operation::RouterExt as _;

/// The pages of a front door.
pub struct ChaosPages(pub ChaosService);

impl ChaosPages {
    pub fn router(self) -> Router {
        Router::new()
            .operation(control::ADD_FAULT, add)
            .operation(control::LIST_FAULTS, list)
            .operation(control::CLEAR_FAULTS, clear)
            .operation(control::REMOVE_FAULT, remove)
            .operation(control::SET_PROFILE, set_profile)
            .operation(control::GET_VERDICT, verdict)
            .with_state(self.0)
    }
}

type PageResult = Result<Json<Value>, AdminError>;

async fn add(State(chaos): State<ChaosService>, body: String) -> PageResult {
    let fault = fault::from_json(&body)
        .map_err(|why| AdminError::bad_request(format!("invalid fault: {why}")))?;
    Ok(Json(json!({"id": chaos.add(fault).await?})))
}

async fn list(State(chaos): State<ChaosService>) -> Json<Value> {
    let Json(mut list) = listed(&chaos.list());
    list["allowed"] = chaos.allowed.into();
    Json(list)
}

async fn set_profile(State(chaos): State<ChaosService>, Path(name): Path<String>) -> PageResult {
    Ok(listed(&chaos.set_profile(&name).await?))
}

async fn verdict(State(chaos): State<ChaosService>) -> PageResult {
    let mut verdict = to_json("Verdict", &chaos.verdict(None).await?);
    output::add_to_verdict(&mut verdict);
    Ok(Json(verdict))
}

fn listed(list: &ListFaultsResponse) -> Json<Value> {
    let faults: Vec<Value> = list.faults.iter().map(fault::to_json).collect();
    Json(json!({"faults": faults, "fired": list.fired}))
}

async fn clear(State(chaos): State<ChaosService>) -> PageResult {
    Ok(Json(json!({"removed": chaos.clear().await?.len()})))
}

async fn remove(State(chaos): State<ChaosService>, Path(id): Path<String>) -> PageResult {
    match chaos.remove(&id).await? {
        Some(_) => Ok(Json(json!({"removed": 1}))),
        None => Err(AdminError(
            StatusCode::NOT_FOUND,
            format!("no active fault has the ID {id:?}"),
        )),
    }
}
