//! What faults do to a client's call.

use std::sync::Arc;

use meridian_proto::v1::{Calls, Refuse};

use crate::action::{Action, OnRequest};
use crate::odds::Odds;
use crate::{At, Fault, Faults, Service, delay, key_names};

/// One call, as the front door sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IncomingCall<'a> {
    pub region: &'a str,
    pub service: Service,
    /// AWS's name of the operation.
    pub operation: &'a str,
    /// The IDs and aliases of the keys that it uses.
    pub key_names: &'a [String],
    pub account: &'a str,
}

/// How far a request has come. It passes the stages in this order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    #[default]
    Arrived,
    Delayed,
    Hung,
    Disconnected,
    Refused,
    Executing,
    PageShortened,
    ResponseDelayed,
    ConnectionReset,
    ResponseLost,
    Done,
}

/// What faults do to one call.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CallEffects {
    /// Milliseconds before anything else happens.
    pub delay_ms: u64,
    /// Never responds, and has no effect.
    pub hang: bool,
    /// Closes the connection, and has no effect.
    pub disconnect: bool,
    /// Refuses it with this error, before it has any effect.
    pub refuse: Option<Refuse>,
    /// Returns fewer items of a list than it asks for.
    pub short_page: bool,
    /// Milliseconds between its effect and its response.
    pub response_delay_ms: u64,
    /// Carries it out and closes the connection.
    pub reset: bool,
    /// Carries it out and loses the answer.
    pub lose_answer: bool,
    /// The faults that do this, each with the stage in which it acts.
    pub faults: Vec<(Stage, Arc<Fault>)>,
}

impl CallEffects {
    /// The stage in which the call ends, unless its client gives up earlier.
    pub fn last_stage(&self) -> Stage {
        let stages = self.faults.iter().map(|(stage, _)| *stage);
        let ending = stages.filter(|it| {
            !matches!(
                it,
                Stage::Delayed | Stage::PageShortened | Stage::ResponseDelayed
            )
        });
        ending.min().unwrap_or(Stage::Done)
    }

    fn add(&mut self, fault: &Arc<Fault>, service: Service, odds: &mut dyn Odds) {
        let Action::Request(action) = fault.action() else {
            return;
        };
        odds.struck(fault);
        let stage = match action {
            OnRequest::Delay(it) => {
                self.delay_ms = self.delay_ms.saturating_add(delay::draw_ms(it, odds));
                Stage::Delayed
            }
            OnRequest::Hang => {
                self.hang = true;
                Stage::Hung
            }
            OnRequest::Disconnect => {
                self.disconnect = true;
                Stage::Disconnected
            }
            OnRequest::ShortenPage => {
                self.short_page = true;
                Stage::PageShortened
            }
            OnRequest::Refuse(_) if self.refuse.is_some() => return,
            OnRequest::Refuse(it) => {
                let (code, status_code) = (it.code.clone(), service.status_of(it));
                self.refuse = Some(Refuse { code, status_code });
                Stage::Refused
            }
            OnRequest::DelayResponse(it) => {
                let ms = delay::draw_ms(it, odds);
                self.response_delay_ms = self.response_delay_ms.saturating_add(ms);
                Stage::ResponseDelayed
            }
            OnRequest::ResetConnection => {
                self.reset = true;
                Stage::ConnectionReset
            }
            OnRequest::LoseResponse => {
                self.lose_answer = true;
                Stage::ResponseLost
            }
        };
        self.faults.push((stage, fault.clone()));
    }
}

impl Faults {
    /// Decides about a call that arrives now. `scoped` are faults for this one call; they come first.
    pub fn call_effects(
        &self,
        call: &IncomingCall<'_>,
        scoped: &[Arc<Fault>],
        now_ms: i64,
        odds: &mut dyn Odds,
    ) -> CallEffects {
        let mut effects = CallEffects::default();
        for fault in scoped
            .iter()
            .filter(|it| it.can_affect(call.service, call.operation))
        {
            effects.add(fault, call.service, odds);
        }
        let here = self.by_region().on_calls(call.region);
        for fault in here.filter(|it| it.is_there(now_ms) && it.is_about(call)) {
            if matches!(fault.action(), Action::Request(_)) && fault.strikes(odds) {
                effects.add(fault, call.service, odds);
            }
        }
        effects
    }

    /// Whether a fault on requests to this region may apply to the operation.
    pub fn targets_operation(&self, region: &str, operation: &str, now_ms: i64) -> bool {
        let mut here = self.by_region().on_calls(region);
        here.any(|it| it.is_there(now_ms) && it.targets_operation(operation))
    }
}

