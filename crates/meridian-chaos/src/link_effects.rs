//! What faults do to a message on a link.

use crate::action::{Action, OnMessage, OnNode};
use crate::odds::Odds;
use crate::{Effect, Faults, delay};

/// One message's fate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkEffects {
    /// It never arrives; the sender notices by its time-out.
    pub lost: bool,
    /// It waits until nothing holds the link any more.
    pub held: bool,
    /// How often it arrives, unless it is lost.
    pub copies: u32,
    /// How much later than usual, in milliseconds.
    pub delay_ms: u64,
}

impl Faults {
    /// Decides about a message of so many bytes that is sent now.
    pub fn link_effects(
        &self,
        (from, to): (&str, &str),
        bytes: u64,
        now_ms: i64,
        odds: &mut dyn Odds,
    ) -> LinkEffects {
        let mut effects = LinkEffects::NONE;
        for fault in self
            .there_at_ends((from, to), now_ms)
            .filter(|it| it.is_on_way(from, to))
        {
            let before = effects;
            let action = match fault.action() {
                Action::Message(action) => action,
                Action::Node(OnNode::Isolate) => OnMessage::Cut,
                Action::Node(OnNode::Pause) => OnMessage::Hold,
                _ => continue,
            };
            match action {
                OnMessage::Cut => effects.lost = true,
                OnMessage::Hold => effects.held = true,
                OnMessage::Lose => effects.lost |= fault.strikes(odds),
                OnMessage::Duplicate => effects.copies += u32::from(fault.strikes(odds)),
                OnMessage::Delay(delay) => {
                    if fault.strikes(odds) {
                        effects.later(delay::draw_ms(delay, odds));
                    }
                }
                OnMessage::Throttle { bytes_per_s } => {
                    let takes_ms = bytes.saturating_mul(1000) / bytes_per_s.max(1);
                    let way = format!("{} {from} {to}", fault.id);
                    effects.later(odds.queue(&way, takes_ms, now_ms));
                    effects.later(takes_ms);
                }
            }
            if effects != before {
                odds.struck(fault);
            }
        }
        effects
    }

    /// Does nothing at all pass in this direction now?
    pub fn cuts(&self, from: &str, to: &str, now_ms: i64) -> bool {
        let mut there = self.there_at_ends((from, to), now_ms);
        there.any(|fault| matches!(fault.effect, Effect::Cut(())) && fault.is_on_way(from, to))
    }

    /// May what one region tells another, or the answer, be late now?
    pub fn hinders(&self, from: &str, to: &str, now_ms: i64) -> bool {
        self.there_at_ends((from, to), now_ms)
            .any(|fault| match fault.effect {
                Effect::Cut(())
                | Effect::Pause(())
                | Effect::Lose(())
                | Effect::Delay(_)
                | Effect::Bandwidth(_) => fault.is_on_way(from, to) || fault.is_on_way(to, from),
                Effect::Stretch(_) | Effect::HoldMaterial(()) => {
                    fault.region().is_some_and(|it| it == from || it == to)
                }
                Effect::Crash(()) | Effect::SlowDisk(_) | Effect::FillDisk(()) => {
                    fault.node().is_none() && fault.region() == Some(to)
                }
                _ => false,
            })
    }

    /// Does anything hold this direction back now?
    pub fn holds(&self, from: &str, to: &str, now_ms: i64) -> bool {
        let mut there = self.there_at_ends((from, to), now_ms);
        there.any(|fault| matches!(fault.effect, Effect::Pause(())) && fault.is_on_way(from, to))
    }
}

impl LinkEffects {
    /// Nothing is wrong.
    pub const NONE: LinkEffects = LinkEffects {
        lost: false,
        held: false,
        copies: 1,
        delay_ms: 0,
    };

    fn later(&mut self, ms: u64) {
        self.delay_ms = self.delay_ms.saturating_add(ms);
    }
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::{Bandwidth, Delay};

    use super::*;
    use crate::fixture::{fault, faults, link};
    use crate::odds::tests::Counting;
    use crate::{At, Fault, When};

    fn on_link(effects: impl IntoIterator<Item = Effect>) -> Faults {
        let at = || link("us-east-1", "eu-west-1");
        faults(effects.into_iter().map(|effect| fault(at(), effect)))
    }

    fn there(faults: &Faults, now_ms: i64, odds: &mut Counting) -> LinkEffects {
        faults.link_effects(("us-east-1", "eu-west-1"), 500, now_ms, odds)
    }

