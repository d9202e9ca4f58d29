//! `meridian up`: a whole cluster in this process, and how to talk to it.

mod init;
mod introduction;
mod listen;
mod tls;

use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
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
    AuditFiles, OpenToAnybody, OtherServices, RunningCluster, Snapshot, UpOptions, XksSettings,
};

use crate::cli::{DEFAULT_REGIONS, OutputFormat, account_id, plain_url};
use crate::commands::up::init::OnFailure;
use crate::commands::up::introduction::{addresses, introduce};
pub use crate::commands::up::listen::ListenArgs;
use crate::commands::up::tls::TlsArgs;
use crate::console::{Console, bad, good};
use crate::failure::{Interrupted, advice};
use crate::gallery::Gallery;
use crate::signal::asked_to_end;

/// How long to wait until every region has a leader before saying that one is missing.
const HEALTHY_WITHIN: Duration = Duration::from_secs(30);

/// How long to wait until the regions of a recorded cluster agree before it stops.
const AT_REST_WITHIN: Duration = Duration::from_secs(5);

pub const DEFAULT_DATA_DIR: &str = "./meridian-data";

#[derive(Args)]
pub struct UpArgs {
    /// Keep all data in this directory; the next start with it finds everything as it was
    #[arg(
        long,
        value_name = "DIR",
        default_value = DEFAULT_DATA_DIR,
        default_value_if("from", ArgPredicate::IsPresent, None),
        default_value_if("emulate", ArgPredicate::IsPresent, None),
        env = "MERIDIAN_DATA_DIR"
    )]
    data_dir: Option<PathBuf>,
    /// Keep all data in memory; it is gone when the cluster stops
    #[arg(long)]
    ephemeral: bool,
    /// Allow `meridian reset` to delete the keys in the data directory
    #[arg(long)]
    allow_reset: bool,
    /// Start from a file that `meridian snapshot save` wrote, with its regions. The cluster is
    /// ephemeral unless you name an empty --data-dir
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    /// Key files for a snapshot of a cluster with a data directory [default: `secrets` in the data
    /// directory]
    #[arg(long, value_name = "DIR", requires = "from")]
    secrets_dir: Option<PathBuf>,
    /// Names of the regions that there are from the start; another of AWS's regions begins when a
    /// client calls it
    #[arg(
        long,
        value_name = "REGION,...",
        value_delimiter = ',',
        default_values = DEFAULT_REGIONS,
        default_value_if("from", ArgPredicate::IsPresent, None),
        default_value_if("emulate", ArgPredicate::IsPresent, None)
    )]
    regions: Vec<RegionName>,
    /// Have no other regions than these. Each region costs some memory, and is there again at the next
    /// start
    #[arg(long)]
    only: bool,
    /// Number of nodes in each region, usually 1, 3 or 5
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=9))]
    nodes_per_region: u64,
    #[command(flatten)]
    listen: ListenArgs,
    /// Let anybody call who reaches an address that is not on loopback; a seed that enforces
    /// authorization makes this needless
    #[arg(long)]
    public: bool,
    /// Record what clients call and what the regions agree on, for `judge` and `verdict`; only for
    /// a cluster that has no keys yet
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Start with the accounts, users and keys in this file, which deploy/seed.schema.json
    /// describes, or in a seed.yaml of local-kms; keys that exist already stay as they are
    #[arg(long, alias = "seed", value_name = "FILE")]
    seed_file: Option<PathBuf>,
    /// Run this script, or the .sh and .py files in this directory, before reporting that the
    /// cluster is ready. They get its endpoint and test credentials. Repeat this for more
    #[arg(long, value_name = "PATH")]
    init: Vec<PathBuf>,
    /// Account of callers whose access key ID is not an account ID; moto's is 123456789012
    /// [default: 000000000000]
    #[arg(long, value_name = "ID", value_parser = account_id)]
    default_account: Option<AccountId>,
    /// Start with the delays and faults of this profile, and return to it at each reset
    #[arg(long, value_name = "NAME", value_parser = PossibleValuesParser::new(Profile::ALL.map(Profile::name)))]
    profile: Option<String>,
    /// Refuse calls above AWS's request quotas, multiplied by FACTOR
    #[arg(long, value_name = "FACTOR", num_args = 0..=1, default_missing_value = "1", require_equals = true)]
    throttle: Option<f64>,
    /// Append CloudTrail records to this file, as JSON lines: one for each request, and one for
    /// each thing that a region does by itself, such as an automatic rotation
    #[arg(long, value_name = "FILE")]
    audit: Option<PathBuf>,
    /// Append EventBridge events to this file, as JSON lines
    #[arg(long, value_name = "FILE")]
    events: Option<PathBuf>,
    /// Address of the proxy of an external key store: calls to https://HOST go to ADDR, over plain
    /// HTTP or, if ADDR begins with https://, over TLS. Repeat this for each proxy
    #[arg(long, value_name = "HOST=ADDR", value_parser = xks_proxy)]
    xks_proxy: Vec<(String, String)>,
    /// PEM file with the certificate authorities to trust when a proxy uses TLS
    #[arg(long, value_name = "FILE")]
    xks_ca: Option<PathBuf>,
    /// Milliseconds to wait for the answer of a proxy
    #[arg(long, value_name = "MS", default_value_t = XksSettings::default().timeout_ms)]
    xks_timeout: u64,
    /// Open the console in a browser once every region has a leader
    #[arg(long)]
    open: bool,
    /// Stop when standard input closes, as it does when the program ends that started the cluster
    #[arg(long)]
    attached: bool,
    /// PEM file of the root certificate to trust in attestation documents of enclaves; without it,
    /// every document is refused
    #[arg(long, value_name = "FILE")]
    attestation_root: Option<PathBuf>,
    #[command(flatten)]
    tls: TlsArgs,
    /// Pass calls for other services of AWS on to this URL, such as http://127.0.0.1:4566, so that
    /// an application has one endpoint for all
    #[arg(long, value_name = "URL", env = "MERIDIAN_OTHERS", value_parser = plain_url)]
    others: Option<http::Uri>,
    /// Format of standard output; `json` prints the addresses on one line once the cluster is ready
    #[arg(long, value_enum, default_value_t = OutputFormat::Table)]
    pub output: OutputFormat,
}

