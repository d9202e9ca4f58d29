//! Ends a key command at its timeout or at Ctrl-C, and says how to resume it.

use std::cell::OnceCell;
use std::time::Duration;

use anyhow::anyhow;
use clap::Args;
use meridian_chaos::Profile;
use meridian_client::clock::CommandClock;
use meridian_client::waits::Wait;
use meridian_client::watch::Watch;
use meridian_client::{CallFailed, Cluster};
use serde_json::json;

use super::resume::Resume;
use crate::args::OutputFormat;
use crate::failure::{self, EndWith, Explained, Interrupted};
use crate::signal::asked_to_end;
use crate::{activity, span};

const DEFAULT_RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// How long a command that stops may take to find out what it was waiting for.
const DIAGNOSIS_TIMEOUT: Duration = Duration::from_secs(1);

const HEAL: &str = "`meridian chaos list` shows the faults that can block a region, and `meridian chaos \
                    heal` ends them.";

#[derive(Args, Clone, Copy)]
pub struct TimeoutArgs {
    /// Stop waiting for the regions after this time [default: no limit]
    ///
    /// The command then exits with 1 and prints how to resume, as it does after Ctrl-C. Changes
    /// that a region has accepted are not undone. Without this option, it stops only if one request
    /// keeps failing for a minute.
    #[arg(long, value_name = "DURATION", value_parser = meridian_input::duration::parse)]
    pub timeout: Option<Duration>,
    /// Let the cluster's time pass instead of waiting
    ///
    /// It passes for all keys and faults, as with `meridian clock skip`, and counts toward --timeout.
    #[arg(long)]
    pub skip_waits: bool,
}

impl TimeoutArgs {
    /// How long one request is retried.
    pub fn retry_timeout(self) -> Duration {
        self.timeout
            .map_or(DEFAULT_RETRY_TIMEOUT, |_| Duration::MAX)
    }

    /// Runs `work` until it ends, times out or is interrupted.
    pub async fn limit(
        self,
        work: impl Future<Output = anyhow::Result<()>>,
        (clock, cluster): (&CommandClock, &OnceCell<Cluster>),
        resume: &Resume,
        format: OutputFormat,
    ) -> anyhow::Result<()> {
        let timeout = self.timeout.unwrap_or(Duration::MAX);
        let is_transient =
            |it: &anyhow::Error| it.downcast_ref().is_some_and(CallFailed::is_retryable);
        let error = tokio::select! {
            // The signal handler must be installed before the first request.
            biased;
            signal = asked_to_end() => signal.map(|()| Interrupted.into())?,
            done = work => match done {
                Err(error) if is_transient(&error) => error,
                result => return result,
            },
            () = clock.timed_out() => timed_out(timeout),
        };
        let is_interrupted = error.is::<Interrupted>();
        let remedy = match failure::hint(&error) {
            Some(hint) => hint + ".",
            None => self
                .remedy(cluster.get())
                .await
                .unwrap_or_else(|| HEAL.to_owned()),
        };
        let error = resumable(error, &remedy, resume);
        if !is_interrupted {
            return Err(error);
        }
        activity::clear();
        failure::report(&error, format);
        Err(EndWith(Interrupted::EXIT_CODE).into())
    }

    /// `None` if the cluster does not say.
    async fn remedy(self, cluster: Option<&Cluster>) -> Option<String> {
        let set = tokio::time::timeout(DIAGNOSIS_TIMEOUT, Watch::last_known(cluster?)).await;
        let set = set.ok().filter(|it| it.knows_faults)?;
        if let Some(wait) = set.waits.iter().max_by_key(|it| it.ends_in) {
            return Some(wait.to_string());
        }
        let injected = set
            .faults
            .iter()
            .filter(|it| Profile::of_fault(&it.id).is_none());
        let ends: Vec<Wait> = injected.map(Wait::of_fault).collect::<Option<_>>()?;
        Some(match ends.iter().max_by_key(|it| it.ends_in) {
            Some(last) => format!("{last} {HEAL}"),
            None if set.faults.is_empty() || self.skip_waits => {
                "`meridian key show` says what the key waits for.".to_owned()
            }
            None => "The profile delays replication; --skip-waits skips that.".to_owned(),
        })
    }
}

fn timed_out(timeout: Duration) -> anyhow::Error {
    let step = activity::current().map(|it| format!(" while {it}"));
    anyhow!(
        "timed out after {}{}",
        span::show(timeout),
        step.unwrap_or_default()
    )
}

fn resumable(error: anyhow::Error, remedy: &str, resume: &Resume) -> anyhow::Error {
    let command = resume.command();
    let note = resume.note.take().map(|it| it + " ").unwrap_or_default();
    anyhow::Error::new(Explained {
        error,
        hint: format!("{note}{remedy} Then resume with `{command}`"),
        fields: vec![("resume_command", json!(command))],
    })
}
