//! The settings that go from the command line to the nodes as one value.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

use meridian_api::{AllowedOrigin, OtherServices};
use meridian_emulators::local_kms::Placement;
use meridian_emulators::localstack::InitScripts;
use meridian_kms::{AccountId, RegionName};
use meridian_scenario::seed::Seed;
use meridian_tls::ServerTls;

use crate::audit::audit_log::AuditFiles;
use crate::config::access::read_seed;
use crate::config::node_config::{NodeConfig, TlsFiles};
use crate::config::xks::XksSettings;
use crate::http::console::WebConsole;
use crate::http::replays::Replays;
use crate::requests::listener::RequestListener;
use crate::serving::wrapping_keys::SpareWrappingKeys;
use crate::snapshot::Snapshot;
use crate::time::emulated_clock::EmulatedClock;

/// How the nodes of a process behave, whichever command has started them. Pass it on whole, and
/// read a field only where it takes effect.
#[derive(Clone, Default)]
pub struct ClusterSettings {
    /// The cluster endpoint; a free port by default. The regions' ports follow it, and the nodes'
    /// ports begin a hundred after it. Port 0 lets the system choose all of them.
    pub listen: Option<SocketAddr>,
    /// Allows unauthenticated access on an address that is not loopback.
    pub public: bool,
    pub tls: Option<ServerTls>,
    /// Where requests for other AWS services are forwarded.
    pub others: Option<OtherServices>,
    /// The origins whose pages may call KMS, STS and IAM.
    pub cors_origins: Vec<AllowedOrigin>,
    pub seed_file: Option<PathBuf>,
    /// A snapshot to start from. The cluster also gets its regions.
    pub from: Option<Arc<Snapshot>>,
    /// The account of callers whose credentials name none.
    pub default_account: AccountId,
    /// Throttles requests above AWS's quotas times this factor.
    pub throttle: Option<f64>,
    /// Where to write the history. The cluster must not have any data yet.
    pub record: Option<PathBuf>,
    /// The emulated clock, for a caller that needs it before the start. Clusters cannot share one.
    pub clock: Option<EmulatedClock>,
    pub audit: AuditFiles,
    pub xks: XksSettings,
    pub attestation_root_file: Option<PathBuf>,
    /// The scripts that the program runs once the cluster is ready.
    pub init_scripts: Arc<InitScripts>,
    pub request_listener: Option<Arc<dyn RequestListener>>,
    pub console: Option<&'static dyn WebConsole>,
    /// The incidents that the console can replay.
    pub replays: Option<Arc<dyn Replays>>,
    /// Shared by all clones. Only a cluster without a data directory uses them.
    pub spare_wrapping_keys: SpareWrappingKeys,
}

impl ClusterSettings {
    /// For a node that has its process to itself.
    pub(crate) fn of_node(config: &NodeConfig) -> anyhow::Result<ClusterSettings> {
        Ok(ClusterSettings {
            public: config.public,
            tls: config.tls.as_ref().map(TlsFiles::read).transpose()?,
            seed_file: config.seed_file.clone(),
            throttle: config.throttle,
            audit: AuditFiles {
                records: config.audit_file.clone(),
                events: config.events_file.clone(),
            },
            xks: config.xks.clone(),
            attestation_root_file: config.attestation_root_file.clone(),
            ..ClusterSettings::default()
        })
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.listen.unwrap_or((Ipv4Addr::LOCALHOST, 0).into())
    }

    /// Reads the seed file, if there is one. The keys of a file of local-kms go to `region`.
    ///
    /// # Errors
    /// The file cannot be read or is invalid.
    pub fn read_seed(&self, region: &RegionName) -> anyhow::Result<Option<Seed>> {
        let account = self.default_account;
        let read = |file| read_seed(file, &Placement { account, region });
        self.seed_file.as_deref().map(read).transpose()
    }
}
