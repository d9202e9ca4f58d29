//! `meridian key show`: who holds what, and what the next rotation waits for.

use std::time::Duration;

use clap::Args;
use meridian_client::Cluster;
use meridian_client::locate::Located;
use meridian_client::watch::Watch;

use super::key_ref::KeyRef;
use super::spread::Spread;
use crate::console::Console;
use crate::{activity, report};

/// How long a region may take to tell its state before it counts as silent.
const SILENT_AFTER: Duration = Duration::from_secs(3);

#[derive(Args)]
pub struct ShowArgs {
    #[command(flatten)]
    key: KeyRef,
    /// Then print each state change in each region, until Ctrl-C
    #[arg(long)]
    watch: bool,
}

pub async fn run(cluster: &Cluster, console: Console, args: ShowArgs) -> anyhow::Result<()> {
    let key = args.key.locate(cluster).await?;
    let mut watch = first_look(cluster, &key).await?;
    let set = watch.with_faults().await;
    match args.watch && console.is_json() {
        true => console.event(&report::document(&key, set)),
        false => report::print(console, &key, set),
    }
    if args.watch {
        activity::clear();
        let spread = Spread {
            console,
            key: &key,
            show_changes: true,
        };
        watch
            .until(|_| false, |update| spread.show(&update))
            .await?;
    }
    Ok(())
}

/// A watch of all the key's regions that has heard of each of them, except of
/// those that are silent.
///
/// # Errors
/// If a region refuses to tell.
pub async fn first_look(cluster: &Cluster, key: &Located) -> anyhow::Result<Watch> {
    let mut watch = Watch::open(cluster, &key.key_id, &key.regions);
    wait_for_first_states(key, &mut watch).await?;
    Ok(watch)
}

/// Gives every region a short time to send its state.
pub async fn wait_for_first_states(key: &Located, watch: &mut Watch) -> anyhow::Result<()> {
    let names = key.region_names();
    let told = watch.until(
        |set| names.iter().all(|name| set.at(name).is_some()),
        |_| {},
    );
    if let Ok(told) = tokio::time::timeout(SILENT_AFTER, told).await {
        told?;
    }
    Ok(())
}
