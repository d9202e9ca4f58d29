//! The requests of an application: calls, with those that only repeat them.

use std::collections::BTreeMap;

use meridian_judge::History;
use meridian_judge::call::BYSTANDER;
use meridian_judge::history::{HistoryEvent, Invoked};

/// One request of the application.
pub(super) struct Request<'a> {
    /// Its first call.
    pub(super) first: &'a Invoked,
    /// Every call that was made for it, at least one.
    pub(super) attempts: Vec<Attempt>,
}

/// One call.
pub(super) struct Attempt {
    pub(super) began_ms: i64,
    pub(super) ended_ms: i64,
    pub(super) end: End,
}

/// How a call ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum End {
    Answered,
    Refused {
        code: String,
        /// A fault refused it, or had it answered from an older view.
        by_fault: bool,
    },
    Unknown,
}

impl Request<'_> {
    pub(super) fn answered_at_once(&self) -> bool {
        self.attempts
            .first()
            .is_some_and(|it| it.end == End::Answered)
    }

    /// When it was answered, if it was.
    pub(super) fn answered_ms(&self) -> Option<i64> {
        let answered = self.attempts.iter().find(|it| it.end == End::Answered);
        answered.map(|it| it.ended_ms)
    }
}

/// All requests, in the order in which they began.
pub(super) fn requests(history: &History) -> Vec<Request<'_>> {
    let mut requests: Vec<Request<'_>> = Vec::new();
    // Where the attempt of a call is, and the request of an invocation.
    let mut places = BTreeMap::new();
    let mut invocations = BTreeMap::new();
    for seen in &history.seen {
        match seen {
            HistoryEvent::Invoke(call) => {
                let same = call.invocation.as_deref().filter(|it| *it != BYSTANDER);
                let request = same.and_then(|id| invocations.get(id).copied());
                let request = request.unwrap_or_else(|| {
                    requests.push(Request {
                        first: call,
                        attempts: Vec::new(),
                    });
                    requests.len() - 1
                });
                if let Some(id) = same {
                    invocations.insert(id, request);
                }
                places.insert(call.call, (request, requests[request].attempts.len()));
                requests[request].attempts.push(Attempt {
                    began_ms: call.at_ms,
                    ended_ms: call.at_ms,
                    end: End::Unknown,
                });
            }
            HistoryEvent::Ok(_) | HistoryEvent::Fail { .. } | HistoryEvent::Unknown { .. } => {
                let place = seen.call().and_then(|call| places.remove(&call));
                if let Some((request, attempt)) = place {
                    let attempt = &mut requests[request].attempts[attempt];
                    attempt.ended_ms = seen.at_ms().unwrap_or(attempt.began_ms);
                    attempt.end = end(seen);
                }
            }
            _ => {}
        }
    }
    requests
}

fn end(seen: &HistoryEvent) -> End {
    match seen {
        HistoryEvent::Ok(_) => End::Answered,
        HistoryEvent::Fail { code, by_fault, .. } => End::Refused {
            code: code.clone(),
            by_fault: *by_fault,
        },
        _ => End::Unknown,
    }
}
