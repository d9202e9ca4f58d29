//! Connects the routes of `meridian-emulators` with the cluster.

use std::sync::Arc;

use futures::future::BoxFuture;
use meridian_api::AdminError;
use meridian_emulators::Backend;
use meridian_proto::v1::Fault;

use crate::admin::chaos_service::ChaosService;
use crate::admin::control::lifecycle;
use crate::admin::control::service::ControlService;
use crate::monitoring::metrics::Metrics;
use crate::routing::new_region::NewRegion;

pub struct EmulatorBackend {
    pub chaos: ChaosService,
    pub control: Arc<ControlService>,
    pub metrics: Metrics,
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
        let counts = self.metrics.request_counts();
        counts
            .iter()
            .any(|(_, _, outcome, count)| *outcome == "ok" && *count > 0)
    }

    fn is_healthy(&self) -> BoxFuture<'_, bool> {
        Box::pin(async {
            let regions = self.control.checks.all_regions().await;
            regions.iter().all(|(_, it)| it.is_ok())
        })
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
        Box::pin(async { Ok(lifecycle::reset_cluster(&self.control).await.map(drop)?) })
    }
}
