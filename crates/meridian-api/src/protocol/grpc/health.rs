//! gRPC's health service. It answers for the region in the metadata, or else for that of the port.
//! Without a region it says only that the port is up.

use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::{BoxStream, iter, pending, unfold};
use meridian_kms::RegionName;
use meridian_proto::v1::key_management_server::SERVICE_NAME as KEY_MANAGEMENT;
use meridian_proto::v1::key_sets_server::SERVICE_NAME as KEY_SETS;
use meridian_proto::v1::{audit_log_server, chaos_server, control_server};
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::{self, Health};
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

use super::caller::{REGION, unknown_region_message};
use super::health_list::HealthListResponse;
use crate::backend::health::RegionHealth;
use crate::backend::regions::Regions;

/// How often Watch checks its region.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

/// Each service, and whether it depends on a region. The empty name stands for the whole server.
const SERVICES: [(&str, bool); 9] = [
    ("", true),
    (KEY_MANAGEMENT, true),
    (KEY_SETS, true),
    (audit_log_server::SERVICE_NAME, false),
    (chaos_server::SERVICE_NAME, false),
    (control_server::SERVICE_NAME, false),
    (health_server::SERVICE_NAME, false),
    ("grpc.reflection.v1.ServerReflection", false),
    ("grpc.reflection.v1alpha.ServerReflection", false),
];

/// `None` if the service is not served.
fn is_regional(request: &Request<HealthCheckRequest>) -> Option<bool> {
    let found = SERVICES.iter().find(|it| it.0 == request.get_ref().service);
    found.map(|it| it.1)
}

#[derive(Clone)]
pub(crate) struct HealthService {
    pub(crate) regions: Regions,
    pub(crate) health: Arc<dyn RegionHealth>,
}

impl HealthService {
    fn region(&self, request: &Request<HealthCheckRequest>) -> Result<Option<RegionName>, Status> {
        match is_regional(request) {
            None => Err(Status::not_found("service not registered")),
            Some(false) => Ok(None),
            Some(true) => self.named_region(request.metadata()),
        }
    }

    pub(super) async fn list(
        self,
        request: Request<()>,
    ) -> Result<Response<HealthListResponse>, Status> {
        let region = self.named_region(request.metadata())?;
        let (of_region, of_port) = (self.status(region.as_ref()).await, self.status(None).await);
        let statuses = SERVICES.map(|(name, is_regional)| {
            (
                name.to_owned(),
                if is_regional { of_region } else { of_port },
            )
        });
        Ok(Response::new(HealthListResponse {
            statuses: statuses.into(),
        }))
    }

    fn named_region(&self, metadata: &MetadataMap) -> Result<Option<RegionName>, Status> {
        let Some(name) = metadata.get(REGION) else {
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
        if is_regional(&request).is_none() {
            let status = ServingStatus::ServiceUnknown.into();
            return Ok(Response::new(
                iter([Ok(HealthCheckResponse { status })])
                    .chain(pending())
                    .boxed(),
            ));
        }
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
