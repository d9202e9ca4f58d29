//! Runs the timeline of a scenario and its application by the cluster's clock. `meridian-scenario`
//! says what is due; this module starts it and reports how it ended.

mod allow_rotation;
pub(crate) mod call_triggers;
mod calls;
mod host_load;
mod probe;
mod service;
pub(crate) mod state;
mod tasks;
mod watching;
mod workload;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::bail;
use meridian_analysis::service::Restart;
use meridian_client::CLOCK_VARIABLE;
use meridian_node::{EmulatedClock, TimerKind, WorkGuard};
use meridian_scenario::action::ServiceAction;
use meridian_scenario::service::Service;
use meridian_scenario::{CallEnd, Due, Ending, LimitKind, Performance, StepRecord, Task};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

pub(crate) use call_triggers::{CallTriggers, HeldCall};
pub use state::RunState;
pub(crate) use tasks::TaskContext;

use crate::app::{Exit, Output, OutputTail, run_process};
use crate::clusters::Clusters;
use crate::control::Control;
use crate::event::Event;
use crate::plan::{Plan, Target};
use call_triggers::TriggeringCall;
use service::{ProbeSender, ServiceLog};
use watching::KeyWatcher;

/// How long a service gets probes after the last fault, unless it may take longer to fail back.
const FAILBACK_TIME_MS: i64 = 2_000;

/// What happened on the timeline.
pub(crate) struct TimelineResult {
    pub steps: Vec<StepRecord>,
    /// Why the timeline could not begin.
    pub setup_error: Option<String>,
    /// How the application ended, if it was started.
    pub exit: Option<Exit>,
    /// The end of the application's output, if it was captured.
    pub output: Option<String>,
    pub began_ms: i64,
    pub ended_ms: i64,
    pub skipped_ms: u64,
    /// The moment of `began_ms`.
    pub zero: Instant,
    pub service: ServiceLog,
}

pub(crate) struct Timeline<'a> {
    plan: &'a Plan,
    control: &'a Control,
    context: TaskContext,
    /// The clusters that the run has started, if it has.
    clusters: Option<&'a Clusters>,
    schedule: Performance,
    clock: EmulatedClock,
    /// The start by that clock, what it had skipped by then, and the start in real time.
    start: Duration,
    skipped_before: Duration,
    real_start: Instant,
    tasks: JoinSet<(u64, Ending, WorkGuard)>,
    keys: KeyWatcher,
    held_calls: Vec<HeldCall>,
    /// By the name of the step.
    triggers: BTreeMap<String, TriggeringCall>,
    /// The application's task, until the tasks in `before_app` are done.
    pending_app: Option<u64>,
    /// The profile and the faults that begin with the timeline.
    before_app: BTreeSet<u64>,
    /// A service has no task in the schedule.
    app: JoinSet<(Option<u64>, anyhow::Result<Exit>)>,
    stop_app: Option<oneshot::Sender<Exit>>,
    exit: Option<Exit>,
    output: Option<OutputTail>,
    probes: Option<ProbeSender>,
    log: ServiceLog,
}

