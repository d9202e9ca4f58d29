//! What faults do to a node, and to a leader's proposals.

use crate::Faults;
use crate::action::{Action, OnNode};
use crate::odds::Odds;

/// The condition of one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Condition {
    /// Dead.
    pub down: bool,
    /// Dead, with its disk.
    pub replaced: bool,
    /// How much longer its start takes, in milliseconds.
    pub start_delay_ms: u64,
    /// How much longer its disk takes to make anything durable, in milliseconds.
    pub disk_delay_ms: u64,
    /// Its disk takes nothing more.
    pub disk_full: bool,
    /// Its disk makes nothing durable.
    pub flush_fails: bool,
    /// Standing still.
    pub paused: bool,
    /// Without contact to the other nodes of its region.
    pub cut: bool,
    /// Its clock stands still.
    pub clock_frozen: bool,
    /// How far its clock is ahead, in milliseconds; negative when behind.
    pub clock_skew_ms: i64,
}

impl Condition {
    /// Whether no fault prevents or delays the start of the node.
    pub fn can_start(self) -> bool {
        let is_blocked = self.down || self.paused || self.disk_full || self.flush_fails;
        !is_blocked && self.start_delay_ms == 0 && self.disk_delay_ms == 0
    }
}

/// What becomes of one proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProposalFate {
    /// Committed and answered.
    Answered,
    /// Committed; the proposer does not learn that.
    Unanswered,
    /// Never committed; the proposer does not learn that.
    Lost,
}

impl Faults {
    /// The condition that a node is in now.
    pub fn condition(&self, region: &str, node: u64, now_ms: i64) -> Condition {
        let mut condition = Condition::default();
        for fault in self
            .there_in(region, now_ms)
            .filter(|it| it.is_at_node(region, node))
        {
            let Action::Node(action) = fault.action() else {
                continue;
            };
            match action {
                OnNode::Crash => condition.down = true,
                OnNode::Replace => (condition.down, condition.replaced) = (true, true),
                OnNode::SlowStart { ms } => {
                    condition.start_delay_ms = condition.start_delay_ms.max(ms);
                }
                OnNode::SlowDisk { ms } => {
                    condition.disk_delay_ms = condition.disk_delay_ms.max(ms);
                }
                OnNode::FillDisk => condition.disk_full = true,
                OnNode::FailFlush => condition.flush_fails = true,
                OnNode::Pause => condition.paused = true,
                OnNode::Isolate => condition.cut = true,
                OnNode::StopClock => condition.clock_frozen = true,
                OnNode::SkewClock { ms } => {
                    condition.clock_skew_ms = condition.clock_skew_ms.saturating_add(ms);
                }
            }
        }
        condition
    }

    /// Decides about a proposal that a region's leader makes now.
    pub fn proposal(&self, region: &str, now_ms: i64, odds: &mut dyn Odds) -> ProposalFate {
        for fault in self
            .there_in(region, now_ms)
            .filter(|it| it.region() == Some(region))
        {
            if let Action::Proposal(fate) = fault.action()
                && fault.strikes(odds)
            {
                odds.struck(fault);
                return fate;
            }
        }
        ProposalFate::Answered
    }
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::{Later, Skew};

    use super::*;
    use crate::At;
    use crate::Effect;
    use crate::fixture::{fault, faults};
    use crate::odds::tests::Counting;

    fn at(place: At, effects: impl IntoIterator<Item = Effect>) -> Faults {
        let each = |effect| fault(place.clone(), effect);
        faults(effects.into_iter().map(each))
    }

    #[test]
    fn what_is_wrong_with_one_node_is_not_wrong_with_another() {
        let skew = |by_ms| Effect::SkewClock(Skew { by_ms });
        let place = At::Node("us-east-1/2".into());
        let faults = at(place, [Effect::Pause(()), skew(-7), skew(10)]);
        let wanted = Condition {
            paused: true,
            clock_skew_ms: 3,
            ..Condition::default()
        };
        assert_eq!(faults.condition("us-east-1", 2, 9), wanted);
        assert_eq!(faults.condition("us-east-1", 2, 10), Condition::default());
        assert_eq!(faults.condition("us-east-1", 1, 9), Condition::default());
        assert_eq!(faults.condition("eu-west-1", 2, 9), Condition::default());
    }

    #[test]
    fn a_disk_suffers_all_its_faults_at_once_and_a_replaced_node_is_down() {
        let later = |by_ms| Later { by_ms };
        let faults = at(
            At::Node("us-east-1/2".into()),
            [
                Effect::SlowDisk(later(3)),
                Effect::SlowDisk(later(8)),
                Effect::FillDisk(()),
                Effect::FailFlush(()),
                Effect::Replace(()),
                Effect::SlowStart(later(4)),
            ],
        );
        let wanted = Condition {
            down: true,
            replaced: true,
            start_delay_ms: 4,
            disk_delay_ms: 8,
            disk_full: true,
            flush_fails: true,
            ..Condition::default()
        };
        assert_eq!(faults.condition("us-east-1", 2, 0), wanted);
    }

    #[test]
    fn a_whole_region_is_down_or_cut_off() {
        let region = || At::Region("us-east-1".into());
        let down = at(region(), [Effect::Crash(())]);
        assert!((1..=3).all(|node| down.condition("us-east-1", node, 0).down));
        assert!(!down.condition("eu-west-1", 1, 0).down);
        let cut = at(region(), [Effect::Cut(())]);
        assert_eq!(cut.condition("us-east-1", 1, 0), Condition::default());
    }

    #[test]
    fn proposals_suffer_in_their_own_region_only() {
        let faults = at(At::Region("us-east-1".into()), [Effect::LoseProposals(())]);
        let mut odds = Counting::default();
        let mut fate = |region, now_ms| faults.proposal(region, now_ms, &mut odds);
        assert_eq!(fate("us-east-1", 0), ProposalFate::Lost);
        assert_eq!(fate("eu-west-1", 0), ProposalFate::Answered);
        assert_eq!(fate("us-east-1", 10), ProposalFate::Answered);
        assert_eq!(odds.struck, ["region lose_proposals"]);
    }
}
