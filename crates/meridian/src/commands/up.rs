//! `meridian up`: a whole cluster in this process, and how to talk to it.

mod detach;
mod init;
mod introduction;
mod listen;
pub mod shortcut;
mod start_error;
mod tls;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use clap::builder::{ArgPredicate, PossibleValuesParser};
use meridian_chaos::Profile;
use meridian_emulators::localstack::{InitScripts, READY_LINE};
use meridian_emulators::{Emulator, Settings};
use meridian_kms::{AccountId, RegionName};
use meridian_node::{
    AuditFiles, DataLock, OtherServices, RunningCluster, Snapshot, UpOptions, XksSettings,
};

use crate::args::{DEFAULT_ENDPOINT, DEFAULT_REGIONS, OutputFormat, account_id, plain_url};
use crate::commands::up::detach::Ready;
use crate::commands::up::init::OnFailure;
use crate::commands::up::introduction::{addresses, banner};
pub use crate::commands::up::listen::{ListenArgs, reached};
use crate::commands::up::start_error::advise;
use crate::commands::up::tls::TlsArgs;
use crate::console::{Console, bad, counted, good};
use crate::failure::Interrupted;
use crate::flags::{Item, whole};
use crate::gallery::Gallery;
use crate::shell::shell_path;
use crate::signal::asked_to_end;
use crate::verdict::violated;
use crate::web_console::EmbeddedConsole;
use crate::{activity, detached};

/// How long to wait until every region has a leader before saying that one is missing.
const HEALTHY_WITHIN: Duration = Duration::from_secs(30);

/// How long to wait until the regions of a recorded cluster agree before it stops.
const AT_REST_WITHIN: Duration = Duration::from_secs(5);

pub const STOPPING: &str = "stopping";

pub const DEFAULT_DATA_DIR: &str = "./meridian-data";

/// One day.
const XKS_TIMEOUT_MAX_MS: u64 = 86_400_000;

