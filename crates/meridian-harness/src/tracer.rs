//! Records the trace of a run, and carries out its test faults.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use futures::FutureExt;
use meridian_kms::{KeyRef, KeyState, Origin, RegionName, SYMMETRIC_DEFAULT};
use meridian_node::{ArrivingCall, CallInterceptor, CallOutcome, Interception};
use meridian_proto::v1::fault::At;
use meridian_scenario::{TestEffect, TestFault};

use crate::app::AppEnv;
use crate::connection::call_as_key_owner;
use crate::test_faults::{ActiveFault, Decision};
use crate::test_runner::{Plugins, RunnerFiles, TestEvent};
use crate::trace::builder::TraceBuilder;
use crate::trace::{AttemptEnd, KeyFacts, Trace};

/// How often the runners' events are read while no call arrives.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The start of the IDs of the cluster faults that test faults add.
pub(crate) const FAULT_ID_PREFIX: &str = "test-fault-";

pub(crate) struct Tracer {
    plugins: Arc<Plugins>,
    state: Mutex<State>,
    /// Held while faults begin and end, so that no call overtakes that.
    changing: tokio::sync::Mutex<()>,
}

struct State {
    files: RunnerFiles,
    builder: TraceBuilder,
    /// The faults that have not begun, by their index, each with the calls that it has counted.
    waiting: BTreeMap<usize, (TestFault, usize)>,
    /// Each with the number of its cluster.
    active: BTreeMap<usize, (ActiveFault, usize)>,
    clusters: BTreeMap<usize, CallInterceptor>,
    /// When a test last started or ended, or a fault affected a call.
    last_progress: Instant,
}

/// A change to a cluster, for the fault with an index.
enum Change {
    Begin(CallInterceptor, usize, Box<TestEffect>, Option<KeyRef>),
    End(CallInterceptor, usize),
}

impl Tracer {
    pub fn new(faults: &[TestFault], files: RunnerFiles, plugins: Arc<Plugins>) -> Arc<Tracer> {
        let mut builder = TraceBuilder::new(files.root.clone());
        builder.trace.triggers = vec![None; faults.len()];
        let state = Mutex::new(State {
            files,
            builder,
            waiting: faults
                .iter()
                .map(|it| (it.clone(), 0))
                .enumerate()
                .collect(),
            active: BTreeMap::new(),
            clusters: BTreeMap::new(),
            last_progress: Instant::now(),
        });
        let changing = tokio::sync::Mutex::default();
        Arc::new(Tracer {
            plugins,
            state,
            changing,
        })
    }

    /// Makes the command's test runner report to this tracer.
    pub fn add_to(&self, env: &mut AppEnv) {
        self.state().files.add_to(env);
        self.plugins.add_to(env);
    }

    pub fn add_cluster(&self, number: usize, cluster: CallInterceptor) {
        self.state().clusters.insert(number, cluster);
    }

    /// Ends each fault with its test or its time, also if no further call arrives. Returns only if
    /// the command makes no progress for `stall_limit`.
    pub async fn poll(&self, stall_limit: Option<Duration>) {
        while stall_limit.is_none_or(|it| self.state().last_progress.elapsed() < it) {
            tokio::time::sleep(POLL_INTERVAL).await;
            let _changing = self.changing.lock().await;
            let changes = self.state().catch_up();
            self.carry_out(changes).await;
        }
    }

    /// The trace, once the command has ended.
    pub fn finish(&self) -> Trace {
        let mut state = self.state();
        state.catch_up();
        state.builder.trace.clone()
    }

    /// Notes a call of the application, and decides what happens to it.
    pub async fn intercept(self: Arc<Self>, cluster: usize, call: ArrivingCall) -> Interception {
        let tracer = self.clone();
        // A client that gives up must not cancel the changes.
        let decided = tokio::spawn(async move {
            let _changing = tracer.changing.lock().await;
            let (attempt, decision, changes) = tracer.state().decide(cluster, &call);
            tracer.carry_out(changes).await;
            (attempt, decision)
        });
        let Ok(((request, attempt), decision)) = decided.await else {
            return Interception::default();
        };
        if decision.hangs {
            return std::future::pending().await;
        }
        let injection = decision.injection;
        let failure = match (&injection.refuse, injection.lose_response) {
            (Some(_), _) => AttemptEnd::Refused,
            (None, true) => AttemptEnd::Lost,
            (None, false) => AttemptEnd::Failed,
        };
        let after = move |outcome: CallOutcome| {
            async move {
                if !decision.response_delay.is_zero() {
                    tokio::time::sleep(decision.response_delay).await;
                }
                let mut state = self.state();
                let request = &mut state.builder.trace.requests[request];
                request.key = request.key.or(outcome.clone().ok().flatten());
                request.attempts[attempt].end =
                    outcome.map_or_else(failure, |_| AttemptEnd::Succeeded);
            }
            .boxed()
        };
        let after = Some(Box::new(after) as meridian_node::AfterCall);
        Interception { injection, after }
    }

