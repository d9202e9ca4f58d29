//! Connects the routes of `meridian-emulators` with the cluster.

use meridian_api::AdminError;
use meridian_emulators::Backend;
use meridian_proto::v1::Fault;

use crate::admin::chaos_service::ChaosService;
use crate::admin::cluster_control::LifecycleSlot;
use crate::http::lifecycle;
use crate::http::status::StatusPages;
use crate::routing::new_region::NewRegion;

pub struct EmulatorBackend {
    pub chaos: ChaosService,
    pub status: StatusPages,
    pub lifecycle: LifecycleSlot,
}

#[tonic::async_trait]
impl Backend for EmulatorBackend {
    fn regions(&self) -> Vec<String> {
        let names = self.chaos.directory.names();
        names.iter().map(ToString::to_string).collect()
    }

    fn can_have_region(&self, name: &str) -> bool {
        self.regions().iter().any(|it| it == name)
            || NewRegion::of(name, self.chaos.regions.starter()).is_some()
    }

    fn has_served_requests(&self) -> bool {
        let counts = self.status.metrics.request_counts();
        counts
            .iter()
            .any(|(_, _, outcome, count)| *outcome == "ok" && *count > 0)
    }

    async fn is_healthy(&self) -> bool {
        self.status.are_regions_ready().await
    }

    fn faults(&self) -> Vec<Fault> {
        self.chaos.list().faults
    }

    async fn add_fault(&self, fault: Fault) -> Result<(), AdminError> {
        self.chaos.add(fault).await?;
        Ok(())
    }

    async fn remove_fault(&self, id: &str) -> Result<(), AdminError> {
        self.chaos.remove(id).await?;
        Ok(())
    }

    async fn reset(&self) -> Result<(), AdminError> {
        lifecycle::reset_cluster(&self.lifecycle).await.map(drop)
    }
}