impl Fault {
    pub(crate) fn targets_operation(&self, operation: &str) -> bool {
        let (At::Calls(calls), Some(service)) = (&self.at, Service::of_operation(operation)) else {
            return false;
        };
        selects(calls, service, operation) && self.can_affect(service, operation)
    }

    fn can_affect(&self, service: Service, operation: &str) -> bool {
        match self.action() {
            Action::Request(OnRequest::ShortenPage) => service.paginates(operation),
            Action::Stream(..) => operation == meridian_kms::WATCH_KEY_SET,
            _ => true,
        }
    }

    pub(crate) fn is_about(&self, call: &IncomingCall<'_>) -> bool {
        let At::Calls(calls) = &self.at else {
            return false;
        };
        selects(calls, call.service, call.operation)
            && self.can_affect(call.service, call.operation)
            && key_names::matches(calls.key_id.as_deref(), call.key_names)
            && calls.account.as_ref().is_none_or(|it| it == call.account)
    }
}

fn selects(calls: &Calls, service: Service, operation: &str) -> bool {
    match &calls.operation {
        Some(wanted) => wanted == operation,
        None => Service::of(calls) == Ok(service),
    }
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::Delay;

    use super::*;
    use crate::fixture::{fault, faults};
    use crate::odds::tests::Counting;
    use crate::{Effect, When};

    const CALL: IncomingCall<'static> = IncomingCall {
        region: "us-east-1",
        service: Service::Kms,
        operation: "Encrypt",
        key_names: &[],
        account: "000000000000",
    };

    fn calls() -> Calls {
        Calls {
            region: "us-east-1".into(),
            ..Calls::default()
        }
    }

    #[test]
    fn a_fault_strikes_the_calls_it_describes_and_no_others() {
        let described = Calls {
            operation: Some("Encrypt".into()),
            key_id: Some("k".into()),
            account: Some("000000000000".into()),
            ..calls()
        };
        let code = Refuse {
            code: "ThrottlingException".to_owned(),
            status_code: None,
        };
        let refusal = Effect::Refuse(code.clone());
        let faults = faults([fault(At::Calls(described), refusal)]);
        let refused = |call: IncomingCall<'_>, now_ms| {
            let effects = faults.call_effects(&call, &[], now_ms, &mut Counting::default());
            effects.refuse.as_ref() == Some(&code)
        };
        let names = ["k".to_owned()];
        let call = IncomingCall {
            key_names: &names,
            ..CALL
        };
        assert!(refused(call, 9));
        for other in [
            IncomingCall {
                region: "eu-west-1",
                ..call
            },
            IncomingCall {
                operation: "Decrypt",
                ..call
            },
            IncomingCall {
                key_names: &[],
                ..call
            },
            IncomingCall {
                account: "111111111111",
                ..call
            },
        ] {
            assert!(!refused(other, 9), "{other:?}");
        }
        assert!(!refused(call, 10), "the fault has ended");
    }

    fn lost_of_six(when: When) -> [bool; 6] {
        let faults = faults([Fault {
            when,
            ..fault(At::Calls(calls()), Effect::Lose(()))
        }]);
        let mut odds = Counting::default();
        [(); 6].map(|()| faults.call_effects(&CALL, &[], 0, &mut odds).lose_answer)
    }

    #[test]
    fn a_fault_strikes_every_third_call_or_the_first_two() {
        let always = When::default();
        let every_third = When { every: 3, ..always };
        let first_two = When {
            first: Some(2),
            ..always
        };
        let (t, f) = (true, false);
        assert_eq!(lost_of_six(always), [t, t, t, t, t, t]);
        assert_eq!(lost_of_six(every_third), [f, f, t, f, f, t]);
        assert_eq!(lost_of_six(first_two), [t, t, f, f, f, f]);
    }

    #[test]
    fn a_call_suffers_all_its_faults_at_once() {
        let slow = |by_ms| {
            Effect::Delay(Delay {
                by_ms,
                ..Delay::default()
            })
        };
        let effects = [slow(5), Effect::Lose(()), slow(7), Effect::Reset(())];
        let faults = faults(effects.map(|effect| fault(At::Calls(calls()), effect)));
        let effects = faults.call_effects(&CALL, &[], 0, &mut Counting::default());
        assert_eq!((effects.delay_ms, effects.lose_answer), (12, true));
        assert!(effects.reset);
    }
}
