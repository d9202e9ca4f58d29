//! Connects the routes of `meridian-emulators` with the cluster.

use futures::future::BoxFuture;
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

    fn is_healthy(&self) -> BoxFuture<'_, bool> {
        Box::pin(self.status.are_regions_ready())
    }

    fn faults(&self) -> Vec<Fault> {
        self.chaos.list().faults
    }

    fn add_fault(&self, fault: Fault) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async { Ok(self.chaos.add(fault).await.map(drop)?) })
    }

    fn remove_fault<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Result<(), AdminError>> {
        Box::pin(async { Ok(self.chaos.remove(id).await.map(drop)?) })
    }

    fn reset(&self) -> BoxFuture<'_, Result<(), AdminError>> {
        Box::pin(async { lifecycle::reset_cluster(&self.lifecycle).await.map(drop) })
    }
}
