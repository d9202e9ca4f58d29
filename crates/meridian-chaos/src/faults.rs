//! The active faults.

use std::collections::BTreeMap;

use meridian_proto::v1;

use crate::{At, Fault, FaultError, Profile};

const EVERY_REGION: &str = ".every-region.";

/// The ID for one of a set of faults on calls, one in each region. A region that starts later gets
/// such a fault too.
pub fn every_region_id(set: &str, region: &str) -> String {
    format!("{set}{EVERY_REGION}{region}")
}

/// All faults that have not been removed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Faults {
    active: BTreeMap<String, Fault>,
}

impl Faults {
    /// Makes a fault active; one with the same ID is replaced.
    pub fn add(&mut self, fault: Fault) {
        self.active.insert(fault.id.clone(), fault);
    }

    /// Ends a fault; false when there is none with this ID.
    pub fn remove(&mut self, id: &str) -> bool {
        self.active.remove(id).is_some()
    }

    /// Replaces the faults of any profile by those of this one.
    pub fn set_profile(&mut self, profile: Profile, regions: &[String]) {
        self.active.retain(|id, _| Profile::of_fault(id).is_none());
        for fault in profile.faults(regions) {
            self.add(fault);
        }
    }

    /// Adds the faults for a region that joins these others: those of the profile, and those that
    /// are in every region.
    pub fn region_joins(&mut self, region: &str, others: &[String]) {
        let copy = |fault: &Fault| {
            let (set, _) = fault.id.split_once(EVERY_REGION)?;
            let mut copy = fault.clone();
            let At::Calls(calls) = &mut copy.at else {
                return None;
            };
            region.clone_into(&mut calls.region);
            copy.id = every_region_id(set, region);
            Some(copy)
        };
        let copies: Vec<Fault> = self.active.values().filter_map(copy).collect();
        copies.into_iter().for_each(|it| self.add(it));
        if let Some(profile) = self.active.keys().find_map(|id| Profile::of_fault(id)) {
            let all = [others, &[region.to_owned()]].concat();
            let known = profile.faults(others).len();
            for fault in profile.faults(&all).into_iter().skip(known) {
                self.add(fault);
            }
        }
    }

    /// Ends all faults.
    pub fn clear(&mut self) {
        self.active.clear();
    }

    /// The faults that have not ended.
    pub fn iter(&self, now_ms: i64) -> impl Iterator<Item = &Fault> {
        self.active
            .values()
            .filter(move |fault| !fault.has_ended(now_ms))
    }

    /// The faults that are there now: not those that come and go while they are gone.
    pub(crate) fn there(&self, now_ms: i64) -> impl Iterator<Item = &Fault> {
        self.iter(now_ms)
            .filter(move |fault| fault.is_there(now_ms))
    }

    /// True when nothing is wrong, nor will be by itself.
    pub fn is_empty(&self) -> bool {
        self.active.is_empty()
    }

    /// When something changes by itself next, after `now_ms`: a fault ends, or one
    /// that comes and goes does so.
    pub fn next_change_ms(&self, now_ms: i64) -> Option<i64> {
        let changes = self.iter(now_ms).flat_map(|fault| {
            let turn = fault.when.period_ms.map(|period_ms| {
                let half = i64::try_from(period_ms / 2).unwrap_or(i64::MAX).max(1);
                now_ms.saturating_add(half - now_ms.rem_euclid(half))
            });
            [fault.ends_at_ms, turn]
        });
        changes.flatten().min()
    }

    /// For another node.
    pub fn to_proto(&self, now_ms: i64) -> Vec<v1::Fault> {
        self.iter(now_ms)
            .map(|fault| fault.to_proto(now_ms))
            .collect()
    }

    /// From another node.
    ///
    /// # Errors
    /// One of them is no fault.
    pub fn from_proto(faults: Vec<v1::Fault>, now_ms: i64) -> Result<Faults, FaultError> {
        let mut all = Faults::default();
        for fault in faults {
            all.add(Fault::from_proto(fault, String::new(), now_ms)?);
        }
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Effect, When, fixture};

    fn fault(id: &str, effect: Effect, ends_at_ms: Option<i64>) -> Fault {
        Fault {
            id: id.into(),
            ends_at_ms,
            ..fixture::fault(fixture::link("us-east-1", "eu-west-1"), effect)
        }
    }

    #[test]
    fn a_fault_ends_by_itself_or_by_its_id() {
        let mut faults = Faults::default();
        faults.add(fault("a", Effect::Cut(()), Some(100)));
        faults.add(fault("b", Effect::Pause(()), None));
        assert_eq!(faults.iter(99).count(), 2);
        assert_eq!(faults.iter(100).count(), 1);
        assert!(faults.remove("b") && !faults.remove("b"));
        faults.clear();
        assert!(faults.is_empty());
    }

    #[test]
    fn the_next_change_is_an_end_or_a_turn_of_a_fault_that_comes_and_goes() {
        let mut faults = Faults::default();
        faults.add(fault("a", Effect::Pause(()), None));
        assert_eq!(faults.next_change_ms(0), None);
        faults.add(fault("b", Effect::Cut(()), Some(80)));
        assert_eq!(faults.next_change_ms(0), Some(80));
        let when = When {
            period_ms: Some(100),
            ..When::default()
        };
        faults.add(Fault {
            when,
            ..fault("c", Effect::Cut(()), None)
        });
        assert_eq!(faults.next_change_ms(0), Some(50));
        assert_eq!(faults.next_change_ms(50), Some(80));
        assert_eq!(faults.next_change_ms(80), Some(100));
    }

    #[test]
    fn a_region_that_joins_gets_what_the_profile_has_for_it() {
        let regions = ["us-east-1", "eu-west-1", "sa-east-1"].map(str::to_owned);
        let (new, others) = regions.split_last().unwrap();
        let (mut grown, mut whole) = (Faults::default(), Faults::default());
        grown.region_joins(new, others);
        assert!(grown.is_empty(), "no profile is set");
        grown.set_profile(Profile::AwsTypical, others);
        assert!(grown.remove("aws-typical-0"));
        grown.region_joins(new, others);
        whole.set_profile(Profile::AwsTypical, &regions);
        assert!(whole.remove("aws-typical-0"));
        assert_eq!(grown, whole);
    }

    #[test]
    fn another_node_gets_the_same_faults() {
        let mut faults = Faults::default();
        faults.add(fault("a", Effect::Pause(()), None));
        faults.add(fault("b", Effect::Cut(()), Some(80)));
        assert_eq!(Faults::from_proto(faults.to_proto(20), 20), Ok(faults));
        let nothing = vec![v1::Fault::default()];
        assert_eq!(Faults::from_proto(nothing, 0), Err(FaultError::NoPlace));
    }
}
