//! A region as records by key, for a store that writes only what has changed
//! since it last did.
//!
//! | key | record |
//! |---|---|
//! | `R` | the region's name and time |
//! | `a`, account and name | an alias |
//! | `d` | that a seed file was applied to its end |
//! | `d`, account and ID | the digest of a key's entry in the seed file |
//! | `f`, peer | the position that the next fact for the peer will have |
//! | `f`, peer, `/`, position in 8 bytes | a fact that is due to the peer |
//! | `g`, account and ID | what remains of a deleted key |
//! | `i`, account | what IAM knows of an account |
//! | `k`, account and ID | a key |
//! | `l`, step in 8 bytes | the leader who led the region from there on |
//! | `p`, peer | how far the two regions have heard each other |
//! | `s`, account and ID | a custom key store |
//! | `u`, account and ID | the last use of a key |
//!
//! A value is a version, then readable JSON in which secrets are sealed. If a
//! key has a policy, its text follows after a line break.

use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use imbl::OrdMap;
use imbl::ordmap::DiffItem;
use serde::de::Error as _;
use serde::{Deserialize, Serialize};
use serde_json::{Error, from_str};

use super::{Position, Region, SeedDigest, Seeded};
use crate::arn::RegionName;
use crate::encoding::{
    FORMAT, FORMAT_4, FormatError, encode, encode_as, format_of, without_version,
};
use crate::identity::Account;
use crate::key::Key;
use crate::key_set::Gone;
use crate::key_store::CustomKeyStore;
use crate::region::feed::Feed;
use crate::time::Timestamp;
use crate::vec_map::VecMap;

#[cfg(test)]
mod tests;

// Kinds of records. The region's own comes before all others.
const REGION: u8 = b'R';
const ALIAS: u8 = b'a';
const SEEDED: u8 = b'd';
const FEED: u8 = b'f';
const GONE: u8 = b'g';
const ACCOUNT: u8 = b'i';
const KEY: u8 = b'k';
const LEADER: u8 = b'l';
const PEER: u8 = b'p';
const KEY_STORE: u8 = b's';
const USE: u8 = b'u';

/// The region's own record.
#[derive(PartialEq, Serialize, Deserialize)]
struct Own {
    name: RegionName,
    now: Timestamp,
    clock_offset_ms: i64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    kept_sessions_ms: Option<i64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    skipped_ms: Option<i64>,
    #[serde(default)]
    position: Position,
}

/// Takes a record's key, and its value unless the record is gone.
type Each<'a> = &'a mut dyn FnMut(Vec<u8>, Option<Vec<u8>>);

impl Region {
    /// Hands over each record that `earlier` lacks or has with another value,
    /// and the bare key of each that is gone, in ascending order of keys;
    /// without `earlier`, all records. What both regions share costs nothing.
    pub fn changed_records(&self, earlier: Option<&Region>, each: Each<'_>) {
        // All fields, so that the compiler asks where a new one is stored.
        let Region {
            name,
            now: _,
            clock_offset_ms: _,
            kept_sessions_ms: _,
            skipped_ms: _,
            history,
            peers,
            keys,
            aliases,
            gone,
            feeds,
            uses,
            key_stores,
            accounts,
            seeded,
            deadlines: _,
            rotations_due: _,
            rules: _,
            last_change: _,
        } = self;
        let own = self.own();
        if earlier.is_none_or(|earlier| earlier.own() != own) {
            let version = own.kept_sessions_ms.map_or(FORMAT, |_| FORMAT_4);
            let version = version.max(format_of(own.skipped_ms.is_some()));
            each(vec![REGION], Some(encode_as(version, &own)));
        }
        let empty = Region::new(name.clone());
        let old = earlier.unwrap_or(&empty);
        compare(&old.aliases, aliases, named(ALIAS), encode, each);
        compare_seeded(&old.seeded, seeded, each);
        compare_feeds(&comparable(&old.feeds), &comparable(feeds), each);
        let tombstone = |it: &Gone| encode_as(format_of(it.report.has_v5_fields()), it);
        compare(&old.gone, gone, named(GONE), tombstone, each);
        let account = |it: &Arc<Account>| encode_as(it.format(), it);
        compare(&old.accounts, accounts, named(ACCOUNT), account, each);
        compare(&old.keys, keys, named(KEY), key_and_policy, each);
        let (old_leaders, leaders) = (&old.history.leaders, &history.leaders);
        compare(old_leaders, leaders, leader_key, encode, each);
        let (old_peers, peers) = (comparable(&old.peers), comparable(peers));
        compare(&old_peers, &peers, named(PEER), encode, each);
        let (old_stores, stores) = (old.key_stores.by_id(), key_stores.by_id());
        compare(old_stores, stores, named(KEY_STORE), encode, each);
        compare(&old.uses, uses, named(USE), encode, each);
    }

