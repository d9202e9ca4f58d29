//! Lets the idle Raft groups of a process stop their timers, except while a fault affects them.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, PoisonError};

use meridian_chaos::{Fault, Faults};
use meridian_kms::RegionName;
use meridian_raft::Quiescence;

use crate::faults::active_faults::ActiveFaults;

/// One [`Quiescence`] for each region. Clones share them.
#[derive(Clone, Default)]
pub struct RegionQuiescence(Arc<Mutex<BTreeMap<RegionName, Quiescence>>>);

impl RegionQuiescence {
    pub fn of(&self, region: &RegionName) -> Quiescence {
        let mut regions = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        regions.entry(region.clone()).or_default().clone()
    }

    /// Keeps a region's timers running whenever a fault affects its Raft group, which can only
    /// notice a paused node or a cut link by the heartbeats that are missing.
    pub async fn follow_faults(&self, region: &RegionName, faults: &ActiveFaults) -> Infallible {
        let quiescence = self.of(region);
        let is_affected = |set: &Faults, now| set.iter(now).any(|it| affects_raft(it, region));
        loop {
            faults.until(is_affected).await;
            let _awake = quiescence.keep_awake();
            faults.until(|set, now| !is_affected(set, now)).await;
        }
    }
}

fn affects_raft(fault: &Fault, region: &RegionName) -> bool {
    fault.region() == Some(region.as_str()) && fault.affects_raft()
}

#[cfg(test)]
mod tests {
    use meridian_chaos::Profile;
    use meridian_proto::v1::Link;

    use meridian_chaos::{At, Effect};

    use super::*;

    #[test]
    fn faults_inside_of_a_region_affect_its_group_and_profiles_do_not() {
        let region: RegionName = "us-east-1".parse().unwrap();
        let link = |from: &str, to: &str| {
            At::Link(Link {
                from: from.into(),
                to: to.into(),
                both_directions: false,
            })
        };
        for (at, effect, expected) in [
            (link("us-east-1/1", "us-east-1/2"), Effect::Cut(()), true),
            (At::Node("us-east-1/1".into()), Effect::Pause(()), true),
            (At::Region("us-east-1".into()), Effect::FillDisk(()), true),
            (At::Node("eu-west-1/1".into()), Effect::Pause(()), false),
            (link("us-east-1", "eu-west-1"), Effect::Cut(()), false),
        ] {
            let fault = Fault::new("f", at, effect);
            assert_eq!(affects_raft(&fault, &region), expected, "{fault:?}");
        }
        let mut faults = Faults::default();
        faults.set_profile(
            Profile::AwsTypical,
            &["us-east-1".into(), "eu-west-1".into()],
        );
        assert!(!faults.is_empty());
        assert!(faults.iter(0).all(|it| !affects_raft(it, &region)));
    }
}