/// Reads `HOST=ADDR`.
fn xks_proxy(text: &str) -> Result<(String, String), String> {
    let (host, address) = text.split_once('=').ok_or("HOST=ADDR is expected")?;
    let place = address.strip_prefix("https://").unwrap_or(address);
    if host.is_empty() || !place.contains(':') {
        return Err("HOST=ADDR is expected, with an ADDR such as 127.0.0.1:8443".into());
    }
    Ok((host.into(), address.into()))
}

pub async fn run(args: UpArgs) -> anyhow::Result<()> {
    let console = Console::new(args.output);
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
    let tls = args.tls.prepare(data_dir.as_deref())?;
    let gallery = Arc::<Gallery>::default();
    let options = UpOptions {
        data_dir: data_dir.clone(),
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
    };
    let cluster = RunningCluster::start(options)
        .await
        .map_err(|error| advise(error, listen, data_dir.as_deref()))?;
    let kept = match &data_dir {
        Some(dir) => format!("keeps its data in {}", dir.display()),
        None => "keeps its data in memory until it stops".to_owned(),
    };
    introduce(
        console,
        &cluster,
        &kept,
        tls.as_ref(),
        args.others.is_some(),
    );
    let scheme = if tls.is_some() { "https" } else { "http" };
    let page = format!("{scheme}://{}", reached(cluster.front_door()));
    let healthy = async {
        match cluster.wait_until_healthy(HEALTHY_WITHIN).await {
            Ok(()) => {
                say_seeded(console, cluster.wait_until_seeded().await?);
                init::run_all(console, &init_scripts, &cluster, on_failure).await?;
                gallery.opens(&cluster).await?;
                if args.open {
                    open_in_browser(console, &page);
                }
                console.event(&addresses(&cluster, tls.as_ref(), args.others.is_some()));
                console.say(format!(
                    "{} every region has a leader. Ctrl-C stops the cluster.\n{READY_LINE}",
                    good("ready:")
                ));
            }
            // A program would wait for the line of JSON for ever.
            Err(error) if console.is_json() => return Err(error),
            Err(error) => console.say(format!("{error:#}; set MERIDIAN_LOG=info to see more")),
        }
        std::future::pending::<anyhow::Result<()>>().await
    };
    let ended = tokio::select! {
        asked = asked_to_end() => asked,
        () = input_closed(), if args.attached => Ok(()),
        failed = healthy => failed,
    };
    console.say("stopping");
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

/// The address by which a browser on this machine gets to a port.
pub fn reached(mut address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    address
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
        console.say(format!("{opener} cannot be started: open {url} yourself"));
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

/// How many keys of a seed are there.
fn say_seeded(console: Console, keys: usize) {
    match keys {
        0 => {}
        1 => console.say("the cluster has the key of the seed"),
        _ => console.say(format!("the cluster has the {keys} keys of the seed")),
    }
}

/// Waits until the regions agree, decrypts the ciphertexts everywhere, and judges the history.
async fn close_history(console: Console, cluster: &RunningCluster, file: &Path) {
    let verdict = match cluster.verdict(AT_REST_WITHIN).await {
        Ok(verdict) => verdict,
        Err(error) => return console.say(format!("{error:#}")),
    };
    let broken = verdict.and_then(|it| it.violation);
    let words = match broken {
        Some(it) => bad(&format!("{} is broken: {}", it.promise, it.what)),
        None => "no promise was broken".to_owned(),
    };
    console.say(format!(
        "{words}; `meridian judge {}` has the details",
        file.display()
    ));
}

/// Says what to do about a cluster that does not start.
fn advise(error: anyhow::Error, listen: SocketAddr, data_dir: Option<&Path>) -> anyhow::Error {
    if error.is::<OpenToAnybody>() {
        // The error names the port of a node, which the user has not chosen.
        return advice(
            OpenToAnybody(listen.to_string()).to_string(),
            "add --public if that is meant, or a --seed-file with `authorization: enforced`",
        );
    }
    let in_use = error.chain().find_map(|cause| {
        let io = cause.downcast_ref::<std::io::Error>();
        io.filter(|io| io.kind() == ErrorKind::AddrInUse)
    });
    match (in_use, data_dir) {
        // The lock of a node's log is no socket: it has no error of the system.
        (Some(io), Some(dir)) if io.raw_os_error().is_none() => advice(
            format!("another process is using the data in {}", dir.display()),
            "stop it, choose another directory with --data-dir, or keep the data in memory with --ephemeral",
        ),
        (Some(_), _) => advice(
            format!("another program is using {listen}"),
            "if a cluster is running already, stop it; or choose another address: \
             --listen 0 takes any free one",
        ),
        (None, _) => error.context("starting the cluster"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::failure::Advice;
    use anyhow::Context;

    fn advised(error: std::io::Error) -> anyhow::Error {
        let error = Err::<(), _>(error).context("starting").unwrap_err();
        let listen = "127.0.0.1:4599".parse().unwrap();
        advise(error, listen, Some(Path::new("data")))
    }

    #[test]
    fn a_port_in_use_says_which_and_what_to_do() {
        let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let error = std::net::TcpListener::bind(taken.local_addr().unwrap()).unwrap_err();
        let error = advised(error);
        assert!(error.to_string().contains("127.0.0.1:4599"), "{error}");
        let hint = &error.downcast_ref::<Advice>().unwrap().hint;
        assert!(hint.contains("--listen"), "{hint}");
    }

    #[test]
    fn a_data_directory_in_use_says_which_and_what_to_do() {
        let error = advised(std::io::Error::new(ErrorKind::AddrInUse, "open elsewhere"));
        assert!(error.to_string().contains("data"), "{error}");
        let hint = &error.downcast_ref::<Advice>().unwrap().hint;
        assert!(hint.contains("--data-dir"), "{hint}");
    }

    #[test]
    fn another_failure_keeps_its_words() {
        let error = advised(std::io::Error::other("disk full"));
        assert_eq!(
            format!("{error:#}"),
            "starting the cluster: starting: disk full"
        );
    }
}