    /// All records, in ascending order of keys.
    pub fn records(&self) -> Vec<(Vec<u8>, Vec<u8>)> {
        let mut records = Vec::new();
        self.changed_records(None, &mut |key, value| {
            records.extend(value.map(|value| (key, value)));
        });
        records
    }

    /// Puts a region together from all its records, in ascending order of keys.
    ///
    /// # Errors
    /// [`FormatError`] if a record is damaged or of a later release, and if
    /// there is none.
    pub fn from_records(
        records: impl Iterator<Item = (impl AsRef<[u8]>, impl AsRef<[u8]>)>,
    ) -> Result<Region, FormatError> {
        let mut region = None;
        for (key, value) in records {
            let (key, value) = (key.as_ref(), without_version(value.as_ref())?);
            let read = text(value).and_then(|value| match &mut region {
                None => Region::begin(key, value).map(|begun| region = Some(begun)),
                Some(region) => region.restore(key, value),
            });
            read.map_err(|error| {
                FormatError::malformed(format!("record {}", key.escape_ascii()), error)
            })?;
        }
        region.ok_or_else(|| FormatError::malformed("region", "it has no records"))
    }

    fn own(&self) -> Own {
        Own {
            name: self.name.clone(),
            now: self.now,
            clock_offset_ms: self.clock_offset_ms,
            kept_sessions_ms: Some(self.kept_sessions_ms).filter(|ms| *ms != 0),
            skipped_ms: Some(self.skipped_ms).filter(|ms| *ms != 0),
            position: self.position(),
        }
    }

    /// A region of which only its own record was read.
    fn begin(key: &[u8], value: &str) -> Result<Region, Error> {
        if key != [REGION] {
            return Err(Error::custom("the region's own record has to be first"));
        }
        let own: Own = from_str(value)?;
        let mut region = Region::new(own.name);
        region.now = own.now;
        region.clock_offset_ms = own.clock_offset_ms;
        region.kept_sessions_ms = own.kept_sessions_ms.unwrap_or(0);
        region.skipped_ms = own.skipped_ms.unwrap_or(0);
        region.history.position = own.position;
        Ok(region)
    }

    /// Reads any other record.
    fn restore(&mut self, key: &[u8], value: &str) -> Result<(), Error> {
        let (kind, name) = key.split_first().unwrap_or((&0, &[]));
        match *kind {
            ALIAS => {
                self.aliases.insert(parse(name)?, from_str(value)?);
            }
            SEEDED if name.is_empty() => self.seeded.has_finished = from_str(value)?,
            SEEDED => {
                self.seeded.keys.insert(parse(name)?, from_str(value)?);
            }
            FEED => self.restore_feed(name, value)?,
            GONE => {
                let gone: Gone = from_str(value)?;
                self.gone.insert(same(name, gone.report.key)?, gone);
            }
            ACCOUNT => {
                self.accounts.insert(parse(name)?, from_str(value)?);
            }
            KEY => {
                let mut key = read_key_and_policy(value)?;
                self.share_policy(&mut key);
                if key.shared.primary == self.name {
                    // One allocation for all keys.
                    key.shared.primary = self.name.clone();
                }
                let key = Arc::new(key);
                self.index(&key);
                if self.keys.insert(same(name, key.key)?, key).is_some() {
                    // The deadlines of the first would never end.
                    return Err(Error::custom("there is another with this key"));
                }
            }
            LEADER => {
                let step = name.try_into().map_err(Error::custom)?;
                let leaders = &mut self.history.leaders;
                leaders.insert(u64::from_be_bytes(step), from_str(value)?);
            }
            PEER => {
                Arc::make_mut(&mut self.peers).insert(parse(name)?, from_str(value)?);
            }
            KEY_STORE => {
                let store: CustomKeyStore = from_str(value)?;
                same(name, store.store.clone())?;
                self.key_stores.insert(Arc::new(store));
            }
            USE => {
                self.uses.insert(parse(name)?, from_str(value)?);
            }
            _ => return Err(Error::custom("records of this kind are not known")),
        }
        Ok(())
    }