#[derive(Args)]
pub struct UpArgs {
    /// Run in the background, and return when the cluster is ready
    ///
    /// `meridian down` stops the cluster. If it fails to start, its log is printed and the exit
    /// code is 1. With `--output json`, the result also has `pid` and `log_file`.
    #[arg(short, long, conflicts_with = "attached")]
    detach: bool,
    /// With --detach: append the cluster's log to this file
    ///
    /// By default the log is a file in $XDG_STATE_HOME/meridian (~/.local/state/meridian), which
    /// `meridian down` deletes.
    #[arg(long, value_name = "FILE", requires = "detach")]
    log_file: Option<PathBuf>,
    /// Marks the background process of --detach, and names its log
    #[arg(long, hide = true)]
    background_log: Option<PathBuf>,
    /// Store the data in this directory, so that it survives a restart
    #[arg(help_heading = "Storage")]
    #[arg(
        long,
        value_name = "DIR",
        default_value = DEFAULT_DATA_DIR,
        default_value_if("from", ArgPredicate::IsPresent, None),
        default_value_if("emulate", ArgPredicate::IsPresent, None),
        env = "MERIDIAN_DATA_DIR"
    )]
    data_dir: Option<PathBuf>,
    /// Keep the data in memory only
    #[arg(help_heading = "Storage")]
    #[arg(long)]
    ephemeral: bool,
    /// Allow `meridian reset` to delete the keys in the data directory
    #[arg(help_heading = "Storage")]
    #[arg(long)]
    allow_reset: bool,
    /// Restore a snapshot from `meridian snapshot save`
    ///
    /// The cluster gets the regions of the snapshot. It is in memory unless you pass an empty
    /// --data-dir.
    #[arg(help_heading = "Initial state")]
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    /// Key files for a snapshot without secrets [default: DATA_DIR/secrets]
    #[arg(help_heading = "Initial state")]
    #[arg(long, value_name = "DIR", requires = "from")]
    secrets_dir: Option<PathBuf>,
    /// Initial regions [default: us-east-1,eu-west-1,ap-southeast-2]
    ///
    /// Any other AWS region starts at its first request.
    #[arg(help_heading = "Regions and lag")]
    #[arg(
        long,
        value_name = "REGION,...",
        value_delimiter = ',',
        value_parser = Item(str::parse::<RegionName>),
        default_values = DEFAULT_REGIONS,
        hide_default_value = true,
        default_value_if("from", ArgPredicate::IsPresent, None),
        default_value_if("emulate", ArgPredicate::IsPresent, None)
    )]
    regions: Vec<RegionName>,
    /// Do not start other regions on demand
    ///
    /// Each such region uses memory, and stays in the data directory.
    #[arg(help_heading = "Regions and lag")]
    #[arg(long)]
    only: bool,
    /// Number of nodes in each region, usually 1, 3 or 5
    #[arg(help_heading = "Regions and lag")]
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = whole(1..=9_u64))]
    nodes_per_region: u64,
    #[command(flatten)]
    listen: ListenArgs,
    /// Allow unauthenticated access from other hosts
    ///
    /// Not needed if the seed file enforces authorization.
    #[arg(help_heading = "Network")]
    #[arg(long)]
    public: bool,
    /// Record a history for `meridian verdict` and `meridian judge`
    ///
    /// The cluster must start without keys.
    #[arg(help_heading = "Recording")]
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Load accounts, users and keys from this seed file
    ///
    /// A seed.yaml of local-kms works too. Existing keys are not changed.
    #[arg(help_heading = "Initial state")]
    #[arg(long, alias = "seed", value_name = "FILE")]
    seed_file: Option<PathBuf>,
    /// Run this script before reporting ready; repeatable
    ///
    /// For a directory, runs its .sh and .py files. Scripts get the cluster's endpoint and test
    /// credentials.
    #[arg(help_heading = "Initial state")]
    #[arg(long, value_name = "PATH")]
    init: Vec<PathBuf>,
    /// Account for access key IDs that are not account IDs [default: 000000000000]
    ///
    /// moto uses 123456789012.
    #[arg(help_heading = "Initial state")]
    #[arg(long, value_name = "ID", value_parser = account_id)]
    default_account: Option<AccountId>,
    /// Replication lag, at the start and after each reset [default: instant]
    ///
    /// `meridian chaos profile --help` describes the profiles.
    #[arg(help_heading = "Regions and lag")]
    #[arg(long, value_name = "NAME", value_parser = PossibleValuesParser::new(Profile::ALL.map(Profile::name)))]
    profile: Option<String>,
    /// Throttle requests above AWS's request quotas, multiplied by FACTOR
    #[arg(help_heading = "Regions and lag")]
    #[arg(long, value_name = "FACTOR", num_args = 0..=1, default_missing_value = "1", require_equals = true)]
    #[arg(value_parser = meridian_input::number::decimal)]
    throttle: Option<f64>,
    /// Append CloudTrail records to this file, as JSON lines
    ///
    /// One for each request, and one for each service event such as an automatic rotation.
    #[arg(help_heading = "Recording")]
    #[arg(long, value_name = "FILE")]
    audit: Option<PathBuf>,
    /// Append EventBridge events to this file, as JSON lines
    #[arg(help_heading = "Recording")]
    #[arg(long, value_name = "FILE")]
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
    /// Open the web console in a browser when the cluster is ready
    #[arg(long)]
    open: bool,
    /// Stop when standard input closes, for example when the parent exits
    #[arg(long)]
    attached: bool,
    /// PEM root certificate for Nitro Enclaves attestation documents
    ///
    /// Without it, every attestation document is rejected.
    #[arg(help_heading = "External key stores and enclaves")]
    #[arg(long, value_name = "FILE")]
    attestation_root: Option<PathBuf>,
    #[command(flatten)]
    tls: TlsArgs,
    /// Forward requests for other AWS services to this URL
    ///
    /// Your application can then use one endpoint for Meridian and, for example, LocalStack.
    #[arg(help_heading = "Network")]
    #[arg(long, value_name = "URL", env = "MERIDIAN_OTHERS", value_parser = plain_url)]
    others: Option<http::Uri>,
    /// Output format; json prints the endpoints on one line when ready
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Table)]
    pub output: OutputFormat,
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

