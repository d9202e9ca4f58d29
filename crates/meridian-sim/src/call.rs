//! One client's call, and what the front door of its region does with it.

use std::sync::Arc;

use meridian_chaos::explain::StaleRead;
use meridian_chaos::{CallEffects, Effect, Service, Stage, Staleness, call_key_names};
use meridian_kms::{AccountId, Consistency, KmsError, Request, Response};
use meridian_serving::{CallError, pass_on, refusal_by_fault};

use crate::event::Event;
use crate::planning::caller;
use crate::planted::Planted;
use crate::world::{Chance, World};

/// How a call ended, as the client is told.
pub(crate) type CallResult = Result<Response, CallError>;

pub(crate) struct Call {
    pub(crate) region: usize,
    /// The node that the client has called.
    pub(crate) node: usize,
    pub(crate) request: Arc<Request>,
    /// Another account that asks than that of all clients.
    pub(crate) account: Option<AccountId>,
    /// It may be answered from an older view.
    may_lag: bool,
    /// How old the view is that answers it.
    pub(crate) staleness: Staleness,
    /// Set if that view has changed its answer.
    pub(crate) stale_read: Option<StaleRead>,
    pub(crate) effects: CallEffects,
    pub(crate) stage: Stage,
    pub(crate) ended: Option<CallResult>,
}

/// The account that all clients act in.
pub(crate) const ACCOUNT: &str = "111122223333";

impl World {
    /// A client calls a node.
    pub(crate) fn begin_call(&mut self, region: usize, node: usize, request: Request) -> u64 {
        let id = self.new_id();
        let call = Call {
            region,
            node,
            request: Arc::new(request),
            account: None,
            may_lag: false,
            staleness: Staleness::default(),
            stale_read: None,
            effects: CallEffects::default(),
            stage: Stage::Arrived,
            ended: None,
        };
        self.calls.insert(id, Box::new(call));
        let ms = self.hop_ms();
        self.after(ms, Event::CallArrives(id));
        id
    }

    /// A call that has just begun may be answered from an older view.
    pub(crate) fn let_lag(&mut self, id: u64) {
        if let Some(call) = self.calls.get_mut(&id) {
            call.may_lag = true;
        }
    }

    /// Another account asks than all clients do.
    pub(crate) fn ask_as(&mut self, id: u64, account: Option<AccountId>) {
        if let Some(call) = self.calls.get_mut(&id) {
            call.account = account;
        }
    }

    /// A call reaches the node that the client chose.
    pub(crate) fn call_arrives(&mut self, id: u64) {
        let Some(call) = self.calls.get(&id) else {
            return;
        };
        let condition = self.groups[call.region].nodes[call.node].condition;
        if condition.down {
            let unreachable = CallError::Unavailable {
                definite: true,
                message: "the node is down".into(),
            };
            return self.call_ends(id, Err(unreachable));
        }
        if condition.paused {
            return self.after(50, Event::CallArrives(id));
        }
        let effects = self.receive(id);
        let delay_ms = i64::try_from(effects.delay_ms).unwrap_or(i64::MAX / 2);
        if let Some(call) = self.calls.get_mut(&id) {
            (call.effects, call.stage) = (effects, Stage::Delayed);
        }
        self.after(delay_ms, Event::CallAdmitted(id));
    }

    /// What the front door does with a call.
    fn receive(&mut self, id: u64) -> CallEffects {
        let call = &self.calls[&id];
        let mut chance = Chance {
            dice: &mut self.dice,
            coverage: &mut self.coverage,
            queue: &mut self.queue,
        };
        let key_names = match self.faults.filters_calls_by_key(self.now_ms) {
            true => {
                let view = self.groups[call.region].view(call.node);
                call_key_names(view, &caller(call.account), &call.request)
            }
            false => Vec::new(),
        };
        let account = call.account.map(|it| it.to_string());
        let asked = meridian_chaos::IncomingCall {
            region: self.names[call.region].as_str(),
            operation: call.request.operation().name(),
            key_names: &key_names,
            account: account.as_deref().unwrap_or(ACCOUNT),
            service: Service::Kms,
        };
        self.faults
            .call_effects(&asked, &[], self.now_ms, &mut chance)
    }

