//! `KeyUses` remembers which keys this node has used since it last reported them to its region.

use std::hash::BuildHasher as _;
use std::sync::{Mutex, MutexGuard, PoisonError};

use hashbrown::{DefaultHashBuilder, HashMap};
use meridian_kms::Use;
use meridian_kms::{KeyRef, Operation, Timestamp};
use uuid::Uuid;

/// Parts with a lock each, so that calls for different keys seldom meet.
const SHARDS: usize = 64;

/// Uses in one entry of the log, at most.
pub const USES_PER_ENTRY_MAX: usize = 1000;

/// The last use of each key, as small as it can be noted.
pub struct KeyUses {
    hasher: DefaultHashBuilder,
    shards: [Mutex<HashMap<KeyRef, Unreported>>; SHARDS],
}

/// The first use is kept so that a delay cannot hide a key in constant use forever.
struct Unreported {
    first: Noted,
    last: Noted,
}

impl From<Noted> for Unreported {
    fn from(noted: Noted) -> Unreported {
        Unreported {
            first: noted,
            last: noted,
        }
    }
}

#[derive(Clone, Copy)]
struct Noted {
    operation: Operation,
    at: Timestamp,
    request_id: Uuid,
}

impl Default for KeyUses {
    fn default() -> KeyUses {
        KeyUses {
            hasher: DefaultHashBuilder::default(),
            shards: std::array::from_fn(|_| Mutex::default()),
        }
    }
}

impl KeyUses {
    /// A key was used. Nothing is allocated for a key that is known.
    pub fn note(&self, key: KeyRef, operation: Operation, at: Timestamp, request_id: &str) {
        let request_id = Uuid::try_parse(request_id).unwrap_or_default();
        let noted = Noted {
            operation,
            at,
            request_id,
        };
        self.shard(&key).entry(key).or_insert(noted.into()).last = noted;
    }

    /// Takes out the last use of each key, or the last one up to a time. The caller puts them back
    /// if they could not be reported.
    pub fn take(&self, until: Option<Timestamp>) -> Vec<(KeyRef, Use)> {
        let is_due = |it: &Noted| until.is_none_or(|until| it.at <= until);
        let mut due = Vec::new();
        for shard in &self.shards {
            let mut shard = lock(shard);
            shard.retain(|key, it| {
                if let Some(noted) = [it.last, it.first].into_iter().find(is_due) {
                    due.push((*key, noted));
                    it.first = it.last;
                }
                !is_due(&it.last)
            });
            shard.shrink_to_fit();
        }
        let to_use = |noted: Noted| Use {
            operation: noted.operation.name().to_owned(),
            at: noted.at,
            request_id: noted.request_id.to_string(),
        };
        due.into_iter().map(|(key, it)| (key, to_use(it))).collect()
    }

    /// Puts uses back, before any later ones.
    pub fn put_back(&self, uses: Vec<(KeyRef, Use)>) {
        for (key, noted) in uses {
            if let Some(operation) = Operation::from_name(&noted.operation) {
                let request_id = Uuid::try_parse(&noted.request_id).unwrap_or_default();
                let noted = Noted {
                    operation,
                    at: noted.at,
                    request_id,
                };
                self.shard(&key).entry(key).or_insert(noted.into()).first = noted;
            }
        }
    }

    fn shard(&self, key: &KeyRef) -> MutexGuard<'_, HashMap<KeyRef, Unreported>> {
        let hash = self.hasher.hash_one(key);
        let at = usize::try_from(hash % SHARDS as u64).unwrap_or_default();
        lock(&self.shards[at])
    }
}

fn lock<T>(shard: &Mutex<T>) -> MutexGuard<'_, T> {
    shard.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    const REQUEST: &str = "2077c3bf-a538-41e6-b6fb-794e83344f84";

    fn key(id: &str) -> KeyRef {
        KeyRef {
            account: "111122223333".parse().unwrap(),
            id: id.parse().unwrap(),
        }
    }

    #[test]
    fn the_last_use_of_each_key_is_told_once() {
        let uses = KeyUses::default();
        let one = key("1234abcd-12ab-34cd-56ef-1234567890ab");
        let two = key("1234abcd-12ab-34cd-56ef-1234567890ac");
        uses.note(one, Operation::Encrypt, Timestamp(1), REQUEST);
        uses.note(one, Operation::Decrypt, Timestamp(2), REQUEST);
        uses.note(two, Operation::Encrypt, Timestamp(3), REQUEST);
        let mut taken = uses.take(None);
        taken.sort_by_key(|(_, it)| it.at);
        let short: Vec<_> = taken
            .iter()
            .map(|(key, it)| (*key, it.operation.as_str(), it.at.0))
            .collect();
        assert_eq!(short, [(one, "Decrypt", 2), (two, "Encrypt", 3)]);
        assert_eq!(taken[0].1.request_id, REQUEST);
        assert!(uses.take(None).is_empty());
    }

    #[test]
    fn what_could_not_be_told_is_put_back_behind_what_came_since() {
        let uses = KeyUses::default();
        let one = key("1234abcd-12ab-34cd-56ef-1234567890ab");
        uses.note(one, Operation::Encrypt, Timestamp(1), REQUEST);
        let taken = uses.take(None);
        uses.note(one, Operation::Decrypt, Timestamp(2), REQUEST);
        uses.put_back(taken);
        assert_eq!(uses.take(None)[0].1.operation, "Decrypt");
    }
}
