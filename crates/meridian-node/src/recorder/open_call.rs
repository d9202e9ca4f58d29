//! Records a call from its beginning to its end. If it is dropped before, the client has gone away
//! and the outcome is unknown.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use meridian_api::CallError;
use meridian_chaos::Faults;
use meridian_chaos::explain::{Explanation, RequestOutcome};
use meridian_judge::history::{HistoryEvent, Invoked, Returned};
use meridian_kms::{Caller, KeyRef, KmsArn, Operation, RegionName, Request, Response};
use meridian_raft::NodeId;
use tokio::sync::watch;

use crate::faults::injection::Injection;
use crate::recorder::call_style::manner;
use crate::recorder::known_ciphertexts::KnownCiphertext;
use crate::recorder::open_waits::PolledRequest;
use crate::recorder::part::Note;
use crate::recorder::request_facts::{RequestFacts, ciphertext_print};
use crate::recorder::{Recorder, State, number};
use crate::state::raft_node::RaftNode;

/// A client that leaves before this time gave up early. After it, the cluster did not answer.
const PATIENCE: Duration = Duration::from_secs(5);

/// A call that has not ended.
pub struct OpenCall {
    recorder: Arc<Recorder>,
    node: Arc<RaftNode>,
    call: u64,
    request_id: String,
    operation: Operation,
    asked: RequestFacts,
    began: Instant,
    /// The leader and its term when the call began, if nothing was wrong.
    sound: Option<(NodeId, u64)>,
    /// A fault answers it instead of the region.
    refused: bool,
    /// A fault has its node read from an older view.
    stale: bool,
    /// Until when the oldest view that may answer was the newest is known.
    dated: bool,
    faults: watch::Receiver<Faults>,
    polled: Option<Box<PolledRequest>>,
    ended: bool,
}

impl Recorder {
    /// A client calls a node; with `refused` a fault will refuse the call.
    pub fn begin(
        self: &Arc<Self>,
        node: &Arc<RaftNode>,
        caller: &Caller,
        request: &Request,
        refused: bool,
        injection: &Injection,
    ) -> OpenCall {
        let faults = node.faults.follow();
        let operation = request.operation();
        let region = self.place(&node.region);
        let view = node.view.applied();
        let oldest = oldest_view(node).filter(|_| !operation.is_write());
        let manner = manner(request, &self.fingerprints);
        let mut state = self.state();
        state.calls += 1;
        let call = state.calls;
        state.open.insert(caller.request_id.clone(), call);
        let client = state.number_of(caller);
        let asked = RequestFacts::of(
            caller,
            request,
            &view,
            &self.fingerprints,
            &state.known_ciphertexts,
        );
        if state.journal.is_part() {
            state.journal.note(Note::Called {
                call,
                request: caller.request_id.clone(),
                client: format!("{}/{}", caller.account, caller.principal),
                opens: asked.opens.clone(),
                view: oldest,
            });
        }
        let now_ms = state.journal.now_ms();
        let as_of_ms = oldest.filter(|_| !state.journal.is_part()).map(|index| {
            let until = state.agreed[region].newest_until_ms(index);
            until.unwrap_or(now_ms)
        });
        // An injected state can be of any age.
        let is_injected_stale = injection.stale.is_some() && !operation.is_write();
        let as_of_ms = if is_injected_stale { Some(0) } else { as_of_ms };
        let polled = state.polled_request(&node.region, caller, operation, &manner);
        let invoked = Invoked {
            at_ms: now_ms,
            call,
            client,
            region,
            node: number(node.id),
            invocation: caller.invocation.clone(),
            key: asked.key,
            ciphertext: asked.ciphertext.clone(),
            cut_off: is_cut_off(node),
            as_of_ms,
            manner: Some(manner),
            ..Invoked::of(request, &self.regions())
        };
        state.journal.write(&HistoryEvent::Invoke(invoked));
        drop(state);
        OpenCall {
            recorder: self.clone(),
            node: node.clone(),
            call,
            request_id: caller.request_id.clone(),
            operation,
            asked,
            // real time: how long the client has waited.
            began: Instant::now(),
            sound: soundness(node).filter(|_| injection.is_none()),
            refused,
            stale: is_injected_stale || is_stale(node),
            dated: oldest.is_some() && !is_injected_stale,
            faults,
            polled,
            ended: false,
        }
    }
}

