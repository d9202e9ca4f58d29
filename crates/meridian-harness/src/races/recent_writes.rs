//! The writes that a request is compared with. Their number is bounded, so that the cost of a run
//! grows linearly with its requests.

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_kms::{AliasRef, KeyRef};

use super::write::{Replicated, Write};

/// How many writes are kept for each key, each alias, IAM and the lists.
pub const LOOK_BACK_WRITES: usize = 32;

/// What a write changes and a request reads.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Key(KeyRef),
    Alias(AliasRef),
    /// For the requests that name no key.
    AnyKey,
    /// Every request can depend on these two.
    Iam,
    KeyStores,
}

#[derive(Default)]
pub(super) struct RecentWrites(BTreeMap<Subject, WritesOfSubject>);

#[derive(Default)]
struct WritesOfSubject {
    /// Oldest first.
    kept: Vec<Arc<Write>>,
    has_dropped: bool,
    /// The last one that has changed the subject's replicated data.
    last_replicated: Option<Arc<Write>>,
}

pub(super) struct Found<'a> {
    /// Oldest first.
    pub writes: Vec<&'a Write>,
    /// Other writes to the same subjects are no longer kept.
    pub has_older: bool,
}

impl RecentWrites {
    pub fn add(&mut self, write: Arc<Write>) {
        let mut subjects: Vec<Subject> = write.delta.keys().map(Subject::Key).collect();
        subjects.extend(write.delta.aliases().cloned().map(Subject::Alias));
        if !subjects.is_empty() {
            subjects.push(Subject::AnyKey);
        }
        if write.delta.changes_key_store() {
            subjects.push(Subject::KeyStores);
        }
        if let Some(before) = &write.before {
            let subject = match before {
                Replicated::Key(key, _) => Subject::Key(*key),
                Replicated::Accounts(_) => {
                    subjects.push(Subject::Iam);
                    Subject::Iam
                }
            };
            let last = &mut self.0.entry(subject).or_default().last_replicated;
            if let Some(previous) = last.replace(write.clone()) {
                previous.after.get_or_init(|| before.clone());
            }
        }
        for subject in subjects {
            self.0.entry(subject).or_default().push(write.clone());
        }
    }

    /// The writes for a request that reads these keys and aliases, or else any.
    pub fn find(&self, reads: Option<(Vec<KeyRef>, Vec<AliasRef>)>) -> Found<'_> {
        let mut subjects = vec![Subject::Iam, Subject::KeyStores];
        match reads {
            Some((keys, aliases)) => {
                subjects.extend(keys.into_iter().map(Subject::Key));
                subjects.extend(aliases.into_iter().map(Subject::Alias));
            }
            None => subjects.push(Subject::AnyKey),
        }
        let lists = || subjects.iter().filter_map(|it| self.0.get(it));
        let mut writes: Vec<&Write> = lists().flat_map(|it| &it.kept).map(Arc::as_ref).collect();
        writes.sort_by_key(|it| it.request);
        writes.dedup_by(|one, other| std::ptr::eq(*one, *other));
        Found {
            writes,
            has_older: lists().any(|it| it.has_dropped),
        }
    }
}

impl WritesOfSubject {
    /// A loop replaces its own writes first, so it does not push out the creation of its key.
    fn push(&mut self, write: Arc<Write>) {
        self.kept.push(write);
        if self.kept.len() > LOOK_BACK_WRITES {
            let is_repeated = |index: &usize| {
                let mut later = self.kept[index + 1..].iter();
                later.any(|it| it.call_path == self.kept[*index].call_path)
            };
            let dropped = (0..LOOK_BACK_WRITES).find(is_repeated).unwrap_or(0);
            self.kept.remove(dropped);
            self.has_dropped = true;
        }
    }
}
