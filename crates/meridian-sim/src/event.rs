//! What can happen in a simulated world.

use std::rc::Rc;
use std::sync::Arc;

use meridian_kms::{PreflightAnswer, PreflightQuestion, Request, Standing};

use crate::at_node::WorldAnswer;
use crate::iam_clients::IamCall;
use crate::work::Ticket;

/// One thing that happens at one time.
pub enum Event {
    /// A client is ready for its next operation.
    Client(usize),
    /// A client waits no longer for its call.
    ClientTimeout(u64),
    /// A call reaches the node that the client chose.
    CallArrives(u64),
    /// That node begins to work on it.
    CallAdmitted(u64),
    /// The delay of a call's response is over.
    ResponseLeaves(u64),
    /// An IAM request reaches the node that the client chose.
    IamArrives(Box<IamCall>),
    /// A node goes on with its work.
    GoOn(u64),
    /// A node at work hears what it needed.
    Heard(Ticket, Box<WorldAnswer>),
    /// A node at work looks again who leads.
    LookForLeader(Ticket),
    /// Work reaches the node that is believed to lead.
    AtLeader(Ticket, usize),
    /// A client hears the answer of its call.
    Answered(u64),
    /// The leader's oldest proposals up to this one are committed.
    Commit { region: usize, proposal: u64 },
    /// A proposal has taken too long.
    ProposalTimeout {
        region: usize,
        node: usize,
        /// Who waits for it.
        origin: Origin,
    },
    /// A node hears of committed entries.
    Follow {
        region: usize,
        node: usize,
        /// The length of the log it hears of.
        index: usize,
    },
    /// A node hears who leads.
    Learn { region: usize, node: usize },
    /// A node of a region has taken long enough to start.
    Started(usize),
    /// The nodes of a region look for a leader.
    Elect(usize),
    /// A message arrives in a region.
    Arrive(Box<Message>),
    /// A push has taken too long.
    PushTimeout(u64),
    /// A feeder goes on.
    Feed {
        region: usize,
        node: usize,
        /// The peer region.
        peer: usize,
        /// The leadership that this belongs to.
        session: u64,
    },
    /// A ticker looks again.
    Tick { region: usize, node: usize },
    /// A fault of the timeline begins.
    FaultBegins(usize),
    /// A fault of the timeline that comes and goes does so.
    FaultTurns(usize),
    /// A fault of the timeline ends.
    FaultEnds(usize),
    /// The part without faults begins.
    Heal,
    /// A script goes on.
    Pause,
    /// All that was agreed must be agreed on everywhere; ciphertexts are tried.
    Finish,
}

/// Who waits for a node to have applied an index.
pub struct AppliedWaiter(pub Ticket);

/// Who waits for a proposal.
#[derive(Clone)]
pub enum Origin {
    /// A node at work, and the client's call that it works on.
    Work(Ticket, u64),
    /// A push from another region.
    Push {
        push: u64,
        /// The region it came from.
        from: usize,
    },
    /// A feeder's acknowledgement.
    Acknowledgement {
        peer: usize,
        /// The feeder's leadership.
        session: u64,
        positions: Vec<u64>,
    },
    Ticker {
        /// The ticker's leadership.
        session: u64,
    },
    /// An operator who moves the time.
    Operator,
}

/// A question on its way, and who asked it.
pub struct PeerQuestion {
    /// The region that asks.
    pub from: usize,
    /// Who waits there for the answer.
    pub ticket: Ticket,
    /// What the caller asks of the key in the other region, if anything.
    pub request: Arc<Request>,
    pub question: PreflightQuestion,
}

/// Something on its way between two regions.
#[derive(Clone)]
pub struct Message {
    /// The sending region.
    pub from: usize,
    /// The receiving region.
    pub to: usize,
    /// What it says.
    pub body: Body,
}

/// What a message says.
#[derive(Clone)]
pub enum Body {
    Facts {
        /// The push they belong to.
        push: u64,
        /// What the author says of itself.
        standing: Standing,
        /// The encoded facts.
        facts: Rc<Vec<Vec<u8>>>,
    },
    /// A push has been committed; and what the region says of itself.
    Committed(u64, Standing),
    /// A push could not be handed to a leader.
    NotCommitted(u64),
    /// A preflight.
    Question(Rc<PeerQuestion>),
    Answer(Rc<PeerQuestion>, PreflightAnswer),
}
