//! The flags of every command that starts a cluster, and the settings that follow from them.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use clap::{ArgAction, Args, Command, Id};
use meridian_chaos::Profile;
use meridian_emulators::Settings as EmulatorDefaults;
use meridian_harness::Target;
use meridian_kms::{AccountId, RegionName};
use meridian_node::{
    AllowedOrigin, AuditFiles, ClusterSettings, OtherServices, Snapshot, XksSettings,
};
use meridian_scenario::Scenario;

use crate::args::{account_id, listen_address, plain_url};
use crate::flags::{Item, whole};
use crate::web_console::EmbeddedConsole;

pub const DEFAULT_DATA_DIR: &str = "./meridian-data";

/// One day.
const XKS_TIMEOUT_MAX_MS: u64 = 86_400_000;

/// The flags that take effect in a simulation. It refuses all others.
const SIMULATED: [&str; 4] = ["seed_file", "profile", "regions", "nodes_per_region"];

#[derive(Args)]
pub struct ClusterArgs {
    /// Replication lag [default: instant, or the scenario's]
    ///
    /// A reset returns to it. `meridian chaos profile --help` describes the profiles.
    #[arg(help_heading = "Regions and lag")]
    #[arg(long, value_name = "NAME", action = ArgAction::Set)]
    #[arg(value_parser = Item(PossibleValuesParser::new(Profile::ALL.map(Profile::name)))
        .try_map(|name| Profile::from_name(&name).ok_or("unknown profile")))]
    // Only `test` accepts more than one.
    pub profile: Vec<Profile>,
    /// Initial regions [default: us-east-1,eu-west-1,ap-southeast-2]
    ///
    /// They are added to those of a scenario. Any other AWS region starts at its first request.
    #[arg(help_heading = "Regions and lag")]
    #[arg(long, value_name = "REGION,...", value_delimiter = ',', value_parser = Item(str::parse::<RegionName>))]
    pub regions: Vec<RegionName>,
    /// Number of nodes in each region, usually 1, 3 or 5 [default: 3, or the scenario's]
    #[arg(help_heading = "Regions and lag")]
    #[arg(long, value_name = "N", value_parser = whole(1..=9_u64))]
    pub nodes_per_region: Option<u64>,
    /// Throttle requests above AWS's request quotas, multiplied by FACTOR
    #[arg(help_heading = "Regions and lag")]
    #[arg(long, value_name = "FACTOR", num_args = 0..=1, default_missing_value = "1", require_equals = true)]
    #[arg(value_parser = meridian_input::number::decimal)]
    throttle: Option<f64>,
    /// Load accounts, users and keys from this seed file
    ///
    /// A seed.yaml of local-kms works too. Existing keys are not changed.
    #[arg(help_heading = "Initial state")]
    #[arg(long, alias = "keys", value_name = "FILE")]
    pub seed_file: Option<PathBuf>,
    /// Restore a snapshot from `meridian snapshot save`
    ///
    /// The cluster gets the regions of the snapshot. It is in memory unless `up` has an empty
    /// --data-dir.
    #[arg(help_heading = "Initial state")]
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    /// Key files for a snapshot without secrets [default: DATA_DIR/secrets]
    ///
    /// Without --data-dir, that is ./meridian-data/secrets.
    #[arg(help_heading = "Initial state")]
    #[arg(long, value_name = "DIR", requires = "from")]
    secrets_dir: Option<PathBuf>,
    /// Account for access key IDs that are not account IDs [default: 000000000000]
    ///
    /// moto uses 123456789012.
    #[arg(help_heading = "Initial state")]
    #[arg(long, value_name = "ID", value_parser = account_id)]
    pub default_account: Option<AccountId>,
    /// Address or port, if your application has a fixed endpoint [default: a free port]
    #[arg(help_heading = "Network")]
    #[arg(long, value_name = "ADDR", value_parser = listen_address)]
    pub listen: Option<SocketAddr>,
    /// Allow unauthenticated access from other hosts, such as containers
    ///
    /// Not needed if the seed file enforces authorization.
    #[arg(help_heading = "Network")]
    #[arg(long, requires = "listen")]
    public: bool,
    /// Forward requests for other AWS services to this URL
    ///
    /// Your application can then use one endpoint for Meridian and, for example, LocalStack.
    #[arg(help_heading = "Network")]
    #[arg(long, value_name = "URL", value_parser = plain_url)]
    others: Option<http::Uri>,
    /// Let web pages from this origin call KMS, STS and IAM; repeatable
    ///
    /// For example `http://localhost:3000`. They cannot use the control API.
    #[arg(help_heading = "Network")]
    #[arg(long, value_name = "ORIGIN", value_parser = str::parse::<AllowedOrigin>)]
    cors_origin: Vec<AllowedOrigin>,
    /// Append CloudTrail records to this file, as JSON lines
    ///
    /// One for each request, and one for each service event such as an automatic rotation.
    #[arg(help_heading = "Recording")]
    #[arg(long = "audit-file", alias = "audit", value_name = "FILE")]
    audit: Option<PathBuf>,
    /// Append EventBridge events to this file, as JSON lines
    #[arg(help_heading = "Recording")]
    #[arg(long = "events-file", alias = "events", value_name = "FILE")]
    events: Option<PathBuf>,
    /// Send requests for the XKS proxy https://HOST to ADDR; repeatable
    ///
    /// Uses plain HTTP, or TLS if ADDR starts with https://.
    #[arg(help_heading = "External key stores and enclaves")]
    #[arg(long, value_name = "HOST=ADDR", value_parser = xks_proxy)]
    xks_proxy: Vec<(String, String)>,
    /// PEM file with the CA certificates to trust for XKS proxies
    #[arg(help_heading = "External key stores and enclaves")]
    #[arg(long, value_name = "FILE")]
    xks_ca: Option<PathBuf>,
    /// Timeout for an XKS proxy, in milliseconds
    #[arg(help_heading = "External key stores and enclaves")]
    #[arg(long, value_name = "MS", default_value_t = XksSettings::default().timeout_ms)]
    #[arg(value_parser = whole(0..=XKS_TIMEOUT_MAX_MS))]
    xks_timeout: u64,
    /// PEM root certificate for Nitro Enclaves attestation documents
    ///
    /// Without it, every attestation document is rejected.
    #[arg(help_heading = "External key stores and enclaves")]
    #[arg(long, value_name = "FILE")]
    attestation_root: Option<PathBuf>,
}

