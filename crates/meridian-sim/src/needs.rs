//! Meets the needs of a node at work, each in its virtual time.

use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use meridian_kms::iam::IamError;
use meridian_kms::{PreflightQuestion, RegionName, Request};
use meridian_serving::{Attempt, CallError, Leader, Link, NotCommitted, time_limits};

use crate::at_node::{Need, WorldAnswer};
use crate::event::{AppliedWaiter, Body, Event, Message, Origin, PeerQuestion};
use crate::work::{Job, Ticket, Work, ms};
use crate::world::World;

impl World {
    /// Meets a need at once, or sees to it that the work hears of it later.
    pub(crate) fn meet(
        &mut self,
        work: &mut Work,
        ticket: Ticket,
        need: Need,
    ) -> Option<WorldAnswer> {
        let (region, node) = (work.region, work.node);
        let in_time = self.now_ms < work.deadline_ms;
        let group = &self.groups[region];
        let it = &group.nodes[node];
        let leader = if it.leads { Some(node) } else { it.knows };
        match need {
            Need::Leader if leader.is_none() && in_time => {
                self.after(ms(time_limits::LOOK_AGAIN), Event::LookForLeader(ticket));
                None
            }
            Need::Leader => Some(WorldAnswer::Leader(leader.map(|leader| {
                match leader == node {
                    true => Leader::Here,
                    false => Leader::Elsewhere,
                }
            }))),
            Need::ReadIndex => {
                let confirmed = leader.is_some_and(|leader| {
                    group.reach(node, leader) && group.is_effective_leader(leader)
                });
                Some(WorldAnswer::Index(
                    confirmed.then_some(group.log.len() as u64),
                ))
            }
            Need::Applied(index) => {
                work.applying = Some((ticket.turn, index));
                let index = usize::try_from(index).expect("a log in memory");
                if it.applied >= index {
                    return Some(WorldAnswer::Done(true));
                }
                let it = &mut self.groups[region].nodes[node];
                it.waiting.push((index, AppliedWaiter(ticket)));
                self.answer_after(time_limits::LEADER, ticket, WorldAnswer::Done(false))
            }
            Need::LookAgain => {
                self.answer_after(time_limits::LOOK_AGAIN, ticket, WorldAnswer::Done(in_time))
            }
            Need::Plan(staleness, answers) => {
                self.check_wait_for_preflight(work);
                let Job::Kms(request) = &work.job else {
                    unreachable!("only a KMS request is planned on a view");
                };
                let asker = work.account;
                let planned = self.plan((region, node), request, asker, &staleness, &answers);
                Some(WorldAnswer::Planned(Box::new(planned)))
            }
            Need::StaleError => {
                let error = self.note_stale_answer(work.call);
                Some(WorldAnswer::StaleError(error.map(Box::new)))
            }
            Need::IamPlan => {
                let Job::Iam(request) = &work.job else {
                    unreachable!("only an IAM request needs an IAM plan");
                };
                let planned = self.plan_iam((region, node), request);
                Some(WorldAnswer::IamPlanned(Box::new(planned)))
            }
            Need::Region(question) => {
                self.preflight_sent(work, &question.region);
                self.ask(region, ticket, *question)
            }
            Need::Propose(change) => {
                let origin = Origin::Work(ticket, work.call);
                if self.propose(region, node, *change, origin).is_err() {
                    let refused = Err(NotCommitted::NotLeader);
                    return Some(WorldAnswer::Committed(Box::new(refused)));
                }
                let unknown = Err(NotCommitted::Unknown(
                    "timed out waiting for a quorum".into(),
                ));
                let unknown = WorldAnswer::Committed(Box::new(unknown));
                self.answer_after(time_limits::PROPOSAL, ticket, unknown)
            }
            Need::HandToLeader => {
                let Some(leader) = leader.filter(|leader| group.reach(node, *leader)) else {
                    return Some(work.job.not_leader());
                };
                let hop_ms = self.hop_ms();
                self.after(hop_ms, Event::AtLeader(ticket, leader));
                self.answer_after(time_limits::FORWARDED, ticket, leader_timeout(&work.job))
            }
            Need::State => Some(WorldAnswer::State(Arc::clone(group.view(node)))),
            Need::StateAfter(seen) => {
                if !Arc::ptr_eq(&seen, group.view(node)) {
                    return Some(WorldAnswer::Done(true));
                }
                let it = &mut self.groups[region].nodes[node];
                it.waiting.push((it.applied + 1, AppliedWaiter(ticket)));
                None
            }
            Need::Link(peer) => Some(WorldAnswer::Link(Link::between(
                &self.faults,
                (self.names[region].as_str(), peer.as_str()),
                self.now_ms,
            ))),
            Need::AnyLeader(regions) => {
                let any = regions.iter().any(|name| self.has_leader(name));
                Some(WorldAnswer::Done(any))
            }
            Need::Sleep(duration) => self.answer_after(duration, ticket, WorldAnswer::Done(true)),
        }
    }

    /// The work gets this answer after so long, unless it has got another one by then.
    fn answer_after(
        &mut self,
        limit: Duration,
        ticket: Ticket,
        heard: WorldAnswer,
    ) -> Option<WorldAnswer> {
        self.after(ms(limit), Event::Heard(ticket, Box::new(heard)));
        None
    }

    /// Whether a node of this region says that it leads.
    fn has_leader(&self, name: &RegionName) -> bool {
        self.index_of(name).is_some_and(|region| {
            let mut nodes = self.groups[region].nodes.iter();
            nodes.any(|it| it.leads && !it.condition.down)
        })
    }

    /// A question to another region leaves, over the same links as facts.
    fn ask(
        &mut self,
        region: usize,
        ticket: Ticket,
        question: PreflightQuestion,
    ) -> Option<WorldAnswer> {
        let Some(to) = self.index_of(&question.region) else {
            return Some(WorldAnswer::Region(None));
        };
        let request = question.asked().map(|(_, request)| request);
        let none = || Request::ListKeys(Default::default());
        self.send(Message {
            from: region,
            to,
            body: Body::Question(Rc::new(PeerQuestion {
                from: region,
                ticket,
                request: Arc::new(request.unwrap_or_else(none)),
                question,
            })),
        });
        None
    }
}

/// What a follower makes of a leader that does not answer.
fn leader_timeout(job: &Job) -> WorldAnswer {
    match job {
        Job::Kms(_) => {
            let unknown = Err(CallError::Timeout { definite: false });
            WorldAnswer::Attempt(Box::new(Attempt::Answered(0, unknown)))
        }
        Job::Iam(_) => {
            let unknown = Err(IamError::unavailable("the leader did not answer in time"));
            WorldAnswer::IamAttempt(Some(Box::new(unknown)))
        }
    }
}
