//! `meridian key replicate` and `meridian key move`: which regions have a key, and which of them is
//! the primary.

use clap::Args;
use meridian_client::key_set::{KeySet, TRANSIENT_STATES};
use meridian_client::locate::Located;
use meridian_client::watch::Watch;
use meridian_client::{Cluster, key_writes};
use meridian_proto::v1::KeySetState;

use super::conditions::ready_primary;
use super::key_ref::KeyRef;
use super::resume::Resume;
use super::show::print_with_aliases;
use super::spread::Spread;
use super::timeout::TimeoutArgs;
use crate::console::Console;

#[derive(Args)]
pub struct ReplicateArgs {
    #[command(flatten)]
    key: KeyRef,
    /// Regions of the new replica keys
    #[arg(
        long,
        value_name = "REGION,...",
        value_delimiter = ',',
        value_parser = meridian_input::list::item,
        required = true
    )]
    to: Vec<String>,
    /// Resume an interrupted command: accept replica keys that exist already
    #[arg(long)]
    resume: bool,
    #[command(flatten)]
    pub wait: TimeoutArgs,
}

#[derive(Args)]
pub struct MoveArgs {
    #[command(flatten)]
    key: KeyRef,
    /// New primary region; it must have a replica key
    #[arg(long, value_name = "REGION")]
    to: String,
    #[command(flatten)]
    pub wait: TimeoutArgs,
}

pub async fn replicate(
    cluster: &Cluster,
    console: Console,
    args: ReplicateArgs,
    resume: &Resume,
) -> anyhow::Result<()> {
    let mut key = args.key.locate(cluster).await?;
    ready_primary(cluster, console, &mut key).await?;
    let before = key.regions.len();
    for name in &args.to {
        if !(args.resume && key.region_names()[1..].contains(name)) {
            key.regions.push(cluster.region(name)?);
        }
    }
    resume.set_switch("--resume", true);
    let spread = Spread::steps(console, &key);
    spread.replicate(&key.regions[before..]).await?;
    key.regions[1..].sort_by(|a, b| a.name().cmp(b.name()));
    show_once(cluster, console, &key, |it| it.key_state != "Creating").await
}

pub async fn move_primary(
    cluster: &Cluster,
    console: Console,
    args: MoveArgs,
) -> anyhow::Result<()> {
    let mut key = args.key.locate(cluster).await?;
    ready_primary(cluster, console, &mut key).await?;
    if let Some(target) = key.regions.iter().find(|it| it.name() == args.to) {
        Spread::steps(console, &key)
            .wait_while(cluster, target, &TRANSIENT_STATES)
            .await?;
    }
    key_writes::update_primary_region(&key, &args.to).await?;
    let begun = format!("changing the primary region to {}", args.to);
    Spread::steps(console, &key).step(key.primary().name(), &begun);
    key.regions
        .sort_by_key(|it| (it.name() != args.to, it.name().to_owned()));
    let has_moved = |it: &KeySetState| it.primary_region == args.to && it.key_state != "Updating";
    show_once(cluster, console, &key, has_moved).await
}

/// Shows the key once all its regions are done. Meanwhile it says which ones are late.
async fn show_once(
    cluster: &Cluster,
    console: Console,
    key: &Located,
    is_done: impl Fn(&KeySetState) -> bool,
) -> anyhow::Result<()> {
    let mut watch = Watch::open(cluster, &key.key_id, &key.regions);
    let is_done = |set: &KeySet, region: &str| set.at(region).is_some_and(&is_done);
    let spread = Spread::steps(console, key);
    spread
        .wait_in(&key.region_names(), "the key is ready", is_done, &mut watch)
        .await?;
    console.say("");
    console.document(&print_with_aliases(console, key, watch.with_faults().await).await);
    Ok(())
}
