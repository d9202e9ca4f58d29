//! Recognizes a read that a client repeats while its answer stays the same.

use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};

use meridian_api::CallError;
use meridian_judge::history::Manner;
use meridian_judge::wait::{POLL_COUNT, Wait, WaitEnd, reads_state};
use meridian_kms::{Caller, Operation, RegionName, Response};

use super::{CONTINUABLE_MAX, REACTION_MS, WaitLog, is_application};
use crate::recorder::State;
use crate::recorder::open_waits::{Poll, PolledRequest};

fn hash(value: impl std::hash::Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

impl State {
    /// Nothing unless the waits of this caller are recorded.
    pub(in crate::recorder) fn polled_request(
        &self,
        region: &RegionName,
        caller: &Caller,
        operation: Operation,
        manner: &Manner,
    ) -> Option<Box<PolledRequest>> {
        (self.waits.is_some() && is_application(caller)).then(|| {
            Box::new(PolledRequest {
                digest: hash((
                    region.as_str(),
                    operation.name(),
                    &manner.request,
                    &caller.principal,
                )),
                region: region.clone(),
                operation,
                request_id: caller.request_id.clone(),
                key_name: manner.key_name.clone(),
                key: None,
                explanation: None,
            })
        })
    }
}

impl WaitLog<'_> {
    pub fn add_request(&mut self, request: PolledRequest, result: Result<&Response, &CallError>) {
        let (operation, key) = (request.operation, request.key);
        let is_related = |it: &Wait| it.key.is_none() || it.key == key;
        if operation.is_write() {
            if result.is_ok() {
                self.write_where(is_related);
            }
            return;
        }
        let polls = &mut self.waits.polls;
        let known = polls
            .iter()
            .rposition(|it| it.digest == request.digest)
            .map(|it| polls.remove(it));
        let is_use = result.is_ok() && !reads_state(operation);
        if is_use {
            polls
                .iter_mut()
                .for_each(|it| it.is_between_uses |= is_related(&it.open.wait));
        }
        let answer = match result {
            // The response may have a plaintext, and ends the wait whatever it is.
            Ok(_) if is_use => Some(0),
            Ok(response) => Some(hash(response.encode_proto())),
            // Throttling or an outage says nothing about the key.
            Err(error) => (!error.may_be_repeated()).then(|| hash(error.code())),
        };
        let mut poll = match known {
            Some(mut poll) => {
                poll.open.add_prolonging_faults();
                self.extend(&mut poll.open);
                poll
            }
            None if is_use || answer.is_none() => return,
            None => self.begin_poll(&request),
        };
        poll.add(request, answer, result.err());
        if is_use {
            return self.write(poll.finish());
        }
        self.waits.polls.push(poll);
        if self.waits.polls.len() > CONTINUABLE_MAX {
            let oldest = self.waits.polls.remove(0);
            self.write(oldest.finish());
        }
    }

    fn begin_poll(&self, request: &PolledRequest) -> Poll {
        Poll {
            open: self.begin(Wait {
                region: request.region.to_string(),
                operation: request.operation.name().to_owned(),
                key_name: request.key_name.clone(),
                ..Wait::default()
            }),
            digest: request.digest,
            answer: 0,
            times: 0,
            has_repeated: false,
            is_between_uses: false,
        }
    }
}

impl Poll {
    fn add(&mut self, request: PolledRequest, answer: Option<u64>, error: Option<&CallError>) {
        let wait = &mut self.open.wait;
        wait.requests += 1;
        wait.last_request_id = request.request_id;
        wait.key = request.key.or(wait.key);
        wait.error = error.map(|it| it.code().to_owned());
        self.open.explanation = request.explanation;
        if let Some(answer) = answer {
            self.times = if answer == self.answer {
                self.times + 1
            } else {
                1
            };
            self.has_repeated |= self.times > 1;
            self.answer = answer;
        }
    }

    /// Nothing if the reads were no wait.
    pub fn finish(mut self) -> Option<Wait> {
        if !self.has_repeated || self.open.wait.requests < POLL_COUNT {
            return None;
        }
        let is_unfinished = self.times > 1 && self.open.cause().ends_by_itself;
        if is_unfinished || self.times >= POLL_COUNT || self.open.wait.error.is_some() {
            self.open.wait.end = WaitEnd::GaveUp;
        }
        let wait = self.open.finish();
        let has_only_waited = !self.is_between_uses && wait.duration_ms() >= REACTION_MS;
        (has_only_waited || wait.cause.as_ref().is_none_or(|it| it.is_pending)).then_some(wait)
    }
}
