//! What a port for clients serves: the KMS API on both wires, faults, time, status and audit.

use std::sync::Arc;

use meridian_api::{Administration, ApiConfig, ApiOptions, Cluster, Connections, Port, Scope};
use meridian_emulators::localstack::custom_key;
use meridian_proto::v1::audit_log_server::AuditLogServer;
use meridian_proto::v1::chaos_server::ChaosServer;
use meridian_raft::NodeId;
use tokio::net::TcpListener;

use crate::admin::chaos_service::ChaosService;
use crate::admin::control::grpc;
use crate::admin::control::service::ControlService;
use crate::admin::permissions;
use crate::audit::audit_service::AuditService;
use crate::health::checks::HealthChecks;
use crate::http::chaos::ChaosPages;
use crate::http::emulator_backend::EmulatorBackend;
use crate::http::events::EventStream;
use crate::http::{clock, console, control, health, metrics, replays};
use crate::monitoring::remote_events::RemoteEvents;
use crate::monitoring::request_observer::RequestObserver;
use crate::process::shared::Process;

impl Process {
    /// Everything that one port for clients serves. `node` is set if it belongs to one node.
    pub fn port(
        &self,
        cluster: Arc<dyn Cluster>,
        scope: Scope,
        node: Option<NodeId>,
        allow_chaos: bool,
    ) -> Port {
        let checks = HealthChecks {
            directory: self.directory.clone(),
            regions: self.regions.clone(),
            seeding: self.seeding.clone(),
            init_scripts: self.settings.init_scripts.clone(),
            audit: self.audit.clone(),
            node,
        };
        let chaos = self.chaos(allow_chaos);
        let chaos_pages = ChaosPages(chaos.clone()).router();
        let service = Arc::new(ControlService {
            iam: self.iam.clone(),
            directory: self.directory.clone(),
            checks: checks.clone(),
            lifecycle: self.lifecycle.clone(),
            others: self.settings.others.clone(),
            request_log: self.request_log.clone(),
            is_enforced: self.access.is_enforced(),
        });
        let emulators = meridian_emulators::Routes {
            backend: Arc::new(EmulatorBackend {
                chaos: chaos.clone(),
                control: service.clone(),
                metrics: self.metrics.clone(),
            }),
            others: self.settings.others.clone(),
            init_scripts: self.settings.init_scripts.clone(),
            chaos_rules: self.chaos_rules.clone(),
        };
        let events = EventStream {
            here: self.recent_events.clone(),
            remote: RemoteEvents {
                clock: self.faults.clock.clone(),
                directory: self.directory.clone(),
                regions: self.regions.clone(),
            },
            is_open: !self.access.is_enforced(),
        };
        let audit = AuditService {
            log: self.audit.clone(),
        };
        let region = match &scope {
            Scope::Region(name) => name.parse().ok(),
            Scope::Cluster => None,
        };
        let mut pages_for_all = metrics::router(self.metrics.clone(), checks.clone())
            .merge(grpc::public_router(service.clone()))
            .merge(health::router(checks.clone(), region))
            .merge(emulators.for_monitoring())
            .merge(
                self.settings
                    .console
                    .map(console::routes)
                    .unwrap_or_default(),
            );
        let add_fault = {
            let chaos = chaos.clone();
            axum::routing::post(move |request| chaos.serve_add_fault(request))
        };
        let routes = control::router(service.clone())
            .merge(grpc::router(service))
            .merge(chaos_pages)
            .merge(emulators.for_administration())
            .merge(clock::router(chaos.clone()))
            .merge(events.router())
            .route("/meridian.v1.Chaos/AddFault", add_fault)
            .route_service("/meridian.v1.Chaos/{*method}", ChaosServer::new(chaos))
            .route_service(
                "/meridian.v1.AuditLog/{*method}",
                AuditLogServer::new(audit),
            );
        let routes = match &self.settings.replays {
            Some(library) => {
                pages_for_all = pages_for_all.merge(replays::for_all(library.clone()));
                routes.merge(replays::for_administration(library.clone()))
            }
            None => routes,
        };
        let administration = Administration {
            routes,
            find: permissions::find,
            judge: permissions::authorizer(self.iam.clone()),
        };
        ApiConfig {
            cluster,
            scope,
            health: Arc::new(checks),
            authentication: self.access.authentication.clone(),
            iam: Some(self.iam.clone()),
            throttle: self.access.throttle.clone(),
            observer: Arc::new(RequestObserver {
                metrics: self.metrics.clone(),
                events: self.recent_events.clone(),
                requests: self.request_log.clone(),
                listener: self.settings.request_listener.clone(),
                regions: self.regions.clone(),
            }),
            auditor: self.audit.clone().map(|it| it as _),
            is_recorded: self.recorder().is_some(),
            options: ApiOptions {
                default_account: self.settings.default_account,
                accepts_unsigned: true,
                without_secrets: custom_key::without_material,
            },
        }
        .port(administration, pages_for_all)
        .with_allowed_origins(&self.settings.cors_origins)
        .with_others(self.settings.others.clone())
    }

    /// Faults and time for the whole cluster.
    pub fn chaos(&self, allowed: bool) -> ChaosService {
        ChaosService {
            directory: self.directory.clone(),
            regions: self.regions.clone(),
            faults: self.faults.clone(),
            allowed,
            generation: self.generation.clone(),
        }
    }

    pub fn clients(&self, listener: TcpListener) -> Connections {
        let (connection_limiter, tls) =
            (self.connection_limiter.clone(), self.settings.tls.clone());
        meridian_api::accept_clients(listener, connection_limiter, tls)
    }
}
