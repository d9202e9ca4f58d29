//! How old the view is that a read sees.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::odds::Odds;
use crate::{Effect, Fault, Faults, Part};

/// How old the view is that answers a read.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Staleness {
    /// The whole of it, in milliseconds.
    pub whole_ms: Option<u64>,
    /// Parts of it, in milliseconds.
    pub of_ms: BTreeMap<Part, u64>,
    /// The faults that make it so.
    pub faults: Vec<Arc<Fault>>,
}

impl Staleness {
    /// What one fault does to a read that it strikes.
    pub fn of(fault: &Arc<Fault>) -> Staleness {
        let mut staleness = Staleness::default();
        staleness.add(fault);
        staleness
    }

    /// It is the newest.
    pub fn is_none(&self) -> bool {
        self.whole_ms.is_none() && self.of_ms.is_empty()
    }

    /// How old a part is, in milliseconds, if it is older than the whole view.
    pub fn of_part_ms(&self, part: Part) -> Option<u64> {
        self.of_ms
            .get(&part)
            .copied()
            .filter(|ms| Some(*ms) > self.whole_ms)
    }

    /// The parts of the view that are older than the whole of it, in milliseconds.
    pub fn parts(&self) -> impl Iterator<Item = (Part, u64)> {
        self.of_ms
            .keys()
            .filter_map(|part| Some((*part, self.of_part_ms(*part)?)))
    }

    /// How old the oldest part is, in milliseconds.
    pub fn longest_ms(&self) -> u64 {
        self.of_ms
            .values()
            .copied()
            .chain(self.whole_ms)
            .max()
            .unwrap_or_default()
    }

    fn add(&mut self, fault: &Arc<Fault>) {
        let Effect::Stale(stale) = &fault.effect else {
            return;
        };
        self.faults.push(fault.clone());
        let (part, by_ms) = (stale.part(), stale.by_ms);
        match part {
            Part::Whole => self.whole_ms = self.whole_ms.max(Some(by_ms)),
            _ => {
                let oldest = self.of_ms.entry(part).or_default();
                *oldest = (*oldest).max(by_ms);
            }
        }
    }
}

impl Faults {
    /// How old the view is that answers a request at a node now.
    pub fn staleness(
        &self,
        region: &str,
        node: u64,
        is_write: bool,
        now_ms: i64,
        odds: &mut dyn Odds,
    ) -> Staleness {
        let mut staleness = Staleness::default();
        for fault in self
            .there_in(region, now_ms)
            .filter(|it| it.is_at_node(region, node))
        {
            if let Effect::Stale(stale) = &fault.effect
                && (!is_write || stale.writes())
                && fault.strikes(odds)
            {
                odds.struck(fault);
                staleness.add(fault);
            }
        }
        staleness
    }

    /// How long the region of a node takes to hear what IAM has changed, in milliseconds.
    pub fn principals_lag_ms(&self, region: &str, node: u64, now_ms: i64) -> Option<u64> {
        let faults = self
            .there_in(region, now_ms)
            .filter(|it| it.is_at_node(region, node));
        let lags = faults.filter_map(|fault| match &fault.effect {
            Effect::Stale(it) if it.part() == Part::Principals => Some(it.by_ms),
            _ => None,
        });
        lags.max()
    }

    /// The age that a view may have to reach to answer a read at this node, in
    /// milliseconds; nothing while no read is answered from an older view.
    pub fn longest_lag_ms(&self, region: &str, node: u64, now_ms: i64) -> Option<u64> {
        // One that comes and goes needs a view that it can come back to.
        let faults = self.by_region().in_region(region);
        let faults = faults.filter(|it| !it.has_ended(now_ms));
        let lags = faults.filter_map(|fault| match &fault.effect {
            Effect::Stale(it) if fault.is_at_node(region, node) => Some(it.by_ms),
            _ => None,
        });
        lags.max()
    }
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::Stale;

    use super::*;
    use crate::At;
    use crate::fixture::{fault, faults};
    use crate::odds::tests::Counting;

    fn stale(place: &str, by_ms: u64, part: Part) -> Fault {
        let at = match place.contains('/') {
            true => At::Node(place.into()),
            false => At::Region(place.into()),
        };
        let part = part.into();
        fault(
            at,
            Effect::Stale(Stale {
                by_ms,
                part,
                writes: None,
            }),
        )
    }

    fn seen(all: impl IntoIterator<Item = Fault>) -> Staleness {
        faults(all).staleness("us-east-1", 2, false, 0, &mut Counting::default())
    }

    #[test]
    fn reads_lag_at_the_named_node_by_the_longest_lag() {
        let whole = |place, by_ms| stale(place, by_ms, Part::Whole);
        let faults = faults([whole("us-east-1", 5), whole("us-east-1/2", 9)]);
        let mut odds = Counting::default();
        let mut lag = |node, now_ms| {
            let staleness = faults.staleness("us-east-1", node, false, now_ms, &mut odds);
            staleness.whole_ms
        };
        assert_eq!((lag(1, 0), lag(2, 0), lag(2, 10)), (Some(5), Some(9), None));
        assert_eq!(faults.longest_lag_ms("us-east-1", 1, 0), Some(5));
        assert_eq!(faults.longest_lag_ms("us-east-1", 2, 0), Some(9));
        assert_eq!(faults.longest_lag_ms("eu-west-1", 2, 0), None);
    }

    #[test]
    fn grants_lag_by_themselves_or_with_the_whole() {
        let grants = || stale("us-east-1", 7, Part::Grants);
        assert_eq!(seen([grants()]).of_part_ms(Part::Grants), Some(7));
        let whole = stale("us-east-1", 9, Part::Whole);
        let both = seen([grants(), whole]);
        assert_eq!(
            (both.whole_ms, both.of_part_ms(Part::Grants)),
            (Some(9), None)
        );
    }

    #[test]
    fn the_longest_lag_of_principals_counts() {
        let faults = faults([
            stale("us-east-1", 5, Part::Principals),
            stale("us-east-1/2", 7, Part::Principals),
            stale("us-east-1", 9, Part::Whole),
        ]);
        let lag = |region, node| faults.principals_lag_ms(region, node, 0);
        assert_eq!(
            (lag("us-east-1", 1), lag("us-east-1", 2)),
            (Some(5), Some(7))
        );
        assert_eq!(lag("eu-west-1", 2), None);
    }

    #[test]
    fn a_part_lags_by_itself() {
        let staleness = seen([
            stale("us-east-1", 5, Part::Tag),
            stale("us-east-1", 7, Part::Tag),
            stale("us-east-1", 9, Part::Alias),
        ]);
        let wanted = BTreeMap::from([(Part::Alias, 9), (Part::Tag, 7)]);
        assert_eq!((staleness.whole_ms, &staleness.of_ms), (None, &wanted));
        assert!(!staleness.is_none());
        assert_eq!(staleness.of_part_ms(Part::Grants), None);
        assert!(seen([stale("eu-west-1", 5, Part::Tag)]).is_none());
    }
}
