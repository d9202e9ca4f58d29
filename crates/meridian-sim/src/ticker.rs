//! The leader waits until something falls due in its region, and proposes it.

use meridian_chaos::{FactSummary, key_names};
use meridian_kms::{Change, KeyRef};

use crate::event::{Event, Origin};
use crate::work::PROPOSAL_MS;
use crate::world::{Chance, World};

/// A ticker looks again after this time while a fault holds back all that is due.
const HELD_BACK_MS: i64 = 100;

impl World {
    /// A leader plans what is due, and when to look again.
    pub(crate) fn watch_time(&mut self, region: usize, node: usize) {
        let group = &mut self.groups[region];
        if !group.nodes[node].leads || group.nodes[node].ticking_since_ms.is_some() {
            return;
        }
        let view = group.view(node).clone();
        let Some(deadline) = view.next_deadline() else {
            return;
        };
        let now = group.clock(node, self.now_ms);
        if deadline > now {
            // The clock may be set meanwhile: a ticker looks again by then. A deadline beyond the
            // run waits for time travel, unless the run waits for it.
            let left_ms = deadline.0 - now.0;
            let at_ms = self.now_ms + left_ms;
            let is_awaited = left_ms <= 600_000 || view.takes_time();
            if is_awaited && group.nodes[node].ticks_at_ms != Some(at_ms) {
                group.nodes[node].ticks_at_ms = Some(at_ms);
                self.agenda.plan(at_ms, Event::Tick { region, node });
            }
            return;
        }
        let mut chance = Chance {
            dice: &mut self.dice,
            coverage: &mut self.coverage,
            queue: &mut self.queue,
        };
        let (faults, virtual_ms) = (&self.faults, self.now_ms);
        let here = self.names[region].as_str();
        let is_held_back = |key: &KeyRef| {
            let preparation = FactSummary::of_own_preparation(key_names(&view, key));
            faults.withholds((here, here), &preparation, virtual_ms, &mut chance)
        };
        let changes = view.plan_due(now, is_held_back, &group.vault, &mut group.entropy);
        if changes.is_empty() {
            let at_ms = self.now_ms + HELD_BACK_MS;
            let planned = &mut self.groups[region].nodes[node].ticks_at_ms;
            if planned.is_none_or(|planned| planned <= self.now_ms || planned > at_ms) {
                *planned = Some(at_ms);
                self.agenda.plan(at_ms, Event::Tick { region, node });
            }
            return;
        }
        let session = group.nodes[node].session;
        let last = changes.len().saturating_sub(1);
        for (number, change) in changes.into_iter().enumerate() {
            let origin = if number == last {
                self.groups[region].nodes[node].ticking_since_ms = Some(self.now_ms);
                Origin::Ticker { session }
            } else {
                Origin::Operator
            };
            if self.propose(region, node, change, origin).is_err() {
                self.groups[region].nodes[node].ticking_since_ms = None;
                return;
            }
        }
        // A proposal that is lost is not waited for for ever.
        self.after(PROPOSAL_MS, Event::Tick { region, node });
    }

    /// A ticker looks again.
    pub(crate) fn tick(&mut self, region: usize, node: usize) {
        let it = &mut self.groups[region].nodes[node];
        if it.condition.down || it.condition.paused {
            return self.after(50, Event::Tick { region, node });
        }
        it.ticks_at_ms = None;
        let waits_until_ms = it.ticking_since_ms.map(|since| since + PROPOSAL_MS);
        if waits_until_ms.is_some_and(|until| until > self.now_ms) {
            return;
        }
        it.ticking_since_ms = None;
        self.watch_time(region, node);
    }

    /// The entry that an operator's time travel commits at a region's leader.
    pub(crate) fn advance_clock(&mut self, region: usize, ms: i64) {
        if let Some(leader) = self.groups[region].leader {
            let change = Change::AdvanceClock { ms };
            // An operator whose region has no leader tries another time.
            let _ = self.propose(region, leader, change, Origin::Operator);
        }
    }
}
