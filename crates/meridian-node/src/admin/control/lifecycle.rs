//! Reset, snapshot and convergence. Only the snapshot works with one process per node.

use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use meridian_emulators::reset::reset_others;
use meridian_kms::RegionName;
use meridian_proto::v1::{GetConvergenceResponse, ResetResponse};
use tonic::Status;

use crate::admin::cluster_control::{ClusterControl, ResetNotAllowed};
use crate::admin::control::service::ControlService;
use crate::snapshot::Snapshot;

const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(30);

/// Resets the cluster alone, and returns its regions.
pub async fn reset_cluster(control: &ControlService) -> Result<Vec<RegionName>, Status> {
    cluster(control, "be reset")?.reset().await.map_err(failed)
}

/// Also resets the emulator for other services. Not every emulator can be reset, so its failure
/// does not fail the request.
pub async fn reset(control: &ControlService) -> Result<ResetResponse, Status> {
    let regions = reset_cluster(control).await?;
    let others = match &control.others {
        Some(others) => Some(reset_others(others).await),
        None => None,
    };
    if let Some(Err(why)) = &others {
        tracing::warn!(why, "the other services were not reset");
    }
    Ok(ResetResponse {
        reset: true,
        regions: regions.iter().map(ToString::to_string).collect(),
        others_reset: others.as_ref().map(Result::is_ok),
        others_error: others.and_then(Result::err),
    })
}

/// The contents of a snapshot file. They are wiped when their last slice is dropped.
pub async fn snapshot(control: &ControlService) -> Result<Bytes, Status> {
    let snapshot = if control.directory.is_in_process() {
        let cluster = cluster(control, "save a snapshot")?;
        cluster.snapshot().await.map_err(failed)?
    } else {
        let collected = Snapshot::collect(&control.directory, control.is_enforced).await;
        collected.map_err(|why| Status::unavailable(format!("{why:#}")))?
    };
    let bytes = tokio::task::spawn_blocking(move || snapshot.to_bytes()).await;
    bytes
        .map(Bytes::from_owner)
        .map_err(|error| failed(error.into()))
}

pub async fn convergence(
    control: &ControlService,
    timeout_ms: Option<u64>,
) -> Result<GetConvergenceResponse, Status> {
    let timeout = timeout_ms.map_or(CONVERGENCE_TIMEOUT, Duration::from_millis);
    let result = cluster(control, "report convergence")?
        .converged(timeout)
        .await;
    Ok(GetConvergenceResponse {
        converged: result.is_ok(),
        reason: result.err(),
    })
}

fn cluster(control: &ControlService, action: &str) -> Result<Arc<dyn ClusterControl>, Status> {
    control
        .lifecycle
        .get()
        .and_then(Weak::upgrade)
        .ok_or_else(|| {
            Status::failed_precondition(format!(
                "a cluster of `meridian node` processes cannot {action}: use `meridian up` for that"
            ))
        })
}

fn failed(error: anyhow::Error) -> Status {
    let why = format!("{error:#}");
    match error.is::<ResetNotAllowed>() {
        true => Status::failed_precondition(why),
        false => Status::internal(why),
    }
}
