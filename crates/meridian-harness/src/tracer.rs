//! Records the trace of a run, and carries out its test faults.

mod streams;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use futures::FutureExt;
use meridian_kms::{KeyRef, Region, RegionName, WATCH_KEY_SET};
use meridian_node::{
    ArrivingCall, CallInterceptor, CallOutcome, EmulatedClock, Injection, Interception,
    RequestPreview, TimerKind,
};
use meridian_proto::v1::fault::{At, Effect};
use meridian_scenario::planned_fault::{FaultScope, PlannedAction, PlannedFault};
use meridian_scenario::{CallCounter, TestEffect, TestFault};

use crate::app::AppEnv;
use crate::connection::call_as_key_owner;
use crate::key_facts::key_facts;
use crate::operator::Operator;
use crate::races::{RaceFinder, Write};
use crate::test_faults::ActiveFault;
use crate::test_runner::{Plugins, RunnerFiles, TestEvent};
use crate::trace::builder::TraceBuilder;
use crate::trace::{AttemptEnd, Trace};

/// How often the runners' events are read while no call arrives.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The start of the IDs of test faults.
pub(crate) const FAULT_ID_PREFIX: &str = "test-fault-";

pub(crate) struct Tracer {
    plugins: Arc<Plugins>,
    /// The tests that have a fault at a stream.
    stream_tests: BTreeSet<Option<String>>,
    state: Mutex<State>,
    /// Held while faults begin and end, so that no call overtakes that.
    changing: tokio::sync::Mutex<()>,
}

struct State {
    clock: EmulatedClock,
    files: RunnerFiles,
    builder: TraceBuilder,
    races: Option<RaceFinder>,
    /// The faults that have not begun, by their index, each with the calls that it has counted.
    waiting: BTreeMap<usize, (TestFault, CallCounter)>,
    /// Each with the number of its cluster.
    active: BTreeMap<usize, (ActiveFault, usize)>,
    clusters: BTreeMap<usize, CallInterceptor>,
    /// When a test last started or ended, or a fault affected a call.
    last_progress: Instant,
}

/// A change to a cluster, for the fault with an index.
enum Change {
    /// With the region and the key of the trigger.
    Begin(
        CallInterceptor,
        usize,
        PlannedAction,
        (RegionName, Option<KeyRef>),
    ),
    /// With a key whose regions must agree before the next request.
    End(CallInterceptor, usize, Option<(RegionName, KeyRef)>),
}

