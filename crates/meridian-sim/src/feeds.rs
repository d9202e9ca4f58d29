//! Sends facts between regions: one leader sends what is due, and the leader of the other region
//! commits it.

use std::rc::Rc;

use meridian_chaos::{FactSummary, key_names};
use meridian_kms::About;
use meridian_kms::{Change, Standing};

use crate::event::{Body, Event, Message, Origin};
use crate::planted::Planted;
use crate::world::{Chance, World};

/// How long a push may take before it counts as lost, in milliseconds.
const PUSH_TIMEOUT_MS: i64 = 5_000;

/// A batch of facts that has not been answered.
pub(crate) struct Push {
    region: usize,
    node: usize,
    peer: usize,
    session: u64,
    positions: Vec<u64>,
}

impl World {
    /// A leader's feeder does what it can do now for one peer.
    pub(crate) fn feed(&mut self, region: usize, node: usize, peer: usize) {
        let now_ms = self.now_ms.unsigned_abs();
        let group = &mut self.groups[region];
        let it = &mut group.nodes[node];
        let session = it.session;
        if !it.leads || it.condition.down {
            return;
        }
        if it.condition.paused {
            return self.feed_at(self.now_ms + 50, region, node, peer);
        }
        if let Some(acknowledged) = it.feeding[peer].acknowledgement(now_ms) {
            let positions = acknowledged.positions;
            let change = Change::FeedAcknowledged {
                peer: self.names[peer].clone(),
                positions: positions.clone(),
                standing: acknowledged.standing,
            };
            let origin = Origin::Acknowledgement {
                peer,
                session,
                positions: positions.clone(),
            };
            if self.propose(region, node, change, origin).is_err() {
                let feeding = &mut self.groups[region].nodes[node].feeding[peer];
                feeding.acknowledgement_failed(&positions, now_ms);
            }
        }
        loop {
            let group = &mut self.groups[region];
            let it = &mut group.nodes[node];
            let view = it
                .own
                .as_ref()
                .unwrap_or_else(|| group.log.state(it.applied));
            let name = &self.names[peer];
            let (vault, entropy) = (&group.vault, &mut group.entropy);
            let way = (self.names[region].as_str(), name.as_str());
            let (faults, virtual_ms) = (&self.faults, self.now_ms);
            let mut chance = Chance {
                dice: &mut self.dice,
                coverage: &mut self.coverage,
                queue: &mut self.queue,
            };
            let mut withheld = |about: &About| {
                faults.withholds(way, &summary_of(view, about), virtual_ms, &mut chance)
            };
            let has_facts = view.feeds().get(name).is_some_and(|it| !it.is_empty());
            let may_withhold = has_facts && faults.may_withhold(way, virtual_ms);
            let withheld: Option<&mut dyn FnMut(&About) -> bool> = match may_withhold {
                true => Some(&mut withheld),
                false => None,
            };
            let feeding = &mut it.feeding[peer];
            let batch = feeding.next_batch(view, name, vault, entropy, now_ms, withheld);
            match batch {
                Ok(Some(batch)) => {
                    let push = Push {
                        region,
                        node,
                        peer,
                        session,
                        positions: batch.positions,
                    };
                    self.push(push, batch.standing, batch.facts);
                }
                Ok(None) => break,
                Err(error) => {
                    let what = format!("cannot encrypt changes for the peer region: {error}");
                    return self.judge.object("R7 convergence", what);
                }
            }
        }
        if let Some(at_ms) = self.groups[region].nodes[node].feeding[peer].wake_at_ms() {
            let at_ms = i64::try_from(at_ms).unwrap_or(i64::MAX);
            self.feed_at(at_ms.max(self.now_ms + 1), region, node, peer);
        }
    }

    /// A feeder goes on at a later time: once, however often it plans that.
    fn feed_at(&mut self, at_ms: i64, region: usize, node: usize, peer: usize) {
        let it = &mut self.groups[region].nodes[node];
        if it.feeds_at_ms[peer].replace(at_ms) != Some(at_ms) {
            let event = Event::Feed {
                region,
                node,
                peer,
                session: it.session,
            };
            self.agenda.plan(at_ms, event);
        }
    }

