//! The one table of what each effect does. It and the code that reads it match without wildcards,
//! so a new effect does not compile until it is applied and explained.

use meridian_proto::v1::stretch::Phase;
use meridian_proto::v1::{Delay, Refuse, Stale};

use crate::{At, Effect, Fault, ProposalFate};

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Action<'a> {
    Request(OnRequest<'a>),
    /// After this many messages.
    Stream(OnStream, u64),
    Message(OnMessage<'a>),
    Node(OnNode),
    Read(&'a Stale),
    Key(OnKey<'a>),
    Proposal(ProposalFate),
    /// Changes the cluster once, when it is injected.
    Once,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum OnRequest<'a> {
    Delay(&'a Delay),
    Hang,
    Disconnect,
    Refuse(&'a Refuse),
    ShortenPage,
    DelayResponse(&'a Delay),
    ResetConnection,
    LoseResponse,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum OnStream {
    Break,
    Stall,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum OnMessage<'a> {
    Cut,
    Hold,
    Lose,
    Duplicate,
    Delay(&'a Delay),
    Throttle { bytes_per_s: u64 },
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum OnNode {
    Crash,
    Replace,
    Pause,
    Isolate,
    SlowStart { ms: u64 },
    SlowDisk { ms: u64 },
    FillDisk,
    FailFlush,
    SkewClock { ms: i64 },
    StopClock,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) enum OnKey<'a> {
    HoldPhase(Phase),
    HideImport,
    SlowReplicas(&'a Delay),
    SlowRotations(&'a Delay),
    ExpireTokens,
}

impl Fault {
    pub(crate) fn action(&self) -> Action<'_> {
        use Action::{Key, Message, Node, Once, Proposal, Read, Request, Stream};
        let on_node = matches!(self.at, At::Node(_));
        let on_requests = matches!(self.at, At::Calls(_));
        match &self.effect {
            Effect::Delay(it) if on_requests => Request(OnRequest::Delay(it)),
            Effect::Lose(()) if on_requests => Request(OnRequest::LoseResponse),
            Effect::Hang(()) => Request(OnRequest::Hang),
            Effect::Disconnect(()) => Request(OnRequest::Disconnect),
            Effect::ShortPages(()) => Request(OnRequest::ShortenPage),
            Effect::Refuse(it) => Request(OnRequest::Refuse(it)),
            Effect::DelayResponse(it) => Request(OnRequest::DelayResponse(it)),
            Effect::Reset(()) => Request(OnRequest::ResetConnection),
            Effect::BreakStream(it) => Stream(OnStream::Break, it.after.unwrap_or(1)),
            Effect::StallStream(it) => Stream(OnStream::Stall, it.after.unwrap_or(1)),
            Effect::Cut(()) if on_node => Node(OnNode::Isolate),
            Effect::Pause(()) if on_node => Node(OnNode::Pause),
            Effect::Crash(()) | Effect::PutBack(_) => Node(OnNode::Crash),
            Effect::Replace(()) => Node(OnNode::Replace),
            Effect::SlowStart(it) => Node(OnNode::SlowStart { ms: it.by_ms }),
            Effect::SlowDisk(it) => Node(OnNode::SlowDisk { ms: it.by_ms }),
            Effect::FillDisk(()) => Node(OnNode::FillDisk),
            Effect::FailFlush(()) => Node(OnNode::FailFlush),
            Effect::SkewClock(it) => Node(OnNode::SkewClock { ms: it.by_ms }),
            Effect::StopClock(()) => Node(OnNode::StopClock),
            Effect::Cut(()) => Message(OnMessage::Cut),
            Effect::Pause(()) => Message(OnMessage::Hold),
            Effect::Lose(()) => Message(OnMessage::Lose),
            Effect::Repeat(()) => Message(OnMessage::Duplicate),
            Effect::Delay(it) => Message(OnMessage::Delay(it)),
            Effect::Bandwidth(it) => Message(OnMessage::Throttle {
                bytes_per_s: it.bytes_per_s,
            }),
            Effect::Stale(it) => Read(it),
            Effect::Stretch(it) => Key(OnKey::HoldPhase(it.phase())),
            Effect::HoldMaterial(()) => Key(OnKey::HideImport),
            Effect::SlowReplicas(it) => Key(OnKey::SlowReplicas(it)),
            Effect::SlowRotations(it) => Key(OnKey::SlowRotations(it)),
            Effect::ExpireTokens(_) => Key(OnKey::ExpireTokens),
            Effect::LoseProposals(()) => Proposal(ProposalFate::Lost),
            Effect::ForgetProposals(()) => Proposal(ProposalFate::Unanswered),
            Effect::ExpireMaterial(()) | Effect::ChangeLeader(()) | Effect::AdvanceClock(_) => Once,
        }
    }

    /// Whether it acts on nodes for as long as it is active, rather than on single messages.
    pub fn is_condition(&self) -> bool {
        matches!(self.action(), Action::Node(_))
    }

    /// Whether it targets one node, or the link between two.
    pub fn is_on_single_nodes(&self) -> bool {
        matches!(self.at, At::Node(_) | At::Link(_)) && self.region().is_some()
    }

    pub fn is_on_reads(&self) -> bool {
        matches!(self.action(), Action::Read(_))
    }

    /// Whether it changes the cluster when it is injected, and has no duration.
    pub fn acts_once(&self) -> bool {
        self.action() == Action::Once
    }

    /// Whether it stops nodes, which restart when it ends.
    pub fn is_crash(&self) -> bool {
        matches!(self.action(), Action::Node(OnNode::Crash | OnNode::Replace))
    }

    /// Whether it can make messages between these regions fail. Lag alone does not.
    pub fn can_stop_replication(&self, regions: [&str; 2]) -> bool {
        let can_fail = match self.action() {
            Action::Message(OnMessage::Cut | OnMessage::Hold | OnMessage::Lose)
            | Action::Node(_)
            | Action::Proposal(_) => true,
            Action::Message(OnMessage::Delay(_) | OnMessage::Throttle { .. }) => {
                self.is_on_single_nodes()
            }
            Action::Message(OnMessage::Duplicate)
            | Action::Request(_)
            | Action::Stream(..)
            | Action::Read(_)
            | Action::Key(_)
            | Action::Once => false,
        };
        let is_in = |name: &str| {
            name.split('/')
                .next()
                .is_some_and(|it| regions.contains(&it))
        };
        can_fail
            && match &self.at {
                At::Link(link) => is_in(&link.from) && is_in(&link.to),
                _ => self.region().is_none_or(is_in),
            }
    }

    /// Whether a Raft group can notice it.
    pub fn affects_raft(&self) -> bool {
        match self.action() {
            Action::Message(_) | Action::Node(_) | Action::Proposal(_) | Action::Once => true,
            Action::Request(_) | Action::Stream(..) | Action::Read(_) | Action::Key(_) => false,
        }
    }
}
