//! Work in progress at a node: serving a call, the leader's part of one, or a question from another
//! region. `meridian-serving` has the steps, and `needs.rs` gives each its virtual time.

use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use meridian_chaos::Staleness;
use meridian_kms::iam::QueryRequest;
use meridian_kms::{AccountId, CommitResult, Request, Response};
use meridian_serving::{
    Attempt, CallError, IamResult, barrier, serve, serve_at_leader, serve_iam, time_limits,
};

use crate::at_node::{AtNode, KmsCall, Need, WorldAnswer};
use crate::event::{Body, Event, Message, PeerQuestion};
use crate::iam_clients::IamCall;
use crate::planning::caller;
use crate::wait_checks::Waits;
use crate::world::World;

/// What a piece of work comes to.
enum WorkResult {
    Served(Result<Response, CallError>),
    Attempted(Attempt),
    ServedIam(IamResult),
    /// Whether the node's view is as new as it has to be.
    Confirmed(bool),
}

/// For whom the work is done.
pub(crate) enum Purpose {
    Client,
    IamClient(IamCall),
    /// The node that the client has called, which waits with this ticket.
    Front(Ticket),
    Region(Rc<PeerQuestion>),
}

/// The request that a node works on.
#[derive(Clone)]
pub(crate) enum Job {
    Kms(Arc<Request>),
    Iam(Rc<QueryRequest>),
}

impl Job {
    /// What the sender learns when it has taken the wrong node for the leader.
    pub(crate) fn not_leader(&self) -> WorldAnswer {
        match self {
            Job::Kms(_) => WorldAnswer::Attempt(Box::new(Attempt::NotLeader)),
            Job::Iam(_) => WorldAnswer::IamAttempt(None),
        }
    }
}

/// Names one need of one piece of work. An answer that comes too late belongs to none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ticket {
    pub(crate) work: u64,
    pub(crate) turn: u64,
}

/// In place of a call's ID, for work that is not in the history.
pub(crate) const NO_CALL: u64 = 0;

type Steps = Pin<Box<dyn Future<Output = WorkResult> + Send>>;

pub(crate) struct Work {
    /// The client's call that it belongs to, or [`NO_CALL`].
    pub(crate) call: u64,
    pub(crate) region: usize,
    pub(crate) node: usize,
    pub(crate) job: Job,
    pub(crate) account: Option<AccountId>,
    pub(crate) deadline_ms: i64,
    /// The turn and the log index of its last [`Need::Applied`].
    pub(crate) applying: Option<(u64, u64)>,
    pub(crate) waits: Waits,
    done_for: Purpose,
    at_node: AtNode,
    steps: Steps,
}

/// How long a proposal may take, in milliseconds.
pub(crate) const PROPOSAL_MS: i64 = ms(time_limits::PROPOSAL);

pub(crate) const fn ms(limit: Duration) -> i64 {
    limit.as_millis() as i64
}

impl World {
    /// The node that a client has called begins to serve the call.
    pub(crate) fn serve_client(&mut self, call: u64, staleness: Staleness) {
        let it = &self.calls[&call];
        let (place, request) = ((it.region, it.node), Arc::clone(&it.request));
        let (job, caller) = (Job::Kms(Arc::clone(&request)), caller(it.account));
        self.begin_work(call, place, Purpose::Client, job, |node| {
            let call = KmsCall {
                node,
                caller,
                request,
                staleness,
            };
            Box::pin(async move { WorkResult::Served(serve(&call).await) })
        });
    }

    /// A node begins to serve an IAM request, for a client or for a follower.
    pub(crate) fn begin_iam(
        &mut self,
        place: (usize, usize),
        done_for: Purpose,
        request: Rc<QueryRequest>,
    ) {
        self.begin_work(NO_CALL, place, done_for, Job::Iam(request), |node| {
            Box::pin(async move { WorkResult::ServedIam(serve_iam(&node).await) })
        });
    }

