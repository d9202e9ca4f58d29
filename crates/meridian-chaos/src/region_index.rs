//! Finds the faults of one region without looking at the others, so that a request or a message
//! costs the same however many faults there are elsewhere.

use std::cmp::Ordering;
use std::sync::Arc;

use meridian_kms::VecMap;

use crate::fault::split_name;
use crate::{At, Fault};

/// Faults in the order of their IDs, which is the order in which they apply. They are read for
/// every request and message, and seldom change.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct FaultsById(Vec<Arc<Fault>>);

impl FaultsById {
    /// Adds a fault, or replaces the one with its ID.
    pub(crate) fn insert(&mut self, fault: Arc<Fault>) {
        match self.search(&fault.id) {
            Ok(index) => self.0[index] = fault,
            Err(index) => self.0.insert(index, fault),
        }
    }

    pub(crate) fn remove(&mut self, id: &str) -> Option<Arc<Fault>> {
        self.search(id).ok().map(|index| self.0.remove(index))
    }

    pub(crate) fn get(&self, id: &str) -> Option<&Fault> {
        self.search(id).ok().map(|index| &*self.0[index])
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = &Fault> {
        self.0.iter().map(Arc::as_ref)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn search(&self, id: &str) -> Result<usize, usize> {
        self.0.binary_search_by(|it| it.id.as_str().cmp(id))
    }
}

type ByRegion = VecMap<String, FaultsById>;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct RegionIndex {
    /// The faults on client requests.
    calls: ByRegion,
    /// All others. A link between regions is listed under both.
    others: ByRegion,
}

impl RegionIndex {
    pub(crate) fn insert(&mut self, fault: &Arc<Fault>) {
        let part = self.part_for(fault);
        for region in regions_of(fault) {
            let faults = part.get_or_insert_with(region.to_owned(), FaultsById::default);
            faults.insert(fault.clone());
        }
    }

    pub(crate) fn remove(&mut self, fault: &Fault) {
        let part = self.part_for(fault);
        for region in regions_of(fault).map(str::to_owned) {
            let Some(faults) = part.get_mut(&region) else {
                continue;
            };
            faults.remove(&fault.id);
            if faults.is_empty() {
                part.remove(&region);
            }
        }
    }

    /// The faults on the client requests of a region.
    pub(crate) fn on_calls<'a>(
        &'a self,
        region: &str,
    ) -> impl Iterator<Item = &'a Arc<Fault>> + use<'a> {
        listed(&self.calls, region).iter()
    }

    /// The other faults of a region.
    pub(crate) fn in_region<'a>(
        &'a self,
        region: &str,
    ) -> impl Iterator<Item = &'a Arc<Fault>> + use<'a> {
        listed(&self.others, region).iter()
    }

    /// The other faults of the regions of two ends, each once. An end is a region or a node.
    pub(crate) fn at_ends<'a>(
        &'a self,
        from: &str,
        to: &str,
    ) -> impl Iterator<Item = &'a Fault> + use<'a> {
        let mut one = listed(&self.others, region_of(from));
        let mut other = listed(&self.others, region_of(to));
        std::iter::from_fn(move || {
            let order = match (one.first(), other.first()) {
                (Some(one), Some(other)) => one.id.cmp(&other.id),
                (Some(_), None) => Ordering::Less,
                (None, _) => Ordering::Greater,
            };
            let next = match order {
                Ordering::Less => one.split_off_first(),
                Ordering::Greater => other.split_off_first(),
                Ordering::Equal => one.split_off_first().and(other.split_off_first()),
            };
            next.map(Arc::as_ref)
        })
    }

    fn part_for(&mut self, fault: &Fault) -> &mut ByRegion {
        match fault.at {
            At::Calls(_) => &mut self.calls,
            _ => &mut self.others,
        }
    }
}

fn listed<'a>(part: &'a ByRegion, region: &str) -> &'a [Arc<Fault>] {
    part.get(region).map_or(&[], |faults| &faults.0)
}

fn regions_of(fault: &Fault) -> impl Iterator<Item = &str> {
    let regions = match &fault.at {
        At::Link(link) => [Some(region_of(&link.from)), Some(region_of(&link.to))],
        _ => [fault.region(), None],
    };
    regions.into_iter().flatten()
}

fn region_of(end: &str) -> &str {
    split_name(end).map_or(end, |(region, _)| region)
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::Calls;

    use super::*;
    use crate::Effect;
    use crate::fixture::link;

    fn ids<'a>(faults: impl Iterator<Item = &'a Fault>) -> String {
        faults.map(|it| it.id.as_str()).collect()
    }

    #[test]
    fn a_region_finds_only_its_own_faults_once_each_and_in_order() {
        let calls = Calls {
            region: "a".into(),
            ..Calls::default()
        };
        let places = [
            ("5", At::Region("b".into())),
            ("4", link("a", "b")),
            ("3", link("a/1", "a/2")),
            ("2", At::Node("c/1".into())),
            ("1", link("c", "b")),
            ("0", At::Calls(calls)),
        ];
        let faults = places.map(|(id, at)| Arc::new(Fault::new(id, at, Effect::Lose(()))));
        let mut index = RegionIndex::default();
        for fault in &faults {
            index.insert(fault);
        }
        assert_eq!(ids(index.on_calls("a").map(Arc::as_ref)), "0");
        assert_eq!(ids(index.on_calls("b").map(Arc::as_ref)), "");
        assert_eq!(ids(index.in_region("a").map(Arc::as_ref)), "34");
        assert_eq!(ids(index.at_ends("a", "b")), "1345");
        assert_eq!(ids(index.at_ends("c/1", "c/2")), "12");
        assert_eq!(ids(index.at_ends("d", "a")), "34");
        for fault in &faults {
            index.remove(fault);
        }
        assert_eq!(index, RegionIndex::default());
    }
}
