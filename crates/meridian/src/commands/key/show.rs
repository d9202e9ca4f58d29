//! `meridian key show`: who holds what, and what the next rotation waits for.

use std::collections::BTreeSet;
use std::time::Duration;

use clap::Args;
use meridian_client::Cluster;
use meridian_client::key_aliases::{self, AliasesByRegion};
use meridian_client::key_set::KeySet;
use meridian_client::locate::Located;
use meridian_client::watch::Watch;
use serde_json::{Value, json};

use super::key_ref::KeyRef;
use super::spread::Spread;
use crate::console::Console;
use crate::table::Table;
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
    let document = print_with_aliases(console, &key, watch.with_faults().await).await;
    match args.watch {
        true => console.event(&document),
        false => console.document(&document),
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

/// Prints the text about a key and its aliases, and returns the JSON document.
pub async fn print_with_aliases(console: Console, key: &Located, set: &KeySet) -> Value {
    let mut reachable = key.regions.clone();
    reachable.retain(|it| set.at(it.name()).is_some());
    let aliases = key_aliases::by_region(&key.key_id, &reachable).await;
    report::print_text(
        console,
        key,
        set,
        alias_table(&key.region_names(), &aliases),
    );
    let mut document = report::document(key, set);
    document["aliases_by_region"] = json!(aliases);
    document
}

/// A row per alias and a column per region. `None` for a key without aliases.
fn alias_table(regions: &[String], aliases: &AliasesByRegion) -> Option<Table> {
    let names: BTreeSet<&String> = aliases.values().flatten().collect();
    let mut table = Table::new(
        ["ALIAS"]
            .into_iter()
            .chain(regions.iter().map(String::as_str)),
    );
    for &name in &names {
        let cells = regions.iter().map(|it| match aliases.get(it) {
            Some(here) if here.contains(name) => "present",
            Some(_) => "missing",
            None => "?",
        });
        table.row([name.as_str()].into_iter().chain(cells));
    }
    (!names.is_empty()).then_some(table)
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
