//! What happens inside a region's group: proposals, commits, and followers.

use meridian_chaos::ProposalFate;
use meridian_judge::ONE_STATE_PER_INDEX;
use meridian_kms::{Change, CommitResult, Region};
use meridian_serving::NotCommitted;

use crate::at_node::WorldAnswer;
use crate::event::{AppliedWaiter, Body, Event, Origin};
use crate::group::{NODES, Proposal};
use crate::work::{NO_CALL, PROPOSAL_MS};
use crate::world::{Chance, World};
use meridian_judge::history::HistoryEvent;

/// This node does not lead; nothing happened.
pub(crate) struct NotLeader;

impl World {
    /// A node proposes a change with its clock.
    pub(crate) fn propose(
        &mut self,
        region: usize,
        node: usize,
        change: Change,
        origin: Origin,
    ) -> Result<(), NotLeader> {
        if !self.groups[region].nodes[node].leads {
            return Err(NotLeader);
        }
        let id = self.new_id();
        let disks_ms = self.groups[region].disks_ms(node);
        let commit_ms = self.dice.between(1, 8) + self.hop_ms() + disks_ms;
        let name = self.names[region].as_str();
        let mut chance = Chance {
            dice: &mut self.dice,
            coverage: &mut self.coverage,
            queue: &mut self.queue,
        };
        let fate = self.faults.proposal(name, self.now_ms, &mut chance);
        let group = &mut self.groups[region];
        let mut proposal = Proposal {
            id,
            entry: group.entry(node, self.now_ms, change),
            origin,
            answered: fate == ProposalFate::Answered,
        };
        if fate == ProposalFate::Lost {
            if let Origin::Acknowledgement { .. } = &proposal.origin {
                let ended = Event::ProposalTimeout {
                    region,
                    node,
                    origin: proposal.origin,
                };
                self.after(PROPOSAL_MS, ended);
            }
            return Ok(());
        }
        if group.leader != Some(node) {
            proposal.answered = false;
            group.nodes[node].stranded.push(proposal);
            return Ok(());
        }
        let at_ms = group.last_commit_ms.max(self.now_ms + commit_ms);
        group.last_commit_ms = at_ms;
        group.pending.push_back(proposal);
        self.agenda.plan(
            at_ms,
            Event::Commit {
                region,
                proposal: id,
            },
        );
        Ok(())
    }

    /// The leader's log up to this proposal is on a majority.
    pub(crate) fn commit(&mut self, region: usize, proposal: u64) {
        let group = &self.groups[region];
        if !group.pending.iter().any(|it| it.id == proposal) {
            return;
        }
        match group.leader {
            Some(leader) if group.is_effective_leader(leader) => {}
            // Waits for the majority; an election decides otherwise.
            Some(_) | None => {
                return self.after(100, Event::Commit { region, proposal });
            }
        }
        while let Some(next) = self.groups[region].pending.pop_front() {
            let last = next.id == proposal;
            self.commit_one(region, next);
            if last {
                break;
            }
        }
    }

    pub(crate) fn commit_one(&mut self, region: usize, proposal: Proposal) {
        let Proposal {
            entry,
            origin,
            answered,
            ..
        } = proposal;
        let group = &mut self.groups[region];
        let mut after = Region::clone(group.agreed());
        let outcome = after.apply(&entry);
        group.log.push(entry, after);
        group.committed_ms.push(self.now_ms);
        if group.log.needs_compaction() {
            group.compact(self.now_ms - self.longest_restore_ms);
        }
        let index = group.log.len();
        let number = index as u64;
        self.log
            .note(self.now_ms, "committed", &[region as u64, number], || {
                let change = &self.groups[region].log.entry(index).change;
                format!(
                    "{} index {index}: {}",
                    self.names[region],
                    crate::words::of_change(change)
                )
            });
        self.judge_commit(region, &origin, &outcome);
        let group = &mut self.groups[region];
        let Some(leader) = group.leader else { return };
        for node in 0..NODES {
            if group.reach(leader, node) {
                group.nodes[node].stored = index;
            }
        }
        self.apply(region, leader, index);
        for node in 0..NODES {
            if node != leader && self.groups[region].reach(leader, node) {
                let ms = self.hop_ms() + self.dice.between(0, 30);
                self.after(
                    ms,
                    Event::Follow {
                        region,
                        node,
                        index,
                    },
                );
            }
        }
        self.proposal_ended(region, leader, origin, answered.then_some((index, outcome)));
    }

