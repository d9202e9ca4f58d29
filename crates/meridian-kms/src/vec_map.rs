//! A map and a set for few entries, as sorted slices of exactly their length.
//!
//! A key has several collections with one or two entries: materials, tags, aliases, replicas. A
//! `BTreeMap` allocates room for eleven at once, which would be most of a key's memory. These have
//! the same order and the same serialized form, but an insertion or a removal takes linear time.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::{fmt, iter, mem, ops, slice};

use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Among so few entries, testing each for equality is faster than a binary search.
const LINEAR_SEARCH_MAX: usize = 8;

/// A map in the order of its keys. Its methods do what those of `BTreeMap` do.
#[derive(Clone, PartialEq, Eq)]
pub struct VecMap<K, V>(Box<[(K, V)]>);

/// A set in the order of its values. Its methods do what those of `BTreeSet` do.
#[derive(Clone, PartialEq, Eq)]
pub struct VecSet<T>(VecMap<T, ()>);

type Entries<'a, K, V, T> = iter::Map<slice::Iter<'a, (K, V)>, fn(&'a (K, V)) -> T>;

impl<K, V> VecMap<K, V> {
    pub fn new() -> Self {
        VecMap(Box::default())
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> + ExactSizeIterator + Clone {
        self.0.iter().map(|(key, value)| (key, value))
    }

    pub fn keys(&self) -> impl DoubleEndedIterator<Item = &K> + ExactSizeIterator + Clone {
        self.0.iter().map(|(key, _)| key)
    }

    pub fn values(&self) -> impl DoubleEndedIterator<Item = &V> + ExactSizeIterator + Clone {
        self.0.iter().map(|(_, value)| value)
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.0.iter_mut().map(|(key, value)| (&*key, value))
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.0.iter_mut().map(|(_, value)| value)
    }

    pub fn clear(&mut self) {
        *self = VecMap::new();
    }

    pub fn retain(&mut self, mut keep: impl FnMut(&K, &mut V) -> bool) {
        self.edit(|entries| entries.retain_mut(|(key, value)| keep(key, value)));
    }

    fn edit<T>(&mut self, edit: impl FnOnce(&mut Vec<(K, V)>) -> T) -> T {
        let mut entries = mem::take(&mut self.0).into_vec();
        let result = edit(&mut entries);
        self.0 = entries.into_boxed_slice();
        result
    }

    fn insert_at(&mut self, index: usize, entry: (K, V)) {
        self.edit(|entries| {
            entries.reserve_exact(1);
            entries.insert(index, entry);
        });
    }
}

impl<K: Ord, V> VecMap<K, V> {
    fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Result<usize, usize>
    where
        K: Borrow<Q>,
    {
        self.0.binary_search_by(|(it, _)| it.borrow().cmp(key))
    }

    fn position<Q: Ord + ?Sized>(&self, key: &Q) -> Option<usize>
    where
        K: Borrow<Q>,
    {
        match self.len() <= LINEAR_SEARCH_MAX {
            true => self.0.iter().position(|(it, _)| it.borrow() == key),
            false => self.search(key).ok(),
        }
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.position(key).map(|index| &self.0[index].1)
    }

    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        self.position(key).map(|index| &mut self.0[index].1)
    }

    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.position(key).is_some()
    }

    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.search(&key) {
            Ok(index) => Some(mem::replace(&mut self.0[index].1, value)),
            Err(index) => {
                self.insert_at(index, (key, value));
                None
            }
        }
    }

    /// As `entry(key).or_insert_with(value)`.
    pub fn get_or_insert_with(&mut self, key: K, value: impl FnOnce() -> V) -> &mut V {
        let index = self.search(&key).unwrap_or_else(|index| {
            self.insert_at(index, (key, value()));
            index
        });
        &mut self.0[index].1
    }

    pub fn remove(&mut self, key: &K) -> Option<V> {
        let index = self.position(key)?;
        Some(self.edit(|entries| entries.remove(index).1))
    }
}

impl<K, V> Default for VecMap<K, V> {
    fn default() -> Self {
        VecMap::new()
    }
}

impl<K: Ord, V> ops::Index<&K> for VecMap<K, V> {
    type Output = V;

    fn index(&self, key: &K) -> &V {
        self.get(key).expect("the map has no entry with this key")
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for VecMap<K, V> {
    /// Of entries with the same key, the last one counts.
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let entries: Box<[(K, V)]> = entries.into_iter().collect();
        match entries.is_sorted_by(|(one, _), (next, _)| one < next) {
            true => VecMap(entries),
            false => VecMap(BTreeMap::from_iter(entries).into_iter().collect()),
        }
    }
}

impl<K, V> IntoIterator for VecMap<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_vec().into_iter()
    }
}

impl<'a, K, V> IntoIterator for &'a VecMap<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = Entries<'a, K, V, Self::Item>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter().map(|(key, value)| (key, value))
    }
}

