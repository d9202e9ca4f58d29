//! How long a run took, in real and in emulated time.

use std::time::Duration;

use meridian_analysis::{Application, Gaps};
use meridian_input::duration::show_rounded;
use serde::Serialize;

/// A shorter wait is not worth a hint.
const HINT_FROM_MS: u64 = 5_000;
const NOT_SKIPPED_FROM_MS: u64 = 2_000;

#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct RunTime {
    pub real_ms: u64,
    pub emulated_ms: u64,
    pub skipped_ms: u64,
    /// The part of `skipped_ms` during which the clock of the waiting program did not move.
    pub skipped_for_reads_ms: u64,
    /// The same while it waited on a stream.
    pub skipped_for_streams_ms: u64,
    /// With `--skip-waits`: how long the application was in waits in real time.
    pub not_skipped_ms: u64,
    /// Whether a process could have skipped time together with the cluster.
    #[serde(skip)]
    pub has_plugin: bool,
    /// Without `--skip-waits`: how long the application polled, or waited on a stream.
    #[serde(skip)]
    pub(crate) waited_ms: u64,
}

impl RunTime {
    /// For a run that skips waits.
    pub(crate) fn count_unskipped(&mut self, application: &Application) {
        // A poll or a new stream takes some real time however long its pause is.
        let waits = application.waits.iter().map(|it| &it.wait);
        let waits = waits.filter(|it| it.is_stream() && it.requests == 1 || it.skipped_ms == 0);
        let real_ms = waits.map(|it| {
            it.duration_ms()
                .unsigned_abs()
                .saturating_sub(it.skipped_ms)
        });
        self.not_skipped_ms = real_ms
            .filter(|it| *it >= NOT_SKIPPED_FROM_MS)
            .sum::<u64>()
            .min(self.real_ms);
    }

    /// Nothing unless time was skipped.
    pub fn summary(&self) -> Option<String> {
        let (emulated, real) = (show(self.emulated_ms), show(self.real_ms));
        (self.skipped_ms > 0).then(|| format!("{emulated} of emulated time took {real}"))
    }

    /// For a run that has waited in real time.
    pub fn hint(&self) -> Option<String> {
        if self.not_skipped_ms > 0 {
            return Some(format!(
                "{} of waiting could not be skipped: no event was due, or the program had other work or I/O",
                show(self.not_skipped_ms)
            ));
        }
        let (waited, real) = (show(self.waited_ms.min(self.real_ms)), show(self.real_ms));
        (self.waited_ms >= HINT_FROM_MS.max(self.real_ms / 2)).then(|| {
            format!("the command waited for KMS for {waited} of {real}; --skip-waits skips that")
        })
    }

    /// What a run in real time would have tested too.
    pub(crate) fn gaps(&self, time_limit_ms: u64) -> Gaps {
        let mut gaps = Gaps::default();
        if self.skipped_for_reads_ms > 0 {
            let what = format!(
                "the program's own timeouts were not tested: the cluster skipped {} while it \
                 repeated a read, and its clock did not move",
                show(self.skipped_for_reads_ms)
            );
            gaps.add(what, "run it once without --skip-waits");
        }
        if self.skipped_for_streams_ms > 0 {
            let what = format!(
                "the program's sleeps and timeouts were not tested, except the deadline of each \
                 stream: the cluster skipped {} while the \
                 program waited on a stream, and its clock did not move",
                show(self.skipped_for_streams_ms)
            );
            gaps.add(what, "run it once without --skip-waits");
        }
        if self.real_ms < time_limit_ms && time_limit_ms < self.emulated_ms {
            let what = format!(
                "in real time, this run would exceed its --time-limit of {}",
                show(time_limit_ms)
            );
            gaps.add(what, "raise --time-limit");
        }
        gaps
    }
}

fn show(ms: u64) -> String {
    show_rounded(Duration::from_millis(ms))
}
