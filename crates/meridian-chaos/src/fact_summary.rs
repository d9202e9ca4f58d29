//! Decides which facts about a key a fault holds back.
//!
//! A fact is a snapshot, so that whatever else it would say waits with it.

use meridian_proto::v1::stretch::Phase;
use meridian_proto::v1::{Delay, Keys};

use crate::delay::draw_ms;
use crate::odds::Odds;
use crate::{At, Effect, Fault, Faults, key_names};

/// A fact that is about to leave its author.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FactSummary {
    /// The ID and the aliases of the key.
    pub key_names: Vec<String>,
    /// The phases that the peer would end, or help to end, once it knows.
    pub ends: Vec<Phase>,
    /// Imported materials that the author says to hold.
    pub held: Vec<String>,
    /// Those of them that wait for a rotation.
    pub waiting: Vec<String>,
}

impl FactSummary {
    /// A fact about a key with these materials. It may be what ends Creating
    /// (`creates`), Updating (`hands_over`) or the preparation of a rotation
    /// (`prepares`) at its receiver.
    pub fn new<I: ToString>(
        key_names: Vec<String>,
        (creates, hands_over, prepares): (bool, bool, bool),
        held: impl IntoIterator<Item = I>,
        waiting: impl IntoIterator<Item = I>,
    ) -> FactSummary {
        let ends = [
            (creates, Phase::Creating),
            (hands_over, Phase::Updating),
            (prepares, Phase::Prepare),
        ];
        let ended = ends.into_iter().filter(|(ends, _)| *ends);
        let texts = |id: I| id.to_string();
        FactSummary {
            key_names,
            ends: ended.map(|(_, phase)| phase).collect(),
            held: held.into_iter().map(texts).collect(),
            waiting: waiting.into_iter().map(texts).collect(),
        }
    }

    /// What a region has to say to itself before a rotation of this key can end.
    pub fn of_own_preparation(key_names: Vec<String>) -> FactSummary {
        let nothing = std::iter::empty::<String>;
        FactSummary::new(key_names, (false, false, true), nothing(), nothing())
    }
}

impl Faults {
    /// Does a fact stay at its author now?
    pub fn withholds(
        &self,
        way: (&str, &str),
        fact: &FactSummary,
        now_ms: i64,
        odds: &mut dyn Odds,
    ) -> bool {
        let holding = self
            .there_at_ends(way, now_ms)
            .find(|fault| fault.withholds(way, fact));
        holding.inspect(|fault| odds.struck(fault)).is_some()
    }

    /// Whether [`Faults::withholds`] may be true for any fact on this way. A summary is costly.
    pub fn may_withhold(&self, (from, to): (&str, &str), now_ms: i64) -> bool {
        let mut faults = self.there_in(from, now_ms).chain(self.there_in(to, now_ms));
        faults.any(|it| it.may_withhold())
    }

    /// The IDs of the faults that keep facts at their authors.
    pub fn withholding(&self, now_ms: i64) -> Vec<String> {
        let holding = self
            .iter(now_ms)
            .filter(|fault| fault.may_withhold())
            .filter(|fault| fault.is_there(now_ms));
        holding.map(|fault| fault.id.clone()).collect()
    }

    /// How long a new replica in a region stays Creating, in milliseconds, if a fault says so.
    pub fn creating_ms(&self, region: &str, now_ms: i64, odds: &mut dyn Odds) -> Option<u64> {
        self.sum_ms(region, now_ms, odds, |effect| match effect {
            Effect::SlowReplicas(it) => Some(it),
            _ => None,
        })
    }

    /// How much longer a rotation on demand takes in a region, in milliseconds.
    pub fn rotations_slower_by_ms(&self, region: &str, now_ms: i64, odds: &mut dyn Odds) -> u64 {
        let slower_ms = self.sum_ms(region, now_ms, odds, |effect| match effect {
            Effect::SlowRotations(it) => Some(it),
            _ => None,
        });
        slower_ms.unwrap_or_default()
    }

    /// Draws each delay of one kind that a region has, and adds them up; nothing without any.
    fn sum_ms(
        &self,
        region: &str,
        now_ms: i64,
        odds: &mut dyn Odds,
        delay: impl Fn(&Effect) -> Option<&Delay>,
    ) -> Option<u64> {
        let mut sum_ms = None;
        for fault in self
            .there_in(region, now_ms)
            .filter(|it| it.region() == Some(region))
        {
            if let Some(it) = delay(&fault.effect) {
                odds.struck(fault);
                let by_ms = sum_ms.unwrap_or(0u64);
                sum_ms = Some(by_ms.saturating_add(draw_ms(it, odds)));
            }
        }
        sum_ms
    }

    /// The age, in milliseconds, from which on a region takes import tokens for
    /// expired, if a fault says one.
    pub fn tokens_expire_after_ms(
        &self,
        region: &str,
        now_ms: i64,
        odds: &mut dyn Odds,
    ) -> Option<u64> {
        let here = self
            .there_in(region, now_ms)
            .filter(|it| it.region() == Some(region));
        let ages = here.filter_map(|fault| match &fault.effect {
            Effect::ExpireTokens(it) => {
                odds.struck(fault);
                Some(it.older_than_ms.unwrap_or_default())
            }
            _ => None,
        });
        ages.min()
    }
}

