//! Counts how often each fault began and had an effect, and how often each operation ran under
//! which faults.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};

use meridian_chaos::{Fault, FaultKind};
use meridian_judge::CheckCounts;
use meridian_kms::Operation;

const KINDS: usize = FaultKind::ALL.len();

/// A count for each kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PerKind([u64; KINDS]);

impl Default for PerKind {
    fn default() -> PerKind {
        PerKind([0; KINDS])
    }
}

impl Deref for PerKind {
    type Target = [u64; KINDS];

    fn deref(&self) -> &[u64; KINDS] {
        &self.0
    }
}

impl DerefMut for PerKind {
    fn deref_mut(&mut self) -> &mut [u64; KINDS] {
        &mut self.0
    }
}

/// How operations of one kind ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EndCounts {
    /// Succeeded.
    pub ok: u64,
    /// Failed definitely.
    pub failed: u64,
    /// Ended in a way that the client does not know.
    pub unknown: u64,
}

/// What a run, or many, went through.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    /// Faults that began, by kind.
    pub began: PerKind,
    /// Faults that had an effect on something, by kind.
    pub struck: PerKind,
    /// Calls that each fault at the front door was asked about, by its ID.
    pub turns: BTreeMap<String, u64>,
    /// Effects that each fault of a run had, by its ID.
    pub strikes: BTreeMap<String, u64>,
    /// The most faults that were active at once.
    pub at_once_max: u64,
    /// Operations by how they ended.
    pub ends: BTreeMap<Operation, EndCounts>,
    /// Operations that began while a kind of fault was active anywhere.
    pub under: BTreeMap<Operation, PerKind>,
    /// How often the simulator itself checked a guarantee, by its name.
    pub checks: CheckCounts,
}

impl Coverage {
    /// A fault is asked about one more call.
    pub fn turn(&mut self, fault: &str) -> u64 {
        let turns = self.turns.entry(fault.to_owned()).or_default();
        *turns += 1;
        *turns
    }

    /// A fault has had an effect.
    pub fn struck_by(&mut self, fault: &Fault) {
        self.struck[fault.number()] += 1;
        match self.strikes.get_mut(&fault.id) {
            Some(strikes) => *strikes += 1,
            None => drop(self.strikes.insert(fault.id.clone(), 1)),
        }
    }

    /// An operation begins under these faults.
    pub fn begins<'a>(&mut self, operation: Operation, faults: impl Iterator<Item = &'a Fault>) {
        let mut active = [false; KINDS];
        let mut at_once = 0;
        for fault in faults {
            active[fault.number()] = true;
            at_once += 1;
        }
        self.at_once_max = self.at_once_max.max(at_once);
        let under = self.under.entry(operation).or_default();
        for (count, active) in under.iter_mut().zip(active) {
            *count += u64::from(active);
        }
    }

    /// Each kind of fault: how often it began, and how often it struck.
    pub fn faults(&self) -> impl Iterator<Item = (&'static str, u64, u64)> {
        let kinds = FaultKind::ALL
            .iter()
            .enumerate()
            .filter(|it| !it.1.is_on_streams());
        kinds.map(|(number, kind)| (kind.name, self.began[number], self.struck[number]))
    }

    /// How many kinds of fault were active when an operation began.
    pub fn kinds_met(&self, operation: Operation) -> usize {
        let under = self.under.get(&operation);
        under.map_or(0, |under| under.iter().filter(|times| **times > 0).count())
    }

    /// How often an operation began while a kind of fault was active, by kind.
    pub fn under(&self, operation: Operation) -> BTreeMap<&'static str, u64> {
        let under = self.under.get(&operation).copied().unwrap_or_default();
        let kinds = FaultKind::ALL
            .iter()
            .zip(under.0)
            .filter(|it| !it.0.is_on_streams());
        kinds.map(|(kind, count)| (kind.name, count)).collect()
    }

    /// Adds what another run went through.
    pub fn add(&mut self, other: &Coverage) {
        let sum = |all: &mut PerKind, more: &PerKind| {
            for (count, more) in all.iter_mut().zip(more.iter()) {
                *count += more;
            }
        };
        sum(&mut self.began, &other.began);
        sum(&mut self.struck, &other.struck);
        self.at_once_max = self.at_once_max.max(other.at_once_max);
        for (operation, more) in &other.ends {
            let ends = self.ends.entry(*operation).or_default();
            ends.ok += more.ok;
            ends.failed += more.failed;
            ends.unknown += more.unknown;
        }
        for (guarantee, more) in &other.checks {
            *self.checks.entry(guarantee).or_default() += more;
        }
        for (operation, more) in &other.under {
            sum(self.under.entry(*operation).or_default(), more);
        }
    }
}
