//! `meridian up`: a whole cluster in this process, and how to talk to it.

mod detach;
mod init;
mod introduction;
mod listen;
pub mod shortcut;
mod start_error;
mod tls;

use std::io::Write as _;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use clap::builder::{ArgPredicate, Resettable};
use clap::{Arg, Args};
use meridian_emulators::localstack::{InitScripts, READY_LINE};
use meridian_emulators::{Emulator, Settings};
use meridian_kms::RegionName;
use meridian_node::{ClusterSettings, DataLock, RunningCluster, UpOptions};

use crate::args::cluster::{ClusterArgs, DEFAULT_DATA_DIR};
use crate::args::{DEFAULT_ENDPOINT, DEFAULT_REGIONS, OutputFormat};
use crate::commands::up::detach::Ready;
use crate::commands::up::init::OnFailure;
use crate::commands::up::introduction::{addresses, banner};
use crate::commands::up::listen::EmulateArgs;
pub use crate::commands::up::listen::{ListenArgs, reached};
use crate::commands::up::start_error::advise;
use crate::commands::up::tls::{Tls, TlsArgs};
use crate::console::{Console, bad, counted, good, warn};
use crate::failure::Interrupted;
use crate::gallery::Gallery;
use crate::shell::shell_path;
use crate::signal::asked_to_end;
use crate::verdict::violated;
use crate::{activity, detached};

/// How long to wait until every region has a leader before saying that one is missing.
const HEALTHY_WITHIN: Duration = Duration::from_secs(30);

/// How long to wait until the regions of a recorded cluster agree before it stops.
const AT_REST_WITHIN: Duration = Duration::from_secs(5);

pub const STOPPING: &str = "stopping";

const DEFAULT_NODES_PER_REGION: u64 = 3;

#[derive(Args)]
#[command(mut_args = adapt_cluster_flag)]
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
    /// Do not start other regions on demand
    ///
    /// Each such region uses memory, and stays in the data directory.
    #[arg(help_heading = "Regions and lag")]
    #[arg(long = "fixed-regions", alias = "only")]
    only: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    emulator: EmulateArgs,
    /// Record a history for `meridian verdict`
    ///
    /// The cluster must start without keys.
    #[arg(help_heading = "Recording")]
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Run this script before reporting ready; repeatable
    ///
    /// For a directory, runs its .sh and .py files. Scripts get the cluster's endpoint and test
    /// credentials.
    #[arg(help_heading = "Initial state")]
    #[arg(long, value_name = "PATH")]
    init: Vec<PathBuf>,
    /// Open the web console in a browser when the cluster is ready
    #[arg(long)]
    open: bool,
    /// Stop when standard input closes, for example when the parent exits
    #[arg(long)]
    attached: bool,
    #[command(flatten)]
    tls: TlsArgs,
    /// Output format; json prints the endpoints on one line when ready
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t = OutputFormat::Table)]
    pub output: OutputFormat,
}

/// What only `up` has: variables, which must not affect a test run in the same shell, and other
/// defaults. In the other commands, `--seed` is the random seed.
fn adapt_cluster_flag(flag: Arg) -> Arg {
    match flag.get_long() {
        Some("listen") => listen::with_default_port(flag),
        Some("others") => flag.env("MERIDIAN_OTHERS"),
        Some("public") => flag.requires(Resettable::Reset),
        Some("seed-file") => flag.alias("seed"),
        _ => flag,
    }
}

pub async fn run(args: UpArgs) -> anyhow::Result<()> {
    let console = Console::new(args.output);
    let emulator = args.emulator.emulate.map(Emulator::settings);
    let emulator: Settings = emulator.transpose()?.unwrap_or_default();
    emulator.warnings.iter().for_each(warn);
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
    let listen = args.emulator.address(args.cluster.listen)?;
    let settings = args.cluster.settings(args.data_dir.as_deref(), &emulator)?;
    let has_others = settings.others.is_some();
    let regions = match args.cluster.regions.is_empty() && settings.from.is_none() {
        true => default_regions(emulator.region)?,
        false => args.cluster.regions,
    };
    let (init_paths, on_failure) = match args.init.is_empty() {
        true => (emulator.init_directories, OnFailure::Continue),
        false => (args.init, OnFailure::Stop),
    };
    let init_scripts = Arc::new(InitScripts::find(&init_paths)?);
    let data_dir = args.data_dir.filter(|_| !args.ephemeral);
    let locked = data_dir.as_deref().map(DataLock::acquire).transpose();
    let data_lock = locked
        .map_err(|error| advise(error, listen, data_dir.as_deref()))?
        .map(Arc::new);
    let tls = args.tls.prepare(data_dir.as_deref())?;
    // The printed endpoint stays HTTP, which needs no certificate.
    let extra_tls = (emulator.has_https && tls.is_none())
        .then(Tls::of_emulator)
        .flatten();
    let gallery = Arc::<Gallery>::default();
    let options = UpOptions {
        data_dir: data_dir.clone(),
        data_lock: data_lock.clone(),
        regions,
        founds_regions: !args.only,
        nodes_per_region: args
            .cluster
            .nodes_per_region
            .unwrap_or(DEFAULT_NODES_PER_REGION),
        allow_reset: args.allow_reset,
        cluster_secret: None,
        profile: args.cluster.profile.first().copied(),
        settings: ClusterSettings {
            listen: Some(listen),
            record: args.record.clone(),
            tls: tls
                .as_ref()
                .or(extra_tls.as_ref())
                .map(|tls| tls.server.clone()),
            init_scripts: init_scripts.clone(),
            replays: Some(gallery.clone()),
            ..settings
        },
    };
    meridian_harness::app::original_limits();
    if !init_scripts.list().is_empty() {
        meridian_node::keep_hard_core_limit();
    }
    let cluster = RunningCluster::start(options)
        .await
        .map_err(|error| advise(error, listen, data_dir.as_deref()))?;
    let register = |log: &PathBuf| detached::register(cluster.front_door(), log);
    // Never closed: `down` takes the release of its lock for the exit of this process.
    std::mem::forget(log.as_ref().map(register).transpose()?);
    let mut lines = banner(&cluster, data_dir.as_deref(), tls.as_ref(), has_others);
    let trusted = extra_tls.as_ref().and_then(|it| it.trusted.as_deref());
    lines.extend(trusted.map(|it| format!("for HTTPS on the same port, trust {}", shell_path(it))));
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
        let address = reached(cluster.front_door());
        if let Some(line) = args.emulator.emulate.and_then(|it| it.ready_line(address)) {
            // The emulators log to standard error. A reader that has left is no reason to stop.
            let _ = writeln!(std::io::stderr(), "{line}");
        }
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
        "{words}; for details: meridian verdict --verbose {}",
        shell_path(file)
    ));
}
