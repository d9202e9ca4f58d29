//! `meridian logs`: the requests that a cluster has served, and why those that failed did.

mod filter;
mod record;
mod seen;

use std::io::{ErrorKind, Write as _};
use std::time::Duration;

use clap::Args;
use meridian_client::Cluster;
use meridian_client::request_log::{self, Lost};
use meridian_proto::v1::RequestBatch;

use crate::activity;
use crate::args::{ClientArgs, OutputFormat};
use crate::console::{Console, counted, warn};
use crate::flags::whole;
use filter::{Filter, FilterArgs};
use seen::Seen;

const RECONNECT_PAUSE: Duration = Duration::from_millis(500);

#[derive(Args)]
pub struct LogsArgs {
    /// Keep printing new requests; reconnects if the cluster restarts
    #[arg(short, long)]
    follow: bool,
    /// Print only the last N matching requests so far [default: all]
    #[arg(short = 'n', long, value_name = "N")]
    #[arg(value_parser = whole(0..=usize::MAX))]
    tail: Option<usize>,
    /// Also print the request ID, key ARN, caller ARN and user agent
    #[arg(short, long)]
    verbose: bool,
    #[command(flatten)]
    filter: FilterArgs,
    #[command(flatten)]
    pub client: ClientArgs,
}

pub async fn run(args: LogsArgs) -> anyhow::Result<()> {
    let cluster = args.client.connect().await?;
    let mut printer = Printer {
        filter: Filter::new(args.filter, &cluster).await,
        format: args.client.output,
        verbose: args.verbose,
        tail: args.tail,
        dropped: 0,
    };
    let printed = match args.follow {
        true => follow(&cluster, &mut printer).await,
        false => print_retained(&cluster, &mut printer).await,
    };
    match printed {
        // Such as `meridian logs --follow | head`.
        Err(error) if error.downcast_ref().is_some_and(is_broken_pipe) => Ok(()),
        other => other,
    }
}

fn is_broken_pipe(error: &std::io::Error) -> bool {
    error.kind() == ErrorKind::BrokenPipe
}

async fn print_retained(cluster: &Cluster, printer: &mut Printer) -> anyhow::Result<()> {
    let batch = request_log::retained(cluster)
        .await
        .map_err(Lost::into_error)?;
    let is_empty = batch.requests.is_empty();
    if printer.print(batch)? == 0 && printer.format == OutputFormat::Table {
        Console::beside_a_program().say(match is_empty {
            true => "no requests yet; --follow waits for them",
            false => "no matching requests",
        });
    }
    Ok(())
}

async fn follow(cluster: &Cluster, printer: &mut Printer) -> anyhow::Result<()> {
    let notes = Console::beside_a_program();
    let mut stream = request_log::watch(cluster)
        .await
        .map_err(Lost::into_error)?;
    if printer.format == OutputFormat::Table {
        notes.say("following the request log; press Ctrl-C to stop");
    }
    let mut seen = Seen::default();
    loop {
        activity::clear();
        let mut is_replay = true;
        let why = loop {
            match stream.next().await {
                Ok(mut batch) => {
                    batch.requests.retain(|it| seen.insert(it, is_replay));
                    is_replay = false;
                    printer.print(batch)?;
                }
                Err(Lost::Connection(why)) => break why,
                Err(Lost::ForGood(error)) => return Err(error),
            }
        };
        warn(format!("lost the connection ({why}); reconnecting"));
        stream = loop {
            tokio::time::sleep(RECONNECT_PAUSE).await;
            match request_log::watch(cluster).await {
                Ok(stream) => break stream,
                Err(Lost::Connection(_)) => {}
                Err(Lost::ForGood(error)) => return Err(error),
            }
        };
        notes.say("reconnected");
    }
}

struct Printer {
    filter: Filter,
    format: OutputFormat,
    verbose: bool,
    /// Applies to the first batch only.
    tail: Option<usize>,
    /// The cluster's count at the last batch.
    dropped: u64,
}

impl Printer {
    /// Returns the number of requests that it printed.
    fn print(&mut self, batch: RequestBatch) -> std::io::Result<usize> {
        activity::clear();
        let matching = self.filter.apply(batch.requests);
        let tail = self.tail.take().unwrap_or(usize::MAX);
        let shown = &matching[matching.len().saturating_sub(tail)..];
        let mut text = String::new();
        for record in shown {
            text += &match self.format {
                OutputFormat::Table => record::text(record, self.verbose),
                OutputFormat::Json => record::json_line(record),
            };
        }
        let mut stdout = anstream::stdout();
        stdout.write_all(text.as_bytes())?;
        stdout.flush()?;
        if batch.dropped > self.dropped {
            let requests = counted(batch.dropped - self.dropped, "request");
            warn(format!("the log skipped {requests} under heavy load"));
        }
        self.dropped = batch.dropped;
        Ok(shown.len())
    }
}