    fn push(&mut self, push: Push, standing: Standing, facts: Vec<Vec<u8>>) {
        let id = self.new_id();
        let (from, to) = (push.region, push.peer);
        self.pushes.insert(id, push);
        let timeout_ms = match self.planted() {
            Some(Planted::LossNoticedLate) => 60_000,
            _ => PUSH_TIMEOUT_MS,
        };
        self.after(timeout_ms, Event::PushTimeout(id));
        self.send(Message {
            from,
            to,
            body: Body::Facts {
                push: id,
                standing,
                facts: Rc::new(facts),
            },
        });
    }

    /// Every leader's feeder looks again: what a fault withheld may leave.
    pub(crate) fn feed_all(&mut self) {
        for region in 0..self.groups.len() {
            for node in 0..self.groups[region].nodes.len() {
                for peer in 0..self.groups.len() {
                    if peer != region && self.groups[region].nodes[node].leads {
                        self.feed(region, node, peer);
                    }
                }
            }
        }
    }

    /// A push has ended at its sender: committed by the peer, which answers, or not known.
    pub(crate) fn push_ended(&mut self, id: u64, answer: Option<Standing>) {
        let Some(push) = self.pushes.remove(&id) else {
            return;
        };
        let it = &mut self.groups[push.region].nodes[push.node];
        if it.session != push.session || it.condition.down {
            return;
        }
        let now_ms = self.now_ms.unsigned_abs();
        it.feeding[push.peer].pushed(&push.positions, answer, now_ms);
        self.feed(push.region, push.node, push.peer);
    }

    /// Facts arrive: a node that believes to lead plans and proposes them.
    pub(crate) fn take_facts(
        &mut self,
        (from, to): (usize, usize),
        id: u64,
        standing: Standing,
        facts: &[Vec<u8>],
    ) {
        let Some(node) = self.answering_leader(to) else {
            return self.reply(to, from, Body::NotCommitted(id));
        };
        let group = &mut self.groups[to];
        let view = group.view(node).clone();
        let bytes = facts.iter().map(Vec::as_slice);
        let creating_ms = || {
            let mut chance = Chance {
                dice: &mut self.dice,
                coverage: &mut self.coverage,
                queue: &mut self.queue,
            };
            let here = self.names[to].as_str();
            self.faults.creating_ms(here, self.now_ms, &mut chance)
        };
        let (vault, entropy) = (&group.vault, &mut group.entropy);
        let name = &self.names[from];
        let planned = view.plan_facts(name, standing, bytes, creating_ms, vault, entropy);
        let change = match planned {
            Ok(change) => change,
            Err(error) => {
                let what = format!("changes from {} were rejected: {error}", self.names[from]);
                return self.judge.object("R7 convergence", what);
            }
        };
        if let Change::Facts { facts: read, .. } = &change {
            for (fact, bytes) in read.iter().zip(facts) {
                let canary = crate::wrapping::has_canary(bytes);
                self.judge.told(self.now_ms, from, to, fact, canary);
            }
        }
        let origin = Origin::Push { push: id, from };
        if self.propose(to, node, change, origin).is_err() {
            self.reply(to, from, Body::NotCommitted(id));
        }
    }

    /// The node that a message from outside ends up at: whichever answers, or
    /// the leader that it names.
    fn answering_leader(&mut self, region: usize) -> Option<usize> {
        let group = &self.groups[region];
        let answers = |node: usize| {
            let condition = group.nodes[node].condition;
            !condition.down && !condition.paused
        };
        let mut asked: Vec<usize> = (0..group.nodes.len())
            .filter(|node| answers(*node))
            .collect();
        if asked.is_empty() {
            return None;
        }
        let turn = self.dice.index(asked.len());
        asked.rotate_left(turn);
        let group = &self.groups[region];
        asked.into_iter().find_map(|node| {
            let it = &group.nodes[node];
            let named = if it.leads { Some(node) } else { it.knows };
            named.filter(|leader| {
                let condition = group.nodes[*leader].condition;
                group.nodes[*leader].leads && !condition.down && !condition.paused
            })
        })
    }

    pub(crate) fn reply(&mut self, from: usize, to: usize, body: Body) {
        self.send(Message { from, to, body });
    }
}

/// What a fault wants to know of a fact.
fn summary_of(region: &meridian_kms::Region, about: &About) -> FactSummary {
    let ends = (about.creates, about.hands_over, about.prepares);
    let names = key_names(region, &about.key);
    FactSummary::new(names, ends, &about.held, &about.waiting)
}
