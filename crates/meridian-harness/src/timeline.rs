//! Runs the timeline of a scenario and its application in real time. `meridian-scenario` says what
//! is due; this module starts it and reports how it ended.

pub(crate) mod call_triggers;
mod calls;
mod probe;
pub(crate) mod state;
mod tasks;
mod watching;
mod workload;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::bail;
use meridian_scenario::{CallEnd, Due, Ending, Performance, StepRecord, Task};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

pub(crate) use call_triggers::{CallTriggers, HeldCall};
pub use state::RunState;
pub(crate) use tasks::TaskContext;

use crate::app::{Exit, OutputTail, run_process};
use crate::clusters::Clusters;
use crate::control::Control;
use crate::event::Event;
use crate::plan::Plan;
use call_triggers::TriggeringCall;
use watching::KeyWatcher;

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
}

pub(crate) struct Timeline<'a> {
    plan: &'a Plan,
    control: &'a Control,
    context: TaskContext,
    /// The clusters that the run has started, if it has.
    clusters: Option<&'a Clusters>,
    schedule: Performance,
    clock: Instant,
    tasks: JoinSet<(u64, Ending)>,
    keys: KeyWatcher,
    held_calls: Vec<HeldCall>,
    /// By the name of the step.
    triggers: BTreeMap<String, TriggeringCall>,
    /// The application's task, until the tasks in `before_app` are done.
    pending_app: Option<u64>,
    /// The profile and the faults that begin with the timeline.
    before_app: BTreeSet<u64>,
    app: JoinSet<(u64, anyhow::Result<Exit>)>,
    stop_app: Option<oneshot::Sender<Exit>>,
    exit: Option<Exit>,
    output: Option<OutputTail>,
}

impl<'a> Timeline<'a> {
    pub fn new(
        plan: &'a Plan,
        control: &'a Control,
        context: TaskContext,
        clusters: Option<&'a Clusters>,
    ) -> Timeline<'a> {
        Timeline {
            plan,
            control,
            context,
            clusters,
            schedule: Performance::new(plan.scenario.clone()),
            clock: Instant::now(),
            tasks: JoinSet::new(),
            keys: KeyWatcher::new(&plan.scenario),
            held_calls: Vec::new(),
            triggers: BTreeMap::new(),
            pending_app: None,
            before_app: BTreeSet::new(),
            app: JoinSet::new(),
            stop_app: None,
            exit: None,
            output: plan.app.capture_output.then(OutputTail::default),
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
        let (done, reason) = tokio::select! {
            biased;
            () = interrupt.exceeds(0) => (Ok(()), Exit::Interrupted),
            () = stalled => (Ok(()), Exit::TimedOut),
            done = self.run_steps(&mut held) => (done, Exit::TimedOut),
        };
        drop(held);
        self.held_calls.clear();
        self.tasks.shutdown().await;
        self.keys.stop().await;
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
        let (steps, setup_error) = self.schedule.into_records();
        Ok(TimelineResult {
            steps,
            setup_error,
            exit: self.exit.or(self.pending_app.map(|_| reason)),
            output: self.output.and_then(|it| it.text()),
            began_ms: began_ms.unwrap_or_default(),
            ended_ms,
        })
    }

    async fn run_steps(
        &mut self,
        held: &mut mpsc::UnboundedReceiver<HeldCall>,
    ) -> anyhow::Result<()> {
        self.bind_seeded_keys().await?;
        let mut changes = self.context.state.changes();
        loop {
            changes.mark_unchanged();
            let was_in_setup = self.schedule.zero_ms().is_none();
            let now_ms = self.now_ms();
            let due = self.keys.due(&self.context, &mut self.schedule, now_ms);
            if let Some(clusters) = self.clusters.filter(|_| was_in_setup) {
                // Creating the initial keys does not count against the quotas.
                let is_in_setup = self.schedule.zero_ms().is_none();
                clusters.set_quotas_paused(is_in_setup).await;
            }
            let began = !due.is_empty();
            self.begin(due).await?;
            self.publish_progress();
            let schedule = &self.schedule;
            self.held_calls.retain(|it| !schedule.is_done(it.step));
            if self.schedule.is_over() || self.plan.ends_with_command && self.exit.is_some() {
                return Ok(());
            }
            if began {
                continue;
            }
            let next_ms = self.schedule.next_time().unwrap_or_default();
            let next = self.clock + Duration::from_millis(next_ms.max(0).unsigned_abs());
            let next = next.min(Instant::now() + KeyWatcher::interval(&self.schedule));
            tokio::select! {
                Some(ended) = self.tasks.join_next() => {
                    let (id, ending) = ended?;
                    self.before_app.remove(&id);
                    self.schedule.ended(id, self.now_ms(), ending);
                }
                Some(ended) = self.app.join_next() => {
                    let (id, exit) = ended?;
                    let exit = *self.exit.insert(exit?);
                    let ending = Ending::Probed(exit.failure().map_or(Ok(()), Err));
                    self.schedule.ended(id, self.now_ms(), ending);
                }
                Some(call) = held.recv() => {
                    let name = self.plan.scenario.timeline[call.step].name.clone();
                    self.triggers.insert(name, call.call);
                    self.schedule.call_arrives(call.step, self.now_ms());
                    self.held_calls.push(call);
                }
                Ok(()) = changes.changed(), if self.schedule.is_watching() => {}
                () = tokio::time::sleep_until(next.into()) => {}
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
        for Due { id, step, task } in due {
            if !matches!(task, Task::Run(_)) {
                let (context, trigger) = (self.context.clone(), self.triggers.get(&step).copied());
                let task = async move { (id, context.run(task, trigger).await) };
                self.tasks.spawn(task);
            }
        }
        // Before the application starts, so that it does not run without a fault that failed.
        self.report_ended_steps()?;
        if self.before_app.is_empty()
            && !self.schedule.is_over()
            && let Some(id) = self.pending_app.take()
        {
            self.start_app(id);
        }
        Ok(())
    }

    fn publish_progress(&self) {
        let progress = self.schedule.progress();
        let next_ms = progress.until_ms.zip(self.schedule.zero_ms());
        let next_ms = next_ms.map(|(until, zero)| (zero + until).unsigned_abs());
        let next = next_ms.map(|ms| self.clock + Duration::from_millis(ms));
        self.control.state.set_progress(progress, next);
    }

    fn start_app(&mut self, id: u64) {
        let (stop, stopped) = oneshot::channel();
        self.stop_app = Some(stop);
        let (command, output) = (self.plan.command.clone(), self.plan.app.output.clone());
        let (mut env, tail) = (self.context.app_env(), self.output.clone());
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
        if let Some(clusters) = self.clusters
            && let Some(seed) = &clusters.members().await[0].seed
        {
            self.keys.add_regions_of(seed);
            self.context
                .state
                .add_seed(seed.clone(), self.plan.scenario.version)?;
        }
        Ok(())
    }

    fn now_ms(&self) -> i64 {
        i64::try_from(self.clock.elapsed().as_millis()).unwrap_or(i64::MAX)
    }
}
