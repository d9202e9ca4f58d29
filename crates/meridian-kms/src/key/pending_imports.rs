//! Which imports of a replica key a deletion at the primary key destroys.
//!
//! Pending material that is deleted at the primary goes in every region. A replica learns of that
//! later, and a client may have imported the same bytes into both keys again by then. The imports
//! therefore form an observed-remove set: each has an ID, and the primary deletes those that it
//! knows of while the key does not list their material. Until the primary has decided about an
//! import, the replica keeps its sealed bytes where no request can reach them.

use meridian_crypto::MaterialId;
use serde::{Deserialize, Serialize};

use crate::key::Key;
use crate::key_set::{Held, ImportId, SharedProperties};
use crate::vec_map::VecMap;

/// An import of pending material into a replica key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingImport {
    pub id: ImportId,
    /// Its bytes, while the key does not list the material.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unlisted: Option<Held>,
}

impl Key {
    pub(super) fn import_ids(&self) -> VecMap<MaterialId, ImportId> {
        let imports = self.imports.iter();
        imports
            .map(|(material, it)| (*material, it.id.clone()))
            .collect()
    }

    /// At the primary: deletes the reported imports of material that the key does not list. A
    /// deletion is forgotten once the replica stops reporting that import.
    pub(crate) fn delete_unlisted_imports(&mut self) {
        let shared = &self.shared;
        let reported = self.reports().values().flat_map(|it| &it.imports);
        let deleted = reported.filter(|(material, id)| {
            shared.material(material).is_none() || shared.deleted_imports.contains(id)
        });
        self.shared.deleted_imports = deleted.map(|(_, id)| id.clone()).collect();
        // A former replica now decides about its own imports.
        self.imports.clear();
    }

    /// Takes over a newer copy of the shared properties, and destroys the bytes that it deletes.
    pub fn adopt(&mut self, shared: SharedProperties) {
        for (material, import) in self.imports.iter_mut() {
            import.unlisted = self.held.remove(material).or(import.unlisted.take());
        }
        // Bytes without an import ID are older than any deletion that this region has not seen.
        self.held.retain(|id, _| {
            let both = self.shared.material(id).zip(shared.material(id));
            both.is_some_and(|(old, new)| {
                old.registered == new.registered || old.state.is_permanent()
            })
        });
        self.imports.retain(|material, import| {
            let listed = shared.material(material);
            let is_permanent = listed.is_some_and(|it| it.state.is_permanent());
            let is_deleted = !is_permanent && shared.deleted_imports.contains(&import.id);
            if let Some(held) = import.unlisted.take_if(|_| listed.is_some() && !is_deleted) {
                self.held.insert(*material, held);
            }
            !is_permanent && !is_deleted
        });
        self.shared = shared;
    }
}
