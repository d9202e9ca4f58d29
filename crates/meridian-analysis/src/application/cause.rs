//! Why a call was refused, in words that name what the application could have waited for.

use meridian_kms::{KeyState, Operation, RegionName};

use crate::application::faults::{FaultLog, RegionFaults};
use crate::application::impact::RECORDING_LAG_MS;
use crate::application::key_timelines::{KeyTimeline, KeyTimelines};
use crate::application::requests::{Attempt, End, Request, Requests, Target};
use crate::application::{NO_RESPONSE, Refusal};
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
            None => NO_RESPONSE,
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
                format!("{region} processed the request, but a fault dropped the response")
            }
            (_, Some(fault)) if is_injected || code.is_empty() => {
                format!("caused by an injected fault ({})", fault_name(fault))
            }
            ("NoLeader" | "Unreachable" | "ServiceUnavailable", Some(fault)) => {
                format!(
                    "{region} was unavailable during an injected fault ({})",
                    fault_name(fault)
                )
            }
            // The faults of single tests are not in the history.
            ("Unreachable" | "ThrottlingException" | "KMSInternalException", None) if by_fault => {
                "caused by an injected fault".into()
            }
            ("NoLeader" | "Unreachable" | "ServiceUnavailable", None) => {
                format!("{region} had no leader")
            }
            ("NotFoundException", _) if request.subject.key.is_none() => {
                format!("{region} has no key with this ID or alias")
            }
            ("", None) => "the request timed out or its outcome is unknown".into(),
            ("KMSInternalException", _) => {
                "another region or a custom key store was unreachable".into()
            }
            ("InvalidCiphertextException", _) => {
                "the encryption context differs from the one used \
                to encrypt, or the ciphertext is damaged or needs other key material"
                    .into()
            }
            ("IncorrectKeyException", _) => "the ciphertext was encrypted under another key".into(),
            (_, _) if by_fault => {
                format!("{region} rejected the request, possibly because of a stale read")
            }
            (_, _) => format!("{region} rejected the request; no fault was involved"),
        }
    }

    fn cause_in_key(&self, request: Request<'_>, attempt: &Attempt, code: &str) -> Option<String> {
        let Target { region, operation } = request.target;
        let timelines = self.keys.of(request.subject.epoch, request.subject.key?);
        let here = timelines.iter().find(|it| it.region == region);
        let was_there = here.is_some_and(|it| it.first_ms < attempt.began_ms);
        let name = &self.regions[region];
        match code {
            "NotFoundException" if was_there => {
                Some(format!("{name} had the key, but served a stale read"))
            }
            // AWS answers AccessDeniedException to a ciphertext whose key is not there.
            "NotFoundException" | "AccessDeniedException" if !was_there => {
                Some(match (here, timelines.first()) {
                    (Some(_), _) if operation == Operation::DescribeKey => format!(
                        "the replica key did not exist in {name} yet. When you poll for it, retry \
                         on NotFoundException"
                    ),
                    (Some(here), _) => {
                        let wait = wait_for_replica(here, attempt, &self.faults[region]);
                        format!("the replica key did not exist in {name} yet{wait}")
                    }
                    (None, Some(home)) => {
                        let home = &self.regions[home.region];
                        format!("the key is in {home} and has no replica in {name}")
                    }
                    (None, None) => "the key does not exist in any region".into(),
                })
            }
            "KMSInvalidStateException" | "DisabledException" => {
                unusable(name, operation, here?, attempt, &self.faults[region])
            }
            _ => None,
        }
    }
}

/// Turns a kind, such as `node crash`, into words: the name of the command, then the target.
fn fault_name(kind: &str) -> String {
    let (place, effect) = kind.split_once(' ').unwrap_or(("", kind));
    let target = match place {
        "link" => " on a link",
        "node" => " on a node",
        "region" => " on the region",
        _ => "",
    };
    format!("`{}`{target}", effect.replace('_', "-"))
}

/// How long the application would have had to wait for a replica, and what to do.
///
/// A replica first appears as `Creating`, so the wait lasts until it is `Enabled`. The faults of a
/// run end with its application, and that cuts the wait short: a sleep of the measured time would
/// not be enough, so no time is given then.
fn wait_for_replica(key: &KeyTimeline, attempt: &Attempt, faults: &RegionFaults<'_>) -> String {
    let healed_ms = faults.healed_ms(attempt.began_ms + 1);
    let was_cut_short = |enabled_ms: i64| {
        let wait = attempt.began_ms..=enabled_ms + RECORDING_LAG_MS;
        healed_ms.is_some_and(|it| wait.contains(&it))
    };
    let measured = match key.enabled_after(attempt.began_ms - 1) {
        Some(at_ms) if !was_cut_short(at_ms) => {
            format!(
                "; it was Enabled {} later",
                duration(at_ms - attempt.began_ms)
            )
        }
        _ => String::new(),
    };
    format!(
        "{measured}. Poll DescribeKey there until the key is Enabled, retrying on \
         NotFoundException"
    )
}

/// The key was there, and could not be used as it was.
fn unusable(
    name: &RegionName,
    operation: Operation,
    key: &KeyTimeline,
    attempt: &Attempt,
    faults: &RegionFaults<'_>,
) -> Option<String> {
    let then = key.at(attempt.ended_ms)?;
    let until = match key.enabled_after(attempt.ended_ms) {
        Some(at_ms) => {
            let later = duration(at_ms - attempt.began_ms);
            format!("; it was Enabled {later} later")
        }
        None => " and was not Enabled before the run ended".into(),
    };
    let state = match then.state {
        KeyState::Enabled
            if operation == Operation::RotateKeyOnDemand && then.waits_for_replicas =>
        {
            return Some("the new key material had not been imported into every replica".into());
        }
        // A write is decided on the newest state.
        KeyState::Enabled if operation.is_write() => return None,
        KeyState::Enabled => return Some(format!("{name} served a stale read of the key")),
        KeyState::PendingImport => match then.missing {
            Some(material) => format!(
                "the key in {name} lacked key material {:.8}",
                material.to_string()
            ),
            None => format!("the key in {name} had no key material"),
        },
        KeyState::Creating => {
            let wait = wait_for_replica(key, attempt, faults);
            return Some(format!("the key was Creating in {name}{wait}"));
        }
        state => format!("the key was {} in {name}", state.name()),
    };
    Some(state + &until)
}
