//! Makes the steps of the entries, and adds what their results need: the state before the first
//! record, calls that no record has, waits for other regions, and faults.

mod beginning;
mod deletions;
mod faults;
mod request;
mod rotations;
mod waits;

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{ErrorCode, KeyState, Operation, RegionName};
use meridian_scenario::writing::flow;
use serde_json::json;

pub(crate) use beginning::{Beginning, beginning};

use crate::call::{Action, Call, Entry};
use crate::keys::Key;
use crate::model::{Fit, State};
use crate::tally::{Reason, Tally};
use crate::write::Step;

/// The time that a call may take, which decides whether a later step can have a fixed time.
const CALL_MS: i64 = 100;

/// The same for a call that generates an RSA key on a live cluster.
const SLOW_CALL_MS: i64 = 5_000;

/// What a simulated run has shown about an entry.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Correction {
    Fault,
    Skip,
}

/// The timeline of a scenario.
pub(crate) struct Timeline {
    pub(crate) steps: Vec<Step>,
    pub(crate) regions: Vec<RegionName>,
    pub(crate) tally: Tally,
}

/// A key in one region.
type Place = (usize, RegionName);

struct Builder<'a> {
    keys: &'a [Key],
    state: State,
    /// A place is empty while it is not known whether a fault has to start or end there.
    steps: Vec<Option<Step>>,
    tally: Tally,
    /// The entry that steps are added for, and its time in the timeline.
    source: Option<usize>,
    now_ms: i64,
    /// How long all steps so far may take, and so how late the timeline can be.
    busy_ms: i64,
    /// The latest ciphertext of each key.
    ciphertexts: BTreeMap<usize, String>,
    /// The last target of each alias in any region, which is the key that a scenario takes it for.
    aliases: BTreeMap<String, usize>,
    /// The ID of the fault that delays the rotation of each key.
    held_rotations: BTreeMap<usize, String>,
    waits: waits::Waits,
    faults: faults::Faults,
    deletions: deletions::Deletions,
}

pub(crate) fn timeline(
    keys: &[Key],
    beginning: &Beginning,
    entries: &[Entry],
    corrections: &BTreeMap<usize, Correction>,
    tally: &Tally,
) -> Timeline {
    let mut builder = Builder {
        keys,
        state: beginning.created.clone(),
        steps: Vec::new(),
        tally: tally.clone(),
        source: None,
        now_ms: 0,
        busy_ms: 0,
        ciphertexts: BTreeMap::new(),
        aliases: BTreeMap::new(),
        held_rotations: BTreeMap::new(),
        waits: waits::Waits::default(),
        faults: faults::Faults::default(),
        deletions: deletions::Deletions::default(),
    };
    builder.begin(beginning);
    for (index, entry) in entries.iter().enumerate() {
        builder.source = Some(index);
        builder.now_ms = entry.at_ms - entries[0].at_ms;
        builder.add(entry, corrections.get(&index).copied());
    }
    (0..keys.len()).for_each(|key| builder.release_rotation(key));
    let calls = entries.iter().map(|it| &it.call);
    let named = calls.flat_map(|it| [Some(&it.region), it.to.as_ref(), it.arn_region.as_ref()]);
    let mut seen = BTreeSet::new();
    let regions = named.flatten().filter(|it| seen.insert(*it));
    Timeline {
        regions: regions.cloned().collect(),
        steps: builder.steps.into_iter().flatten().collect(),
        tally: builder.tally,
    }
}