impl OpenCall {
    pub fn record_outcome(&mut self, outcome: &RequestOutcome) {
        // A write that fails on stale data never reaches the region.
        let explanation = outcome.explanation.as_ref();
        self.refused |= explanation.is_some_and(Explanation::is_stale_answer);
        if let Some(polled) = &mut self.polled {
            polled.explanation = explanation.cloned();
        }
        if !outcome.is_empty() {
            self.recorder.state().write_outcome(self.call, outcome);
        }
    }

    /// Records the answer just before the client gets it.
    pub fn end(mut self, answer: &Result<Response, CallError>) {
        self.ended = true;
        let sound = self.is_sound();
        // A fault that was active only for a moment may have let this read see an older view.
        let stale = !self.operation.is_write()
            && (self.stale || is_stale(&self.node) || self.faults.has_changed().unwrap_or(true));
        let recorder = self.recorder.clone();
        let mut state = recorder.state();
        let (at_ms, call) = (state.journal.now_ms(), self.call);
        let seen = match answer {
            Ok(response) => {
                let returned = self.returned(&mut state, response, stale);
                HistoryEvent::Ok(Returned {
                    at_ms,
                    call,
                    ..returned
                })
            }
            Err(error) if !error.is_definite() => HistoryEvent::Unknown { at_ms, call, sound },
            Err(error) => HistoryEvent::Fail {
                at_ms,
                call,
                code: error.cause().to_owned(),
                by_fault: self.refused || stale,
                sound,
            },
        };
        state.journal.write(&seen);
        if let Some((mut polled, mut waits)) = self.polled.take().zip(state.wait_log()) {
            polled.key = self.asked.key;
            waits.add_request(*polled, answer.as_ref());
        }
        state.forget(self.call, &self.request_id);
    }

    fn is_sound(&self) -> bool {
        let unchanged = !self.faults.has_changed().unwrap_or(true);
        unchanged && self.sound.is_some() && self.sound == soundness(&self.node)
    }

    /// What the answer says, as far as promises are about it.
    fn returned(&self, state: &mut State, response: &Response, stale: bool) -> Returned {
        let mut returned = Returned::of(response, |text| Some(self.recorder.fingerprints.of(text)));
        let mut shows_material = !stale;
        match response {
            Response::DescribeKey(response) => {
                // An alias may lead elsewhere by the time of the answer.
                let found = response.key_metadata.as_ref();
                let found = found.and_then(|it| it.key_id.as_deref()?.parse().ok());
                if stale || found.is_none() || found != self.asked.key.map(|key| key.id) {
                    (returned.state, returned.description) = (None, None);
                }
            }
            Response::Encrypt(response) => {
                self.made(state, &response.ciphertext_blob, &response.key_id, None);
                // Which material it is shows how old the view was.
                shows_material |= self.dated && !self.faults.has_changed().unwrap_or(true);
            }
            Response::GenerateDataKey(response) => {
                let (blob, key) = (&response.ciphertext_blob, &response.key_id);
                self.made(state, blob, key, response.plaintext.as_ref());
            }
            Response::GenerateDataKeyWithoutPlaintext(response) => {
                self.made(state, &response.ciphertext_blob, &response.key_id, None);
            }
            Response::ReEncrypt(response) => {
                self.made(state, &response.ciphertext_blob, &response.key_id, None);
            }
            Response::Decrypt(_) => {
                shows_material = true;
                if let Some((blob, text)) = self.asked.blob.as_ref().zip(returned.text.as_ref()) {
                    state.known_ciphertexts.learn(blob, text);
                }
            }
            Response::ImportKeyMaterial(_) => {
                returned.bytes = state.imported.get(&self.call).copied();
            }
            _ => {}
        }
        returned.material = returned.material.filter(|_| shows_material);
        returned
    }