    async fn carry_out(&self, changes: Vec<Change>) {
        for change in changes {
            match change {
                Change::Begin(cluster, index, effect, key) => {
                    if let Err(error) = begin(&cluster, index, *effect, key).await {
                        // For example, the key is pending deletion by now.
                        tracing::info!(error = format!("{error:#}"), "a test fault did not start");
                        let mut state = self.state();
                        state.active.remove(&index);
                        state.builder.trace.triggers[index] = None;
                    }
                }
                Change::End(cluster, index) => {
                    if let Err(error) = cluster.remove_fault(&fault_id(index)).await {
                        tracing::warn!(%error, "a test fault did not end");
                    }
                }
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Reads the runners' new events, and ends the faults whose test or time is over.
    fn catch_up(&mut self) -> Vec<Change> {
        for event in self.files.new_events() {
            if !matches!(event, TestEvent::Call { .. }) {
                self.last_progress = Instant::now();
            }
            self.builder.add_event(event);
        }
        self.remove_ended_faults()
    }

    fn remove_ended_faults(&mut self) -> Vec<Change> {
        let builder = &self.builder;
        let ended = self.active.extract_if(.., |_, (it, _)| {
            let scope = &builder.trace.requests[it.trigger].scope;
            it.is_over || it.has_expired() || !builder.is_current(scope)
        });
        let in_cluster =
            ended.filter(|(_, (it, _))| matches!(it.fault.effect, TestEffect::Fault(_)));
        let end = |(index, (_, cluster))| Change::End(self.clusters[&cluster].clone(), index);
        in_cluster.map(end).collect()
    }

    /// Also returns the indexes of the request and of the attempt.
    fn decide(
        &mut self,
        cluster: usize,
        call: &ArrivingCall,
    ) -> ((usize, usize), Decision, Vec<Change>) {
        let mut changes = self.catch_up();
        let index = self.builder.add_attempt(call);
        let attempt = self.builder.trace.requests[index].attempts.len() - 1;
        if attempt == 0 {
            let facts = call
                .key
                .and_then(|key| key_facts(&self.clusters[&cluster], &call.region, &key));
            self.builder.trace.requests[index].key_facts = facts;
            changes.extend(self.begin_faults(cluster, index));
        }
        let mut decision = Decision::default();
        let requests = &mut self.builder.trace.requests;
        for (number, (fault, _)) in &mut self.active {
            if fault.apply(requests, index, &mut decision)
                && !requests[index].faults.contains(number)
            {
                requests[index].faults.push(*number);
                self.last_progress = Instant::now();
            }
        }
        changes.extend(self.remove_ended_faults());
        let injection = &decision.injection;
        if let (true, Some(id)) = (
            injection.refuse.is_some() || injection.lose_response,
            &call.invocation,
        ) {
            self.files.allow_immediate_retry(id);
        }
        ((index, attempt), decision, changes)
    }

    /// Begins the faults that wait for a new request.
    fn begin_faults(&mut self, number: usize, trigger: usize) -> Vec<Change> {
        let (trace, cluster) = (&mut self.builder.trace, &self.clusters[&number]);
        let request = &trace.requests[trigger];
        let due = self.waiting.extract_if(.., |_, (fault, counted)| {
            *counted += usize::from(request.is_counted_by(fault));
            *counted == fault.call
        });
        let mut changes = Vec::new();
        for (index, (fault, _)) in due {
            trace.triggers[index] = Some(trigger);
            let effect = Box::new(fault.effect.clone());
            changes.push(Change::Begin(cluster.clone(), index, effect, request.key));
            let fault = ActiveFault::begin(fault, trigger, cluster.state_of(&request.region));
            self.active.insert(index, (fault, number));
        }
        changes
    }
}

fn fault_id(index: usize) -> String {
    format!("{FAULT_ID_PREFIX}{}", index + 1)
}

/// Does what an effect changes in the cluster, if anything.
async fn begin(
    cluster: &CallInterceptor,
    index: usize,
    effect: TestEffect,
    key: Option<KeyRef>,
) -> anyhow::Result<()> {
    match effect {
        TestEffect::Fault(fault) => {
            let mut fault = *fault.0;
            fault.id = fault_id(index);
            if let Some(At::Keys(keys)) = &mut fault.at {
                keys.key_id = keys.key_id.take().or(key.map(|it| it.id.to_string()));
            }
            let added = cluster.add_fault(fault).await;
            added.map_err(|status| anyhow!("{}", status.message()))
        }
        TestEffect::OtherClient { operation, region } => {
            let key = key.context("the call does not use a known key")?;
            let answer = call_as_key_owner(cluster, &region, &operation, key).await?;
            answer.map(drop).map_err(|why| anyhow!(why))
        }
        _ => Ok(()),
    }
}

fn key_facts(cluster: &CallInterceptor, region: &RegionName, key: &KeyRef) -> Option<KeyFacts> {
    let state = cluster.state_of(region)?;
    let found = state.key(key)?;
    let shared = &found.shared;
    let members = std::iter::once(&shared.primary).chain(shared.replicas.keys());
    let others: Vec<RegionName> = members.filter(|it| *it != region).cloned().collect();
    let is_usable = |name: &&RegionName| {
        let state = cluster.state_of(name);
        state.is_some_and(|it| {
            it.key(key)
                .is_some_and(|it| it.state(name) == KeyState::Enabled)
        })
    };
    Some(KeyFacts {
        primary: shared.primary.clone(),
        usable_in: others.iter().filter(is_usable).cloned().collect(),
        others,
        is_imported: shared.origin == Origin::External,
        can_rotate: shared.origin == Origin::AwsKms
            && shared.spec.name() == SYMMETRIC_DEFAULT
            && found.managed_for.is_none(),
    })
}
