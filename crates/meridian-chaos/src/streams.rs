//! What `break-stream` and `stall-stream` do to an open stream.

use std::sync::Arc;

use meridian_proto::v1::Refuse;

use crate::action::{Action, OnStream};
use crate::odds::Odds;
use crate::{CallEffects, Fault, Faults, IncomingCall, Stage, UNAVAILABLE};

/// How far one stream has come.
#[derive(Default)]
pub struct StreamProgress {
    /// The number of messages so far.
    pub sent: u64,
    /// The faults for this one stream.
    pub scoped: Vec<Arc<Fault>>,
    /// The IDs of the faults that have spared it. Each fault decides once about a stream.
    pub spared_by: Vec<String>,
}

impl Faults {
    /// How the stream ends here, if it does. A stall acts only if `has_message` to withhold.
    pub fn stream_effects(
        &self,
        call: &IncomingCall<'_>,
        stream: &mut StreamProgress,
        has_message: bool,
        now_ms: i64,
        odds: &mut dyn Odds,
    ) -> Option<CallEffects> {
        let here = self.by_region().on_calls(call.region);
        let active = here.filter(|it| it.is_there(now_ms) && it.is_about(call));
        for fault in stream.scoped.iter().chain(active) {
            let Action::Stream(action, after) = fault.action() else {
                continue;
            };
            let stalls = action == OnStream::Stall;
            if stream.sent < after || stalls && !has_message || stream.spared_by.contains(&fault.id)
            {
                continue;
            }
            if !fault.strikes(odds) {
                stream.spared_by.push(fault.id.clone());
                continue;
            }
            odds.struck(fault);
            let stage = if stalls { Stage::Hung } else { Stage::Refused };
            return Some(CallEffects {
                hang: stalls,
                refuse: (!stalls).then(|| Refuse {
                    code: UNAVAILABLE.to_owned(),
                    status_code: None,
                }),
                faults: vec![(stage, fault.clone())],
                ..CallEffects::default()
            });
        }
        None
    }
}