    /// Keeps a ciphertext that was made.
    fn made(
        &self,
        state: &mut State,
        blob: &Option<Bytes>,
        key_arn: &Option<String>,
        plaintext: Option<&Bytes>,
    ) {
        let header = blob.as_deref().and_then(meridian_crypto::parse);
        let arn = key_arn.as_deref().and_then(|arn| KmsArn::parse(arn).ok());
        let account = arn.and_then(|arn| arn.account);
        let (Some(blob), Some(header), Some(account)) = (blob, header, account) else {
            return;
        };
        let prints = &self.recorder.fingerprints;
        let text = plaintext.map(|text| prints.of(text));
        let kept = KnownCiphertext {
            key: KeyRef {
                account,
                id: header.key_id,
            },
            material: header.material_id,
            context: self.asked.context.clone(),
            text: text.or_else(|| self.asked.text.clone()),
        };
        if state.journal.is_part() {
            state.journal.note(Note::Made {
                ciphertext: ciphertext_print(prints, &kept.key, &kept.context, blob),
                material: kept.material,
                text: kept.text,
            });
        } else {
            let region = self.recorder.place(&self.node.region);
            state.known_ciphertexts.keep(region, blob, kept);
        }
    }
}

impl Drop for OpenCall {
    fn drop(&mut self) {
        if self.ended {
            return;
        }
        let sound = self.is_sound() && self.began.elapsed() >= PATIENCE;
        let mut state = self.recorder.state();
        let unknown = HistoryEvent::Unknown {
            at_ms: state.journal.now_ms(),
            call: self.call,
            sound,
        };
        state.journal.write(&unknown);
        state.forget(self.call, &self.request_id);
    }
}

/// The leader that the called node knows, and its term, unless a fault is active
/// inside of the region.
fn soundness(node: &RaftNode) -> Option<(NodeId, u64)> {
    if node
        .faults
        .current()
        .is_any_in(node.region.as_str(), node.faults.clock.now_ms())
    {
        return None;
    }
    node.known_leader()
}

/// Does a fault have this node answer reads from an older view?
fn is_stale(node: &RaftNode) -> bool {
    longest_lag_ms(node).is_some()
}

fn longest_lag_ms(node: &RaftNode) -> Option<u64> {
    let faults = node.faults.current();
    faults.longest_lag_ms(node.region.as_str(), node.id, node.faults.clock.now_ms())
}

/// The place in the log of the oldest view that a fault has this node answer
/// reads from; nothing without one, or if it cannot be told.
fn oldest_view(node: &RaftNode) -> Option<u64> {
    node.view.index_of_ms_ago(longest_lag_ms(node)?)
}

impl Recorder {
    /// A request fails before it reaches a node.
    pub fn unserved(
        &self,
        region: &RegionName,
        (caller, request): (&Caller, &Request),
        error: &CallError,
        outcome: &RequestOutcome,
    ) {
        let mut state = self.state();
        if state.journal.is_part() {
            return;
        }
        let manner = manner(request, &self.fingerprints);
        let polled = state.polled_request(region, caller, request.operation(), &manner);
        if let Some((mut polled, mut waits)) = polled.zip(state.wait_log()) {
            polled.explanation.clone_from(&outcome.explanation);
            waits.add_request(*polled, Err(error));
        }
        state.calls += 1;
        let (at_ms, call) = (state.journal.now_ms(), state.calls);
        let invoked = Invoked {
            at_ms,
            call,
            client: state.number_of(caller),
            region: self.place(region),
            invocation: caller.invocation.clone(),
            manner: Some(manner),
            ..Invoked::of(request, &self.regions())
        };
        state.journal.write(&HistoryEvent::Invoke(invoked));
        state.write_outcome(call, outcome);
        let at_ms = state.journal.now_ms();
        state.journal.write(&HistoryEvent::Fail {
            at_ms,
            call,
            code: error.cause().into(),
            by_fault: false,
            sound: false,
        });
    }
}

impl State {
    /// The number that a client has in the history.
    fn number_of(&mut self, caller: &Caller) -> usize {
        let clients = self.clients.len();
        let client = (caller.account, caller.principal.clone());
        *self.clients.entry(client).or_insert(clients)
    }

    /// A call has ended.
    fn forget(&mut self, call: u64, request_id: &str) {
        self.open.remove(request_id);
        self.imported.remove(&call);
    }
}

/// Is every link from this node's region cut?
fn is_cut_off(node: &RaftNode) -> bool {
    let here = node.region.as_str();
    let regions = node.directory.names();
    let mut others = regions.iter().filter(|it| **it != node.region);
    regions.len() > 1 && others.all(|there| node.faults.cuts(here, there.as_str()))
}
