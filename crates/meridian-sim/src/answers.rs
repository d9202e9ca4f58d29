//! What clients do when an answer arrives or does not: they remember what they learn, tell the
//! judge, and repeat the call or go on.

use meridian_chaos::{Part, Staleness};
use meridian_kms::{Operation, Request, Response};

use crate::call::Call;
use crate::client::{FollowUp, Habit, PendingCall, ROUNDS};
use crate::group::{Group, NODES};
use crate::world::World;
use meridian_judge::history::{HistoryEvent, Invoked, Returned};

impl World {
    /// A client gives up waiting: the outcome is unknown.
    pub(crate) fn client_gives_up(&mut self, call: u64) {
        let Some(client) = self.clients.by_call.remove(&call) else {
            return;
        };
        self.record_outcome(call, None);
        self.log.note(self.now_ms, "unknown", &[call], || {
            format!("request {call}")
        });
        let Some(waiting) = self.clients.all[client].waiting.take() else {
            return;
        };
        self.judge.see(&HistoryEvent::Unknown {
            at_ms: self.now_ms,
            call,
            sound: self.was_sound(&waiting),
        });
        let operation = waiting.planned.request.operation();
        self.coverage.ends.entry(operation).or_default().unknown += 1;
        self.repeat_or_go_on(client, waiting);
    }

    pub(crate) fn repeat_or_go_on(&mut self, client: usize, waiting: PendingCall) {
        let PendingCall {
            planned,
            place,
            tries,
            ..
        } = waiting;
        if tries < 3 && !self.healed && self.clients.pauses.one_in(2) {
            let place = match self.clients.all[client].habit {
                Habit::Stays => place,
                Habit::Moves | Habit::Roams => (place.0, self.clients.pauses.index(NODES)),
            };
            return self.call(client, planned, place, tries + 1);
        }
        self.plan_turn(client);
    }

    /// A client hears the answer of its call.
    pub(crate) fn client_hears(&mut self, call: u64) {
        let Some(Call {
            staleness,
            ended,
            effects,
            ..
        }) = self.calls.remove(&call).map(|it| *it)
        else {
            return;
        };
        let Some(ended) = ended else {
            return;
        };
        let Some(client) = self.clients.by_call.remove(&call) else {
            return;
        };
        let Some(waiting) = self.clients.all[client].waiting.take() else {
            return;
        };
        let operation = waiting.planned.request.operation();
        let by_fault = effects.refuse.is_some();
        let ends = self.coverage.ends.entry(operation).or_default();
        match ended {
            Ok(response) => {
                ends.ok += 1;
                self.succeeded(call, &waiting, response, &staleness);
                self.think_of_next(client, &waiting);
                self.plan_turn(client);
            }
            Err(error) if !error.may_be_repeated() => {
                ends.failed += 1;
                self.failed(call, &waiting, error.cause(), by_fault);
                if operation == Operation::Decrypt {
                    self.think_of_next(client, &waiting);
                }
                self.plan_turn(client);
            }
            Err(error) => {
                ends.failed += 1;
                self.failed(call, &waiting, error.cause(), by_fault);
                self.repeat_or_go_on(client, waiting);
            }
        }
    }

    /// After a rotation the new material is used at the primary and read
    /// elsewhere, again and again, while the regions switch one by one.
    pub(crate) fn think_of_next(&mut self, client: usize, waiting: &PendingCall) {
        let habit = self.clients.all[client].habit;
        if habit == Habit::Stays {
            return;
        }
        let known_keys = &self.clients.known_keys;
        let kept = known_keys.ciphertexts.len();
        let known = waiting.planned.key.and_then(|key| known_keys.get(&key));
        let it = &mut self.clients.all[client];
        it.follow_up = match waiting.planned.request.operation() {
            Operation::UpdateKeyDescription
            | Operation::EnableKey
            | Operation::DisableKey
            | Operation::ScheduleKeyDeletion
            | Operation::CancelKeyDeletion => {
                known.map(|known| FollowUp::Describe(*known, waiting.place.0))
            }
            _ if habit != Habit::Roams => None,
            Operation::RotateKeyOnDemand => {
                it.watches = known.map(|known| (*known, waiting.place.0, ROUNDS));
                known.map(|known| FollowUp::Encrypt(*known, waiting.place.0))
            }
            Operation::Encrypt if kept > 0 => Some(FollowUp::Decrypt(kept - 1, waiting.place.0)),
            Operation::Decrypt => match it.watches {
                Some((known, region, rounds)) if rounds > 0 => {
                    it.watches = Some((known, region, rounds - 1));
                    Some(FollowUp::Encrypt(known, region))
                }
                Some(_) | None => None,
            },
            _ => None,
        };
    }

