//! The names that a scenario defines, and what is known about each.

use std::collections::{BTreeMap, BTreeSet};

use crate::action::{Action, Heal};
use crate::call::Call;
use crate::key::InitialKey;
use crate::key_name::KeyName;
use crate::scenario::Scenario;

/// Names of one scenario.
pub(crate) struct Names<'a> {
    pub(crate) regions: BTreeSet<&'a str>,
    pub(crate) keys: BTreeSet<&'a str>,
    pub(crate) ciphertexts: BTreeSet<&'a str>,
    pub(crate) grants: BTreeSet<&'a str>,
    /// Steps by name, with their place in the timeline.
    pub(crate) steps: BTreeMap<&'a str, usize>,
    /// IDs of faults.
    pub(crate) faults: BTreeSet<&'a str>,
    /// IDs of faults that a step heals by name.
    healed: BTreeSet<&'a str>,
    heals_all: bool,
}

impl<'a> Names<'a> {
    /// Of this scenario.
    pub(crate) fn of(scenario: &'a Scenario) -> Names<'a> {
        let mut names = Names {
            regions: scenario
                .topology
                .regions
                .iter()
                .map(String::as_str)
                .collect(),
            keys: scenario.keys.iter().map(InitialKey::name).collect(),
            ciphertexts: BTreeSet::new(),
            grants: BTreeSet::new(),
            steps: BTreeMap::new(),
            faults: BTreeSet::new(),
            healed: BTreeSet::new(),
            heals_all: false,
        };
        for (index, step) in scenario.timeline.iter().enumerate() {
            names.steps.entry(&step.name).or_insert(index);
            match &step.action {
                Action::Call { call, .. } => names.defined_by(call),
                Action::Fault { fault, .. } => {
                    names.faults.insert(&fault.id);
                }
                Action::Heal(Heal::One(id)) => {
                    names.healed.insert(id);
                }
                Action::Heal(Heal::All) => names.heals_all = true,
                Action::Profile(_)
                | Action::Skip(_)
                | Action::Advance(_)
                | Action::AdvanceKeepingSessions(_)
                | Action::Holds { .. }
                | Action::Show { .. }
                | Action::Probe(_)
                | Action::Service(_)
                | Action::AllowRotation(_)
                | Action::Say => {}
            }
        }
        names
    }

    /// Takes these for names of everything but regions, whatever they are.
    pub(crate) fn allow(&mut self, words: &'a BTreeSet<String>) {
        for word in words.iter().map(String::as_str) {
            self.keys.insert(word);
            self.ciphertexts.insert(word);
            self.grants.insert(word);
            self.faults.insert(word);
            self.steps.entry(word).or_insert(usize::MAX);
        }
    }

    fn defined_by(&mut self, call: &'a Call) {
        match call {
            Call::Create { key, .. } => self.keys.insert(key),
            Call::Encrypt { ciphertext, .. } => self.ciphertexts.insert(ciphertext),
            Call::Grant { grant, .. } => self.grants.insert(grant),
            _ => false,
        };
    }

    pub(crate) fn region(&self, name: &str) -> Result<(), String> {
        known("region", name, &self.regions)
    }

    pub(crate) fn key(&self, name: &str) -> Result<(), String> {
        let key = KeyName::of(name);
        // The key of an alias or an ID may come from a seed file, a snapshot or the application.
        if !key.is_alias() && key.id().is_none() {
            known("key", key.name, &self.keys)?;
        }
        key.region.map_or(Ok(()), |region| self.region(region))
    }

    pub(crate) fn ciphertext(&self, name: &str) -> Result<(), String> {
        known("ciphertext", name, &self.ciphertexts)
    }

    pub(crate) fn grant(&self, name: &str) -> Result<(), String> {
        known("grant", name, &self.grants)
    }

    pub(crate) fn step(&self, name: &str) -> Result<(), String> {
        match self.steps.contains_key(name) {
            true => Ok(()),
            false => Err(unknown("step", name, self.steps.keys())),
        }
    }

    pub(crate) fn is_healed(&self, fault: &str) -> bool {
        self.heals_all || self.healed.contains(fault)
    }

    pub(crate) fn fault(&self, id: &str) -> Result<(), String> {
        known("fault", id, &self.faults)
    }
}

/// Names of one kind that a mistake lists, at most.
const LISTED_MAX: usize = 12;

fn known(what: &str, name: &str, names: &BTreeSet<&str>) -> Result<(), String> {
    match names.contains(name) {
        true => Ok(()),
        false => Err(unknown(what, name, names.iter())),
    }
}

/// Says that the name is none of these, and lists them if they are few.
fn unknown<'n>(what: &str, name: &str, names: impl Iterator<Item = &'n &'n str>) -> String {
    let names: Vec<&str> = names.copied().take(LISTED_MAX + 1).collect();
    match names.len() {
        0 => format!("unknown {what} {name:?}; the scenario has no {what}s"),
        1..=LISTED_MAX => format!(
            "unknown {what} {name:?}; the scenario has {}",
            names.join(", ")
        ),
        _ => format!("unknown {what} {name:?}"),
    }
}