impl<'a> Timeline<'a> {
    pub fn new(
        plan: &'a Plan,
        control: &'a Control,
        context: TaskContext,
        clusters: Option<&'a Clusters>,
    ) -> Timeline<'a> {
        let clock = context.shared.clock.clone();
        Timeline {
            plan,
            control,
            context,
            clusters,
            schedule: Performance::new(plan.scenario.clone()),
            start: clock.elapsed(),
            skipped_before: clock.jumped(),
            // real time: for the probes of a service, and the progress line.
            real_start: Instant::now(),
            clock,
            tasks: JoinSet::new(),
            keys: KeyWatcher::new(&plan.scenario),
            held_calls: Vec::new(),
            triggers: BTreeMap::new(),
            pending_app: None,
            before_app: BTreeSet::new(),
            app: JoinSet::new(),
            stop_app: None,
            exit: None,
            output: (plan.app.capture_output || plan.scenario.service.is_some())
                .then(OutputTail::default),
            probes: None,
            log: ServiceLog::default(),
        }
    }

    /// Runs until the timeline is over, the application has stalled or the run is interrupted. No
    /// process is left afterwards.
    ///
    /// # Errors
    /// The application or a fault from the command line cannot be started.
    pub async fn run(
        mut self,
        mut held: mpsc::UnboundedReceiver<HeldCall>,
        stalled: impl Future<Output = ()>,
    ) -> anyhow::Result<TimelineResult> {
        let interrupt = &self.control.interrupt;
        let (done, mut reason) = tokio::select! {
            biased;
            () = interrupt.exceeds(0) => (Ok(()), Exit::Interrupted),
            () = stalled => (Ok(()), Exit::TimedOut),
            done = self.run_steps(&mut held) => (done, Exit::TimedOut),
        };
        self.skip_idle_time(false);
        drop(held);
        self.held_calls.clear();
        self.tasks.shutdown().await;
        self.keys.stop().await;
        if let Some(sender) = self.probes.take() {
            tokio::select! {
                biased;
                () = interrupt.exceeds(0) => reason = Exit::Interrupted,
                sent = sender.finish() => {
                    (self.log.probes, self.log.overload) = sent;
                    if self.log.ready_error.is_none() {
                        reason = Exit::Stopped;
                    }
                }
            }
        }
        if let Some(clusters) = self.clusters {
            clusters.end_run().await;
        }
        if let Some(stop) = self.stop_app.take() {
            // The application may have ended already.
            let _ = stop.send(reason);
        }
        let already = u32::from(reason == Exit::Interrupted);
        tokio::select! {
            ended = self.app.join_next() => if let Some(ended) = ended {
                self.exit = Some(ended?.1?);
            },
            () = interrupt.exceeds(already) => {
                self.app.shutdown().await;
                self.exit = Some(Exit::Interrupted);
            }
        }
        done?;
        let (began_ms, ended_ms) = (self.schedule.zero_ms(), self.now_ms());
        let zero = self.instant(began_ms.unwrap_or(ended_ms));
        let skipped_ms = self.skipped_ms().unsigned_abs();
        let (mut steps, setup_error) = self.schedule.into_records();
        if self.plan.scenario.service.is_some() && setup_error.is_none() {
            self.exit = Some(match self.exit {
                Some(Exit::Status(status)) if status.success() => Exit::Premature,
                exit => exit.unwrap_or(reason),
            });
            // These are no failures of their own.
            steps.retain(|it| self.exit == Some(Exit::Stopped) || it.ended_ms.is_some());
        }
        Ok(TimelineResult {
            zero,
            service: self.log,
            steps,
            setup_error,
            exit: self.exit.or(self.pending_app.map(|_| reason)),
            output: self.output.and_then(|it| it.text()),
            began_ms: began_ms.unwrap_or_default(),
            ended_ms,
            skipped_ms,
        })
    }

    async fn run_steps(
        &mut self,
        held: &mut mpsc::UnboundedReceiver<HeldCall>,
    ) -> anyhow::Result<()> {
        self.bind_seeded_keys().await?;
        self.keys.open_streams(&self.context).await;
        let service = self.plan.scenario.service.as_ref();
        let mut changes = self.context.state.changes();
        let mut before_jump = self.clock.before_jump();
        loop {
            changes.mark_unchanged();
            let was_in_setup = self.schedule.zero_ms().is_none();
            let now_ms = self.now_ms();
            self.schedule.set_skipped_ms(self.skipped_ms());
            let due = self.keys.due(&self.context, &mut self.schedule, now_ms);
            if let Some(clusters) = self.clusters.filter(|_| was_in_setup) {
                // Creating the initial keys does not count against the quotas.
                let is_in_setup = self.schedule.zero_ms().is_none();
                clusters.set_quotas_paused(is_in_setup).await;
                self.skip_idle_time(!is_in_setup);
            }
            if let Some(service) = service.filter(|_| was_in_setup) {
                if let Some(zero_ms) = self.schedule.zero_ms() {
                    self.probes = Some(ProbeSender::start(
                        service,
                        self.context.app_env(),
                        self.instant(zero_ms),
                    ));
                } else if self.schedule.awaits_service() {
                    service::check_probes(service, &self.context.app_env()).await?;
                    if !self.start_service(service).await? {
                        return Ok(());
                    }
                    self.schedule.set_service_ready(self.now_ms());
                    continue;
                }
            }
            let began = !due.is_empty();
            self.begin(due).await?;
            self.publish_progress();
            let schedule = &self.schedule;
            self.held_calls.retain(|it| !schedule.is_done(it.step));
            let end_ms = self
                .schedule
                .is_over()
                .then(|| self.traffic_end_ms().unwrap_or(now_ms));
            let ends_with_app = self.plan.ends_with_command || service.is_some();
            let has_ended = self.exit.is_some() || self.log.ready_error.is_some();
            if end_ms.is_some_and(|it| it <= now_ms) || ends_with_app && has_ended {
                return Ok(());
            }
            if began {
                continue;
            }
            let next_ms = self.schedule.next_time().or(end_ms).unwrap_or_default();
            let pause = Duration::from_millis((next_ms - now_ms).max(0).unsigned_abs());
            let pause = pause.min(KeyWatcher::interval(&self.schedule));
            let next_step = self.schedule.next_step_time().or(end_ms);
            let next_step =
                next_step.map(|ms| self.start + Duration::from_millis(ms.unsigned_abs()));
            tokio::select! {
                Some(ended) = self.tasks.join_next() => {
                    let (id, ending, _work) = ended?;
                    self.before_app.remove(&id);
                    self.schedule.ended(id, self.now_ms(), ending);
                }
                Some(ended) = self.app.join_next() => {
                    let (id, exit) = ended?;
                    let exit = *self.exit.insert(exit?);
                    let ending = Ending::Probed(exit.failure().map_or(Ok(()), Err));
                    if let Some(id) = id {
                        self.schedule.ended(id, self.now_ms(), ending);
                    }
                }
                Some(call) = held.recv() => {
                    let name = self.plan.scenario.timeline[call.step].name.clone();
                    self.triggers.insert(name, call.call);
                    self.schedule.call_arrives(call.step, self.now_ms());
                    self.held_calls.push(call);
                }
                Ok(()) = changes.changed(), if self.schedule.is_watching() => {}
                () = self.clock.sleep_until(next_step, TimerKind::Deadline) => {}
                Ok(()) = before_jump.changed() => {}
                // real time: polls the keys, and watches the time limit.
                () = tokio::time::sleep(pause) => {}
            }
        }
    }

    async fn begin(&mut self, due: Vec<Due>) -> anyhow::Result<()> {
        if let Some(app) = due.iter().find(|it| matches!(it.task, Task::Run(_))) {
            self.pending_app = Some(app.id);
            let first = |it: &&Due| matches!(it.task, Task::Profile(_) | Task::Fault(_));
            self.before_app = due.iter().filter(first).map(|it| it.id).collect();
            if let (Some(clusters), false) = (self.clusters, self.plan.scenario.keys.is_empty()) {
                clusters.snapshot_shared().await?;
            }
        }
        let mut on_service = Vec::new();
        for Due { id, step, task } in due {
            if let Task::Service(action) = task {
                on_service.push((id, action));
            } else if !matches!(task, Task::Run(_)) {
                let (context, trigger) = (self.context.clone(), self.triggers.get(&step).copied());
                let work = self.clock.work().clone();
                // A skip waits for all other work.
                let guard = (!matches!(task, Task::Skip(_))).then(|| work.begin());
                let task = async move {
                    let ending = context.run(task, trigger).await;
                    (id, ending, guard.unwrap_or_else(|| work.begin()))
                };
                self.tasks.spawn(task);
            }
        }
        for (id, action) in on_service {
            if let Some(ending) = self.empty_caches(action).await? {
                self.schedule.ended(id, self.now_ms(), ending);
            }
        }
        // Before the application starts, so that it does not run without a fault that failed.
        self.report_ended_steps()?;
        if self.before_app.is_empty()
            && !self.schedule.is_over()
            && let Some(id) = self.pending_app.take()
        {
            self.start_app(Some(id));
        }
        Ok(())
    }

    /// With an application, its own waits decide when time passes.
    fn skip_idle_time(&self, skips: bool) {
        if let Some(server) = self
            .context
            .clock_server
            .as_ref()
            .filter(|_| self.plan.command.is_empty())
        {
            server.skipper.set_only_timeline(skips);
        }
    }

    fn publish_progress(&self) {
        let progress = self.schedule.progress();
        let next_ms = progress.until_ms.zip(self.schedule.zero_ms());
        let next = next_ms.map(|(until, zero)| self.instant(zero + until - self.skipped_ms()));
        self.control.state.set_progress(progress, next);
    }

    /// Returns whether it got ready.
    async fn start_service(&mut self, service: &Service) -> anyhow::Result<bool> {
        self.control
            .state
            .set_activity("starting the service", self.plan.scenario.timeline.len());
        let env = self.context.app_env();
        if !service.command.is_empty() {
            self.start_app(None);
        }
        tokio::select! {
            Some(ended) = self.app.join_next() => self.exit = Some(ended?.1?),
            ready = service::wait_until_ready(service, &env) => self.log.ready_error = ready.err(),
        }
        if self.log.ready_error.is_some() {
            let mut load = host_load::HostLoad::default();
            load.sample(Duration::ZERO);
            self.log.overload = load.overload();
        }
        Ok(self.exit.is_none() && self.log.ready_error.is_none())
    }

    /// Returns nothing if the service did not come back, which ends the run.
    async fn empty_caches(&mut self, action: ServiceAction) -> anyhow::Result<Option<Ending>> {
        let (Some(service), Some(probes), Some(zero_ms)) = (
            &self.plan.scenario.service,
            &self.probes,
            self.schedule.zero_ms(),
        ) else {
            bail!("the scenario has no service");
        };
        if let ServiceAction::Advance(by) = action {
            if let Some(server) = self
                .context
                .clock_server
                .as_ref()
                .filter(|it| it.skipper.has_plugin())
            {
                probes
                    .between_probes(|| server.skipper.advance_clients(by.ms().unsigned_abs()))
                    .await;
                self.log
                    .clock_jumps
                    .push((self.now_ms() - zero_ms, by.ms()));
                return Ok(Some(Ending::Done));
            }
            return Ok(Some(Ending::NotRun(
                "the service's clock cannot be moved".into(),
            )));
        }
        let checked_ms = self.now_ms() - zero_ms;
        if !service::is_ready(service, &self.context.app_env()).await {
            self.log.skipped_restarts += 1;
            return Ok(Some(Ending::NotRun("a probe already fails".into())));
        }
        let _pause = probes.pause().await;
        if let Some(stop) = self.stop_app.take() {
            let _ = stop.send(Exit::Stopped);
        }
        if let Some(ended) = self.app.join_next().await {
            self.exit = Some(ended?.1?).filter(|it| *it != Exit::Stopped);
        }
        if self.exit.is_some() {
            return Ok(None);
        }
        let from_ms = self.now_ms() - zero_ms;
        let is_ready = self.start_service(service).await?;
        let to_ms = self.now_ms() - zero_ms;
        self.log.restarts.push(Restart {
            checked_ms,
            from_ms,
            to_ms,
            is_ready,
        });
        Ok(is_ready.then_some(Ending::Done))
    }

    /// A fault can outlast the last step, and a service needs time to fail back after it.
    fn traffic_end_ms(&self) -> Option<i64> {
        let scenario = &self.plan.scenario;
        let allowed = scenario.limits.iter().filter_map(|it| match it.what {
            LimitKind::FailsBackWithin(time) => Some(time.ms()),
            _ => None,
        });
        let failback_ms =
            allowed.fold(FAILBACK_TIME_MS, i64::max) + scenario.service.as_ref()?.every.ms();
        let limit_ms = self.schedule.zero_ms()? + scenario.time_limit.ms();
        Some(limit_ms.min(self.schedule.faults_end_ms()? + failback_ms))
    }

    fn start_app(&mut self, id: Option<u64>) {
        let (stop, stopped) = oneshot::channel();
        self.stop_app = Some(stop);
        let (command, mut output) = (self.plan.command.clone(), self.plan.app.output.clone());
        let (mut env, tail) = (self.context.app_env(), self.output.clone());
        if self.plan.scenario.service.is_some() {
            // Python would lose its buffered output when it is stopped.
            env.insert("PYTHONUNBUFFERED", "1");
            if let Some(server) = &self.context.clock_server {
                env.insert(CLOCK_VARIABLE, &server.directory.path().to_string_lossy());
            }
            if !self.plan.app.shows_service_output {
                output = Output::Discard;
            }
        }
        let prepared = self.context.launchers.pass_through(&command, &mut env);
        self.app.spawn(async move {
            let stop = async { stopped.await.unwrap_or(Exit::Interrupted) };
            let exit = async {
                let prepared = prepared?;
                run_process(&prepared.words, &env, &output, tail.as_ref(), stop).await
            };
            (id, exit.await)
        });
    }

    fn report_ended_steps(&mut self) -> anyhow::Result<()> {
        for step in self.schedule.news() {
            (self.control.on_event)(Event::StepEnded(step));
            let text = self.plan.fault_texts.get(&step.step);
            if let (Some(text), Some(false)) = (text, step.met) {
                let why = match &step.ending {
                    Ending::Call(CallEnd::Error { message, .. }) => message.clone(),
                    other => other.words(),
                };
                bail!("cannot inject the fault `{text}`: {why}");
            }
        }
        Ok(())
    }

    async fn bind_seeded_keys(&mut self) -> anyhow::Result<()> {
        let seed = match (self.clusters, &self.plan.target) {
            (Some(clusters), _) => clusters.members().await[0].seed.clone(),
            (None, Target::Shared { seed, .. }) => seed.clone(),
            (None, _) => None,
        };
        if let Some(seed) = &seed {
            self.keys.add_regions_of(seed);
            self.context
                .state
                .add_seed(seed.clone(), self.plan.scenario.version)?;
        }
        Ok(())
    }

    fn instant(&self, ms: i64) -> Instant {
        self.real_start + Duration::from_millis(ms.max(0).unsigned_abs())
    }

    fn now_ms(&self) -> i64 {
        i64::try_from((self.clock.elapsed() - self.start).as_millis()).unwrap_or(i64::MAX)
    }

    fn skipped_ms(&self) -> i64 {
        i64::try_from((self.clock.jumped() - self.skipped_before).as_millis()).unwrap_or(i64::MAX)
    }
}