    fn judge_commit(&mut self, region: usize, origin: &Origin, outcome: &CommitResult) {
        let now_ms = self.now_ms;
        if let Origin::Work(_, call) = origin
            && *call != NO_CALL
        {
            let effect = matches!(outcome, CommitResult::Answered(Ok(_)));
            self.judge.see(&HistoryEvent::Applied {
                at_ms: now_ms,
                call: *call,
                effect,
            });
        }
        let log = &self.groups[region].log;
        let (before, after) = (log.state(log.len() - 1), log.state(log.len()));
        self.judge.observe(now_ms, region, before, after);
    }

    /// A proposal's origin hears how it ended; nothing when that is unknown.
    pub(crate) fn proposal_ended(
        &mut self,
        region: usize,
        node: usize,
        origin: Origin,
        committed: Option<(usize, CommitResult)>,
    ) {
        match (origin, committed) {
            (Origin::Work(ticket, _), committed) => {
                let lost = || NotCommitted::Unknown("leadership was lost".into());
                let committed = committed.map(|(index, outcome)| (index as u64, outcome));
                let heard = WorldAnswer::Committed(Box::new(committed.ok_or_else(lost)));
                self.hears(ticket, heard);
            }
            (Origin::Push { push, from }, Some(_)) => {
                let standing = self.groups[region].agreed().standing(&self.names[from]);
                self.reply(region, from, Body::Committed(push, standing));
            }
            (Origin::Push { .. }, None) => {}
            (
                Origin::Acknowledgement {
                    peer,
                    session,
                    positions,
                },
                committed,
            ) => {
                let now_ms = self.now_ms.unsigned_abs();
                let it = &mut self.groups[region].nodes[node];
                if it.session == session && it.leads {
                    match committed {
                        Some(_) => it.feeding[peer].acknowledgement_ended(&positions),
                        None => it.feeding[peer].acknowledgement_failed(&positions, now_ms),
                    }
                    self.feed(region, node, peer);
                }
            }
            (Origin::Ticker { session }, _) => {
                let it = &mut self.groups[region].nodes[node];
                if it.session == session {
                    it.ticking_since_ms = None;
                    self.last_due_ms = self.now_ms;
                    self.watch_time(region, node);
                }
            }
            (Origin::Operator, _) => {}
        }
    }

    /// A node hears of committed entries.
    pub(crate) fn follow(&mut self, region: usize, node: usize, index: usize) {
        let group = &self.groups[region];
        let Some(leader) = group.leader else { return };
        if !group.reach(leader, node) {
            return;
        }
        self.groups[region].nodes[node].knows = Some(leader);
        // What it hears of may be gone since, from disks that lie.
        let index = index.min(self.groups[region].log.len());
        self.apply(region, node, index);
    }

    /// A node applies the log up to an index, and does what follows.
    pub(crate) fn apply(&mut self, region: usize, node: usize, index: usize) {
        if index <= self.groups[region].nodes[node].applied {
            return;
        }
        if let Err(difference) = self.groups[region].apply_until(node, index) {
            self.judge.object(ONE_STATE_PER_INDEX, difference);
        }
        let it = &mut self.groups[region].nodes[node];
        it.past.remember(self.now_ms, it.applied);
        let ready = it.waiting.extract_if(.., |(wanted, _)| *wanted <= index);
        for (_, AppliedWaiter(ticket)) in ready.collect::<Vec<_>>() {
            self.hears(ticket, WorldAnswer::Done(true));
        }
        if self.groups[region].nodes[node].leads {
            for peer in 0..self.groups.len() {
                if peer != region {
                    self.feed(region, node, peer);
                }
            }
            self.watch_time(region, node);
        }
    }
}
