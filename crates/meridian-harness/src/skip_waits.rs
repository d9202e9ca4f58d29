//! `--skip-waits`: lets time pass for all clusters and processes of a run while the application only
//! waits for KMS. `plugins/clock.md` has the protocol.

mod awaited_change;
mod processes;
mod repeated_reads;
pub(crate) mod server;
mod stream_waits;
mod streams;

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use meridian_node::{ArrivingCall, CallInterceptor, EmulatedClock};
use tokio::sync::watch;

use awaited_change::AwaitedChange;
use processes::Processes;
use repeated_reads::{Read, RepeatedReads};
use streams::Streams;

use crate::run_time::RunTime;
use crate::trace::Capability;

/// A wait without a timer of its own skips only to events within this time.
const EVENT_HORIZON_MS: u64 = 3_600_000;

/// How often a wait without a timer looks for a new event.
const EVENT_POLL: Duration = Duration::from_millis(20);

/// How long a repeated read is held, in real time, while time passes for it.
const HOLD_TIMEOUT: Duration = Duration::from_secs(1);

/// Which waits a run skips.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub enum SkipWaits {
    #[default]
    Never,
    /// Those of programs whose clock follows: Python, Node.js, and Go in a traced run.
    WithPlugin,
    /// Also those of any other program that repeats a read, or waits on a stream.
    All,
}

pub(crate) struct WaitSkipper {
    mode: SkipWaits,
    /// That of the shared cluster.
    clock: EmulatedClock,
    state: Mutex<State>,
    changed: watch::Sender<()>,
}

struct State {
    clusters: Vec<CallInterceptor>,
    processes: Processes,
    /// For each invocation ID, how many messages the client has been sent, if a region has served it.
    sent: HashMap<String, Option<u64>>,
    open_requests: usize,
    reads: RepeatedReads,
    skipped_for_reads_ms: u64,
    streams: Streams,
    /// A scenario without an application is running, which waits whenever no step works.
    has_only_timeline: bool,
}

/// Time does not jump past a request while this exists.
pub(crate) struct OpenRequest {
    skipper: Arc<WaitSkipper>,
    read: Option<Read>,
}

impl WaitSkipper {
    fn new(mode: SkipWaits, clock: EmulatedClock) -> WaitSkipper {
        let state = Mutex::new(State {
            clusters: Vec::new(),
            processes: Processes::default(),
            sent: HashMap::new(),
            open_requests: 0,
            reads: RepeatedReads::default(),
            skipped_for_reads_ms: 0,
            streams: Streams::default(),
            has_only_timeline: false,
        });
        WaitSkipper {
            mode,
            clock,
            state,
            changed: watch::Sender::default(),
        }
    }

    pub fn add_cluster(&self, cluster: CallInterceptor) {
        self.change(|state| {
            cluster
                .clock()
                .set_client_skipped_ms(self.clock.client_skipped_ms());
            state.clusters.push(cluster);
        });
    }

    pub fn add_to(&self, time: &mut RunTime) {
        let state = self.state();
        time.skipped_for_reads_ms = state.skipped_for_reads_ms;
        time.skipped_for_streams_ms = state.streams.skipped_ms;
        time.has_plugin = state.processes.has_had_any();
    }

    pub fn set_only_timeline(&self, has_only_timeline: bool) {
        self.change(|state| state.has_only_timeline = has_only_timeline);
    }

    /// What a plugin could not do, with the reason.
    pub fn missing(&self) -> BTreeSet<(Capability, String)> {
        self.state().processes.missing.clone()
    }

    /// Whether a plugin has connected that can move its clock.
    pub fn has_plugin(&self) -> bool {
        self.state().processes.has_had_any()
    }

    /// Notes a request that no region serves.
    pub fn record_arrival(&self, invocation: &str) {
        self.change(|state| {
            state.sent.entry(invocation.to_owned()).or_default();
        });
    }

    /// Returns when the request may go on.
    pub async fn open_request(self: Arc<Self>, cluster: usize, call: &ArrivingCall) -> OpenRequest {
        let sender = self.state().processes.started_for_request();
        let (read, repeated) = self.change(|state| {
            state.open_requests += 1;
            let invocation = call.invocation.clone();
            let is_retry =
                invocation.is_some_and(|it| state.sent.insert(it, Some(1)).flatten().is_some());
            let read = Read::of_call(cluster, call);
            let repeated = (!is_retry).then(|| state.reads.begin(read.as_ref()));
            (
                read,
                repeated.flatten().zip(state.clusters.get(cluster).cloned()),
            )
        });
        let request = OpenRequest {
            skipper: self.clone(),
            read,
        };
        if let (SkipWaits::All, Some((repeated, cluster))) = (self.mode, repeated) {
            let skip = self.skip_for_read(cluster, call, repeated.has_failed, sender);
            // real time: the client has a timeout. Its next read goes on from here.
            let _ = tokio::time::timeout(HOLD_TIMEOUT, skip).await;
        }
        request
    }

