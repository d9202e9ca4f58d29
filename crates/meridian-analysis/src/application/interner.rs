//! Stores each distinct value once, and refers to it by four bytes.

use std::collections::BTreeMap;

/// Refers to a value in an [`Interner`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Id(u32);

pub(super) struct Interner<T> {
    ids: BTreeMap<T, Id>,
    values: Vec<T>,
}

impl<T> Default for Interner<T> {
    fn default() -> Self {
        Interner {
            ids: BTreeMap::new(),
            values: Vec::new(),
        }
    }
}

impl<T: Clone + Ord> Interner<T> {
    pub(super) fn id(&mut self, value: &T) -> Id {
        if let Some(id) = self.ids.get(value) {
            return *id;
        }
        let id = u32::try_from(self.values.len()).expect("memory runs out before the IDs do");
        self.ids.insert(value.clone(), Id(id));
        self.values.push(value.clone());
        Id(id)
    }

    pub(super) fn get(&self, id: Id) -> &T {
        &self.values[id.0 as usize]
    }
}
