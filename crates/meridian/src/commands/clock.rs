//! `meridian clock`: the time of a running cluster, which may run ahead of ours.

use std::time::Duration;

use clap::{Args, Subcommand};
use meridian_client::Cluster;
use meridian_proto::v1::{AdvanceClockRequest, GetClockRequest, RegionTime, SkipTimeRequest};
use serde_json::{Value, json};

use crate::args::ClientArgs;
use crate::console::Console;
use crate::export::moment;
use crate::span;
use crate::table::Table;

#[derive(Args)]
pub struct ClockArgs {
    #[command(flatten)]
    pub client: ClientArgs,
    #[command(subcommand)]
    command: ClockCommand,
}

#[derive(Subcommand)]
enum ClockCommand {
    /// Let time pass for the whole cluster
    ///
    /// Rotations finish, delayed changes replicate, stale reads catch up and timed faults end, in
    /// the same order as in real time. STS sessions stay valid.
    Skip {
        /// Time to skip, such as 1500ms or 10m
        #[arg(value_name = "DURATION", value_parser = meridian_input::duration::parse)]
        duration: Duration,
    },
    /// Advance the date of every region, while faults and lag stay as they are
    ///
    /// Deletions, expirations and automatic rotations that become due take effect. The clock cannot
    /// be set back. STS sessions expire too, unless you pass --keep-sessions.
    Advance {
        /// Time to add, in whole seconds or more, such as 12h or 400d
        #[arg(value_name = "DURATION", value_parser = meridian_input::duration::parse)]
        by: Duration,
        /// Advance only this region
        #[arg(long, value_name = "REGION")]
        region: Option<String>,
        /// Do not count this time toward the expiry of STS sessions
        #[arg(long)]
        keep_sessions: bool,
    },
    /// Show the time of every region
    Show,
}

pub async fn run(args: ClockArgs) -> anyhow::Result<()> {
    let console = Console::new(args.client.output);
    let cluster = args.client.connect().await?;
    let regions = match args.command {
        ClockCommand::Advance {
            by,
            region,
            keep_sessions,
        } => {
            anyhow::ensure!(
                by.as_secs() > 0,
                "the clock advances in whole seconds, so the duration must be at least 1s"
            );
            let request = AdvanceClockRequest {
                seconds: by.as_secs(),
                region,
                keep_sessions,
            };
            if keep_sessions {
                // An earlier release would ignore the field, and an advance cannot be undone.
                let probe = AdvanceClockRequest {
                    seconds: 0,
                    ..request.clone()
                };
                anyhow::ensure!(
                    cluster.advance_clock(probe).await?.sessions_kept(),
                    "the cluster is an earlier release, which does not support --keep-sessions"
                );
            }
            let regions = cluster.advance_clock(request).await?.regions;
            let by = span::show(Duration::from_secs(by.as_secs()));
            console.say(format!("advanced the clock by {by}"));
            if !keep_sessions {
                console.say(format!("any STS session with less than {by} left has expired; --keep-sessions prevents that"));
            }
            regions
        }
        ClockCommand::Skip { duration } => return skip(&cluster, console, duration).await,
        ClockCommand::Show => cluster.get_clock(GetClockRequest {}).await?.regions,
    };
    let mut table = Table::new(["REGION", "TIME"]);
    for region in &regions {
        table.row([region.region.clone(), time(region)]);
    }
    console.table(&table);
    let documents: Vec<Value> = regions
        .iter()
        .map(|region| json!({"region": region.region, "now": time(region)}))
        .collect();
    console.document(&json!({"regions": documents}));
    Ok(())
}

async fn skip(cluster: &Cluster, console: Console, duration: Duration) -> anyhow::Result<()> {
    let milliseconds = u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    let response = cluster.skip_time(SkipTimeRequest { milliseconds }).await?;
    let skipped = span::show(Duration::from_millis(milliseconds));
    if let Some(why) = response.incomplete {
        anyhow::bail!("skipped {skipped}, but not all that fell due has happened: {why}");
    }
    console.say(format!("skipped {skipped}"));
    for region in &response.stopped_regions {
        console.say(format!(
            "a fault has stopped {region}, which catches up when the fault ends"
        ));
    }
    console.document(
        &json!({"skipped_ms": response.skipped_ms, "stopped_regions": response.stopped_regions}),
    );
    Ok(())
}

fn time(region: &RegionTime) -> String {
    region.now.as_ref().map(moment).unwrap_or_default()
}
