//! The one function that runs a plan on a live cluster.

mod results;

use std::borrow::Cow;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use futures::future::BoxFuture;
use meridian_analysis::total_wait_ms;
use meridian_chaos::Profile;
use meridian_client::CLOCK_VARIABLE;
use meridian_node::{ClusterSettings, EmulatedClock};
use meridian_scenario::TestEffect;
use meridian_scenario::action::{Action, Heal, ServiceAction};
use tokio::sync::{Mutex, mpsc};

use crate::app::isolate::{has_loaded, inject_plugin};
use crate::app::launchers::{Launchers, runners_without_plugin};
use crate::app::{AppEnv, env_var, moto, original_limits, unread_input_warning};
use crate::clusters::{Clusters, Launcher, Member};
use crate::connection::Connection;
use crate::control::Control;
use crate::diagnosis::diagnose;
use crate::error::Interrupted;
use crate::event::Event;
use crate::foreign_faults;
use crate::histories::Analysis;
use crate::lease_server::LeaseServer;
use crate::missed_faults::MissedFaults;
use crate::plan::{Plan, Target};
use crate::result::RunResult;
use crate::role::RunRole;
use crate::service::request_recorder::RequestRecorder;
use crate::shared_faults::SharedFaults;
use crate::skip_waits::SkipWaits;
use crate::skip_waits::server::ClockServer;
use crate::test_runner::{
    Plugins, RunnerFiles, install_node_plugins, install_python_plugins, node_permissions,
};
use crate::timeline::{CallTriggers, HeldCall, TaskContext, Timeline, TimelineResult};
use crate::trace::{Capability, Trace};
use crate::tracer::Tracer;
use crate::traffic::TrafficRecorder;

/// Starts the cluster and the proxy, runs the timeline and the application, and judges the history.
/// It leaves no fault and no process behind.
///
/// A run that is interrupted on its timeline still has a result.
///
/// # Errors
/// The cluster, the application or a fault from the command line cannot be started.
/// [`Interrupted`] if the run is interrupted before or after its timeline.
pub fn run<'a>(plan: &'a Plan, control: &'a Control) -> BoxFuture<'a, anyhow::Result<RunResult>> {
    Box::pin(async move {
        let (mut plan, mut earlier_profile) = (Cow::Borrowed(plan), None);
        if let Target::Shared {
            cluster,
            keeps_profile,
            ..
        } = &plan.target
        {
            let profile = foreign_faults::check(&cluster.client, &plan.scenario).await?;
            earlier_profile = Some(profile);
            if *keeps_profile {
                plan.to_mut().scenario.profile = profile.into();
            }
        }
        let plan = &*plan;
        let (triggers, held) = CallTriggers::new(&plan.scenario);
        let runner = Runner {
            plan,
            control,
            missed_faults: Arc::new(MissedFaults::new(&plan.scenario)),
            triggers,
            earlier_profile,
            service_requests: plan
                .scenario
                .service
                .as_ref()
                .map(|_| RequestRecorder::new()),
            faults: Arc::default(),
            launchers: Arc::new(Launchers::of(&plan.command)),
        };
        let mut warnings = runner.launchers.warnings();
        if let Target::New(_) = plan.target {
            warnings.extend(runner.launchers.terraform_states().back_up()?);
            warnings.extend(unread_input_warning().filter(|_| !plan.command.is_empty()));
        }
        for warning in warnings {
            (control.on_event)(Event::Warning(&warning));
        }
        match &plan.target {
            Target::New(settings) => runner.on_new_cluster(settings, held).await,
            Target::Running(cluster) | Target::Shared { cluster, .. } => {
                runner.on_running_cluster(cluster, held).await
            }
        }
    })
}

type HeldCalls = mpsc::UnboundedReceiver<HeldCall>;

struct Runner<'a> {
    plan: &'a Plan,
    control: &'a Control,
    missed_faults: Arc<MissedFaults>,
    triggers: Arc<CallTriggers>,
    faults: Arc<Mutex<SharedFaults>>,
    launchers: Arc<Launchers>,
    /// The profile of a shared cluster before the run.
    earlier_profile: Option<Profile>,
    service_requests: Option<Arc<RequestRecorder>>,
}