    /// The node begins to work on a call.
    pub(crate) fn call_admitted(&mut self, id: u64) {
        let Some(call) = self.calls.get_mut(&id) else {
            return;
        };
        // Every field is named, so that a new one has to be handled here.
        let CallEffects {
            hang,
            short_page,
            delay_ms: _,
            disconnect: _,
            refuse: _,
            response_delay_ms: _,
            reset: _,
            lose_answer: _,
            faults: _,
        } = call.effects;
        call.stage = call.effects.last_stage().min(Stage::Executing);
        if hang {
            self.record_outcome(id, None);
            return drop(self.calls.remove(&id));
        }
        if let Some(refusal) = refusal_by_fault(&call.effects) {
            return self.call_ends(id, Err(refusal));
        }
        if short_page {
            Arc::make_mut(&mut call.request).shorten_page();
        }
        let region = call.region;
        let is_local = call.request.operation().consistency() == Consistency::Local;
        if is_local
            && (self.planted() == Some(Planted::ReadsAskThePrimary) && self.is_cut_off(region)
                || self.planted() == Some(Planted::ReadsAwaitLinks) && self.is_badly_linked(region))
        {
            return drop(self.calls.remove(&id));
        }
        let staleness = self.staleness(id);
        if let Some(call) = self.calls.get_mut(&id) {
            call.staleness = staleness.clone();
        }
        self.serve_client(id, staleness);
    }

    /// Notes the cause if staleness changes a call's answer. Returns the older state's error, if any.
    pub(crate) fn note_stale_answer(&mut self, id: u64) -> Option<KmsError> {
        let stale = self.stale_answer(self.calls.get(&id)?)?;
        self.calls.get_mut(&id)?.stale_read = Some(stale.cause);
        stale.error
    }

    /// A request that began while a fault had reads answered from an older view sees one, if the fault
    /// strikes.
    fn staleness(&mut self, id: u64) -> Staleness {
        let call = &self.calls[&id];
        let (region, node) = (call.region, call.node);
        let is_write = call.request.operation().is_write();
        if !call.may_lag || !self.groups[region].nodes[node].caught_up {
            return Staleness::default();
        }
        let mut chance = Chance {
            dice: &mut self.dice,
            coverage: &mut self.coverage,
            queue: &mut self.queue,
        };
        let (name, number) = (self.names[region].as_str(), node as u64 + 1);
        self.faults
            .staleness(name, number, is_write, self.now_ms, &mut chance)
    }

    /// The node has an answer.
    pub(crate) fn call_served(&mut self, id: u64, answer: CallResult) {
        let is_read = self
            .calls
            .get(&id)
            .is_some_and(|it| !it.request.operation().is_write());
        // Only a history shows the cause.
        if is_read && self.judge.keeps_history() {
            self.note_stale_answer(id);
        }
        let Some(call) = self.calls.get_mut(&id) else {
            return;
        };
        (call.ended, call.stage) = (Some(answer), Stage::ResponseDelayed);
        match i64::try_from(call.effects.response_delay_ms).unwrap_or(i64::MAX / 2) {
            0 => self.response_leaves(id),
            ms => self.after(ms, Event::ResponseLeaves(id)),
        }
    }

    pub(crate) fn response_leaves(&mut self, id: u64) {
        if let Some(call) = self.calls.get_mut(&id)
            && let Some(answer) = call.ended.take()
        {
            call.stage = call.effects.last_stage();
            let answer = pass_on(&call.effects, answer);
            self.call_ends(id, answer);
        }
    }

    fn call_ends(&mut self, id: u64, ended: CallResult) {
        self.record_outcome(id, Some(&ended));
        let ms = self.hop_ms();
        if ended.as_ref().is_err_and(|error| !error.is_definite()) {
            // Such an answer tells the client no more than silence does.
            self.calls.remove(&id);
            return self.after(ms, Event::ClientTimeout(id));
        }
        if let Some(call) = self.calls.get_mut(&id) {
            call.ended = Some(ended);
            self.after(ms, Event::Answered(id));
        }
    }

    /// Is every link from this region cut?
    pub(crate) fn is_cut_off(&self, region: usize) -> bool {
        let here = self.names[region].as_str();
        let mut others = self.names.iter().filter(|it| it.as_str() != here);
        others.all(|there| self.faults.cuts(here, there.as_str(), self.now_ms))
    }

    /// Does every link of this region lose messages or hold them back?
    fn is_badly_linked(&self, region: usize) -> bool {
        let here = self.names[region].as_str();
        let bad = |there: &str| {
            let mut faults = self.faults.iter(self.now_ms);
            faults.any(|fault| {
                let loses = matches!(fault.effect, Effect::Lose(()) | Effect::Pause(()));
                loses && (fault.is_on_way(here, there) || fault.is_on_way(there, here))
            })
        };
        let mut others = self.names.iter().filter(|it| it.as_str() != here);
        others.all(|there| bad(there.as_str()))
    }
}