pub async fn run(args: UpArgs) -> anyhow::Result<()> {
    let console = Console::new(args.output);
    let log = args.background_log;
    match (args.detach, &log) {
        (true, None) => return detach::start(console, args.log_file.as_deref()),
        (_, Some(_)) => {
            // Progress does not belong in the log.
            activity::only_on_terminals();
            detach::leave_session()?;
        }
        (false, None) => {}
    }
    let listen = args.listen.address()?;
    let emulator = args.listen.emulate.map(Emulator::settings);
    let emulator: Settings = emulator.transpose()?.unwrap_or_default();
    let regions = match args.regions.is_empty() && args.from.is_none() {
        true => default_regions(emulator.region)?,
        false => args.regions,
    };
    let (init_paths, on_failure) = match args.init.is_empty() {
        true => (emulator.init_directories, OnFailure::Continue),
        false => (args.init, OnFailure::Stop),
    };
    let init_scripts = Arc::new(InitScripts::find(&init_paths)?);
    let from = match &args.from {
        Some(file) => {
            let beside_data = args
                .data_dir
                .as_deref()
                .unwrap_or(Path::new(DEFAULT_DATA_DIR));
            let key_files = args.secrets_dir.unwrap_or(beside_data.join("secrets"));
            Some(Arc::new(Snapshot::read(file)?.with_key_files(&key_files)))
        }
        None => None,
    };
    let data_dir = args.data_dir.filter(|_| !args.ephemeral);
    let locked = data_dir.as_deref().map(DataLock::acquire).transpose();
    let data_lock = locked
        .map_err(|error| advise(error, listen, data_dir.as_deref()))?
        .map(Arc::new);
    let tls = args.tls.prepare(data_dir.as_deref())?;
    let gallery = Arc::<Gallery>::default();
    let options = UpOptions {
        data_dir: data_dir.clone(),
        data_lock: data_lock.clone(),
        regions,
        founds_regions: !args.only,
        nodes_per_region: args.nodes_per_region,
        listen,
        public: args.public,
        record: args.record.clone(),
        seed: args.seed_file.or(emulator.seed_file),
        from,
        allow_reset: args.allow_reset,
        profile: args.profile.as_deref().and_then(Profile::from_name),
        throttle: args.throttle,
        spare_wrapping_keys: Default::default(),
        audit: AuditFiles {
            records: args.audit,
            events: args.events,
        },
        xks: XksSettings {
            proxies: args.xks_proxy.into_iter().collect(),
            ca_file: args.xks_ca,
            timeout_ms: args.xks_timeout,
        },
        attestation_root_file: args.attestation_root,
        tls: tls.as_ref().map(|tls| tls.server.clone()),
        others: args.others.clone().map(OtherServices::at),
        default_account: args.default_account.unwrap_or(emulator.account),
        init_scripts: init_scripts.clone(),
        replays: Some(gallery.clone()),
        console: Some(&EmbeddedConsole),
    };
    meridian_harness::app::original_limits();
    let cluster = RunningCluster::start(options)
        .await
        .map_err(|error| advise(error, listen, data_dir.as_deref()))?;
    let register = |log: &PathBuf| detached::register(cluster.front_door(), log);
    // Never closed: `down` takes the release of its lock for the exit of this process.
    std::mem::forget(log.as_ref().map(register).transpose()?);
    let has_others = args.others.is_some();
    let mut lines = banner(&cluster, data_dir.as_deref(), tls.as_ref(), has_others);
    if log.is_none() {
        lines.drain(..).for_each(|line| console.say(line));
    }
    let scheme = if tls.is_some() { "https" } else { "http" };
    let page = format!("{scheme}://{}", reached(cluster.front_door()));
    let prepare = async {
        activity::set("waiting for every region to elect a leader");
        match cluster.wait_until_healthy(HEALTHY_WITHIN).await {
            Ok(()) => {}
            // A program would wait for ever.
            Err(error) if console.is_json() || log.is_some() => return Err(error),
            Err(error) => {
                console.say(format!("{error:#}; set MERIDIAN_LOG=info for details"));
                return Ok(());
            }
        }
        activity::set("loading the seed file");
        let keys = cluster.wait_until_seeded().await?;
        if keys > 0 {
            let line = format!("loaded {} from the seed file", counted(keys, "key"));
            match log {
                Some(_) => lines.push(line),
                None => console.say(line),
            }
        }
        activity::clear();
        init::run_all(console, &init_scripts, &cluster, on_failure).await?;
        gallery.opens(&cluster).await?;
        if args.open {
            open_in_browser(console, &page);
        }
        let addresses = addresses(&cluster, tls.as_ref(), has_others);
        let ready = Ready { lines, addresses };
        announce(console, ready, cluster.front_door(), log.as_deref())
    };
    let serve = async {
        tokio::select! {
            prepared = prepare => prepared?,
            () = input_closed(), if log.is_some() => return Err(Interrupted.into()),
        }
        activity::clear();
        std::future::pending::<anyhow::Result<()>>().await
    };
    let ended = tokio::select! {
        asked = asked_to_end() => asked,
        () = input_closed(), if args.attached => Ok(()),
        failed = serve => failed,
    };
    console.say(STOPPING);
    activity::set("stopping the cluster");
    let closing = async {
        if let Some(file) = &args.record {
            close_history(console, &cluster, file).await;
        }
        cluster.stop().await;
    };
    tokio::select! {
        () = closing => ended,
        // Everything acknowledged is on disk: leaving at once loses nothing.
        _ = asked_to_end() => Err(Interrupted.into()),
    }
}

