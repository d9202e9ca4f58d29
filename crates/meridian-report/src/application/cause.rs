//! Why a call was refused, in words that name what the application could have waited for.

use meridian_judge::History;
use meridian_judge::history::{FaultSite, HistoryEvent, Invoked};
use meridian_judge::key_snapshot::KeySnapshot;
use meridian_kms::{KeyRef, KeyState, MaterialState, Operation};

use crate::application::requests::{Attempt, End};
use crate::run::duration;

/// Why this attempt at the call failed.
pub(super) fn cause(history: &History, call: &Invoked, attempt: &Attempt) -> String {
    let region = history.regions[call.region].as_str();
    let (code, by_fault) = match &attempt.end {
        End::Refused { code, by_fault } => (code.as_str(), *by_fault),
        End::Answered | End::Unknown => ("", false),
    };
    let about_key = call.key.and_then(|key| match code {
        "NotFoundException" => Some(missing(history, call.region, &key, attempt)),
        // AWS answers like this to a ciphertext whose key is not there.
        "AccessDeniedException" if !was_there(history, call.region, &key, attempt) => {
            Some(missing(history, call.region, &key, attempt))
        }
        "KMSInvalidStateException" | "DisabledException" => unusable(history, call, &key, attempt),
        _ => None,
    });
    if let Some(cause) = about_key {
        return cause;
    }
    let fault = active_fault(history, call.region, attempt);
    match (code, fault) {
        ("", Some(fault)) if ["calls lose", "calls reset"].contains(&fault.as_str()) => {
            format!("{region} did what was asked, and a fault lost the answer")
        }
        (_, Some(fault)) if by_fault || code.is_empty() => format!("a fault was active: {fault}"),
        ("NoLeader" | "Unreachable" | "ServiceUnavailable", Some(fault)) => {
            format!("{region} could not answer while a fault was active: {fault}")
        }
        ("NoLeader" | "Unreachable" | "ServiceUnavailable", None) => {
            format!("{region} had no leader")
        }
        ("NotFoundException", None) => format!("{region} has no key with this name"),
        ("", None) => "the client stopped waiting, or the region could not say".into(),
        ("KMSInternalException", _) => {
            "another region, or a key store, could not be reached".into()
        }
        (_, _) => format!("{region} refused the request by the rules of KMS"),
    }
}

fn was_there(history: &History, region: usize, key: &KeyRef, attempt: &Attempt) -> bool {
    sightings(history, key).any(|(at, seen)| at == region && seen.at_ms < attempt.began_ms)
}

/// The called region did not know the key.
fn missing(history: &History, region: usize, key: &KeyRef, attempt: &Attempt) -> String {
    let name = &history.regions[region];
    let mut sightings = sightings(history, key).filter(|(at, _)| *at == region);
    let first = sightings.next().map(|(_, seen)| seen.at_ms);
    match first {
        Some(first_ms) if first_ms >= attempt.began_ms => {
            let later = duration(first_ms - attempt.began_ms);
            format!("the key became visible in {name} {later} later")
        }
        Some(_) => format!("{name} had the key, and answered from an older view"),
        None => match self::sightings(history, key).next() {
            Some((home, _)) => {
                format!(
                    "{name} has no replica of this key; {} has it",
                    history.regions[home]
                )
            }
            None => "no region has had such a key".into(),
        },
    }
}

/// The key was there, and could not be used as it was.
fn unusable(history: &History, call: &Invoked, key: &KeyRef, attempt: &Attempt) -> Option<String> {
    let region = call.region;
    let name = &history.regions[region];
    let here = || sightings(history, key).filter(|(at, _)| *at == region);
    let then = here().take_while(|(_, seen)| seen.at_ms <= attempt.ended_ms);
    let then = then.last()?.1;
    let usable = here()
        .find(|(_, seen)| seen.at_ms > attempt.ended_ms && seen.key.state == KeyState::Enabled);
    let until = match usable {
        Some((_, seen)) => {
            let later = duration(seen.at_ms - attempt.began_ms);
            format!("; it could be used {later} later")
        }
        None => "; it could not be used until the end".into(),
    };
    let state = match then.key.state {
        KeyState::Enabled if call.operation == Operation::RotateKeyOnDemand && waits(then.key) => {
            return Some("the new material had not been imported for replicas".into());
        }
        // A write is decided on the newest state.
        KeyState::Enabled if call.operation.is_write() => return None,
        KeyState::Enabled => return Some(format!("{name} answered from an older view of the key")),
        KeyState::PendingImport => match missing_material(then.key) {
            Some(material) => format!("material {material} was not in {name}"),
            None => format!("the key in {name} had no material yet"),
        },
        state => format!("the key was {} in {name}", state.name()),
    };
    Some(state + &until)
}

fn waits(key: &KeySnapshot) -> bool {
    let mut states = key.materials.iter().map(|it| it.state);
    states.any(|it| it == MaterialState::PendingMultiRegionImportAndRotation)
}

/// The material for want of which a key cannot be used.
fn missing_material(key: &KeySnapshot) -> Option<String> {
    let mut materials = key.materials.iter();
    let is_needed = |state| matches!(state, MaterialState::Current | MaterialState::NonCurrent);
    let missing = materials.find(|it| !it.held && is_needed(it.state))?;
    let id = missing.id.to_string();
    Some(id.chars().take(8).collect())
}

/// A key as a region had it at some time.
struct Seeing<'a> {
    at_ms: i64,
    key: &'a KeySnapshot,
}

fn sightings<'a>(
    history: &'a History,
    key: &'a KeyRef,
) -> impl Iterator<Item = (usize, Seeing<'a>)> {
    history.seen.iter().filter_map(move |seen| match seen {
        HistoryEvent::Saw {
            at_ms,
            region,
            key: sighting,
        } if sighting.key == *key => {
            let (at_ms, key) = (*at_ms, sighting.as_ref());
            Some((*region, Seeing { at_ms, key }))
        }
        _ => None,
    })
}

/// The last fault to begin, of those that touch the region while the call runs.
fn active_fault(history: &History, region: usize, attempt: &Attempt) -> Option<String> {
    let mut active: Vec<(&str, String)> = Vec::new();
    for seen in &history.seen {
        match seen {
            HistoryEvent::FaultBegan {
                at_ms,
                id,
                kind,
                site,
                ..
            } if *at_ms <= attempt.ended_ms && touches(*site, region) => {
                active.push((id, kind.clone()));
            }
            HistoryEvent::FaultEnded { at_ms, id, .. } if *at_ms < attempt.began_ms => {
                active.retain(|(other, _)| other != id);
            }
            _ => {}
        }
    }
    active.pop().map(|(_, kind)| kind)
}

pub(super) fn touches(site: FaultSite, region: usize) -> bool {
    match site {
        FaultSite::Everywhere => true,
        FaultSite::Region(at) | FaultSite::Around(at) => at == region,
        FaultSite::Link(from, to) => from == region || to == region,
    }
}
