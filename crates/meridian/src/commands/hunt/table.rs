//! The troubles that an application has to expect of KMS, as a table: at which of its calls each
//! can strike, and how. Nothing here knows an application.

use std::time::Duration;

use meridian_kms::{Operation, RegionName};

use crate::commands::hunt::calls::{Calls, SeenCall};
use crate::span;

/// Troubles that come together in one run, at most.
const TOGETHER_MAX: usize = 16;

/// A row of the table.
pub struct Row {
    /// What `--only` calls it.
    pub name: &'static str,
    /// Several of them, after a number.
    pub several: &'static str,
    /// How long it lasts at most, if it has a length.
    pub longest: Option<Duration>,
    pub runs: Runs,
    /// Whether an application has to survive it. Who disables a key may want it to fail.
    pub by_default: bool,
    /// The other place that it is about; nothing if it cannot strike at this call.
    strikes: fn(&Calls, &SeenCall) -> Option<RegionName>,
    /// In the words of `--fault`, without its beginning.
    fault: fn(&Candidate) -> String,
    /// What happens, as the end of a sentence that begins with "if".
    what: fn(&Candidate) -> String,
}

/// How many of the same sort come in one run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Runs {
    /// Many: each leaves the others as they are.
    Together,
    /// One at the first call of an operation, since one can hide what another does; many at the
    /// calls after it.
    FirstAlone,
    /// One, and only at the first call of an operation: nothing is the same after it.
    OnlyFirst,
}

/// One trouble at one call.
#[derive(Clone)]
pub struct Candidate {
    pub row: &'static Row,
    pub call: SeenCall,
    other: RegionName,
    pub length: Option<Duration>,
}

/// All of them, the most promising first.
pub static TABLE: [Row; 8] = [
    Row {
        name: "slow-regions",
        several: "regions that take their time",
        longest: Some(Duration::from_secs(5)),
        runs: Runs::Together,
        by_default: true,
        strikes: |calls, call| {
            let key = call.key?;
            let primary = calls.regions.get(&key)?.first()?;
            match call.operation {
                Operation::ReplicateKey | Operation::UpdatePrimaryRegion => call.to.clone(),
                Operation::RotateKeyOnDemand => Some(primary.clone()),
                Operation::ImportKeyMaterial => (*primary != call.region).then(|| primary.clone()),
                _ => None,
            }
        },
        fault: |it| match it.call.operation {
            Operation::ReplicateKey => format!("slow-replicas {} {}", it.other, it.length()),
            Operation::ImportKeyMaterial => {
                format!("hold-material {} for {}", it.call.region, it.length())
            }
            Operation::UpdatePrimaryRegion => {
                format!("stretch {} updating for {}", it.other, it.length())
            }
            _ => format!("slow-rotations {} {}", it.other, it.length()),
        },
        what: |it| {
            let (other, length) = (&it.other, it.length());
            match it.call.operation {
                Operation::ReplicateKey => {
                    format!("the new replica in {other} is Creating for {length}")
                }
                Operation::ImportKeyMaterial => {
                    let region = &it.call.region;
                    format!("{other} hears {length} later of the material imported in {region}")
                }
                Operation::UpdatePrimaryRegion => {
                    format!("{other} becomes the primary region {length} later")
                }
                _ => format!("a rotation takes {length} longer"),
            }
        },
    },
    Row {
        name: "late-reads",
        several: "reads of what was not there yet",
        longest: Some(Duration::from_secs(3)),
        runs: Runs::FirstAlone,
        by_default: true,
        strikes: |calls, call| {
            changes(call.operation)?;
            let after = calls.all.iter().skip_while(|it| *it != call).skip(1);
            let mut here = after.filter(|it| it.region == call.region);
            here.next().map(|it| it.region.clone())
        },
        fault: |it| {
            let part = changes(it.call.operation).unwrap_or("whole");
            let (region, length) = (&it.call.region, it.length());
            format!("stale {region} {length} --part {part} for {length}")
        },
        what: |it| {
            let (call, length) = (it.at_call(), it.length());
            format!("the effect of {call} is seen {length} late")
        },
    },
    Row {
        name: "lost-answers",
        several: "lost answers",
        longest: None,
        runs: Runs::Together,
        by_default: true,
        strikes: |_, call| call.operation.is_write().then(|| call.region.clone()),
        fault: |it| {
            let operation = it.call.operation.name();
            format!("lose {} --operation {operation} --first 1", it.call.region)
        },
        what: |it| format!("{} succeeds, and its answer is lost", it.at_call()),
    },
    Row {
        name: "refused-calls",
        several: "refused calls",
        longest: None,
        runs: Runs::Together,
        by_default: true,
        strikes: |_, call| Some(call.region.clone()),
        fault: |it| {
            let (region, operation) = (&it.call.region, it.call.operation.name());
            format!("refuse {region} ThrottlingException --operation {operation} --first 1")
        },
        what: |it| format!("{} is throttled once", it.at_call()),
    },
    Row {
        name: "rotations",
        several: "rotations between two calls",
        longest: None,
        runs: Runs::Together,
        by_default: true,
        strikes: |calls, call| {
            let key = call.key.filter(|key| calls.symmetric.contains(key))?;
            let is_read = !call.operation.is_write() && !calls.imported.contains(&key);
            let primary = calls.regions.get(&key)?.first()?;
            (is_read && calls.is_used_before(call)).then(|| primary.clone())
        },
        fault: |it| format!("RotateKeyOnDemand {}", it.other),
        what: |it| format!("the key rotates just before {}", it.at_call()),
    },
    Row {
        name: "regions-down",
        several: "regions that are down",
        longest: None,
        runs: Runs::OnlyFirst,
        by_default: true,
        strikes: |calls, call| calls.spare(call).cloned(),
        fault: |it| format!("crash {}", it.call.region),
        what: |it| {
            let (region, call, other) = (&it.call.region, it.at_call(), &it.other);
            format!("{region} is down from {call} on, and {other} has the key")
        },
    },
    Row {
        name: "disabled-keys",
        several: "keys that are disabled in one region",
        longest: None,
        runs: Runs::OnlyFirst,
        by_default: false,
        strikes: |calls, call| calls.spare(call).cloned(),
        fault: |it| format!("DisableKey {}", it.call.region),
        what: |it| {
            let (region, call, other) = (&it.call.region, it.at_call(), &it.other);
            format!("the key is disabled in {region} before {call}, and usable in {other}")
        },
    },
    Row {
        name: "expired-material",
        several: "materials that expire in one region",
        longest: None,
        runs: Runs::OnlyFirst,
        by_default: true,
        strikes: |calls, call| {
            let imported = call.key.is_some_and(|key| calls.imported.contains(&key));
            calls.spare(call).filter(|_| imported).cloned()
        },
        fault: |it| format!("expire-material {}", it.call.region),
        what: |it| {
            let (region, call, other) = (&it.call.region, it.at_call(), &it.other);
            format!("material expires in {region} before {call}, and not in {other}")
        },
    },
];