/// Reads `HOST=ADDR`.
fn xks_proxy(text: &str) -> Result<(String, String), String> {
    let (host, address) = text.split_once('=').ok_or("expected HOST=ADDR")?;
    let place = address.strip_prefix("https://").unwrap_or(address);
    if host.is_empty() || !place.contains(':') {
        return Err("expected HOST=ADDR, with an ADDR such as 127.0.0.1:8443".into());
    }
    Ok((host.into(), address.into()))
}

impl ClusterArgs {
    /// The files that the cluster's first state comes from.
    pub fn input_files(&self) -> impl Iterator<Item = PathBuf> {
        self.seed_file.iter().chain(&self.from).cloned()
    }

    /// # Errors
    /// The snapshot cannot be read.
    pub fn settings(
        &self,
        data_dir: Option<&Path>,
        defaults: &EmulatorDefaults,
    ) -> anyhow::Result<ClusterSettings> {
        let beside_data = data_dir
            .unwrap_or(Path::new(DEFAULT_DATA_DIR))
            .join("secrets");
        let key_files = self.secrets_dir.as_ref().unwrap_or(&beside_data);
        let snapshot = self.from.as_deref().map(Snapshot::read).transpose()?;
        Ok(ClusterSettings {
            listen: self.listen,
            public: self.public,
            cors_origins: [&self.cors_origin[..], &defaults.cors_origins[..]].concat(),
            others: self.others.clone().map(OtherServices::at),
            seed_file: self.seed_file.clone().or(defaults.seed_file.clone()),
            from: snapshot.map(|it| Arc::new(it.with_key_files(key_files))),
            default_account: self.default_account.unwrap_or(defaults.account),
            throttle: self.throttle,
            audit: AuditFiles {
                records: self.audit.clone(),
                events: self.events.clone(),
            },
            xks: XksSettings {
                proxies: self.xks_proxy.iter().cloned().collect(),
                ca_file: self.xks_ca.clone(),
                timeout_ms: self.xks_timeout,
            },
            attestation_root_file: self.attestation_root.clone(),
            console: Some(&EmbeddedConsole),
            ..ClusterSettings::default()
        })
    }

    /// The cluster of a run. Its history is a temporary file unless `record` names one.
    ///
    /// # Errors
    /// As [`ClusterArgs::settings`].
    pub fn target(&self, record: Option<PathBuf>) -> anyhow::Result<Target> {
        let settings = self.settings(None, &EmulatorDefaults::default())?;
        Ok(Target::New(Box::new(ClusterSettings {
            record,
            ..settings
        })))
    }

    /// Applies the flags for which a scenario has fields of its own.
    pub fn apply_to(&self, scenario: &mut Scenario) {
        let topology = &mut scenario.topology;
        for region in self.region_names() {
            if !topology.regions.contains(&region) {
                topology.regions.push(region);
            }
        }
        topology.nodes_per_region = self.nodes_per_region.unwrap_or(topology.nodes_per_region);
        if let Some(&profile) = self.profile.first() {
            scenario.profile = profile.into();
        }
    }

    /// The settings that reading the seed file needs.
    pub fn seed_settings(&self) -> ClusterSettings {
        ClusterSettings {
            seed_file: self.seed_file.clone(),
            default_account: self.default_account.unwrap_or_default(),
            ..ClusterSettings::default()
        }
    }

    pub fn region_names(&self) -> Vec<String> {
        self.regions.iter().map(ToString::to_string).collect()
    }

    /// The flags that need real nodes.
    pub fn live_only() -> Vec<Id> {
        let group = ClusterArgs::augment_args(Command::new("cluster"));
        let all = group.get_arguments().map(|it| it.get_id().clone());
        all.filter(|it| !SIMULATED.contains(&it.as_str())).collect()
    }
}