impl Builder<'_> {
    fn begin(&mut self, beginning: &Beginning) {
        for (key, set) in &beginning.created.keys {
            if let Some(primary) = &set.primary {
                self.keep_ciphertext(*key, primary);
            }
        }
        for call in &beginning.calls {
            self.succeed(call, Some("before the first record"));
        }
        self.schedule_deletions(&beginning.deletions);
    }

    fn add(&mut self, entry: &Entry, correction: Option<Correction>) {
        self.delete_due_keys();
        let name = entry.call.action.name();
        let held = entry
            .call
            .key
            .filter(|it| self.held_rotations.contains_key(it));
        match (held, entry.call.action) {
            (Some(key), Action::EndRotation) => self.release_rotation(key),
            // A request during a rotation changes nothing.
            (Some(_), Action::Call(Operation::RotateKeyOnDemand))
                if entry.succeeded() && correction.is_none() =>
            {
                self.tally.played += 1;
                return self.push_call(&entry.call, None, None);
            }
            _ => {}
        }
        let fit = match correction {
            Some(Correction::Skip) if entry.is_implied => return,
            Some(Correction::Skip) => return self.tally.skip(Reason::OtherResult, name),
            Some(Correction::Fault) => Fit::Fault,
            None => self.state.fit(entry),
        };
        match &fit {
            Fit::Impossible if entry.is_implied => return,
            Fit::Impossible => return self.tally.skip(Reason::Impossible, name),
            Fit::After(calls) => {
                self.tally.inferred += calls.len();
                for call in calls {
                    self.succeed(call, Some("not in the trail, but a later call needs it"));
                }
            }
            Fit::Natural | Fit::Creating | Fit::Fault => {}
        }
        let is_whole_rotation = entry.call.action == Action::RotateKey;
        self.tally.played += usize::from(!entry.is_implied);
        self.tally.inferred += usize::from(entry.is_implied && is_whole_rotation);
        let note = entry
            .is_implied
            .then_some("not in the trail, but the key material changes");
        let call = self.state.complete(&entry.call);
        match &entry.error {
            None => self.succeed(&call, note),
            Some(code) => self.fail(&call, code, &fit),
        }
        // The record marks the end of the rotation, so later calls use the new material.
        if let Some(key) = call.key.filter(|_| is_whole_rotation) {
            self.settle(key);
        }
    }

    fn succeed(&mut self, call: &Call, note: Option<&'static str>) {
        if let (Action::DeleteKey, Some(key)) = (call.action, call.key) {
            return self.delete_key(key, &call.region);
        }
        if let (Action::EndRotation, Some(key)) = (call.action, call.key) {
            return self.settle(key);
        }
        self.wait_for(call, false);
        if let Some(key) = call.key.filter(|_| call.ends_later) {
            self.hold_rotation(key, &call.region);
        }
        if let Some(key) = call.key.filter(|_| call.action.is(Operation::Decrypt)) {
            self.keep_ciphertext(key, &call.region);
        }
        let before = self.reserve();
        self.push_call(call, None, note);
        self.state.apply(call);
        self.note_change(call, before);
        self.note_deletion(call);
        let Some(key) = call.key else {
            return;
        };
        match (call.action, &call.alias) {
            (Action::Call(Operation::CreateAlias | Operation::UpdateAlias), Some(alias)) => {
                self.aliases.insert(alias.clone(), key);
            }
            // A scenario cannot decrypt a data key, and the key may be unusable when Decrypt comes.
            (action, _) if action.name().starts_with("GenerateDataKey") => {
                self.keep_ciphertext(key, &call.region);
            }
            _ => {}
        }
    }

    fn fail(&mut self, call: &Call, code: &str, fit: &Fit) {
        let is_natural = match fit {
            _ if self.lacks_value(call) => false,
            Fit::Creating => self.hold_creating(call),
            fit => *fit == Fit::Natural,
        };
        if !is_natural {
            self.tally.by_fault += 1;
            return self.refuse(call, code);
        }
        self.wait_for(call, *fit == Fit::Creating);
        self.push_call(call, Some(code), None);
    }

    /// Encrypts something, if the key needs a ciphertext and has none.
    fn keep_ciphertext(&mut self, key: usize, region: &RegionName) {
        let set = &self.state.keys[&key];
        let state = set.members.get(region).map(|it| set.state(it));
        let is_needed = self.keys[key].decrypts && !self.ciphertexts.contains_key(&key);
        if is_needed && state == Some(KeyState::Enabled) {
            let call = Call::new(Operation::Encrypt, region, key);
            self.push_call(&call, None, Some("a ciphertext for Decrypt"));
        }
    }

    fn push_call(&mut self, call: &Call, error: Option<&str>, note: Option<&'static str>) {
        let request = self.request(call, error.is_none());
        let mut fields = format!("region: {}, call: {}", call.region, flow(&request));
        match error.map(ErrorCode::from_name) {
            Some(Some(code)) => {
                fields += &format!(", expect: {}", flow(&json!({"error": code.name()})))
            }
            Some(None) => fields += ", expect: fails",
            None => {}
        }
        let is_rsa = call
            .key
            .is_some_and(|it| self.keys[it].kind.spec.starts_with("RSA"));
        let is_slow =
            call.action.is_about_import() || is_rsa && call.action.is(Operation::CreateKey);
        self.push(fields, if is_slow { SLOW_CALL_MS } else { CALL_MS }, note);
    }

    fn push(&mut self, fields: String, takes_ms: i64, note: Option<&'static str>) {
        let step = self.step(fields, takes_ms, note);
        self.steps.push(Some(step));
        self.busy_ms += takes_ms;
    }

    fn step(&self, fields: String, takes_ms: i64, note: Option<&'static str>) -> Step {
        Step {
            at_ms: self.now_ms,
            takes_ms,
            fields,
            note,
            source: self.source,
        }
    }

    /// Keeps a place for a step.
    fn reserve(&mut self) -> usize {
        self.steps.push(None);
        self.steps.len() - 1
    }
}
