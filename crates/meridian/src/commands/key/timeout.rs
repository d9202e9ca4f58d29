//! Ends a key command at its timeout or at Ctrl-C, and says how to resume it.

use std::time::Duration;

use anyhow::anyhow;
use clap::Args;
use meridian_client::CallFailed;
use serde_json::json;

use super::resume::Resume;
use crate::args::OutputFormat;
use crate::failure::{self, EndWith, Explained, Interrupted};
use crate::signal::asked_to_end;
use crate::{activity, span};

const DEFAULT_RETRY_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Args, Clone, Copy)]
pub struct TimeoutArgs {
    /// Stop waiting for the regions after this time [default: no limit]
    ///
    /// The command then exits with 1 and prints how to resume, as it does after Ctrl-C. Changes
    /// that a region has accepted are not undone. Without this option, it stops only if one request
    /// keeps failing for a minute.
    #[arg(long, value_name = "DURATION", value_parser = meridian_input::duration::parse)]
    timeout: Option<Duration>,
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
        resume: &Resume,
        format: OutputFormat,
    ) -> anyhow::Result<()> {
        let timeout = self.timeout.unwrap_or(Duration::MAX);
        let is_transient =
            |it: &anyhow::Error| it.downcast_ref().is_some_and(CallFailed::is_retryable);
        tokio::select! {
            // The signal handler must be installed before the first request.
            biased;
            signal = asked_to_end() => {
                signal?;
                activity::clear();
                failure::report(&resumable(Interrupted.into(), resume), format);
                Err(EndWith(Interrupted::EXIT_CODE).into())
            }
            done = tokio::time::timeout(timeout, work) => match done {
                Ok(Err(error)) if is_transient(&error) => Err(resumable(error, resume)),
                Ok(result) => result,
                Err(_) => Err(resumable(timed_out(timeout), resume)),
            },
        }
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

fn resumable(error: anyhow::Error, resume: &Resume) -> anyhow::Error {
    let command = resume.command();
    let note = resume.note.take().map(|it| it + " ").unwrap_or_default();
    let remedy = failure::hint(&error);
    let remedy = remedy.as_deref().unwrap_or(
        "`meridian chaos list` shows the faults that can block a region, and `meridian chaos heal` \
         ends them",
    );
    anyhow::Error::new(Explained {
        error,
        hint: format!("{note}{remedy}. Then resume with `{command}`"),
        fields: vec![("resume_command", json!(command))],
    })
}
