//! Holds a call of the application until the steps that it triggers are done.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures::FutureExt;
use futures::future::BoxFuture;
use meridian_judge::call::BYSTANDER;
use meridian_kms::KeyRef;
use meridian_node::ArrivingCall;
use meridian_scenario::{CallCounter, Scenario, Trigger};
use tokio::sync::{mpsc, oneshot};

/// The call that triggered a step.
#[derive(Clone, Copy)]
pub(crate) struct TriggeringCall {
    /// The number of the cluster that got it.
    pub cluster: usize,
    pub key: Option<KeyRef>,
}

/// A held call. It continues when this is dropped.
pub(crate) struct HeldCall {
    /// The index of the step that it waits for.
    pub step: usize,
    pub call: TriggeringCall,
    _release: oneshot::Sender<()>,
}

/// Counts the calls of the application over all clusters of a run.
pub(crate) struct CallTriggers {
    state: Mutex<State>,
    held: mpsc::UnboundedSender<HeldCall>,
}

struct State {
    counters: Vec<Counter>,
    /// The SDK's IDs of the counted requests, by which a retry is recognized.
    invocations: BTreeSet<String>,
}

struct Counter {
    step: usize,
    calls: CallCounter,
    triggered_by: Option<TriggeringCall>,
    /// Calls on the key of the triggering call, from that call on.
    calls_on_key: u64,
}

impl CallTriggers {
    /// For the steps of a scenario that have a `before`.
    pub fn new(scenario: &Scenario) -> (Arc<CallTriggers>, mpsc::UnboundedReceiver<HeldCall>) {
        let steps = scenario.timeline.iter().enumerate();
        let counters = steps.filter_map(|(step, it)| match &it.trigger {
            Trigger::Before(wanted) => Some(Counter {
                step,
                calls: CallCounter::new(wanted.clone()),
                triggered_by: None,
                calls_on_key: 0,
            }),
            _ => None,
        });
        let state = Mutex::new(State {
            counters: counters.collect(),
            invocations: BTreeSet::new(),
        });
        let (held, receiver) = mpsc::unbounded_channel();
        (Arc::new(CallTriggers { state, held }), receiver)
    }

    pub fn is_empty(&self) -> bool {
        self.state().counters.is_empty()
    }

    /// Waits for the steps that a call to a cluster triggers. They run in their order.
    pub fn hold(&self, cluster: usize, arriving: &ArrivingCall) -> BoxFuture<'static, ()> {
        let key = arriving.key;
        let call = TriggeringCall { cluster, key };
        let (steps, held) = (self.count(arriving, call), self.held.clone());
        if steps.is_empty() {
            return std::future::ready(()).boxed();
        }
        // A client that gives up must not cancel the remaining steps.
        let hold = async move {
            for step in steps {
                let (_release, released) = oneshot::channel();
                // Once the timeline is over nobody receives, and the call continues.
                let _ = held.send(HeldCall {
                    step,
                    call,
                    _release,
                });
                let _ = released.await;
            }
        };
        tokio::spawn(hold).map(drop).boxed()
    }

    /// How many calls used the key of the call that triggered a step, from that call on.
    pub fn calls_on_key(&self, step: usize) -> u64 {
        let state = self.state();
        let counter = state.counters.iter().find(|it| it.step == step);
        counter.map_or(0, |it| it.calls_on_key)
    }

    /// Returns the steps that this call triggers.
    fn count(&self, arriving: &ArrivingCall, call: TriggeringCall) -> Vec<usize> {
        let invocation = arriving.invocation.as_deref();
        if invocation == Some(BYSTANDER) {
            return Vec::new();
        }
        let (
            state,
            ArrivingCall {
                region, operation, ..
            },
        ) = (&mut *self.state(), arriving);
        let waits = |it: &Counter| it.calls.waits_for(region, operation);
        let is_counted = state.counters.iter().any(waits)
            && invocation.is_none_or(|id| state.invocations.insert(id.to_owned()));
        let mut steps = Vec::new();
        for counter in &mut state.counters {
            if is_counted && counter.calls.count(region, operation) {
                counter.triggered_by = Some(call);
                steps.push(counter.step);
            }
            let same_key = |it: TriggeringCall| it.cluster == call.cluster && it.key == call.key;
            counter.calls_on_key += u64::from(counter.triggered_by.is_some_and(same_key));
        }
        steps
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use meridian_kms::Operation;

    use super::*;

    #[test]
    fn neither_retries_nor_the_calls_of_others_are_counted() {
        let text = "{version: 1, name: a, timeline: [{before: 'Encrypt#2', heal: all}]}";
        let (triggers, _) = CallTriggers::new(&meridian_scenario::read(text).unwrap());
        let is_due = |operation: Operation, invocation: &str| {
            let arriving = ArrivingCall {
                region: "a-b-1".parse().unwrap(),
                operation: operation.name().to_owned(),
                key: None,
                digest: None,
                by_alias: false,
                details: Default::default(),
                target_region: None,
                request_id: String::new(),
                client_port: None,
                timeout: None,
                invocation: Some(invocation.into()),
            };
            let (cluster, key) = (0, None);
            let steps = triggers.count(&arriving, TriggeringCall { cluster, key });
            !steps.is_empty()
        };
        assert!(!is_due(Operation::Encrypt, "1") && !is_due(Operation::Encrypt, "1"));
        assert!(!is_due(Operation::Encrypt, BYSTANDER));
        assert!(!is_due(Operation::Decrypt, "2") && is_due(Operation::Encrypt, "3"));
        assert!(!is_due(Operation::Encrypt, "4"));
        assert_eq!(triggers.calls_on_key(0), 2);
    }
}