    async fn skip_for_read(
        &self,
        cluster: CallInterceptor,
        call: &ArrivingCall,
        has_failed: bool,
        sender: Option<u64>,
    ) {
        let limit_ms = |state: &State| {
            let limit_ms = state
                .processes
                .idle_ms(self.clock.client_now_ms(), &state.sent, sender);
            limit_ms.filter(|_| state.open_requests == 1)
        };
        if limit_ms(&self.state()).is_none() {
            return;
        }
        let awaited = AwaitedChange::new(cluster, call, has_failed);
        loop {
            self.finish_due_work().await;
            let mut state = self.state();
            let Some((limit_ms, step_ms)) = limit_ms(&state).zip(awaited.step_ms()) else {
                return;
            };
            // A program that does not follow would not renew its sessions.
            let clients_follow = state.processes.has_any_except(sender);
            state.skipped_for_reads_ms += self.jump(&state, limit_ms.min(step_ms), clients_follow);
        }
    }

    /// Runs until it is dropped.
    async fn skip_for_processes(&self) {
        let mut changes = self.changed.subscribe();
        let limit_ms = |state: &State| {
            let limit_ms = state
                .processes
                .idle_ms(self.clock.client_now_ms(), &state.sent, None);
            let is_waiting = state.has_only_timeline || state.processes.wait_for_kms();
            let deadline_ms = state.streams.deadlines.next_event_ms().unwrap_or(u64::MAX);
            limit_ms
                .filter(|_| state.open_requests == 0 && is_waiting)
                .map(|it| it.min(deadline_ms))
        };
        loop {
            changes.mark_unchanged();
            if limit_ms(&self.state()).is_none() {
                let _ = changes.changed().await;
                self.state()
                    .clocks()
                    .for_each(EmulatedClock::make_retries_exact);
                continue;
            }
            self.finish_due_work().await;
            {
                let state = self.state();
                let mut events = state.clocks().filter_map(EmulatedClock::next_event_ms);
                // A request in the meantime may have caused new work.
                let Some(ms) =
                    limit_ms(&state).filter(|_| matches!(changes.has_changed(), Ok(false)))
                else {
                    continue;
                };
                if ms < u64::MAX || events.any(|it| it <= EVENT_HORIZON_MS) {
                    self.jump(&state, ms.min(EVENT_HORIZON_MS * 24), true);
                    continue;
                }
            }
            // real time: there is nothing to skip to.
            let _ = tokio::time::timeout(EVENT_POLL, changes.changed()).await;
        }
    }

    async fn finish_due_work(&self) {
        tokio::task::yield_now().await;
        let clusters = self.state().clusters.clone();
        // The timeline runs on the clock of the first, and can make work for the others.
        for part in [clusters.get(..1), clusters.get(1..)].into_iter().flatten() {
            join_all(part.iter().map(CallInterceptor::finish_due_work)).await;
        }
    }

    /// Moves all clocks to their first timer, but at most by `limit_ms`. Returns how far.
    fn jump(&self, state: &State, limit_ms: u64, clients_follow: bool) -> u64 {
        let step_ms = state
            .clocks()
            .chain([&state.streams.deadlines])
            .filter_map(EmulatedClock::max_step_ms)
            .fold(limit_ms, u64::min);
        for clock in state.clocks() {
            clock.jump_to(clock.skipped_ms().saturating_add_unsigned(step_ms));
        }
        match clients_follow {
            true => self.move_clients(state, step_ms),
            false => state.streams.advance_deadlines(step_ms),
        }
        step_ms
    }

    /// Moves the application's clock alone.
    pub fn advance_clients(&self, by_ms: u64) {
        self.change(|state| self.move_clients(state, by_ms));
    }

    fn move_clients(&self, state: &State, by_ms: u64) {
        for clock in state.clocks() {
            clock.advance_clients(by_ms);
        }
        state.processes.announce(self.clock.client_skipped_ms());
        state.streams.advance_deadlines(by_ms);
    }

    fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let mut state = self.state();
        self.changed.send_replace(());
        change(&mut state)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Skips the wait for replication at the end of a run. Returns what is left of the timeout.
pub(crate) async fn skip_until_converged(cluster: &CallInterceptor, timeout: Duration) -> Duration {
    let clock = cluster.clock();
    let deadline = clock.elapsed() + timeout;
    loop {
        cluster.finish_due_work().await;
        let left = deadline.saturating_sub(clock.elapsed());
        if cluster.all_states().iter().all(|it| it.is_at_rest()) {
            return left;
        }
        match clock
            .max_step_ms()
            .filter(|ms| Duration::from_millis(*ms) <= left)
        {
            Some(ms) => clock.jump_to(clock.skipped_ms().saturating_add_unsigned(ms)),
            None => return Duration::ZERO,
        }
    }
}

impl State {
    fn clocks(&self) -> impl Iterator<Item = &EmulatedClock> {
        self.clusters.iter().map(CallInterceptor::clock)
    }
}

impl OpenRequest {
    pub fn finish(self, has_failed: bool) {
        self.skipper
            .state()
            .reads
            .finish(self.read.as_ref(), has_failed);
    }
}

impl Drop for OpenRequest {
    fn drop(&mut self) {
        self.skipper.change(|state| {
            state.open_requests -= 1;
            state.streams.note_traffic();
        });
    }
}