impl Fault {
    fn may_withhold(&self) -> bool {
        matches!(self.effect, Effect::Stretch(_) | Effect::HoldMaterial(()))
    }

    fn withholds(&self, (from, to): (&str, &str), fact: &FactSummary) -> bool {
        let At::Keys(Keys {
            region,
            key_id,
            key_material_id,
        }) = &self.at
        else {
            return false;
        };
        if !key_names::matches(key_id.as_deref(), &fact.key_names) {
            return false;
        }
        match &self.effect {
            Effect::Stretch(it) => region == to && fact.ends.contains(&it.phase()),
            Effect::HoldMaterial(()) => {
                let holds = match key_material_id {
                    Some(material) => fact.held.contains(material),
                    None => !fact.waiting.is_empty(),
                };
                region == from && holds
            }
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::delay::Distribution;
    use meridian_proto::v1::{ExpireTokens, Stretch};

    use super::*;
    use crate::fixture::{fault, faults};
    use crate::odds::tests::Counting;

    const US: &str = "us-east-1";
    const EU: &str = "eu-west-1";

    fn at_keys(key_id: Option<&str>, material: Option<&str>, effect: Effect) -> Faults {
        let keys = Keys {
            region: EU.into(),
            key_id: key_id.map(str::to_owned),
            key_material_id: material.map(str::to_owned),
        };
        faults([fault(At::Keys(keys), effect)])
    }

    fn withholds(faults: &Faults, way: (&str, &str), fact: &FactSummary, now_ms: i64) -> bool {
        faults.withholds(way, fact, now_ms, &mut Counting::default())
    }

    fn fact() -> FactSummary {
        FactSummary {
            key_names: vec!["k".into()],
            ..FactSummary::default()
        }
    }

    #[test]
    fn a_stretched_phase_withholds_what_would_end_it_from_one_region() {
        let phase = Phase::Prepare.into();
        let stretch = |key_id| at_keys(key_id, None, Effect::Stretch(Stretch { phase }));
        let prepare = FactSummary {
            ends: vec![Phase::Prepare],
            ..fact()
        };
        let any = stretch(None);
        assert!(withholds(&any, (US, EU), &prepare, 0));
        assert!(!withholds(&any, (US, "sa-east-1"), &prepare, 0));
        assert!(!withholds(&any, (US, EU), &fact(), 0));
        assert!(!withholds(&any, (US, EU), &prepare, 10));
        let other = stretch(Some("other"));
        assert!(!withholds(&other, (US, EU), &prepare, 0));
        assert_eq!(other.withholding(0), ["0"]);
    }

    #[test]
    fn a_held_material_withholds_the_word_of_the_region_that_holds_it() {
        let hold = |material| at_keys(Some("k"), material, Effect::HoldMaterial(()));
        let told = FactSummary {
            held: vec!["first".into(), "new".into()],
            waiting: vec!["new".into()],
            ..fact()
        };
        assert!(withholds(&hold(None), (EU, US), &told, 0));
        assert!(withholds(&hold(Some("first")), (EU, US), &told, 0));
        assert!(!withholds(&hold(Some("other")), (EU, US), &told, 0));
        assert!(!withholds(&hold(None), (US, EU), &told, 0));
        assert!(!withholds(&hold(None), (EU, US), &fact(), 0));
    }

    #[test]
    fn a_key_in_one_region_prepares_there() {
        let phase = Phase::Prepare.into();
        let faults = at_keys(Some("k"), None, Effect::Stretch(Stretch { phase }));
        let prepare = FactSummary::of_own_preparation(vec!["k".into()]);
        assert!(withholds(&faults, (EU, EU), &prepare, 0));
        assert!(!withholds(&faults, (US, US), &prepare, 0));
    }

    #[test]
    fn what_slows_rotations_down_adds_up() {
        let slow = |region: &str, by_ms| {
            let distribution = Distribution::Constant.into();
            let delay = Delay {
                by_ms,
                distribution,
                ..Delay::default()
            };
            fault(At::Region(region.into()), Effect::SlowRotations(delay))
        };
        let all = faults([slow(US, 50), slow(US, 20), slow(EU, 1)]);
        let slower_ms =
            |region, now_ms| all.rotations_slower_by_ms(region, now_ms, &mut Counting::default());
        assert_eq!([slower_ms(US, 0), slower_ms(EU, 0)], [70, 1]);
        assert_eq!([slower_ms("sa-east-1", 0), slower_ms(US, 10)], [0, 0]);
    }

    #[test]
    fn the_shortest_life_of_a_token_counts() {
        let expire = |region: &str, older_than_ms| {
            let expire = ExpireTokens { older_than_ms };
            fault(At::Region(region.into()), Effect::ExpireTokens(expire))
        };
        let all = faults([expire(US, Some(50)), expire(US, Some(20)), expire(EU, None)]);
        let after =
            |region, now_ms| all.tokens_expire_after_ms(region, now_ms, &mut Counting::default());
        assert_eq!((after(US, 0), after(EU, 0)), (Some(20), Some(0)));
        assert_eq!((after("sa-east-1", 0), after(US, 10)), (None, None));
    }
}