impl Tracer {
    pub fn new(
        faults: &[TestFault],
        files: RunnerFiles,
        plugins: Arc<Plugins>,
        clock: EmulatedClock,
        finds_races: bool,
    ) -> Arc<Tracer> {
        let hides_writes = faults
            .iter()
            .any(|it| matches!(it.effect, TestEffect::Hide(_)));
        let mut builder = TraceBuilder::new(files.root.clone());
        builder.trace.triggers = vec![None; faults.len()];
        let state = Mutex::new(State {
            clock,
            files,
            builder,
            races: (finds_races || hides_writes).then(RaceFinder::default),
            waiting: faults
                .iter()
                .map(|it| (it.clone(), CallCounter::new(PlannedFault::from(it).trigger)))
                .enumerate()
                .collect(),
            active: BTreeMap::new(),
            clusters: BTreeMap::new(),
            // real time: for the stall limit.
            last_progress: Instant::now(),
        });
        let changing = tokio::sync::Mutex::default();
        let at_streams = faults.iter().filter(|it| it.operation == WATCH_KEY_SET);
        Arc::new(Tracer {
            stream_tests: at_streams.map(|it| it.test.clone()).collect(),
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
        if self.state().races.is_some() {
            cluster.intercept_all_races();
        }
        self.state().clusters.insert(number, cluster);
    }

    /// Ends each fault with its test or its time, also if no further call arrives. Returns only if
    /// the command makes no progress for `stall_limit`.
    pub async fn poll(&self, stall_limit: Option<Duration>) {
        let clock = self.state().clock.clone();
        let mut before_jump = clock.before_jump();
        while stall_limit.is_none_or(|it| self.state().last_progress.elapsed() < it) {
            let next_end = self
                .state()
                .active
                .values()
                .filter_map(|it| it.0.ends_at())
                .min();
            tokio::select! {
                // real time: polls the events file.
                () = tokio::time::sleep(POLL_INTERVAL) => {}
                () = clock.sleep_until(next_end, TimerKind::Deadline) => {}
                Ok(()) = before_jump.changed() => {}
            }
            let _changing = self.changing.lock().await;
            let changes = self.state().catch_up();
            let _work = (!changes.is_empty()).then(|| clock.work().begin());
            self.carry_out(changes).await;
        }
    }

    /// The trace, once the command has ended.
    pub fn finish(&self) -> Trace {
        let mut state = self.state();
        state
            .active
            .values_mut()
            .for_each(|(it, _)| it.is_over = true);
        state.catch_up();
        let mut trace = state.builder.trace.clone();
        if trace.requests.iter().any(|it| !it.client.has_plugin) {
            trace.missing.extend(self.plugins.missing());
        }
        trace
    }

    /// Notes a call of the application, and decides what happens to it.
    pub async fn intercept(
        self: Arc<Self>,
        cluster: usize,
        call: ArrivingCall,
        preview: Option<RequestPreview>,
    ) -> Interception {
        let (tracer, is_stream) = (self.clone(), call.is_stream());
        if is_stream && let Some(interception) = self.record_unaffected_stream(&call) {
            return interception;
        }
        let is_write = preview.as_ref().is_some_and(RequestPreview::is_write);
        let interceptor = self.state().clusters[&cluster].clone();
        // A client that gives up must not cancel the changes.
        let decided = tokio::spawn(async move {
            let _changing = tracer.changing.lock().await;
            let (attempt, injection, changes) =
                tracer.state().decide(cluster, &call, preview.as_ref());
            tracer.carry_out(changes).await;
            (attempt, injection)
        });
        let Ok(((request, attempt), injection)) = decided.await else {
            return Interception::default();
        };
        let failure = injected_failure(&injection).unwrap_or(AttemptEnd::Failed);
        if is_stream {
            let listeners = vec![self.listener(move |it| &mut it.requests[request], failure)];
            return Interception {
                injection,
                listeners,
                ..Interception::default()
            };
        }
        let before = is_write.then(|| interceptor.all_states());
        let issues =
            |it: &ActiveFault| it.trigger == request && it.planned.scope == FaultScope::LaterUses;
        let expires_soon = self.state().active.values().any(|it| issues(&it.0));
        let after = move |outcome: CallOutcome| {
            async move {
                let mut state = self.state();
                let request = &mut state.builder.trace.requests[request];
                request.key = request.key.or(outcome.clone().ok().flatten());
                request.attempts[attempt].end =
                    outcome.map_or_else(failure, |_| AttemptEnd::Succeeded);
                if let AttemptEnd::Succeeded | AttemptEnd::Lost(_) = request.attempts[attempt].end
                    && let Some(before) = before
                    && let Some(after) = interceptor.leader_state_of(&request.region)
                {
                    let index = request.index;
                    state.record_write(cluster, index, &before, &after);
                }
            }
            .boxed()
        };
        let after = Some(Box::new(after) as meridian_node::AfterCall);
        Interception {
            injection,
            expires_soon,
            after,
            ..Interception::default()
        }
    }

    async fn carry_out(&self, changes: Vec<Change>) {
        for change in changes {
            match change {
                Change::Begin(cluster, index, action, key) => {
                    if let Err(error) = begin(&cluster, index, action, key).await {
                        // For example, the key is pending deletion by now.
                        tracing::info!(error = format!("{error:#}"), "a test fault did not start");
                        let mut state = self.state();
                        state.active.remove(&index);
                        state.builder.trace.triggers[index] = None;
                    }
                }
                Change::End(cluster, index, key) => {
                    if let Err(error) = cluster.remove_fault(&fault_id(index)).await {
                        tracing::warn!(%error, "a test fault did not end");
                    }
                    if let Some((region, key)) = key {
                        Operator {
                            cluster: &cluster,
                            region,
                            key,
                        }
                        .wait_for_replication()
                        .await;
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
    /// `before` has the states of all regions, and `after` is that of the request's region.
    fn record_write(
        &mut self,
        cluster: usize,
        index: usize,
        before: &[Arc<Region>],
        after: &Region,
    ) {
        let request = &mut self.builder.trace.requests[index];
        if let Some(own) = before.iter().find(|it| it.name() == after.name())
            && request.kms_operation().is_some()
        {
            request.effect.add(own, after, request.key);
        }
        let Some(races) = &mut self.races else { return };
        let Some(write) = Write::new(request, before, after).map(Arc::new) else {
            return;
        };
        for (fault, _) in self.active.values_mut().filter(|it| it.0.trigger == index) {
            fault.hidden_writes.push(write.clone());
        }
        races.add_write(cluster, &request.scope, write);
        races.retain(|scope| self.builder.is_current(scope));
    }

    /// Reads the runners' new events, and ends the faults whose test or time is over.
    fn catch_up(&mut self) -> Vec<Change> {
        self.read_events();
        self.remove_ended_faults()
    }

    fn read_events(&mut self) {
        for event in self.files.new_events() {
            if !matches!(event, TestEvent::Call { .. }) {
                // real time: for the stall limit.
                self.last_progress = Instant::now();
            }
            self.builder.add_event(event);
        }
    }

    fn remove_ended_faults(&mut self) -> Vec<Change> {
        let builder = &self.builder;
        let ended = self.active.extract_if(.., |_, (it, _)| {
            let scope = &builder.trace.requests[it.trigger].scope;
            let is_current = match it.planned.scope {
                FaultScope::LaterUses => builder.is_running(scope),
                _ => builder.is_current(scope),
            };
            it.is_over || it.has_expired() || !is_current
        });
        let mut changes = Vec::new();
        for (index, (fault, cluster)) in ended {
            let cluster = &self.clusters[&cluster];
            match (&fault.scoped, &fault.planned.action) {
                (Some(scoped), _) => cluster.scoped_fault_ended(scoped, fault.attempts),
                (None, PlannedAction::Inject(_)) => {
                    let trigger = &builder.trace.requests[fault.trigger];
                    let key = trigger.key.filter(|_| fault.planned.end.on_check);
                    changes.push(Change::End(
                        cluster.clone(),
                        index,
                        key.map(|it| (trigger.region.clone(), it)),
                    ));
                }
                (None, _) => {}
            }
        }
        changes
    }

    /// Also returns the indexes of the request and of the attempt.
    fn decide(
        &mut self,
        cluster: usize,
        call: &ArrivingCall,
        preview: Option<&RequestPreview>,
    ) -> ((usize, usize), Injection, Vec<Change>) {
        let mut changes = self.catch_up();
        let index = self.builder.add_attempt(call);
        let attempt = self.builder.trace.requests[index].attempts.len() - 1;
        let arrival = &mut self.builder.trace.requests[index].attempts[attempt];
        (arrival.at_ms, arrival.skipped_ms) = (self.clock.elapsed_ms(), self.clock.skipped_ms());
        if attempt == 0 {
            let facts = call
                .key
                .and_then(|key| key_facts(&self.clusters[&cluster], &call.region, &key));
            self.builder.trace.requests[index].key_facts = facts;
            changes.extend(self.begin_faults(cluster, index));
            if let Some((races, preview)) = self.races.as_mut().zip(preview) {
                races.examine(cluster, &mut self.builder.trace, index, preview);
            }
        }
        let mut injection = Injection::default();
        let requests = &mut self.builder.trace.requests;
        let (mut needs_backoff, mut times_out) = (false, false);
        for (number, (fault, its_cluster)) in &mut self.active {
            let preview = preview.filter(|_| *its_cluster == cluster);
            if let Some(race) =
                preview.and_then(|it| fault.hide_from(requests, (index, it), &mut injection))
            {
                requests[index].missed = Some(race);
            } else if !fault.apply(requests, index, &mut injection) {
                continue;
            }
            if let Some((id, effect)) = call
                .invocation
                .as_ref()
                .zip(fault.for_plugin(&requests[index]))
            {
                self.files.delegate(id, effect);
            }
            let scope = fault.planned.scope;
            needs_backoff |= matches!(scope, FaultScope::AboveRate(_));
            times_out |= fault.times_out(&requests[index]);
            if !requests[index].faults.contains(number) {
                requests[index].faults.push(*number);
                // These never end, so an application that polls under them makes no progress.
                let is_endless = matches!(scope, FaultScope::SameList | FaultScope::LaterUses)
                    || matches!(fault.planned.action, PlannedAction::Operator(_));
                if !is_endless {
                    // real time: for the stall limit.
                    self.last_progress = Instant::now();
                }
            }
        }
        changes.extend(self.remove_ended_faults());
        if let Some(id) = injected_failure(&injection).and(call.invocation.as_ref())
            && !needs_backoff
        {
            self.files.allow_immediate_retry(id, times_out);
        }
        ((index, attempt), injection, changes)
    }

    /// Begins the faults that wait for a new request.
    fn begin_faults(&mut self, number: usize, trigger: usize) -> Vec<Change> {
        let (trace, cluster) = (&mut self.builder.trace, &self.clusters[&number]);
        let request = &trace.requests[trigger];
        let due = self.waiting.extract_if(.., |_, (fault, counter)| {
            request.is_counted_by(fault) && counter.count(&request.region, &request.operation)
        });
        let mut changes = Vec::new();
        for (index, (fault, _)) in due {
            trace.triggers[index] = Some(trigger);
            let state = cluster.state_of(&request.region);
            let fault = ActiveFault::begin(
                fault_id(index),
                (&fault).into(),
                trigger,
                state,
                self.clock.clone(),
            );
            match &fault.scoped {
                Some(scoped) => cluster.scoped_fault_began(scoped),
                None => {
                    let action = fault.planned.action.clone();
                    changes.push(Change::Begin(
                        cluster.clone(),
                        index,
                        action,
                        (request.region.clone(), request.key),
                    ));
                }
            }
            self.active.insert(index, (fault, number));
        }
        changes
    }
}

/// How an attempt with these faults ends, if they fail it.
fn injected_failure(injection: &Injection) -> Option<fn(String) -> AttemptEnd> {
    let effects = || injection.faults.iter().map(|it| &it.effect);
    if effects().any(|it| {
        matches!(
            it,
            Effect::Refuse(_) | Effect::Disconnect(()) | Effect::BreakStream(_)
        )
    }) {
        return Some(AttemptEnd::Refused);
    }
    effects()
        .any(|it| *it == Effect::Lose(()))
        .then_some(AttemptEnd::Lost)
}

pub(crate) fn fault_id(index: usize) -> String {
    format!("{FAULT_ID_PREFIX}{}", index + 1)
}

/// Begins a fault whose scope is the cluster.
async fn begin(
    cluster: &CallInterceptor,
    index: usize,
    action: PlannedAction,
    (region, key): (RegionName, Option<KeyRef>),
) -> anyhow::Result<()> {
    match action {
        PlannedAction::Inject(fault) => {
            let mut fault = *fault;
            fault.id = fault_id(index);
            if let Some(At::Keys(keys)) = &mut fault.at {
                keys.key_id = keys.key_id.take().or(key.map(|it| it.id.to_string()));
            }
            let added = cluster.add_fault(fault).await;
            added.map_err(|status| anyhow!("{}", status.message()))
        }
        PlannedAction::Idle(_) => Ok(()),
        PlannedAction::Operator(action) => {
            let key = key.context("the call does not use a known key")?;
            Operator {
                cluster,
                region,
                key,
            }
            .run(action)
            .await
        }
        PlannedAction::OtherClient { operation, region } => {
            let key = key.context("the call does not use a known key")?;
            let answer = call_as_key_owner(cluster, &region, &operation, key).await?;
            answer.map(drop).map_err(|why| anyhow!(why))
        }
    }
}
