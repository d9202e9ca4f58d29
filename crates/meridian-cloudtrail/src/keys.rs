//! Finds out which key each record is about, and what kind of key that is.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{AccountId, ErrorCode, KeyUsage, Operation, RegionName};

use crate::call::{Action, Call, Entry};
use crate::key_kind::Kind;
use crate::normalize::Record;
use crate::tally::{Reason, Tally};

const MANAGED: &str = "alias/aws/";

#[derive(Debug)]
pub(crate) struct Key {
    /// What the scenario calls it.
    pub(crate) name: String,
    /// Its ID, or else what the records know it by.
    pub(crate) id: String,
    pub(crate) kind: Kind,
    pub(crate) is_external: bool,
    pub(crate) is_multi_region: bool,
    /// Only its service can use an AWS managed key, so an ordinary key stands in for it.
    pub(crate) is_managed: bool,
    /// A ciphertext of it is needed.
    pub(crate) decrypts: bool,
    /// The numbers of its key materials, by their IDs.
    pub(crate) materials: BTreeMap<String, u64>,
}

/// The keys, and the entries of the records, which must be sorted by time.
pub(crate) fn identify(mut records: Vec<Record>, tally: &mut Tally) -> (Vec<Key>, Vec<Entry>) {
    separate_accounts(&mut records);
    complete_keys(&mut records);
    drop_consequences(&mut records, tally);
    let records = crate::rotations::connect(records, tally);
    let mut places: BTreeMap<&str, usize> = BTreeMap::new();
    let mut by_key: Vec<Vec<&Record>> = Vec::new();
    for record in &records {
        if let Some(id) = &record.key {
            let place = *places.entry(id).or_insert(by_key.len());
            by_key.resize_with(places.len(), Vec::new);
            by_key[place].push(record);
        }
    }
    let mut names = BTreeSet::new();
    let keys: Vec<Key> = by_key.iter().map(|it| Key::of(it, &mut names)).collect();
    let mut entries = Vec::new();
    for record in &records {
        let place = record.key.as_deref().map(|id| places[id]);
        let key = place.map(|it| &keys[it]);
        match unplayable(record, key) {
            Some(reason) => tally.skip(reason, record.action.name()),
            None => entries.push(entry(record, place, key)),
        }
    }
    (keys, entries)
}

/// A scenario has one account, so an alias that several accounts have gets a name for each.
fn separate_accounts(records: &mut [Record]) {
    let mut owners: BTreeMap<String, AccountId> = BTreeMap::new();
    for record in records {
        if let (Some(alias), Some(account)) = (&mut record.alias, record.account)
            && *owners.entry(alias.clone()).or_insert(account) != account
        {
            alias.truncate(240);
            *alias += &format!("-{account}");
        }
    }
}

/// Gives a key to the records that need one and name none: that of their alias, or a made-up one.
fn complete_keys(records: &mut [Record]) {
    let target = |it: &Record| Some(((it.region.clone(), it.alias.clone()?), it.key.clone()?));
    // Until a record shows the target of an alias, it is the first one that any record shows.
    let mut targets: BTreeMap<_, _> = records.iter().rev().filter_map(target).collect();
    for (index, record) in records.iter_mut().enumerate() {
        targets.extend(target(record));
        if record.action.is(Operation::CreateKey) {
            let id = record
                .key
                .take()
                .unwrap_or_else(|| format!("new key {index}"));
            record.key = record.error.is_none().then_some(id);
        } else if record.key.is_none() && record.action.has_key() {
            let region = &record.region;
            let usage = usage(record).unwrap_or_default().name();
            record.key = Some(match record.alias.clone() {
                Some(alias) => {
                    let unknown = format!("{alias} in {region}");
                    targets
                        .get(&(region.clone(), alias))
                        .cloned()
                        .unwrap_or(unknown)
                }
                None => format!("unnamed {usage} key in {region}"),
            });
        }
    }
}

/// Drops the records that repeat another one's change, where no member marks them as such.
fn drop_consequences(records: &mut Vec<Record>, tally: &mut Tally) {
    let succeeded = |it: &Record, operation| it.error.is_none() && it.action.is(operation);
    let mut replicas = BTreeSet::new();
    for record in records.iter() {
        if succeeded(record, Operation::ReplicateKey) {
            replicas.insert((record.key.clone(), record.to.clone()));
        }
    }
    records.retain(|record| {
        let is_replica = succeeded(record, Operation::CreateKey)
            && !record.hints.is_multi_region
            && replicas.contains(&(record.key.clone(), Some(record.region.clone())));
        if is_replica {
            tally.skip(Reason::Consequence, record.action.name());
        }
        !is_replica
    });
}

fn usage(record: &Record) -> Option<KeyUsage> {
    match record.action {
        Action::Call(Operation::CreateKey) => record.hints.usage,
        Action::Call(operation) => operation.key_usage(),
        Action::DeleteKey | Action::RotateKey | Action::EndRotation => None,
    }
}