/// Says that the cluster is ready. A background process, which has a log, tells its parent.
fn announce(
    console: Console,
    mut ready: Ready,
    address: SocketAddr,
    log: Option<&Path>,
) -> anyhow::Result<()> {
    let line = |stop: &str| {
        let ready = good("ready:");
        format!("{ready} every region has a leader. {stop} stops the cluster.")
    };
    let Some(log) = log else {
        console.event(&ready.addresses);
        // Testcontainers waits for the second line in the output of a container.
        console.say(format!("{}\n{READY_LINE}", line("Ctrl-C")));
        return Ok(());
    };
    let down = match format!("http://{}", reached(address)) {
        endpoint if endpoint == DEFAULT_ENDPOINT => "`meridian down`".to_owned(),
        endpoint => format!(
            "`meridian down --endpoint {}`",
            meridian_escape::shell(endpoint)
        ),
    };
    let (pid, log) = (std::process::id(), log.display());
    let background = format!("running in the background (pid {pid}); log: {log}");
    ready.lines.extend([background, line(&down)]);
    detach::report(&ready)
}

/// The usual regions, after the one that an emulator has by default.
fn default_regions(first: Option<RegionName>) -> anyhow::Result<Vec<RegionName>> {
    let mut regions = Vec::from_iter(first);
    for name in DEFAULT_REGIONS {
        let region = name.parse()?;
        if !regions.contains(&region) {
            regions.push(region);
        }
    }
    Ok(regions)
}

fn open_in_browser(console: Console, url: &str) {
    let opener = match std::env::consts::OS {
        "macos" => "open",
        "windows" => "explorer",
        _ => "xdg-open",
    };
    let mut command = std::process::Command::new(opener);
    let command = command.arg(url).stdout(Stdio::null()).stderr(Stdio::null());
    if command.spawn().is_err() {
        console.say(format!("cannot start {opener}; open {url} in your browser"));
    }
}

async fn input_closed() {
    let (tell, told) = tokio::sync::oneshot::channel();
    // A thread of its own: the runtime would wait for one of its own that reads.
    std::thread::spawn(move || {
        let read = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
        tell.send(read)
    });
    // An input that cannot be read is closed, too.
    let _ = told.await;
}

/// Waits until the regions agree, decrypts the ciphertexts everywhere, and judges the history.
async fn close_history(console: Console, cluster: &RunningCluster, file: &Path) {
    let verdict = match cluster.verdict(AT_REST_WITHIN).await {
        Ok(verdict) => verdict,
        Err(error) => return console.say(format!("{error:#}")),
    };
    let broken = verdict.and_then(|it| it.violation);
    let words = match broken {
        Some(it) => bad(&violated(it.promise, it.at_ms, &it.what)),
        None => "no guarantee was violated".to_owned(),
    };
    console.say(format!(
        "{words}; for details: meridian judge --verbose {}",
        shell_path(file)
    ));
}
