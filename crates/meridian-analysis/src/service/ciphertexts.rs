//! Whether each region of a key can decrypt what was encrypted during the outages.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{KeyRef, KeyState, MaterialState};
use meridian_proto::v1::{KeySetMaterial, KeySetState};
use serde::Serialize;

use super::observations::{KeyStates, Observations};

#[derive(Clone, Debug, Default, Serialize)]
pub struct Ciphertexts {
    pub encrypted: usize,
    /// Those whose key is enabled, and has the key material, in all its other regions.
    pub decryptable: usize,
    pub problems: BTreeSet<String>,
}

impl Ciphertexts {
    pub(super) fn of(seen: &Observations) -> Ciphertexts {
        let is_in_outage = |ms| {
            seen.faults
                .iter()
                .any(|it| it.region.is_some() && it.contains(ms))
        };
        let mut made: BTreeMap<(KeyRef, &str), usize> = BTreeMap::new();
        for request in seen
            .requests
            .iter()
            .filter(|it| it.has_encrypted() && is_in_outage(it.ended_ms))
        {
            if let Some(key) = request.key {
                *made.entry((key, &request.region)).or_default() += 1;
            }
        }
        let mut result = Ciphertexts::default();
        for ((key, region), count) in made {
            let problems = problems(region, seen.keys.get(&key).unwrap_or(&KeyStates::new()));
            result.encrypted += count;
            result.decryptable += if problems.is_empty() { count } else { 0 };
            result
                .problems
                .extend(problems.iter().map(|it| format!("Key {} {it}.", key.id)));
        }
        result
    }
}

fn problems(source: &str, states: &KeyStates) -> Vec<String> {
    let source_state = states.get(source).and_then(|it| it.as_ref().ok());
    if source_state.is_some() && states.len() == 1 {
        return vec!["has no replica".into()];
    }
    if !states.contains_key(source) {
        return vec![format!("is no longer in {source}")];
    }
    let problem = |(region, state): (&String, &Result<KeySetState, String>)| match state {
        Err(why) => Some(format!("could not be checked in {region}: {why}")),
        Ok(_) if region == source => None,
        Ok(state) => problem_in(state, source_state?),
    };
    states.iter().filter_map(problem).collect()
}

fn problem_in(state: &KeySetState, source: &KeySetState) -> Option<String> {
    let was_used = |it: &&KeySetMaterial| {
        [MaterialState::Current, MaterialState::NonCurrent]
            .iter()
            .any(|used| used.name() == it.key_material_state)
    };
    let is_missing = |needed: &&KeySetMaterial| {
        let found = state
            .materials
            .iter()
            .find(|it| it.key_material_id == needed.key_material_id);
        found.is_none_or(|it| {
            it.import_state
                .as_deref()
                .is_some_and(|it| it != "IMPORTED")
        })
    };
    let (key_state, region) = (&state.key_state, &state.region);
    if let Some(missing) = source.materials.iter().filter(was_used).find(is_missing) {
        return Some(format!(
            "lacks the {} key material {:.12} in {region}, where it is {key_state}",
            missing.key_material_state, missing.key_material_id
        ));
    }
    let is_usable = [KeyState::Enabled, KeyState::Updating]
        .iter()
        .any(|it| it.name() == key_state);
    (!is_usable).then(|| format!("is {key_state} in {region}"))
}