/// The part of a region that an operation changes and that AWS lets be seen later.
fn changes(operation: Operation) -> Option<&'static str> {
    match operation {
        Operation::CreateAlias | Operation::UpdateAlias | Operation::DeleteAlias => Some("alias"),
        Operation::TagResource | Operation::UntagResource => Some("tag"),
        Operation::PutKeyPolicy => Some("policy"),
        Operation::CreateGrant | Operation::RetireGrant | Operation::RevokeGrant => Some("grants"),
        Operation::EnableKey
        | Operation::DisableKey
        | Operation::ScheduleKeyDeletion
        | Operation::CancelKeyDeletion => Some("key-state"),
        _ => None,
    }
}

impl Row {
    /// Where it can strike: those that come together in one run, and the runs one after the other.
    pub fn candidates(&'static self, calls: &Calls) -> Vec<Vec<Candidate>> {
        let strikes = |call: &SeenCall| {
            Some(Candidate {
                row: self,
                other: (self.strikes)(calls, call)?,
                call: call.clone(),
                length: self.longest,
            })
        };
        let all = calls.all.iter().filter_map(strikes);
        let is_first = |it: &Candidate| it.call.number == 1 && self.runs != Runs::Together;
        let (firsts, mut others): (Vec<Candidate>, Vec<Candidate>) = all.partition(is_first);
        if self.runs == Runs::OnlyFirst {
            others.clear();
        }
        let alone = firsts.into_iter().map(|it| vec![it]);
        let together = others.chunks(TOGETHER_MAX).map(<[Candidate]>::to_vec);
        alone.chain(together).collect()
    }
}

impl Candidate {
    /// In the words of `--fault`.
    pub fn fault(&self) -> String {
        format!("{} at {}", (self.row.fault)(self), self.call.name())
    }

    /// What happens, as the end of a sentence that begins with "if".
    pub fn what(&self) -> String {
        (self.row.what)(self)
    }

    fn length(&self) -> String {
        span::show(self.length.unwrap_or_default())
    }

    /// Such as `the 2nd Decrypt in eu-west-1`.
    fn at_call(&self) -> String {
        let SeenCall {
            region,
            operation,
            number,
            ..
        } = &self.call;
        let which = match number {
            1 => "the first".to_owned(),
            more => format!("call {more} of"),
        };
        format!("{which} {} in {region}", operation.name())
    }
}
