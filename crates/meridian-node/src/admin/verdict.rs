//! Judges a running cluster that is recorded: waits until the regions agree, decrypts the kept
//! ciphertexts in every region, and judges the history. It ends no fault.

use std::sync::Arc;
use std::time::Duration;

use meridian_judge::call::BYSTANDER;
use meridian_judge::{CheckCounts, Timings, Violation};
use meridian_kms::{Caller, Request};
use meridian_proto::v1::{self, DecryptRequest};

use crate::faults::active_faults::ActiveFaults;
use crate::recorder::Recorder;
use crate::routing::all_regions::AllRegions;

/// The principal of the calls that decrypt them.
const PRINCIPAL: &str = "meridian-verdict";

/// What the judge says of the history so far.
pub struct Verdict {
    /// Why promises about the end of a run were not checked; nothing when
    /// they were.
    pub not_healed_because: Option<String>,
    /// Ciphertexts that were decrypted in every region.
    pub ciphertexts: usize,
    /// Ciphertexts of the run that were not kept.
    pub left_out: u64,
    /// Lines of the history.
    pub seen: usize,
    /// How often each promise was checked.
    pub checked: CheckCounts,
    /// How long regions disagreed.
    pub timings: Timings,
    /// The first broken promise.
    pub violation: Option<Violation>,
}

/// Judges a recorded cluster. Waits up to `patience` until no fault is active and the regions
/// agree.
///
/// # Errors
/// The history is incomplete or cannot be read.
pub async fn judge(
    recorder: &Arc<Recorder>,
    regions: &AllRegions,
    faults: &ActiveFaults,
    patience: Duration,
) -> anyhow::Result<Verdict> {
    let at_rest = tokio::time::timeout(patience, at_rest(recorder, faults)).await;
    let not_healed_because = at_rest.is_err().then(|| why_not(faults));
    let (ciphertexts, left_out) = try_ciphertexts(recorder, regions).await;
    let recorder = recorder.clone();
    let (judged, seen) = tokio::task::spawn_blocking(move || recorder.judge()).await??;
    Ok(Verdict {
        not_healed_because,
        ciphertexts,
        left_out,
        seen,
        checked: judged.checked,
        timings: judged.timings,
        violation: judged.violation,
    })
}

/// Waits until there are no faults and nothing is left to send, and records that.
async fn at_rest(recorder: &Recorder, faults: &ActiveFaults) {
    let mut commits = recorder.commits();
    loop {
        faults
            .until(|set, now| set.iter(now).next().is_none())
            .await;
        commits.borrow_and_update();
        if recorder.healed() {
            return;
        }
        // The recorder keeps the sender for as long as it lives.
        let _ = commits.changed().await;
    }
}

fn why_not(faults: &ActiveFaults) -> String {
    let active = faults.current();
    match active.iter(faults.clock.now_ms()).count() {
        0 => "the regions are still replicating changes".to_owned(),
        1 => "a fault is active".to_owned(),
        more => format!("{more} faults are active"),
    }
}

/// Decrypts every kept ciphertext in every region, as a client would. Returns how many there are,
/// and how many were not kept.
async fn try_ciphertexts(recorder: &Recorder, regions: &AllRegions) -> (usize, u64) {
    let (ciphertexts, left_out) = recorder.ciphertexts();
    let names = recorder.regions().clone();
    for (blob, kept) in &ciphertexts {
        for name in &names {
            let Some(kms) = regions.local(name).and_then(|it| it.pick()) else {
                continue;
            };
            let caller = Caller {
                account: kept.key.account,
                principal: PRINCIPAL.to_owned(),
                request_id: uuid::Uuid::new_v4().to_string(),
                invocation: Some(BYSTANDER.into()),
                client: Default::default(),
                issued: None,
            };
            let request = DecryptRequest {
                ciphertext_blob: Some(blob.clone()),
                encryption_context: kept.context.clone(),
                ..Default::default()
            };
            // The answer is in the history, where the judge reads it.
            let _ = kms.begin(caller, Request::Decrypt(request)).await;
        }
    }
    (ciphertexts.len(), left_out)
}

impl Verdict {
    /// For the wire.
    pub fn to_proto(&self) -> v1::Verdict {
        let checked = self.checked.iter();
        let checked = checked.map(|(promise, times)| ((*promise).to_owned(), *times));
        v1::Verdict {
            not_healed_because: self.not_healed_because.clone(),
            ciphertexts: self.ciphertexts as u64,
            ciphertexts_left_out: self.left_out,
            seen: self.seen as u64,
            checked: checked.collect(),
            violation: self.violation.as_ref().map(|it| v1::Violation {
                promise: it.promise.to_owned(),
                what: it.what.clone(),
                at_ms: it.at_ms,
            }),
        }
    }
}
