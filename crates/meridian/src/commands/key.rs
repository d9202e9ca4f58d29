//! `meridian key`: what takes many calls to many regions, in one command.

mod again;
mod conditions;
mod create;
mod each_region;
mod import;
mod key_ref;
mod list;
mod members;
mod new_material;
mod resume;
mod rotate;
mod show;
mod spread;
mod timeout;
mod wait;

use std::cell::OnceCell;
use std::time::Duration;

use clap::{Args, Subcommand};
use meridian_client::Cluster;
use meridian_client::clock::CommandClock;
use meridian_input::duration::show_rounded;

use crate::args::ClientArgs;
use crate::console::Console;
use resume::Resume;
use timeout::TimeoutArgs;

/// How long `key list` and `key show` retry a request.
const READ_RETRY_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Args)]
pub struct KeyArgs {
    #[command(flatten)]
    pub client: ClientArgs,
    #[command(subcommand)]
    command: KeyCommand,
}

#[derive(Subcommand)]
enum KeyCommand {
    /// Create a key, optionally with replicas, key material and an alias
    Create(create::CreateArgs),
    /// Import key material into the regions of a key, primary first
    Import(import::ImportArgs),
    /// Rotate a key, and wait until every region uses the new key material
    Rotate(rotate::RotateArgs),
    /// Create replica keys of a multi-Region key, and wait for them
    Replicate(members::ReplicateArgs),
    /// Change the primary region of a key, and wait for every region
    Move(members::MoveArgs),
    #[command(flatten)]
    EachRegion(each_region::Command),
    /// List the keys of all regions
    List,
    /// Show the state and key material of a key in each region
    Show(show::ShowArgs),
    /// Wait for a key state or a key material state in the regions of a key
    Wait(wait::WaitArgs),
}

impl KeyCommand {
    /// `None` for the commands that only read.
    fn wait(&self) -> Option<TimeoutArgs> {
        match self {
            Self::Create(args) => Some(args.wait),
            Self::Import(args) => Some(args.wait),
            Self::Rotate(args) => Some(args.wait),
            Self::Replicate(args) => Some(args.wait),
            Self::Move(args) => Some(args.wait),
            Self::Wait(args) => Some(args.wait),
            Self::EachRegion(command) => Some(command.target().wait),
            Self::List | Self::Show(_) => None,
        }
    }
}

pub async fn run(args: KeyArgs) -> anyhow::Result<()> {
    let (wait, format) = (args.command.wait(), args.client.output);
    let resume = Resume::new(std::env::args_os().skip(1));
    let (clock, cluster) = (
        CommandClock::start(wait.and_then(|it| it.timeout)),
        OnceCell::new(),
    );
    let work = Box::pin(async {
        let retry_timeout = wait.map_or(READ_RETRY_TIMEOUT, TimeoutArgs::retry_timeout);
        let connected = args
            .client
            .connect()
            .await?
            .with_retry_timeout(retry_timeout);
        let connected = match wait {
            Some(it) => connected.with_clock(clock.clone(), it.skip_waits).await?,
            None => connected,
        };
        dispatch(cluster.get_or_init(|| connected), args, &resume).await
    });
    let Some(wait) = wait else {
        return work.await;
    };
    wait.limit(work, (&clock, &cluster), &resume, format)
        .await?;
    if wait.skip_waits {
        let (emulated, real) = (show_rounded(clock.elapsed()), show_rounded(clock.real()));
        Console::new(format).say(format!("{emulated} of emulated time took {real}"));
    }
    Ok(())
}

async fn dispatch(cluster: &Cluster, args: KeyArgs, resume: &Resume) -> anyhow::Result<()> {
    let console = Console::new(args.client.output);
    match args.command {
        KeyCommand::Create(args) => create::run(cluster, console, args, resume).await,
        KeyCommand::Import(args) => import::run(cluster, console, args, resume).await,
        KeyCommand::Rotate(args) => rotate::run(cluster, console, args, resume).await,
        KeyCommand::Replicate(args) => members::replicate(cluster, console, args, resume).await,
        KeyCommand::Move(args) => members::move_primary(cluster, console, args).await,
        KeyCommand::EachRegion(command) => {
            each_region::run(cluster, console, command, resume).await
        }
        KeyCommand::Wait(args) => wait::run(cluster, console, args).await,
        KeyCommand::List => list::run(cluster, console).await,
        KeyCommand::Show(args) => show::run(cluster, console, args).await,
    }
}
