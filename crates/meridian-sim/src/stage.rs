//! The stage: who performs a scenario in a world, and what the scenario calls
//! things. Its clients call and wait like all clients, and the judge sees them.

use std::collections::BTreeMap;

use bytes::Bytes;
use meridian_kms::{KeyRef, Response};
use meridian_scenario::key_name::KeyName;
use meridian_scenario::{Bindings, Call, CallEnd, Ending};

use crate::client::PendingCall;
use crate::event::Event;
use crate::group::NODES;
use crate::planned_call::PlannedCall;
use crate::planning::caller;
use crate::world::World;
use crate::wrapping;

/// How long a client of a scenario waits for an answer, in milliseconds.
const PATIENCE_MS: i64 = 10_000;

/// Who performs, and what things are called.
#[derive(Default)]
pub(crate) struct Stage {
    pub(crate) bindings: Bindings,
    /// Who calls if a step's key has no owner in a file. Default: the simulator's client.
    pub(crate) default_account: Option<meridian_kms::AccountId>,
    /// Calls that have not ended.
    pub(crate) acts: BTreeMap<u64, Act>,
    /// What has ended and not been told to the performance.
    pub(crate) ended: Vec<(u64, Ending)>,
}

/// One call of the scenario.
pub(crate) struct Act {
    due: u64,
    call: Call,
    waiting: PendingCall,
    /// Whether the judge sees it: not when the client names another key than
    /// the ciphertext's.
    judged: bool,
}

impl Stage {
    pub(crate) fn waits_for(&self, call: u64) -> bool {
        self.acts.contains_key(&call)
    }
}

impl World {
    /// A client of the scenario makes a call. An import takes two requests; the second one
    /// has the token that came with the answer to the first.
    pub(crate) fn act(
        &mut self,
        due: u64,
        place: (usize, usize),
        call: Call,
        token: Option<Bytes>,
    ) {
        let planned = match self.plan_of(place.0, &call, token) {
            Ok(planned) => planned,
            Err(what) => return self.stage.ended.push((due, Ending::Failed(what))),
        };
        // One client for each node, so that its session has an order.
        let client = self.clients.all.len() + place.0 * NODES + place.1;
        let judged = self.is_for_the_judge(place.0, &call);
        let id = match judged {
            true => self.invoke(client, &planned, place),
            false => self.begin_call(place.0, place.1, planned.request.clone()),
        };
        self.ask_as(id, planned.by);
        self.after(PATIENCE_MS, Event::ClientTimeout(id));
        let waiting = PendingCall {
            disturbed: self.undisturbed(place.0),
            planned,
            place,
            tries: 1,
        };
        let act = Act {
            due,
            call,
            waiting,
            judged,
        };
        self.stage.acts.insert(id, act);
    }

    /// The next request of a call, and what the judge has to know about it.
    pub(crate) fn plan_of(
        &mut self,
        region: usize,
        call: &Call,
        token: Option<Bytes>,
    ) -> Result<PlannedCall, String> {
        let key = call.key().and_then(|name| self.key_named(region, name));
        let mut planned = PlannedCall {
            key: key.filter(|_| call.creates().is_none()),
            by: self
                .stage
                .bindings
                .owner(call, self.names[region].as_str())
                .or(self.stage.default_account),
            words: call.about(),
            reserved: true,
            ..PlannedCall::new(self.stage.bindings.request(call)?)
        };
        match call {
            Call::Import {
                key: name,
                material: number,
                expires_after,
                ..
            } => {
                let key = key.ok_or("an import must refer to an existing key")?;
                // The response to an import gives the ID of a seed's material.
                let is_seeded = self.stage.bindings.seeded_material(name, *number).is_some();
                if !is_seeded {
                    let id = self.material_id(region, &key, *number);
                    self.stage.bindings.add_material(key, id, *number);
                }
                if token.is_some() {
                    let valid_to = expires_after.map(|span| self.expiry(region, span.ms()));
                    let bindings = &self.stage.bindings;
                    let wrapped = wrapping::wrap_secret(&bindings.material(name, *number));
                    planned.request = bindings.import_request(call, token, wrapped, valid_to)?;
                    planned.bytes = (!is_seeded).then_some(*number);
                }
            }
            Call::Encrypt { by: Some(by), .. } => {
                planned.by = Some(by.parse().map_err(|_| "invalid account ID")?);
            }
            Call::Decrypt { ciphertext, .. } => {
                let (made_by, blob) = self.stage.bindings.ciphertext(ciphertext)?;
                let header = meridian_crypto::parse(blob);
                planned.key = key.or(Some(*made_by));
                planned.ciphertext = header.map(|it| (ciphertext.clone(), it.material_id));
            }
            _ => {}
        }
        Ok(planned)
    }

    /// The key that a step names. One alias can point to different keys in different regions.
    fn key_named(&self, region: usize, name: &str) -> Option<KeyRef> {
        let bound = self
            .stage
            .bindings
            .key_in(name, self.names[region].as_str())?;
        if !KeyName::of(name).is_alias() {
            return Some(bound);
        }
        let state = self.groups[region].agreed();
        state
            .meant(&caller(Some(bound.account)), name)
            .or(Some(bound))
    }

    /// A decryption under another key than the ciphertext's is meant to fail.
    fn is_for_the_judge(&self, region: usize, call: &Call) -> bool {
        let Call::Decrypt {
            ciphertext,
            key: Some(key),
        } = call
        else {
            return true;
        };
        let bindings = &self.stage.bindings;
        let made_by = bindings.ciphertext(ciphertext).ok().map(|(key, _)| *key);
        made_by == self.key_named(region, key)
    }

    /// A client of the scenario gives up waiting.
    pub(crate) fn stage_gives_up(&mut self, call: u64) {
        let Some(act) = self.stage.acts.remove(&call) else {
            return;
        };
        self.record_outcome(call, None);
        self.log.note(self.now_ms, "unknown", &[call], || {
            format!("request {call}")
        });
        if act.judged {
            self.judge
                .see(&meridian_judge::history::HistoryEvent::Unknown {
                    at_ms: self.now_ms,
                    call,
                    sound: self.was_sound(&act.waiting),
                });
        }
        self.stage
            .ended
            .push((act.due, Ending::Call(CallEnd::Unknown)));
    }

    /// A client of the scenario hears the answer of its call.
    pub(crate) fn stage_hears(&mut self, call: u64) {
        let Some(served) = self.calls.remove(&call) else {
            return;
        };
        let Some((act, ended)) = self.stage.acts.remove(&call).zip(served.ended) else {
            return;
        };
        let end = match ended {
            Ok(response) => {
                let token = match &response {
                    Response::GetParametersForImport(response) => response.import_token.clone(),
                    _ => None,
                };
                let answer = self.stage.bindings.answered(&act.call, &response);
                if act.judged {
                    self.succeeded(call, &act.waiting, response, &served.staleness);
                }
                if token.is_some() && matches!(act.call, Call::Import { .. }) {
                    return self.act(act.due, act.waiting.place, act.call, token);
                }
                CallEnd::Ok(answer)
            }
            Err(error) => {
                if act.judged {
                    let by_fault = served.effects.refuse.is_some();
                    self.failed(call, &act.waiting, error.cause(), by_fault);
                }
                CallEnd::Error {
                    code: error.cause().to_owned(),
                    message: error.to_string(),
                }
            }
        };
        self.stage.ended.push((act.due, Ending::Call(end)));
    }
}
