//! Direct changes of the state, for migrations of stored data. They bypass every rule: no version
//! grows, and no other region is told.

use std::sync::Arc;

use super::{History, Region};
use crate::arn::AliasRef;
use crate::key::{Alias, Key};

impl Region {
    /// Stores a key exactly as it is given.
    pub fn replace_key(&mut self, key: Key) {
        let before = self.keys.get(&key.key).cloned();
        self.unindex(before.as_deref());
        self.index(&key);
        self.keys.insert(key.key, Arc::new(key));
    }

    /// Stores an alias exactly as it is given.
    pub fn replace_alias(&mut self, name: AliasRef, alias: Alias) {
        self.aliases.insert(name, alias);
    }

    /// Forgets how many entries were applied, and how far each peer was heard.
    pub fn clear_history(&mut self) {
        self.history = History::default();
        self.peers = Arc::default();
    }
}
