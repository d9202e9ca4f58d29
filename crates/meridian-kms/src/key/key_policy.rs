//! A key's policy as it is kept: a text, and what it says, read once.

use std::fmt;
use std::sync::{Arc, OnceLock};

use meridian_iam::PolicyDocument;

/// The policy of a key. Clones share the text and what was read.
#[derive(Clone, Default)]
pub struct KeyPolicy(Arc<Shared>);

#[derive(Default)]
struct Shared {
    /// Absent for the default policy.
    text: Option<String>,
    read: OnceLock<Option<PolicyDocument>>,
}

impl KeyPolicy {
    /// The text that was put, if one was.
    pub fn text(&self) -> Option<&str> {
        self.0.text.as_deref()
    }

    /// What it says, together with a second policy that the key may have; nothing for a text that
    /// is no policy, which only an older release took.
    pub fn document(
        &self,
        default: impl FnOnce() -> String,
        second: impl FnOnce() -> Option<String>,
    ) -> Option<&PolicyDocument> {
        let read = || {
            let own = self.0.text.clone().unwrap_or_else(default);
            let own = PolicyDocument::parse(&own).ok()?;
            match second() {
                Some(second) => Some(own.and(PolicyDocument::parse(&second).ok()?)),
                None => Some(own),
            }
        };
        self.0.read.get_or_init(read).as_ref()
    }

    /// The same text, to be read again with another second policy.
    pub fn unread(&self) -> KeyPolicy {
        self.0.text.clone().into()
    }

    /// Whether one is a clone of the other.
    pub(crate) fn is_shared_with(&self, other: &KeyPolicy) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl From<Option<String>> for KeyPolicy {
    fn from(text: Option<String>) -> KeyPolicy {
        KeyPolicy(Arc::new(Shared {
            text,
            read: OnceLock::new(),
        }))
    }
}

impl PartialEq for KeyPolicy {
    fn eq(&self, other: &KeyPolicy) -> bool {
        self.is_shared_with(other) || self.text() == other.text()
    }
}

impl Eq for KeyPolicy {}

impl fmt::Debug for KeyPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text().fmt(f)
    }
}