    /// A request reaches the node that is believed to lead.
    pub(crate) fn work_at_leader(&mut self, front: Ticket, node: usize) {
        let Some(work) = self.works.get(&front.work) else {
            return;
        };
        let (call, place, job) = (work.call, (work.region, node), work.job.clone());
        let it = &self.groups[place.0].nodes[node];
        // `serve_iam` would pass the request on once more.
        let refuses = matches!(job, Job::Iam(_)) && !it.leads;
        if it.condition.down || refuses {
            return self.after(1, Event::Heard(front, Box::new(job.not_leader())));
        }
        let request = match &job {
            Job::Kms(request) => Arc::clone(request),
            Job::Iam(request) => {
                return self.begin_iam(place, Purpose::Front(front), Rc::clone(request));
            }
        };
        let caller = caller(work.account);
        self.begin_work(call, place, Purpose::Front(front), job, |node| {
            let call = KmsCall {
                node,
                caller,
                request,
                staleness: Staleness::default(),
            };
            Box::pin(async move { WorkResult::Attempted(serve_at_leader(&call).await) })
        });
    }

    /// Another region's question arrives at a node, which first sees that its view is new.
    pub(crate) fn take_question(&mut self, region: usize, asked: Rc<PeerQuestion>) {
        let place = (region, self.dice.index(self.groups[region].nodes.len()));
        let job = Job::Kms(Arc::clone(&asked.request));
        self.begin_work(NO_CALL, place, Purpose::Region(asked), job, |node| {
            Box::pin(async move { WorkResult::Confirmed(barrier(&node).await) })
        });
    }

    fn begin_work(
        &mut self,
        call: u64,
        (region, node): (usize, usize),
        done_for: Purpose,
        job: Job,
        steps: impl FnOnce(AtNode) -> Steps,
    ) {
        let at_node = AtNode::default();
        let work = Work {
            call,
            region,
            node,
            job,
            account: self.calls.get(&call).and_then(|call| call.account),
            deadline_ms: self.now_ms + ms(time_limits::LEADER),
            applying: None,
            waits: Waits::default(),
            done_for,
            steps: steps(at_node.clone()),
            at_node,
        };
        let id = self.new_id();
        self.advance(id, Box::new(work));
    }

    /// Takes a piece of work out of the world, if it still waits with this ticket.
    fn waiting_work(&mut self, ticket: Ticket) -> Option<Box<Work>> {
        let work = self.works.get(&ticket.work)?;
        let waits = work.at_node.exchange().waits_for(ticket.turn);
        waits.then(|| self.works.remove(&ticket.work)).flatten()
    }

    /// A need has been met.
    pub(crate) fn hears(&mut self, ticket: Ticket, heard: WorldAnswer) {
        if let Some(mut work) = self.waiting_work(ticket) {
            self.deliver(&mut work, ticket.turn, heard);
            self.advance(ticket.work, work);
        }
    }

    /// A node looks again who leads.
    pub(crate) fn look_for_leader(&mut self, ticket: Ticket) {
        let Some(mut work) = self.waiting_work(ticket) else {
            return;
        };
        let heard = self.meet(&mut work, ticket, Need::Leader);
        self.works.insert(ticket.work, work);
        if let Some(heard) = heard {
            self.hears(ticket, heard);
        }
    }

    fn deliver(&mut self, work: &mut Work, turn: u64, heard: WorldAnswer) {
        let applied = work.applying.filter(|(it, _)| *it == turn);
        match (&heard, &work.job, applied) {
            (WorldAnswer::Done(true), job, Some((_, index))) => {
                self.groups[work.region].nodes[work.node].caught_up |= index > 0;
                let is_write = matches!(job, Job::Kms(it) if it.operation().is_write());
                if is_write && matches!(work.done_for, Purpose::Client) {
                    self.write_applied(work);
                }
            }
            (WorldAnswer::Committed(result), Job::Iam(_), _) => {
                if matches!(**result, Ok((_, CommitResult::Done))) {
                    self.write_applied(work);
                }
            }
            _ => {}
        }
        work.at_node.exchange().answer(turn, heard);
    }