    #[test]
    fn every_fault_adds_its_own_to_a_message_in_its_direction() {
        let delay = |by_ms| {
            Effect::Delay(Delay {
                by_ms,
                ..Delay::default()
            })
        };
        let all = on_link([delay(20), delay(5), Effect::Repeat(()), Effect::Pause(())]);
        let mut odds = Counting::default();
        let effects = there(&all, 0, &mut odds);
        assert_eq!((effects.delay_ms, effects.copies), (25, 2));
        assert!(effects.held && !effects.lost);
        let names = ["link delay", "link delay", "link repeat", "link pause"];
        assert_eq!(odds.struck, names);
        let back = all.link_effects(("eu-west-1", "us-east-1"), 500, 0, &mut odds);
        assert_eq!(back, LinkEffects::NONE);
    }

    #[test]
    fn nothing_is_wrong_once_the_faults_have_ended() {
        let all = on_link([Effect::Cut(()), Effect::Pause(())]);
        let mut odds = Counting::default();
        assert!(there(&all, 9, &mut odds).lost && all.holds("us-east-1", "eu-west-1", 9));
        assert!(all.cuts("us-east-1", "eu-west-1", 9) && !all.cuts("eu-west-1", "us-east-1", 0));
        assert!(!there(&all, 10, &mut odds).lost && !all.holds("us-east-1", "eu-west-1", 10));
    }

    #[test]
    fn a_loss_of_a_quarter_loses_about_a_quarter() {
        let when = When {
            per_mille: 250,
            ..When::default()
        };
        let loss = faults([Fault {
            when,
            ..fault(link("us-east-1", "eu-west-1"), Effect::Lose(()))
        }]);
        let mut odds = Counting::default();
        let lost = (0..1000).filter(|_| there(&loss, 0, &mut odds).lost);
        let lost = lost.count();
        assert!((200..300).contains(&lost), "{lost}");
        assert_eq!(odds.struck.len(), lost);
    }

    #[test]
    fn a_node_that_is_cut_off_or_stands_still_has_no_contact_to_the_others_of_its_region() {
        let node = || At::Node("us-east-1/2".into());
        let cut = faults([fault(node(), Effect::Cut(()))]);
        let pause = faults([fault(node(), Effect::Pause(()))]);
        let met = |from, to| {
            let effects =
                |faults: &Faults| faults.link_effects((from, to), 0, 0, &mut Counting::default());
            let (lost, held) = (effects(&cut).lost, effects(&pause).held);
            assert_eq!(
                (lost, held),
                (cut.cuts(from, to, 0), pause.holds(from, to, 0))
            );
            assert_eq!(lost, held);
            lost
        };
        assert!(met("us-east-1/2", "us-east-1/1") && met("us-east-1/3", "us-east-1/2"));
        assert!(!met("us-east-1/1", "us-east-1/3") && !met("us-east-1", "eu-west-1"));
    }

    #[test]
    fn a_region_that_is_cut_off_has_no_contact_to_any_other() {
        let cut = faults([fault(At::Region("us-east-1".into()), Effect::Cut(()))]);
        assert!(cut.cuts("us-east-1", "eu-west-1", 0) && cut.cuts("sa-east-1", "us-east-1", 0));
        assert!(!cut.cuts("eu-west-1", "sa-east-1", 0));
        assert!(
            !cut.cuts("us-east-1/1", "us-east-1/2", 0),
            "it goes on by itself"
        );
    }

    #[test]
    fn messages_on_a_narrow_link_wait_for_each_other() {
        let narrow = on_link([Effect::Bandwidth(Bandwidth { bytes_per_s: 1000 })]);
        let mut odds = Counting::default();
        let delays = [0, 0, 3, 9].map(|now| there(&narrow, now, &mut odds).delay_ms);
        assert_eq!(delays, [500, 1000, 1497, 1991]);
    }

    #[test]
    fn a_flapping_link_is_cut_and_whole_in_turns() {
        let when = When {
            period_ms: Some(4),
            ..When::default()
        };
        let flap = faults([Fault {
            when,
            ..fault(link("us-east-1", "eu-west-1"), Effect::Cut(()))
        }]);
        let lost = [0, 1, 2, 3, 4].map(|now| there(&flap, now, &mut Counting::default()).lost);
        assert_eq!(lost, [true, true, false, false, true]);
    }

    #[test]
    fn a_fault_hinders_only_the_regions_that_it_is_between() {
        let hinders = |at, effect| faults([fault(at, effect)]).hinders("us", "eu", 0);
        assert!(hinders(link("us", "eu"), Effect::Cut(())));
        assert!(hinders(link("eu", "us"), Effect::Lose(())));
        assert!(hinders(At::Region("eu".into()), Effect::Crash(())));
        assert!(!hinders(link("us", "ap"), Effect::Cut(())));
        assert!(!hinders(link("us", "eu"), Effect::Repeat(())));
        assert!(!hinders(At::Node("eu/2".into()), Effect::Crash(())));
    }
}
