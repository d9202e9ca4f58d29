//! KeySets: streams the state of a key set as one region sees it.

use std::sync::Arc;
use std::time::Instant;

use futures::StreamExt;
use futures::stream::BoxStream;
use meridian_kms::RegionName;
use meridian_proto::AwsJson;
use meridian_proto::v1::key_sets_server::KeySets;
use meridian_proto::v1::{KeySetState, WatchKeySetRequest};
use tonic::Status;

use super::caller::authenticate;
use crate::auth::authenticator::{Authenticated, Authenticator};
use crate::error::call_error::{CallError, grpc_status};
use crate::limits::validator::reject_violations;
use crate::observe::observer::Observer;
use crate::request::request_id;

pub(super) const WATCH_KEY_SET: &str = "WatchKeySet";

pub(super) struct KeySetsService {
    pub(super) authenticator: Arc<Authenticator>,
    pub(super) observer: Arc<dyn Observer>,
}

type States = BoxStream<'static, Result<KeySetState, Status>>;

/// Counts a stream in the metrics when it ends, with the time for which the client has watched.
struct WatchMetric {
    observer: Arc<dyn Observer>,
    started: Instant,
    region: Option<RegionName>,
    outcome: &'static str,
}

impl WatchMetric {
    fn fail(&mut self, error: &CallError) -> Status {
        self.outcome = error.code();
        grpc_status(error)
    }
}

impl Drop for WatchMetric {
    fn drop(&mut self) {
        let region = self.region.as_ref().map_or("", RegionName::as_str);
        self.observer
            .finished(region, WATCH_KEY_SET, self.outcome, self.started.elapsed());
    }
}

#[tonic::async_trait]
impl KeySets for KeySetsService {
    type WatchKeySetStream = States;

    async fn watch_key_set(
        &self,
        request: tonic::Request<WatchKeySetRequest>,
    ) -> Result<tonic::Response<States>, Status> {
        let mut metric = WatchMetric {
            observer: self.observer.clone(),
            started: Instant::now(),
            region: self.authenticator.regions.port_region(),
            outcome: "ok",
        };
        let states = self.watch(request, &mut metric.region);
        let states = states.map_err(|error| metric.fail(&error))?;
        let states = states.map(move |state| state.map_err(|error| metric.fail(&error)));
        Ok(tonic::Response::new(states.boxed()))
    }
}

impl KeySetsService {
    fn watch(
        &self,
        request: tonic::Request<WatchKeySetRequest>,
        region: &mut Option<RegionName>,
    ) -> Result<BoxStream<'static, Result<KeySetState, CallError>>, CallError> {
        let (metadata, extensions, message) = request.into_parts();
        let (head, request_id) = ((&metadata, &extensions), request_id::fresh());
        let Authenticated { kms, caller, .. } =
            authenticate(&self.authenticator, head, &request_id, region)?;
        let mut violations = Vec::new();
        message.violations(&mut violations);
        reject_violations(&violations)?;
        Ok(kms.watch_key_set(caller, message.key_id.unwrap_or_default()))
    }
}