    pub(crate) fn failed(&mut self, call: u64, waiting: &PendingCall, code: &str, by_fault: bool) {
        self.log
            .note(self.now_ms, "fail", &[call, code.len() as u64], || {
                format!("request {call}: {code}")
            });
        if code == "ExpiredImportTokenException"
            && let Some(key) = waiting.planned.key
        {
            self.clients.tokens.remove(&(waiting.place.0, key));
        }
        self.judge.see(&HistoryEvent::Fail {
            at_ms: self.now_ms,
            call,
            code: code.to_owned(),
            by_fault,
            sound: self.was_sound(waiting),
        });
    }

    pub(crate) fn succeeded(
        &mut self,
        call: u64,
        waiting: &PendingCall,
        response: Response,
        staleness: &Staleness,
    ) {
        self.log
            .note(self.now_ms, "ok", &[call], || format!("request {call}"));
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).ok();
        let mut returned = Returned {
            at_ms: self.now_ms,
            call,
            ..Returned::of(&response, text)
        };
        // With a key state of another time, a read shows the key of no time at all.
        if staleness.parts().any(|(part, _)| part == Part::KeyState) {
            (returned.state, returned.description) = (None, None);
        }
        let (region, planned) = (waiting.place.0, &waiting.planned);
        match response {
            Response::CreateKey(response) => {
                let created = response.key_metadata.and_then(|it| it.key_id);
                if let Some(created) = created.filter(|_| !planned.reserved) {
                    self.clients.known_keys.key_created(&created, planned);
                }
            }
            Response::GetParametersForImport(response) => {
                if let (Some(key), Some(token)) = (planned.key, response.import_token) {
                    let now = self.groups[region].agreed().now();
                    self.clients.tokens.insert((region, key), (now, token));
                }
            }
            Response::Encrypt(response) => {
                if let (Some(key), Some(blob), Request::Encrypt(request)) =
                    (planned.key, response.ciphertext_blob, &planned.request)
                    // Clients decrypt what is kept without a context.
                    && request.encryption_context.is_empty()
                {
                    self.log.bytes(&blob);
                    let known_keys = &mut self.clients.known_keys;
                    known_keys.encrypted(key, request.plaintext.as_deref(), blob, planned.reserved);
                }
            }
            _ => {}
        }
        self.judge.see(&HistoryEvent::Ok(returned));
    }

    /// Nobody asks for the text of a ciphertext whose material no region knows any more.
    pub(crate) fn give_up_lost_ciphertexts(&mut self) {
        for kept in &mut self.clients.known_keys.ciphertexts {
            let mut agreed = self.groups.iter().map(Group::agreed);
            kept.is_lost |= !agreed.any(|it| {
                let key = it.key(&kept.key);
                key.is_some_and(|key| key.shared.material(&kept.material).is_some())
            });
        }
    }

    /// In the part without faults every ciphertext is tried in every region.
    pub(crate) fn try_ciphertexts(&mut self) {
        if self.clients.known_keys.was_put_back {
            self.give_up_lost_ciphertexts();
        }
        for kept in 0..self.clients.known_keys.ciphertexts.len() {
            for region in 0..self.groups.len() {
                let planned = self.clients.known_keys.decrypt(kept);
                let call = self.new_id();
                let Some(node) = self.groups[region].leader else {
                    continue;
                };
                self.judge.see(&HistoryEvent::Invoke(Invoked {
                    at_ms: self.now_ms,
                    call,
                    client: self.clients.all.len(),
                    region,
                    node,
                    key: planned.key,
                    ciphertext: planned.ciphertext.clone(),
                    ..Invoked::of(&planned.request, &self.names)
                }));
                let waiting = PendingCall {
                    place: (region, node),
                    tries: 1,
                    disturbed: None,
                    planned,
                };
                match self.answer_now_as(
                    waiting.planned.by,
                    waiting.place,
                    &waiting.planned.request,
                ) {
                    Ok(response) => {
                        self.succeeded(call, &waiting, response, &Staleness::default());
                    }
                    Err(error) => self.failed(call, &waiting, error.code.name(), false),
                }
            }
        }
    }

    /// Nothing was wrong inside the region from the call's beginning to now.
    pub(crate) fn was_sound(&self, waiting: &PendingCall) -> bool {
        let now = self.undisturbed(waiting.place.0);
        waiting.disturbed.is_some() && waiting.disturbed == now
    }

    /// The region's count of disturbances, unless it is disturbed now.
    pub(crate) fn undisturbed(&self, region: usize) -> Option<u64> {
        let here = self.names[region].as_str();
        let mut faults = self.faults.iter(self.now_ms);
        let disturbed = faults.any(|fault| fault.region() == Some(here));
        let group = &self.groups[region];
        (!disturbed && group.is_sound()).then_some(group.disturbances)
    }
}
