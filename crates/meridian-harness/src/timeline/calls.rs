//! Calls: what clients of a scenario ask of a region, and how that ended for them.

use meridian_client::{CallFailed, Cluster, Region};
use meridian_kms::{Response, Timestamp};
use meridian_proto::v1::GetClockRequest;
use meridian_scenario::{Call, CallEnd, import};

use super::state::RunState;

/// Why a call has no answer.
enum Stopped {
    /// The service, or the way to it, failed.
    Failed(CallFailed),
    /// The scenario asks for what there is not.
    Impossible(String),
}

impl From<CallFailed> for Stopped {
    fn from(failed: CallFailed) -> Stopped {
        Stopped::Failed(failed)
    }
}

impl From<String> for Stopped {
    fn from(what: String) -> Stopped {
        Stopped::Impossible(what)
    }
}

/// Calls, and keeps what the answer defines.
///
/// # Errors
/// The scenario asks for what there is not.
pub async fn call(
    state: &RunState,
    cluster: &Cluster,
    region: &Region,
    call: &Call,
) -> Result<CallEnd, String> {
    match answer(state, cluster, region, call).await {
        Ok(response) => Ok(CallEnd::Ok(state.answered(call, &response))),
        Err(Stopped::Impossible(what)) => Err(what),
        Err(Stopped::Failed(failed)) if failed.definite => Ok(CallEnd::Error {
            code: failed.code.unwrap_or_else(|| "Unreachable".into()),
            message: failed.message,
        }),
        Err(Stopped::Failed(_)) => Ok(CallEnd::Unknown),
    }
}

async fn answer(
    state: &RunState,
    cluster: &Cluster,
    region: &Region,
    call: &Call,
) -> Result<Response, Stopped> {
    let request = state.with_bindings(|it| it.request(call))?;
    let caller = state.caller(call, region.name());
    let as_caller = caller.map(|account| region.asked_by(&account.to_string()));
    let as_caller = as_caller.transpose().map_err(|error| error.to_string())?;
    let region = as_caller.as_ref().unwrap_or(region);
    let response = region.call(&request).await?;
    let (
        Call::Import {
            key,
            material: number,
            expires_after,
            ..
        },
        Response::GetParametersForImport(parameters),
    ) = (call, &response)
    else {
        return Ok(response);
    };
    let material = state.with_bindings(|it| it.material(key, *number));
    let wrapped = import::wrap(parameters, &material).map_err(|it| it.to_string())?;
    let valid_to = match expires_after {
        None => None,
        Some(span) => Some(now(cluster, region.name()).await?.plus_ms(span.ms())),
    };
    let token = parameters.import_token.clone();
    let request =
        state.with_bindings(|it| it.import_request(call, token, wrapped.into(), valid_to))?;
    Ok(region.call(&request).await?)
}

/// The time in a region.
async fn now(cluster: &Cluster, region: &str) -> Result<Timestamp, Stopped> {
    let clock = cluster.get_clock(GetClockRequest {}).await?;
    let found = clock.regions.into_iter().find(|it| it.region == region);
    let now = found.and_then(|it| it.now);
    let now = now.ok_or_else(|| format!("cannot read the clock of {region}"))?;
    Ok(Timestamp::from_proto(&now))
}
