//! `ApiConfig`: builds a [`Port`], and gives each of its parts the settings that it needs.

use std::sync::Arc;

use axum::Router;
use meridian_kms::{AccountId, Request};

use crate::audit::auditor::Auditor;
use crate::audit::pending_record::AuditLog;
use crate::auth::authentication::Authentication;
use crate::auth::authenticator::Authenticator;
use crate::backend::cluster::Cluster;
use crate::backend::health::RegionHealth;
use crate::backend::last_known_iam::LastKnownIam;
use crate::backend::regions::{Regions, Scope};
use crate::limits::throttle::Throttle;
use crate::limits::validator::Validator;
use crate::observe::observation::Observers;
use crate::observe::observer::Observer;
use crate::protocol::context::ApiContext;
use crate::protocol::grpc::health::HealthService;
use crate::protocol::kms_api::KmsApi;
use crate::routing::administration::Administration;
use crate::routing::port::Port;

/// The settings of a port for clients.
pub struct ApiConfig {
    pub cluster: Arc<dyn Cluster>,
    pub scope: Scope,
    pub health: Arc<dyn RegionHealth>,
    pub authentication: Authentication,
    /// `None` for a cluster without IAM.
    pub iam: Option<Arc<dyn LastKnownIam>>,
    /// Enforces request quotas.
    pub throttle: Option<Arc<Throttle>>,
    /// The metrics and the request log.
    pub observer: Arc<dyn Observer>,
    /// The audit log.
    pub auditor: Option<Arc<dyn Auditor>>,
    /// Whether a history is recorded, which needs to know the retries of a request.
    pub is_recorded: bool,
    pub options: ApiOptions,
}

/// Differences from AWS that clients of other emulators rely on. The default has none.
#[derive(Clone, Copy)]
pub struct ApiOptions {
    /// The account of a caller whose credentials name none, unless authorization is enforced.
    pub default_account: AccountId,
    /// Whether such a port accepts unsigned KMS requests. They go to its first region.
    pub accepts_unsigned: bool,
    /// The request to validate and log, if the original has secrets to remove.
    pub without_secrets: fn(&Request) -> Option<Request>,
}

impl Default for ApiOptions {
    fn default() -> ApiOptions {
        ApiOptions {
            default_account: AccountId::default(),
            accepts_unsigned: false,
            without_secrets: |_| None,
        }
    }
}

impl ApiConfig {
    /// A port with KMS, IAM, STS, gRPC health and reflection, administration, and `public` routes
    /// that need no authentication.
    ///
    /// The port has its own fallback, so the given routes must have none.
    /// [`Router::reset_fallback`] removes tonic's.
    pub fn port(self, administration: Administration, public: Router) -> Port {
        let audit_log = self.auditor.map(|auditor| AuditLog {
            auditor,
            authentication: self.authentication.clone(),
        });
        let authenticator = Arc::new(Authenticator {
            regions: Regions {
                cluster: self.cluster,
                scope: self.scope,
            },
            authentication: self.authentication,
            iam: self.iam,
            default_account: self.options.default_account,
            accepts_unsigned: self.options.accepts_unsigned,
            reads_invocation_id: self.is_recorded,
        });
        let administration = administration.guarded(authenticator.clone(), audit_log.clone());
        let observers = Observers {
            observer: self.observer,
            audit_log,
            port_region: authenticator.regions.port_region(),
        };
        let health = HealthService {
            regions: authenticator.regions.clone(),
            health: self.health,
        };
        let context = ApiContext {
            authenticator,
            validator: Validator {
                throttle: self.throttle,
            },
            without_secrets: self.options.without_secrets,
        };
        Port::new(
            KmsApi::new(context, observers),
            health,
            public.merge(administration),
        )
    }
}