impl<K: PartialEq, V: PartialEq> PartialEq<BTreeMap<K, V>> for VecMap<K, V> {
    fn eq(&self, other: &BTreeMap<K, V>) -> bool {
        self.iter().eq(other)
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for VecMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: Serialize, V: Serialize> Serialize for VecMap<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.iter())
    }
}

impl<'de, K: Ord + Deserialize<'de>, V: Deserialize<'de>> Deserialize<'de> for VecMap<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(MapVisitor(PhantomData))
    }
}

struct MapVisitor<K, V>(PhantomData<(K, V)>);

impl<'de, K: Ord + Deserialize<'de>, V: Deserialize<'de>> Visitor<'de> for MapVisitor<K, V> {
    type Value = VecMap<K, V>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a map")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut entries = Vec::new();
        while let Some(entry) = map.next_entry()? {
            if entries.is_empty() {
                // `push` would make room for four, and giving three back fragments the heap.
                entries.reserve_exact(1);
            }
            entries.push(entry);
        }
        Ok(entries.into_iter().collect())
    }
}

impl<T> VecSet<T> {
    pub fn new() -> Self {
        VecSet(VecMap::new())
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &T> + ExactSizeIterator + Clone {
        self.0.keys()
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }
}

impl<T: Ord> VecSet<T> {
    pub fn contains(&self, value: &T) -> bool {
        self.0.contains_key(value)
    }

    pub fn insert(&mut self, value: T) -> bool {
        self.0.insert(value, ()).is_none()
    }

    pub fn remove(&mut self, value: &T) -> bool {
        self.0.remove(value).is_some()
    }
}

impl<T> Default for VecSet<T> {
    fn default() -> Self {
        VecSet::new()
    }
}

impl<T: Ord> FromIterator<T> for VecSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        VecSet(values.into_iter().map(|value| (value, ())).collect())
    }
}

impl<T: Ord> Extend<T> for VecSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, values: I) {
        for value in values {
            self.insert(value);
        }
    }
}

impl<T> IntoIterator for VecSet<T> {
    type Item = T;
    type IntoIter = iter::Map<std::vec::IntoIter<(T, ())>, fn((T, ())) -> T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter().map(|(value, ())| value)
    }
}

impl<'a, T> IntoIterator for &'a VecSet<T> {
    type Item = &'a T;
    type IntoIter = Entries<'a, T, (), &'a T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.0.iter().map(|(value, ())| value)
    }
}

impl<T: fmt::Debug> fmt::Debug for VecSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self).finish()
    }
}

impl<T: Serialize> Serialize for VecSet<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

impl<'de, T: Ord + Deserialize<'de>> Deserialize<'de> for VecSet<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Vec::deserialize(deserializer).map(VecSet::from_iter)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::{from_str, to_string};

    use super::*;

    #[test]
    fn short_sequences_of_changes_end_as_in_a_b_tree() {
        // Four changes, each one of four kinds on one of three keys.
        for sequence in 0..12_u32.pow(4) {
            let (mut map, mut model) = (VecMap::new(), BTreeMap::new());
            for step in 0..4 {
                let change = sequence / 12_u32.pow(step) % 12;
                let key = change % 3;
                match change / 3 {
                    0 => assert_eq!(map.insert(key, step), model.insert(key, step)),
                    1 => assert_eq!(map.remove(&key), model.remove(&key)),
                    2 => assert_eq!(
                        map.get_or_insert_with(key, || step),
                        model.entry(key).or_insert(step)
                    ),
                    _ => {
                        map.retain(|it, _| *it <= key);
                        model.retain(|it, _| *it <= key);
                    }
                }
                assert_eq!(map, model);
                assert_eq!(map.get(&1), model.get(&1));
            }
        }
    }

    #[test]
    fn entries_are_found_on_both_sides_of_the_limit_of_linear_search() {
        for length in [LINEAR_SEARCH_MAX, LINEAR_SEARCH_MAX + 1] {
            let even: VecSet<usize> = (0..length).rev().map(|it| it * 2).collect();
            for number in 0..length * 2 {
                assert_eq!(even.contains(&number), number.is_multiple_of(2));
            }
        }
    }

    #[test]
    fn they_are_read_and_written_like_b_trees_whatever_the_order() {
        for text in ["{}", r#"{"a":1,"b":2}"#, r#"{"b":1,"a":2,"b":3}"#] {
            let map: VecMap<String, u8> = from_str(text).unwrap();
            let model: BTreeMap<String, u8> = from_str(text).unwrap();
            assert_eq!(to_string(&map).unwrap(), to_string(&model).unwrap());
        }
        for text in ["[]", "[1,2]", "[1,1]", "[3,1,3,2]"] {
            let set: VecSet<u8> = from_str(text).unwrap();
            let model: BTreeSet<u8> = from_str(text).unwrap();
            assert_eq!(to_string(&set).unwrap(), to_string(&model).unwrap());
        }
    }
}
