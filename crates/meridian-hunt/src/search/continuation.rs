//! Saves an unfinished hunt, and goes on from there.

use super::{Event, Progress, Search};
use crate::gaps::is_out_of_time;
use crate::plan::State;
use crate::saved::{self, FILE_NAME, Fingerprint};

impl Search<'_> {
    pub(super) fn fingerprint(&self) -> Fingerprint {
        let trace = &self.fault_free.trace;
        let files = self.executor.source_hashes(trace, &self.options.inputs);
        Fingerprint::new(&self.options.settings, trace, files)
    }

    /// Returns false if the hunt has to start from the beginning.
    pub(super) fn restore(&self, fingerprint: &Fingerprint) -> bool {
        let file = self.files.borrow().path_of(FILE_NAME);
        let mut progress: Progress = match saved::read(&file, fingerprint) {
            Ok(progress) => progress,
            Err(why) => {
                let text =
                    format!("the last hunt cannot be continued, so this one starts again: {why:#}");
                (self.options.on_event)(Event::Note(&meridian_escape::terminal(&text)));
                return false;
            }
        };
        for note in &progress.notes {
            (self.options.on_event)(Event::Note(note));
        }
        for finding in &mut progress.findings {
            self.options.baseline.apply_to(finding);
            (self.options.on_event)(Event::Finding(finding));
        }
        progress.runs = 1;
        self.progress.replace(progress);
        true
    }

    /// Saves the progress, in which all unfinished candidates wait again. A finished hunt leaves no file.
    pub(super) fn save(&self, fingerprint: Fingerprint) -> anyhow::Result<()> {
        let mut progress = self.progress.borrow().clone();
        let mut is_finished = progress.may_cache_errors.is_empty();
        for candidate in &mut progress.plan.candidates {
            if is_unfinished(candidate.state) {
                if candidate.state != State::Waiting {
                    // It must not be merged with its own run, whose failure is still unconfirmed.
                    (candidate.error, candidate.follow_up) = (None, None);
                }
                (candidate.state, is_finished) = (State::Waiting, false);
            }
        }
        if is_finished {
            // There is none unless an earlier hunt was unfinished.
            let _ = std::fs::remove_file(self.files.borrow().path_of(FILE_NAME));
            return Ok(());
        }
        let file = self.files.borrow_mut().create_directory()?.join(FILE_NAME);
        saved::write(&file, fingerprint, &progress)
    }
}

pub(super) fn is_unfinished(state: State) -> bool {
    match state {
        State::NotTried(reason) => is_out_of_time(reason),
        _ => matches!(state, State::Waiting | State::Running),
    }
}
