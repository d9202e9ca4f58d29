//! The state of keys and aliases once all regions agree, and what a call does to it.

mod rules;

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{ErrorCode, KeyState, Operation, RegionName};

use crate::call::{Action, Call, Entry};

/// How many inferred calls may prepare one call.
const REPAIRS_MAX: usize = 64;

/// How deeply inferred calls may need each other.
const REPAIR_DEPTH: usize = 6;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct State {
    pub(crate) keys: BTreeMap<usize, KeySet>,
    /// The last target of each alias. It counts only while the key there lists the alias.
    aliases: BTreeMap<(RegionName, String), usize>,
}

/// A key in all its regions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct KeySet {
    pub(crate) is_external: bool,
    pub(crate) is_multi_region: bool,
    /// Nothing until the key is created.
    pub(crate) primary: Option<RegionName>,
    pub(crate) members: BTreeMap<RegionName, Member>,
    /// The imported materials that are or were current, oldest first.
    pub(crate) materials: Vec<u64>,
    /// The imported material that waits for a rotation.
    pub(crate) pending: Option<u64>,
    /// No material has a higher number.
    pub(crate) last_material: u64,
}

/// A key in one region.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Member {
    pub(crate) is_disabled: bool,
    pub(crate) is_pending_deletion: bool,
    /// It is a new replica, and nothing has shown that it has left `Creating`.
    pub(crate) may_be_creating: bool,
    pub(crate) imported: BTreeSet<u64>,
    pub(crate) aliases: BTreeSet<String>,
}

/// What it takes for a call to end as its record says.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Fit {
    /// Nothing.
    Natural,
    /// Its replica has to be `Creating` still.
    Creating,
    /// A fault has to cause its error.
    Fault,
    /// These calls have to come first.
    After(Vec<Call>),
    Impossible,
}

impl KeySet {
    pub(crate) fn state(&self, member: &Member) -> KeyState {
        let is_complete = self.materials.iter().all(|it| member.imported.contains(it));
        if member.is_pending_deletion {
            KeyState::PendingDeletion
        } else if self.is_external && (self.materials.is_empty() || !is_complete) {
            KeyState::PendingImport
        } else if member.is_disabled {
            KeyState::Disabled
        } else {
            KeyState::Enabled
        }
    }

    fn lists(&self, material: u64) -> bool {
        self.pending == Some(material) || self.materials.contains(&material)
    }

    fn apply(&mut self, operation: Operation, call: &Call) {
        let here = &call.region;
        if operation == Operation::CreateKey {
            self.primary = Some(here.clone());
            self.members.insert(here.clone(), Member::default());
        }
        let Some(member) = self.members.get_mut(here) else {
            return;
        };
        member.may_be_creating &= !call.action.is_refused_in(KeyState::Creating);
        match (operation, &call.to, call.material) {
            (Operation::EnableKey, ..) => member.is_disabled = false,
            (Operation::DisableKey, ..) => member.is_disabled = true,
            (Operation::ScheduleKeyDeletion, ..) => member.is_pending_deletion = true,
            (Operation::CancelKeyDeletion, ..) => {
                (member.is_pending_deletion, member.is_disabled) = (false, true);
            }
            (Operation::ReplicateKey, Some(to), _) => {
                let replica = Member {
                    may_be_creating: true,
                    ..Member::default()
                };
                self.members.insert(to.clone(), replica);
            }
            (Operation::UpdatePrimaryRegion, Some(to), _) => self.primary = Some(to.clone()),
            (Operation::ImportKeyMaterial, _, Some(material)) => {
                member.imported.insert(material);
                self.last_material = self.last_material.max(material);
                match call.is_new {
                    Some(true) if self.materials.is_empty() => self.materials.push(material),
                    Some(true) => self.pending = Some(material),
                    Some(false) | None => {}
                }
                let is_complete = self.materials.iter().all(|it| member.imported.contains(it));
                member.is_disabled &= !(is_complete && self.materials.contains(&material));
            }
            (Operation::DeleteImportedKeyMaterial, _, material) => {
                let Some(material) = material.or(self.materials.last().copied()) else {
                    return;
                };
                member.imported.remove(&material);
                if self.pending == Some(material) && self.primary.as_ref() == Some(here) {
                    self.pending = None;
                    for member in self.members.values_mut() {
                        member.imported.remove(&material);
                    }
                }
            }
            (Operation::RotateKeyOnDemand, ..) => self.materials.extend(self.pending.take()),
            _ => {}
        }
    }
}

impl State {
    pub(crate) fn member(&self, key: usize, region: &RegionName) -> Option<&Member> {
        self.keys.get(&key)?.members.get(region)
    }

    fn member_mut(&mut self, key: usize, region: &RegionName) -> Option<&mut Member> {
        self.keys.get_mut(&key)?.members.get_mut(region)
    }

