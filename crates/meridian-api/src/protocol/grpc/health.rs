//! gRPC's health service. It answers for the region in the metadata, or else for that of the port.
//! Without a region it says only that the port is up.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::{BoxStream, unfold};
use meridian_kms::RegionName;
use meridian_proto::v1::key_management_server::SERVICE_NAME as KEY_MANAGEMENT;
use meridian_proto::v1::key_sets_server::SERVICE_NAME as KEY_SETS;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::Health;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

use super::caller::{REGION, unknown_region_message};
use crate::backend::health::RegionHealth;
use crate::backend::regions::Regions;

/// How often Watch checks its region.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone)]
pub(crate) struct HealthService {
    pub(crate) regions: Regions,
    pub(crate) health: Arc<dyn RegionHealth>,
}

impl HealthService {
    fn region(&self, request: &Request<HealthCheckRequest>) -> Result<Option<RegionName>, Status> {
        if !["", KEY_MANAGEMENT, KEY_SETS].contains(&request.get_ref().service.as_str()) {
            return Err(Status::not_found("service not registered"));
        }
        let Some(name) = request.metadata().get(REGION) else {
            return Ok(self.regions.port_region());
        };
        match name.to_str().ok().and_then(|name| self.regions.get(name)) {
            Some((region, _)) => Ok(Some(region)),
            None => Err(Status::not_found(unknown_region_message(&self.regions))),
        }
    }

    async fn status(&self, region: Option<&RegionName>) -> HealthCheckResponse {
        let status = match region {
            Some(region) if !self.health.is_serving(region).await => ServingStatus::NotServing,
            _ => ServingStatus::Serving,
        };
        HealthCheckResponse {
            status: status.into(),
        }
    }
}

#[tonic::async_trait]
impl Health for HealthService {
    type WatchStream = BoxStream<'static, Result<HealthCheckResponse, Status>>;

    async fn check(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<HealthCheckResponse>, Status> {
        let region = self.region(&request)?;
        Ok(Response::new(self.status(region.as_ref()).await))
    }

    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let start = (self.clone(), self.region(&request)?, None);
        let changes = unfold(start, |(service, region, sent)| async move {
            loop {
                let status = service.status(region.as_ref()).await;
                if sent != Some(status) {
                    return Some((Ok(status), (service, region, Some(status))));
                }
                tokio::time::sleep(WATCH_INTERVAL).await;
            }
        });
        Ok(Response::new(changes.boxed()))
    }
}