    fn restore_feed(&mut self, name: &[u8], value: &str) -> Result<(), Error> {
        let Some(slash) = name.iter().position(|byte| *byte == b'/') else {
            let feed = Feed::starting_at(from_str(value)?);
            Arc::make_mut(&mut self.feeds).insert(parse(name)?, feed);
            return Ok(());
        };
        let feed = Arc::make_mut(&mut self.feeds).get_mut(&parse::<RegionName>(&name[..slash])?);
        let position = name[slash + 1..].try_into().map(u64::from_be_bytes);
        let due = from_str(value)?;
        let restored = match (feed, position) {
            (Some(feed), Ok(position)) => feed.restore(position, due),
            (None, _) | (_, Err(_)) => false,
        };
        match restored {
            true => Ok(()),
            false => Err(Error::custom("it does not fit its feed")),
        }
    }
}

/// A map with one entry for each peer, in the form that [`compare`] takes.
fn comparable<V: Clone>(map: &VecMap<RegionName, V>) -> OrdMap<RegionName, V> {
    map.clone().into_iter().collect()
}

/// Hands over the records in which two maps differ.
fn compare<K: Ord, V: PartialEq>(
    old: &OrdMap<K, V>,
    new: &OrdMap<K, V>,
    key: impl Fn(&K) -> Vec<u8>,
    value: impl Fn(&V) -> Vec<u8>,
    each: Each<'_>,
) {
    for item in old.diff(new) {
        match item {
            DiffItem::Add(name, it)
            | DiffItem::Update {
                new: (name, it), ..
            } => {
                each(key(name), Some(value(it)));
            }
            DiffItem::Remove(name, _) => each(key(name), None),
        }
    }
}

fn compare_seeded(old: &Seeded, new: &Seeded, each: Each<'_>) {
    if old.has_finished != new.has_finished {
        let value = new.has_finished.then(|| encode_as(FORMAT_4, &true));
        each(vec![SEEDED], value);
    }
    let value = |digest: &SeedDigest| encode_as(FORMAT_4, digest);
    compare(&old.keys, &new.keys, named(SEEDED), value, each);
}

/// While a peer is away its feed grows with the number of keys, so each fact
/// that is due has a record of its own.
fn compare_feeds(old: &OrdMap<RegionName, Feed>, new: &OrdMap<RegionName, Feed>, each: Each<'_>) {
    let empty = Feed::default();
    for item in old.diff(new) {
        let (peer, old, new) = match item {
            DiffItem::Add(peer, new) => (peer, None, Some(new)),
            DiffItem::Update { old, new } => (new.0, Some(old.1), Some(new.1)),
            DiffItem::Remove(peer, old) => (peer, Some(old), None),
        };
        let next = new.map(Feed::next_position);
        if next != old.map(Feed::next_position) {
            each(named(FEED)(peer), next.as_ref().map(encode));
        }
        let key = |position: &u64| {
            let mut key = named(FEED)(peer);
            key.push(b'/');
            key.extend(position.to_be_bytes());
            key
        };
        let (old, new) = (old.unwrap_or(&empty), new.unwrap_or(&empty));
        let (old, new) = (old.by_position(), new.by_position());
        compare(old, new, key, encode, each);
    }
}

/// The keys of records of one kind.
fn named<K: Display>(kind: u8) -> impl Fn(&K) -> Vec<u8> {
    move |name| format!("{}{name}", char::from(kind)).into_bytes()
}

fn leader_key(step: &u64) -> Vec<u8> {
    [&[LEADER][..], &step.to_be_bytes()].concat()
}

/// A policy is JSON itself: as a string within other JSON it is full of escapes,
/// which took a quarter of the time that reading a region takes.
fn key_and_policy(key: &Arc<Key>) -> Vec<u8> {
    let mut value = encode_as(format_of(key.has_v5_fields()), key);
    if let Some(policy) = key.policy.text() {
        value.push(b'\n');
        value.extend(policy.as_bytes());
    }
    value
}

fn read_key_and_policy(value: &str) -> Result<Key, Error> {
    let (json, policy) = match value.split_once('\n') {
        Some((json, policy)) => (json, Some(policy.to_owned())),
        None => (value, None),
    };
    let mut key: Key = from_str(json)?;
    // Reading makes room for four, and most keys have one.
    key.shared.materials.shrink_to_fit();
    key.policy = policy.into();
    Ok(key)
}

fn text(bytes: &[u8]) -> Result<&str, Error> {
    std::str::from_utf8(bytes).map_err(Error::custom)
}

fn parse<T: FromStr<Err: Display>>(name: &[u8]) -> Result<T, Error> {
    text(name)?.parse().map_err(Error::custom)
}

/// The name in a record's value, which has to be that in its key.
fn same<T: FromStr<Err: Display> + PartialEq>(name: &[u8], own: T) -> Result<T, Error> {
    match parse::<T>(name)? == own {
        true => Ok(own),
        false => Err(Error::custom("it has the key of another record")),
    }
}