    pub(crate) fn target(&self, region: &RegionName, alias: &str) -> Option<usize> {
        let key = *self.aliases.get(&(region.clone(), alias.to_owned()))?;
        let is_listed = self.member(key, region)?.aliases.contains(alias);
        is_listed.then_some(key)
    }

    /// The state of these keys and their aliases.
    pub(crate) fn part(&self, keys: impl IntoIterator<Item = usize>) -> State {
        let mut part = State::default();
        for key in keys {
            let set = &self.keys[&key];
            for (region, member) in &set.members {
                let aliases = member.aliases.iter().cloned();
                part.aliases
                    .extend(aliases.map(|it| ((region.clone(), it), key)));
            }
            part.keys.insert(key, set.clone());
        }
        part
    }

    /// The call, with what its record leaves open.
    pub(crate) fn complete(&self, call: &Call) -> Call {
        let mut call = call.clone();
        let Some(set) = call.key.and_then(|it| self.keys.get(&it)) else {
            return call;
        };
        if call.action == Action::RotateKey {
            call.action = Action::Call(Operation::RotateKeyOnDemand);
            call.region = set.primary.clone().unwrap_or(call.region);
        }
        if call.action.is(Operation::ImportKeyMaterial) {
            let is_primary = set.primary.as_ref() == Some(&call.region);
            let is_new = *call.is_new.get_or_insert(match call.material {
                Some(material) => is_primary && !set.lists(material),
                None => set.materials.is_empty(),
            });
            let member = set.members.get(&call.region);
            let mut listed = set.materials.iter().chain(&set.pending);
            let missing = listed.find(|it| member.is_none_or(|here| !here.imported.contains(it)));
            let existing = missing.or(set.materials.last()).filter(|_| !is_new);
            let material = existing.copied().unwrap_or(set.last_material + 1);
            call.material.get_or_insert(material);
        }
        call
    }

    /// Does what a complete call does when it succeeds.
    pub(crate) fn apply(&mut self, call: &Call) {
        let Some(key) = call.key else {
            return;
        };
        if let Some(alias) = call.alias.as_ref().filter(|_| call.action.is_about_alias()) {
            let old = self.aliases.remove(&(call.region.clone(), alias.clone()));
            if let Some(member) = old.and_then(|old| self.member_mut(old, &call.region)) {
                member.aliases.remove(alias);
            }
            if !call.action.is(Operation::DeleteAlias)
                && let Some(member) = self.member_mut(key, &call.region)
            {
                member.aliases.insert(alias.clone());
                self.aliases
                    .insert((call.region.clone(), alias.clone()), key);
            }
        }
        let Some(set) = self.keys.get_mut(&key) else {
            return;
        };
        if call.action.is_shared() {
            set.members
                .values_mut()
                .for_each(|it| it.may_be_creating = false);
        }
        match call.action {
            Action::Call(operation) => set.apply(operation, call),
            Action::DeleteKey => drop(set.members.remove(&call.region)),
            Action::RotateKey | Action::EndRotation => {}
        }
    }

    /// How the entry fits if it needs neither a fault that refuses it nor another call.
    pub(crate) fn explain(&self, entry: &Entry) -> Option<Fit> {
        let call = &entry.call;
        let is_predicted = match self.check(&self.complete(call)) {
            Ok(()) => entry.succeeded(),
            Err(obstacle) => obstacle.code.is_some_and(|it| entry.failed_with(it)),
        };
        if is_predicted {
            return Some(Fit::Natural);
        }
        let is_creating = self.member(call.key?, &call.region)?.may_be_creating
            && entry.failed_with(ErrorCode::KMSInvalidStateException)
            && entry.state.is_none_or(|it| it == KeyState::Creating)
            && call.action.is_refused_in(KeyState::Creating)
            && !call.action.is_shared()
            && !call.action.needs_primary();
        is_creating.then_some(Fit::Creating)
    }

    pub(crate) fn fit(&self, entry: &Entry) -> Fit {
        if let Some(fit) = self.explain(entry) {
            return fit;
        }
        if !entry.succeeded() {
            return Fit::Fault;
        }
        let call = &entry.call;
        let target = call
            .alias
            .as_ref()
            .and_then(|it| self.target(&call.region, it));
        let mut part = self.part(call.key.into_iter().chain(target));
        let mut calls = Vec::new();
        match part.prepare(call, &mut calls, REPAIR_DEPTH) {
            Some(()) => Fit::After(calls),
            None => Fit::Impossible,
        }
    }

    /// Makes the calls that let this one succeed, and adds them to `calls`.
    fn prepare(&mut self, call: &Call, calls: &mut Vec<Call>, depth: usize) -> Option<()> {
        while let Err(obstacle) = self.check(&self.complete(call)) {
            let remedy = obstacle.remedy.filter(|_| calls.len() < REPAIRS_MAX)?;
            self.prepare(&remedy, calls, depth.checked_sub(1)?)?;
            let remedy = self.complete(&remedy);
            self.apply(&remedy);
            calls.push(remedy);
        }
        Some(())
    }
}