impl Key {
    fn of(records: &[&Record], names: &mut BTreeSet<String>) -> Key {
        let succeeded = || records.iter().filter(|it| it.error.is_none());
        let about_state = || records.iter().filter(|it| it.state.is_some());
        let kind = kind(records);
        let id = records[0].key.clone().unwrap_or_default();
        let mut materials = BTreeMap::new();
        for material in succeeded().filter_map(|it| it.material.clone()) {
            let number = materials.len() as u64 + 1;
            materials.entry(material).or_insert(number);
        }
        let regions: BTreeSet<&RegionName> = succeeded()
            .chain(about_state())
            .map(|it| &it.region)
            .collect();
        let alias = records.iter().find_map(|it| it.alias.as_deref());
        let is_external = succeeded().any(|it| it.hints.is_external || it.action.is_about_import())
            || about_state().any(|it| it.state == Some(meridian_kms::KeyState::PendingImport));
        Key {
            name: unique_name(alias, names),
            kind,
            // Scenarios import only symmetric key material.
            is_external: is_external && kind.is_symmetric(),
            is_multi_region: id.starts_with("mrk-")
                || regions.len() > 1
                || succeeded().any(|it| it.hints.is_multi_region || it.action.has_target()),
            is_managed: alias.is_some_and(|it| it.starts_with(MANAGED)),
            decrypts: kind.is_symmetric()
                && records.iter().any(|it| it.action.is(Operation::Decrypt)),
            materials,
            id,
        }
    }
}

fn kind(records: &[&Record]) -> Kind {
    let misuse = Some(ErrorCode::InvalidKeyUsageException.name());
    let shown = |it: &&Record| Some(Kind::of(usage(it)?, it.hints.name.as_deref()));
    let succeeded = || records.iter().filter(|it| it.error.is_none());
    let has_public_key = succeeded().any(|it| it.action.is(Operation::GetPublicKey));
    let mut failed = records.iter().filter(|it| it.error.as_deref() != misuse);
    match succeeded()
        .find_map(shown)
        .or_else(|| failed.find_map(shown))
    {
        Some(Kind::SYMMETRIC) if has_public_key => {
            Kind::of(KeyUsage::EncryptDecrypt, Some("RSA_2048"))
        }
        None if has_public_key => Kind::of(KeyUsage::SignVerify, None),
        kind => kind.unwrap_or(Kind::SYMMETRIC),
    }
}

/// Names differ in more than case and punctuation, because each becomes an environment variable.
fn unique_name(alias: Option<&str>, names: &mut BTreeSet<String>) -> String {
    let number = names.len() + 1;
    let mut name = match alias.and_then(|it| it.strip_prefix("alias/")) {
        Some(alias) => alias.to_ascii_lowercase().replace(['/', '_'], "-"),
        None => format!("key-{number}"),
    };
    while !names.insert(name.clone()) {
        name += &format!("-{number}");
    }
    name
}

/// Why no step can make this call succeed. A call that failed can always be played.
fn unplayable(record: &Record, key: Option<&Key>) -> Option<Reason> {
    let action = record.action;
    let is_symmetric = key.is_none_or(|it| it.kind.is_symmetric());
    let needs_symmetric = action.is(Operation::Decrypt) || action.is_about_import();
    if record.error.is_some() {
        None
    } else if action.has_target() && record.to.is_none() {
        Some(Reason::MissingParameter)
    } else if needs_unlogged_value(action) || needs_symmetric && !is_symmetric {
        Some(Reason::UnloggedValue)
    } else {
        None
    }
}

/// Whether it takes a value from an earlier response, which a scenario cannot pass on.
pub(crate) fn needs_unlogged_value(action: Action) -> bool {
    use Operation::*;
    action.is_any(&[
        ReEncrypt,
        Verify,
        VerifyMac,
        DeriveSharedSecret,
        Decapsulate,
        RetireGrant,
        RevokeGrant,
    ])
}

fn entry(record: &Record, place: Option<usize>, key: Option<&Key>) -> Entry {
    let alias = record.alias.clone().filter(|it| !it.starts_with(MANAGED));
    let unnamed = key.filter(|_| record.action.is_about_alias());
    let unnamed = unnamed.map(|key| format!("alias/of-{:.200}", key.name));
    let material = key.zip(record.material.as_ref());
    let call = Call {
        region: record.region.clone(),
        action: record.action,
        key: place,
        alias: alias.or(unnamed),
        arn_region: record.arn_region.clone(),
        to: record.to.clone(),
        material: material.and_then(|(key, id)| key.materials.get(id).copied()),
        is_new: record.is_new,
        days: record.days.unwrap_or(30).clamp(7, 30),
        ends_later: record.rotation.ends_later,
    };
    Entry {
        at_ms: record.at_ms,
        call,
        error: record.error.clone(),
        state: record.state,
        is_implied: record.rotation.is_implied,
    }
}