impl Runner<'_> {
    async fn on_running_cluster(
        &self,
        cluster: &Connection,
        held: HeldCalls,
    ) -> anyhow::Result<RunResult> {
        anyhow::ensure!(
            !self.plan.scenario.names_tests(),
            "`tests` and `test_faults` need a cluster that the run starts itself"
        );
        anyhow::ensure!(
            !self.plan.scenario.audits_expiry(),
            "`no early expiry` needs a cluster that the run starts itself"
        );
        if let Some(limit) = self
            .plan
            .scenario
            .limits
            .iter()
            .find(|it| !it.what.needs_service())
        {
            anyhow::bail!(
                "the limit `{limit}` needs a cluster that the run starts itself; limits on a service's probes and failover work on any"
            );
        }
        let mut faults = self.faults.lock().await;
        faults.keeps_foreign_faults = self.earlier_profile.is_some();
        faults.add_cluster(cluster.clone()).await?;
        drop(faults);
        let directory = self
            .may_run_commands()
            .then(tempfile::tempdir)
            .transpose()
            .context("creating a temporary directory")?;
        let endpoint = cluster.client.endpoint();
        let mut env = match &directory {
            None => AppEnv::with_test_credentials(endpoint),
            Some(_) if self.plan.app.real_aws => AppEnv::with_real_aws(endpoint),
            Some(directory) => AppEnv::isolated(endpoint, directory.path(), None)?,
        };
        env.set_default_region(&self.plan.scenario.topology.regions);
        if let Target::Shared {
            seed: Some(seed), ..
        } = &self.plan.target
        {
            env.add_seeded_keys(seed);
        }
        let _python_plugins = self
            .may_run_commands()
            .then(|| install_python_plugins(&mut env))
            .transpose()?;
        let _request_log = match self.service_requests.clone() {
            Some(recorder) => Some(recorder.follow(&cluster.client).await?),
            None => None,
        };
        let mut timeline = self
            .run_timeline(env, None, None, held, std::future::pending())
            .await?;
        let outcome = self.outcome(&timeline);
        let service = self.observe_service(&mut timeline).await;
        Ok(self.result(
            outcome,
            &timeline,
            service,
            Analysis::default(),
            None,
            Trace::default(),
        ))
    }

    async fn on_new_cluster(
        &self,
        settings: &ClusterSettings,
        held: HeldCalls,
    ) -> anyhow::Result<RunResult> {
        self.set_activity("starting the cluster");
        original_limits();
        meridian_node::keep_hard_core_limit();
        let directory = tempfile::tempdir().context("creating a temporary directory")?;
        let (clock, skip_waits) = (EmulatedClock::default(), self.skip_waits());
        let tracer = self.tracer(directory.path(), &clock).await?;
        let mut actions = self.plan.scenario.timeline.iter().map(|it| &it.action);
        let moves_clock =
            actions.any(|it| matches!(it, Action::Service(ServiceAction::Advance(_))));
        let clock_server = (skip_waits != SkipWaits::Never || moves_clock)
            .then(|| ClockServer::start(skip_waits, clock.clone()).map(Arc::new))
            .transpose()?;
        let skipper = clock_server.as_ref().map(|it| it.skipper.clone());
        let traffic = Arc::new(TrafficRecorder::new(
            self.plan.app.records_keys,
            self.service_requests.clone(),
        ));
        let has_command = !self.plan.command.is_empty() || self.service_requests.is_some();
        let start = Clusters::start(Launcher {
            settings: ClusterSettings {
                request_listener: has_command.then(|| traffic.clone() as _),
                spare_wrapping_keys: settings.spare_wrapping_keys.only_requested_sizes(),
                ..settings.clone()
            },
            scenario: self.plan.scenario.clone(),
            app: self.plan.app.clone(),
            has_application: has_command,
            role: self.plan.app.role.clone().map(RunRole::new),
            directory: directory.path().to_owned(),
            faults: self.faults.clone(),
            triggers: self.triggers.clone(),
            tracer: tracer.clone(),
            skipper: skipper.clone(),
            clock,
            missed_faults: self.missed_faults.clone(),
            on_event: self.control.on_event.clone(),
        });
        let (clusters, shared) = self.unless_interrupted(0, start).await?;
        let clusters = Arc::new(clusters);
        (self.control.on_event)(Event::ClusterStarted(&shared.endpoint));
        let judged = async {
            let server = LeaseServer::start(clusters.clone()).await?;
            let mut env = self.app_env(&shared, &server, directory.path())?;
            if let Some(tracer) = &tracer {
                tracer.add_to(&mut env);
            }
            let _python_plugins = tracer
                .is_none()
                .then(|| install_python_plugins(&mut env))
                .transpose()?;
            let denies_node_plugin = node_permissions::deny_plugin(&self.plan.command);
            let _node_plugins = (skipper.is_some() && tracer.is_none() && !denies_node_plugin)
                .then(|| install_node_plugins(&mut env))
                .transpose()?;
            // The probes of a service keep real time.
            if let Some(server) = clock_server.as_ref().filter(|_| !moves_clock) {
                env.insert(CLOCK_VARIABLE, &server.directory.path().to_string_lossy());
            }
            let stalled = async {
                match &tracer {
                    Some(tracer) => tracer.poll(self.plan.app.stall_limit).await,
                    None => std::future::pending().await,
                }
            };
            let timeline = self
                .run_timeline(env, Some(&clusters), clock_server, held, stalled)
                .await?;
            drop(server);
            let mut trace = tracer.as_ref().map(|it| it.finish()).unwrap_or_default();
            if tracer.is_some() && trace.tests.is_empty() {
                trace
                    .unsupported_runners
                    .extend(runners_without_plugin(&self.plan.command));
            }
            trace
                .missing
                .extend(skipper.iter().flat_map(|it| it.missing()));
            if denies_node_plugin {
                trace
                    .missing
                    .insert((Capability::Clock, node_permissions::REASON.to_owned()));
            }
            let requests = self.control.interrupt.count().min(1);
            let isolate_plugin_loaded = has_loaded(directory.path());
            let moto_warning = moto::reset_warning(directory.path());
            let judge = self.judge(&clusters, timeline, directory, trace);
            let mut result = self.unless_interrupted(requests, judge).await?;
            result.traffic = traffic.take();
            diagnose(
                &mut result,
                self.plan,
                &self.launchers,
                isolate_plugin_loaded,
            );
            for (capability, reason) in &result.trace.missing {
                if skip_waits != SkipWaits::Never || !capability.is_for_skipping() {
                    capability.add_gap(reason, &mut result.gaps);
                }
            }
            // Skipping would hide the timeout of a program whose clock cannot move.
            let may_skip =
                result.command_failure().is_none() || result.traffic.plugin_variable.is_some();
            let time = &mut result.time;
            if let Some(skipper) = &skipper {
                skipper.add_to(time);
            } else if result.service.is_none() && may_skip {
                time.waited_ms = total_wait_ms(result.application.waits.iter().map(|it| &it.wait));
            }
            if skip_waits == SkipWaits::All {
                time.count_unskipped(&result.application);
                let time_limit_ms = self.plan.scenario.time_limit.ms().unsigned_abs();
                result.gaps.add_all(&time.gaps(time_limit_ms));
            }
            if result.command_failure().is_some() && !self.plan.app.isolate_tests {
                result.setup_warnings.extend(moto_warning);
            }
            Ok(result)
        };
        let judged = judged.await;
        for member in clusters.members().await {
            member.stop().await;
        }
        judged
    }

    /// The fault `idle` needs the application's clock.
    fn skip_waits(&self) -> SkipWaits {
        let mut faults = self.plan.scenario.test_faults.iter();
        match self.plan.app.skip_waits {
            SkipWaits::Never if faults.any(|it| matches!(it.effect, TestEffect::Idle(_))) => {
                SkipWaits::WithPlugin
            }
            mode => mode,
        }
    }

    /// The demo and the console's replays do not, so they work on a read-only file system.
    fn may_run_commands(&self) -> bool {
        !matches!(self.plan.target, Target::Running(_))
    }

    fn set_activity(&self, activity: &str) {
        let steps = self.plan.scenario.timeline.len();
        self.control.state.set_activity(activity, steps);
    }

    /// Nothing unless the run records a trace.
    async fn tracer(
        &self,
        directory: &Path,
        clock: &EmulatedClock,
    ) -> anyhow::Result<Option<Arc<Tracer>>> {
        let scenario = &self.plan.scenario;
        let plugins = match &self.plan.app.plugins {
            Some(given) => given.clone(),
            None if scenario.names_tests() || scenario.audits_expiry() => {
                let plugins = Plugins::install(&self.plan.command).await?;
                Arc::new(plugins.for_scenario(scenario))
            }
            None => return Ok(None),
        };
        let files = RunnerFiles::create(directory, &scenario.tests)?;
        Ok(Some(Tracer::new(
            &scenario.test_faults,
            files,
            plugins,
            clock.clone(),
            self.plan.app.finds_races,
        )))
    }

    /// Gives up on `work` when there have been more than `requests` requests to stop.
    async fn unless_interrupted<T>(
        &self,
        requests: u32,
        work: impl Future<Output = anyhow::Result<T>>,
    ) -> anyhow::Result<T> {
        tokio::select! {
            biased;
            () = self.control.interrupt.exceeds(requests) => Err(Interrupted.into()),
            done = work => done,
        }
    }

    fn app_env(
        &self,
        shared: &Member,
        server: &LeaseServer,
        directory: &Path,
    ) -> anyhow::Result<AppEnv> {
        let mut env = shared.env.clone();
        let (asked_for, scenario) = (&self.plan.app.regions, &self.plan.scenario);
        if self.plan.app.no_default_region {
            env.set
                .retain(|name, _| !matches!(name.as_str(), "AWS_REGION" | "AWS_DEFAULT_REGION"));
        } else if !scenario.keys.is_empty() {
            // In any other region, the application would not find the scenario's keys.
            env.set_default_region_among(&scenario.topology.regions);
        } else if !asked_for.is_empty() {
            env.set_default_region_among(asked_for);
        } else {
            env.set_default_region(&shared.regions);
        }
        if self.plan.app.plugins.is_some() {
            // Test runners would publish each injected failure in GitHub's job summary and as an
            // annotation. The summary stays writable, for a script that appends to it regardless.
            env.unset.insert("GITHUB_ACTIONS");
            if env_var(&["GITHUB_STEP_SUMMARY"]).is_some() {
                env.insert("GITHUB_STEP_SUMMARY", "/dev/null");
            }
        }
        moto::ask_for_report(&mut env, directory);
        env.insert("MERIDIAN_HARNESS", &server.url);
        if let (None, Ok(program)) = (env_var(&["MERIDIAN_BIN"]), std::env::current_exe()) {
            env.insert("MERIDIAN_BIN", &program.to_string_lossy());
        }
        if self.plan.app.isolate_tests {
            // A reset of the shared cluster would remove the scenario's keys.
            inject_plugin(&mut env, directory, !self.plan.scenario.keys.is_empty())?;
        }
        Ok(env)
    }

    /// Runs the timeline, and ends all faults afterwards.
    async fn run_timeline(
        &self,
        env: AppEnv,
        clusters: Option<&Clusters>,
        clock_server: Option<Arc<ClockServer>>,
        held: HeldCalls,
        stalled: impl Future<Output = ()>,
    ) -> anyhow::Result<TimelineResult> {
        let shared = self.faults.lock().await.cluster(0);
        let names = self.plan.scenario.topology.regions.iter();
        let regions = names.map(|name| shared.client.region(name));
        let context = TaskContext {
            state: self.control.state.clone(),
            faults: self.faults.clone(),
            regions: regions.collect::<anyhow::Result<_>>()?,
            shared: Arc::new(shared),
            env: Arc::new(env),
            clock_server,
            launchers: self.launchers.clone(),
        };
        let work = context.shared.clock.work().clone();
        let timeline = Timeline::new(self.plan, self.control, context, clusters);
        let timeline = work.track(timeline.run(held, stalled)).await;
        let mut faults = self.faults.lock().await;
        match self.earlier_profile {
            Some(profile) => {
                foreign_faults::restore(&faults.cluster(0).client, &self.plan.scenario, profile)
                    .await?
            }
            None => faults.heal(&Heal::All).await?,
        }
        timeline
    }
}
