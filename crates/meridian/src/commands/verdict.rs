//! `meridian verdict`: checks the guarantees on a running cluster, or in a history file.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use meridian_proto::proto_json::to_json;
use meridian_proto::v1::{GetVerdictRequest, Verdict};

use crate::args::ClientArgs;
use crate::commands::judge;
use crate::console::{Console, counted};
use crate::verdict::{Checks, violated};

#[derive(Args)]
pub struct VerdictArgs {
    /// History file from `up --record` or --history, or the `record_dir` of nodes
    #[arg(value_name = "FILE", conflicts_with = "wait")]
    file: Option<PathBuf>,
    /// Write HTML, JSON and JUnit XML reports of FILE into this directory
    #[arg(long, value_name = "DIR", requires = "file")]
    report: Option<PathBuf>,
    #[command(flatten)]
    pub client: ClientArgs,
    /// Timeout for the faults to end and the regions to sync
    #[arg(long = "timeout", alias = "wait", value_name = "DURATION", default_value = "30s", value_parser = meridian_input::duration::parse)]
    wait: Duration,
    /// Show each guarantee, and the replication timings of FILE
    #[arg(short, long)]
    verbose: bool,
}

pub async fn run(args: VerdictArgs) -> anyhow::Result<()> {
    let console = Console::new(args.client.output);
    if let Some(file) = &args.file {
        return judge::run(console, file, args.report.as_deref(), args.verbose);
    }
    let cluster = args.client.connect().await?;
    let wait_ms = u64::try_from(args.wait.as_millis()).ok();
    let verdict = cluster.get_verdict(GetVerdictRequest { wait_ms }).await?;
    console.document(&to_json("Verdict", &verdict));
    show(console, &verdict, args.verbose)
}

/// Fails if a guarantee was violated.
fn show(console: Console, verdict: &Verdict, verbose: bool) -> anyhow::Result<()> {
    let counts = verdict.checked.iter();
    let checks = Checks {
        counts: counts
            .map(|(name, times)| (name.as_str(), *times))
            .collect(),
        violated: verdict.violation.as_ref().map(|it| it.promise.as_str()),
    };
    checks.show(console, verbose);
    let ciphertexts = counted(verdict.ciphertexts, "ciphertext");
    console.say(match verdict.ciphertexts_left_out {
        0 => format!("decrypted {ciphertexts} in every region"),
        more => format!("decrypted {ciphertexts} in every region, and skipped {more}"),
    });
    if let Some(why) = &verdict.not_healed_because {
        console.say(format!(
            "guarantees about the final state were not checked: {why}"
        ));
    }
    if let Some(it) = &verdict.violation {
        anyhow::bail!(violated(&it.promise, it.at_ms, &it.what));
    }
    console.say(checks.summary());
    Ok(())
}
