//! Why a call was refused, in words that name what the application could have waited for.

use meridian_kms::{KeyState, Operation, RegionName};

use crate::application::Refusal;
use crate::application::faults::{FaultLog, RegionFaults};
use crate::application::key_timelines::{KeyTimeline, KeyTimelines};
use crate::application::requests::{Attempt, End, Request, Requests, Target};
use crate::run::duration;

/// The indexes in which causes are looked up.
pub(super) struct Causes<'a> {
    regions: &'a [RegionName],
    requests: &'a Requests,
    keys: &'a KeyTimelines,
    /// For each region.
    pub(super) faults: Vec<RegionFaults<'a>>,
}

impl<'a> Causes<'a> {
    pub(super) fn new(
        regions: &'a [RegionName],
        requests: &'a Requests,
        keys: &'a KeyTimelines,
        faults: &'a FaultLog,
    ) -> Causes<'a> {
        Causes {
            regions,
            requests,
            keys,
            faults: (0..regions.len()).map(|it| faults.in_region(it)).collect(),
        }
    }

    /// Nothing if every call of the request was answered.
    pub(super) fn refusal(&self, request: Request<'_>) -> Option<Refusal> {
        let mut failures = request.attempts().filter(|it| it.end != End::Answered);
        let failed = failures.next()?;
        let began_ms = request.first.began_ms;
        let code = self.client_code(failed);
        let then = failures.next_back().map(|it| self.client_code(it));
        Some(Refusal {
            at_ms: began_ms,
            region: self.regions[request.target.region].to_string(),
            operation: request.target.operation.name(),
            key: request.subject.key,
            code: code.to_owned(),
            then: then.filter(|then| *then != code).map(str::to_owned),
            cause: self.cause(request, failed),
            attempts: 1 + request.retries.len(),
            answered_after_ms: request.answered_ms().map(|at_ms| at_ms - began_ms),
        })
    }

    /// As the client saw it. A history says more exactly why a region could not serve a call.
    fn client_code(&self, attempt: &Attempt) -> &str {
        match self.requests.code(attempt.end) {
            Some("NoLeader" | "Unreachable") => "ServiceUnavailable",
            Some(code) => code,
            None => "no answer",
        }
    }

    /// Why this attempt at the request failed.
    fn cause(&self, request: Request<'_>, attempt: &Attempt) -> String {
        let code = self.requests.code(attempt.end).unwrap_or_default();
        if let Some(cause) = self.cause_in_key(request, attempt, code) {
            return cause;
        }
        let region = self.regions[request.target.region].as_str();
        let by_fault = matches!(attempt.end, End::Refused { by_fault: true, .. });
        let faults = &self.faults[request.target.region];
        // A history also says `by_fault` of every error of a read that may have been stale.
        let is_injected = by_fault && faults.refusal_codes.contains(code);
        match (code, faults.kind_during(attempt.began_ms, attempt.ended_ms)) {
            ("", Some("calls lose" | "calls reset")) => {
                format!("{region} did what was asked, and a fault lost the answer")
            }
            (_, Some(fault)) if is_injected || code.is_empty() => {
                format!("a fault was active: {fault}")
            }
            ("NoLeader" | "Unreachable" | "ServiceUnavailable", Some(fault)) => {
                format!("{region} could not answer while a fault was active: {fault}")
            }
            // The faults of single tests are not in the history.
            ("Unreachable" | "ThrottlingException" | "KMSInternalException", None) if by_fault => {
                "a fault refused the request".into()
            }
            ("NoLeader" | "Unreachable" | "ServiceUnavailable", None) => {
                format!("{region} had no leader")
            }
            ("NotFoundException", _) if request.subject.key.is_none() => {
                format!("{region} has no key with this name")
            }
            ("", None) => "the client stopped waiting, or the region could not say".into(),
            ("KMSInternalException", _) => {
                "another region, or a key store, could not be reached".into()
            }
            (_, _) if by_fault => format!(
                "{region} refused the request by the rules of KMS, possibly from an older view"
            ),
            (_, _) => format!("{region} refused the request by the rules of KMS"),
        }
    }

    fn cause_in_key(&self, request: Request<'_>, attempt: &Attempt, code: &str) -> Option<String> {
        let Target { region, operation } = request.target;
        let timelines = self.keys.of(request.subject.epoch, request.subject.key?);
        let here = timelines.iter().find(|it| it.region == region);
        let was_there = here.is_some_and(|it| it.first_ms < attempt.began_ms);
        let name = &self.regions[region];
        match code {
            "NotFoundException" if was_there => Some(format!(
                "{name} had the key, and answered from an older view"
            )),
            // AWS answers AccessDeniedException to a ciphertext whose key is not there.
            "NotFoundException" | "AccessDeniedException" if !was_there => {
                Some(match (here, timelines.first()) {
                    (Some(here), _) => {
                        let later = duration(here.first_ms - attempt.began_ms);
                        format!("the key became visible in {name} {later} later")
                    }
                    (None, Some(home)) => {
                        let home = &self.regions[home.region];
                        format!("{name} has no replica of this key; {home} has it")
                    }
                    (None, None) => "no region has had such a key".into(),
                })
            }
            "KMSInvalidStateException" | "DisabledException" => {
                unusable(name, operation, here?, attempt)
            }
            _ => None,
        }
    }
}

/// The key was there, and could not be used as it was.
fn unusable(
    name: &RegionName,
    operation: Operation,
    key: &KeyTimeline,
    attempt: &Attempt,
) -> Option<String> {
    let then = key.at(attempt.ended_ms)?;
    let until = match key.enabled_after(attempt.ended_ms) {
        Some(at_ms) => {
            let later = duration(at_ms - attempt.began_ms);
            format!("; it could be used {later} later")
        }
        None => "; it could not be used until the end".into(),
    };
    let state = match then.state {
        KeyState::Enabled
            if operation == Operation::RotateKeyOnDemand && then.waits_for_replicas =>
        {
            return Some("the new material had not been imported for replicas".into());
        }
        // A write is decided on the newest state.
        KeyState::Enabled if operation.is_write() => return None,
        KeyState::Enabled => return Some(format!("{name} answered from an older view of the key")),
        KeyState::PendingImport => match then.missing {
            Some(material) => format!("material {:.8} was not in {name}", material.to_string()),
            None => format!("the key in {name} had no material yet"),
        },
        state => format!("the key was {} in {name}", state.name()),
    };
    Some(state + &until)
}