    /// A paused node tries again to go on.
    pub(crate) fn go_on(&mut self, id: u64) {
        if let Some(work) = self.works.remove(&id) {
            self.advance(id, work);
        }
    }

    /// A node goes on with its work until it needs something that takes time.
    fn advance(&mut self, id: u64, mut work: Box<Work>) {
        let it = &self.groups[work.region].nodes[work.node];
        if it.condition.down {
            return;
        }
        if it.condition.paused {
            work.waits.was_paused = true;
            self.works.insert(id, work);
            return self.after(50, Event::GoOn(id));
        }
        let mut has_news = true;
        while has_news {
            let caught_up = self.groups[work.region].nodes[work.node].caught_up;
            work.at_node.exchange().caught_up = caught_up;
            let mut context = Context::from_waker(Waker::noop());
            if let Poll::Ready(done) = work.steps.as_mut().poll(&mut context) {
                return self.work_ends(*work, done);
            }
            has_news = false;
            loop {
                let Some((turn, need)) = work.at_node.exchange().needs.pop_front() else {
                    break;
                };
                if let Some(heard) = self.meet(&mut work, Ticket { work: id, turn }, need) {
                    self.deliver(&mut work, turn, heard);
                    has_news = true;
                }
            }
        }
        self.works.insert(id, work);
    }

    fn work_ends(&mut self, work: Work, done: WorkResult) {
        let place = (work.region, work.node);
        if let WorkResult::Served(Ok(_)) | WorkResult::ServedIam(Ok(_)) = done {
            self.check_wait_after_write(&work);
        }
        if work.at_node.exchange().answered_early {
            let numbers = [place.0 as u64, place.1 as u64];
            self.log.note(self.now_ms, "answered early", &numbers, || {
                format!("{} node {}", self.names[place.0], place.1 + 1)
            });
        }
        match (work.done_for, done) {
            (Purpose::Client, WorkResult::Served(answer)) => self.call_served(work.call, answer),
            (Purpose::IamClient(call), WorkResult::ServedIam(result)) => {
                self.iam_answered(call, result);
            }
            (Purpose::Front(front), WorkResult::Attempted(attempt)) => {
                self.answer_follower(place, front, WorldAnswer::Attempt(Box::new(attempt)));
            }
            (Purpose::Front(front), WorkResult::ServedIam(result)) => {
                let answer = WorldAnswer::IamAttempt(Some(Box::new(result)));
                self.answer_follower(place, front, answer);
            }
            (Purpose::Region(asked), WorkResult::Confirmed(true)) => {
                let answer = self.answer(place, &asked);
                self.send(Message {
                    from: place.0,
                    to: asked.from,
                    body: Body::Answer(asked, answer),
                });
            }
            (Purpose::Region(_), WorkResult::Confirmed(false)) => {}
            _ => unreachable!("each purpose has its own result"),
        }
    }

    fn answer_follower(&mut self, (region, node): (usize, usize), front: Ticket, it: WorldAnswer) {
        let waits_at = self.works.get(&front.work).map(|work| work.node);
        if waits_at.is_some_and(|follower| self.groups[region].reach(node, follower)) {
            let hop_ms = self.hop_ms();
            self.after(hop_ms, Event::Heard(front, Box::new(it)));
        }
    }

    /// What a dead node had in hand is never finished.
    pub(crate) fn works_die(&mut self, region: usize, node: usize) {
        let has_died = |at: (usize, usize)| at == (region, node);
        self.works
            .retain(|_, work| !has_died((work.region, work.node)));
        self.calls
            .retain(|_, call| !has_died((call.region, call.node)));
    }
}
