//! The active faults.

use std::sync::Arc;

use meridian_proto::v1;

use crate::region_index::{FaultsById, RegionIndex};
use crate::{At, Fault, FaultError, Profile};

/// How many faults users may have active in a live cluster.
pub(crate) const ACTIVE_FAULTS_MAX: usize = 2_000;

const EVERY_REGION: &str = ".every-region.";

/// The ID for one of a set of faults on calls, one in each region. A region that starts later gets
/// such a fault too.
pub fn every_region_id(set: &str, region: &str) -> String {
    format!("{set}{EVERY_REGION}{region}")
}

/// All faults that have not been removed. A clone is cheap.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Faults(Arc<Indexed>);

#[derive(Clone, Debug, Default, PartialEq)]
struct Indexed {
    all: FaultsById,
    by_region: RegionIndex,
    /// The faults on the requests for one key.
    on_calls_by_key: FaultsById,
}

impl Faults {
    /// Makes a fault active; one with the same ID is replaced.
    pub fn add(&mut self, fault: Fault) {
        self.remove(&fault.id);
        let (faults, fault) = (Arc::make_mut(&mut self.0), Arc::new(fault));
        faults.by_region.insert(&fault);
        if matches!(&fault.at, At::Calls(calls) if calls.key_id.is_some()) {
            faults.on_calls_by_key.insert(fault.clone());
        }
        faults.all.insert(fault);
    }

    /// As [`Faults::add`], for a user's fault. Forgets the faults that have ended.
    ///
    /// # Errors
    /// Too many are active. Those of a profile do not count.
    pub fn add_within_limit(&mut self, fault: Fault, now_ms: i64) -> Result<(), FaultError> {
        self.remove_all(|it| it.has_ended(now_ms));
        let counts = |id: &&String| **id != fault.id && Profile::of_fault(id).is_none();
        let ids = || self.0.all.iter().map(|it| &it.id);
        if ids().len() >= ACTIVE_FAULTS_MAX && ids().filter(counts).count() >= ACTIVE_FAULTS_MAX {
            return Err(FaultError::TooMany);
        }
        self.add(fault);
        Ok(())
    }

    /// Ends a fault; false when there is none with this ID.
    pub fn remove(&mut self, id: &str) -> bool {
        let faults = Arc::make_mut(&mut self.0);
        let Some(fault) = faults.all.remove(id) else {
            return false;
        };
        faults.by_region.remove(&fault);
        faults.on_calls_by_key.remove(id);
        true
    }

    fn remove_all(&mut self, goes: impl Fn(&Fault) -> bool) {
        let going = self.0.all.iter().filter(|it| goes(it));
        let ids: Vec<String> = going.map(|it| it.id.clone()).collect();
        for id in ids {
            self.remove(&id);
        }
    }

    /// The fault with this ID, even if it has ended.
    pub fn get(&self, id: &str) -> Option<&Fault> {
        self.0.all.get(id)
    }

    /// Replaces the faults of any profile by those of this one.
    pub fn set_profile(&mut self, profile: Profile, regions: &[String]) {
        self.remove_all(|it| Profile::of_fault(&it.id).is_some());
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
        let copies: Vec<Fault> = self.iter(i64::MIN).filter_map(copy).collect();
        copies.into_iter().for_each(|it| self.add(it));
        if let Some(profile) = self.profile() {
            let all = [others, &[region.to_owned()]].concat();
            let known = profile.faults(others).len();
            for fault in profile.faults(&all).into_iter().skip(known) {
                self.add(fault);
            }
        }
    }

    /// The active profile, unless it has no faults.
    pub fn profile(&self) -> Option<Profile> {
        self.0.all.iter().find_map(|it| Profile::of_fault(&it.id))
    }

    /// Ends all faults.
    pub fn clear(&mut self) {
        *self = Faults::default();
    }

    /// The faults that have not ended.
    pub fn iter(&self, now_ms: i64) -> impl Iterator<Item = &Fault> {
        let all = self.0.all.iter();
        all.filter(move |fault| !fault.has_ended(now_ms))
    }

    /// Whether a fault inside of this region has not ended.
    pub fn is_any_in(&self, region: &str, now_ms: i64) -> bool {
        let index = self.by_region();
        let mut faults = index.on_calls(region).chain(index.in_region(region));
        faults.any(|it| !it.has_ended(now_ms) && it.region() == Some(region))
    }

    /// Whether a fault is limited to the calls of one key. If not,
    /// [`IncomingCall::key_names`](crate::IncomingCall::key_names) may stay empty.
    pub fn filters_calls_by_key(&self, now_ms: i64) -> bool {
        let mut faults = self.0.on_calls_by_key.iter();
        faults.any(|it| !it.has_ended(now_ms))
    }

    pub(crate) fn by_region(&self) -> &RegionIndex {
        &self.0.by_region
    }

    /// The faults that are in effect now in a region or on its links, except those on calls.
    pub fn there_in(&self, region: &str, now_ms: i64) -> impl Iterator<Item = &Arc<Fault>> {
        let faults = self.by_region().in_region(region);
        faults.filter(move |fault| fault.is_there(now_ms))
    }

    /// The same for the regions of two ends of a link.
    pub(crate) fn there_at_ends(
        &self,
        (from, to): (&str, &str),
        now_ms: i64,
    ) -> impl Iterator<Item = &Fault> {
        let faults = self.by_region().at_ends(from, to);
        faults.filter(move |fault| fault.is_there(now_ms))
    }

    /// True when nothing is wrong, nor will be by itself.
    pub fn is_empty(&self) -> bool {
        self.0.all.is_empty()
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

    /// When the next fault ends.
    pub fn next_end_ms(&self, now_ms: i64) -> Option<i64> {
        self.iter(now_ms).filter_map(|it| it.ends_at_ms).min()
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
    fn the_limit_counts_only_faults_of_users_that_have_not_ended() {
        let mut faults = Faults::default();
        faults.set_profile(Profile::AwsTypical, &["a".into(), "b".into()]);
        let cut = |id: &str, ends_at_ms| fault(id, Effect::Cut(()), ends_at_ms);
        faults.add(cut("brief", Some(10)));
        for number in 1..ACTIVE_FAULTS_MAX {
            let added = faults.add_within_limit(cut(&number.to_string(), None), 0);
            assert_eq!(added, Ok(()));
        }
        let refused = faults.add_within_limit(cut("more", None), 9);
        assert_eq!(refused, Err(FaultError::TooMany));
        assert_eq!(faults.add_within_limit(cut("1", Some(99)), 9), Ok(()));
        assert_eq!(faults.add_within_limit(cut("more", None), 10), Ok(()));
        assert_eq!(faults.get("brief"), None);
    }

    #[test]
    fn a_replaced_fault_leaves_its_old_place_and_a_clone_keeps_it() {
        let crash = |region: &str| Fault::new("f", At::Region(region.into()), Effect::Crash(()));
        let mut faults = Faults::default();
        faults.add(crash("a"));
        let before = faults.clone();
        faults.add(crash("b"));
        let down = |faults: &Faults| ["a", "b"].map(|it| faults.condition(it, 1, 0).down);
        assert_eq!(
            (down(&before), down(&faults)),
            ([true, false], [false, true])
        );
        assert!(faults.is_any_in("b", 0) && !faults.is_any_in("a", 0));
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
