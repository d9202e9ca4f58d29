//! The clusters that a run starts: the shared one, and those that single tests lease.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::Context;
use futures::FutureExt;
use futures::future::OptionFuture;
use meridian_emulators::reset::reset_others;
use meridian_judge::call::BYSTANDER;
use meridian_kms::{AccountId, RegionName};
use meridian_node::{
    BeforeCall, CallInterceptor, ClusterSettings, EmulatedClock, Interception, RunningCluster,
    Snapshot, UpOptions, Verdict,
};
use meridian_scenario::Scenario;
use meridian_scenario::seed::{Authorization, Seed};
use rustix::process::{Pid, test_kill_process};
use serde::Deserialize;
use tokio::sync::{Mutex, RwLock};

use crate::app::aws_proxy::AwsProxy;
use crate::app::{AppEnv, AppOptions};
use crate::connection::Connection;
use crate::event::OnEvent;
use crate::missed_faults::MissedFaults;
use crate::role::RunRole;
use crate::shared_faults::SharedFaults;
use crate::skip_waits::{WaitSkipper, skip_until_converged};
use crate::timeline::call_triggers::CallTriggers;
use crate::tracer::Tracer;

const START_TIMEOUT: Duration = Duration::from_secs(30);

/// How a test wants its cluster to differ from the shared one.
#[derive(Clone, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LeaseRequest {
    regions: Option<Vec<String>>,
    seed_file: Option<PathBuf>,
    /// Starts with the keys that the cluster at this endpoint has now.
    copy_of: Option<String>,
}

/// One started cluster.
pub(crate) struct Member {
    /// The shared cluster has the number 0.
    pub number: usize,
    pub endpoint: String,
    pub regions: Vec<String>,
    /// Points an application at this cluster.
    pub env: AppEnv,
    pub history: PathBuf,
    pub seed: Option<Arc<Seed>>,
    request: LeaseRequest,
    /// For a copy of another cluster, the regions whose secrets it has.
    copied_regions: Option<Vec<RegionName>>,
    /// Empty once the cluster has stopped.
    running: RwLock<Option<RunningCluster>>,
    _proxy: Option<AwsProxy>,
}

/// Starts the clusters of a run.
pub(crate) struct Launcher {
    pub settings: ClusterSettings,
    pub scenario: Scenario,
    pub app: AppOptions,
    pub has_application: bool,
    pub role: Option<RunRole>,
    /// For histories and AWS configuration files.
    pub directory: PathBuf,
    pub faults: Arc<Mutex<SharedFaults>>,
    pub triggers: Arc<CallTriggers>,
    pub tracer: Option<Arc<Tracer>>,
    pub skipper: Option<Arc<WaitSkipper>>,
    /// That of the shared cluster.
    pub clock: EmulatedClock,
    pub missed_faults: Arc<MissedFaults>,
    pub on_event: OnEvent,
}

pub(crate) struct Clusters {
    launcher: Launcher,
    pool: Mutex<Pool>,
}

#[derive(Default)]
struct Pool {
    members: Vec<Arc<Member>>,
    /// The numbers of clusters that were given back and reset.
    idle: Vec<usize>,
    /// The process that leased each cluster last. Its clients may still have that endpoint, so no
    /// other process gets the cluster while it runs.
    owners: BTreeMap<usize, Option<Pid>>,
    /// What new clusters start from.
    snapshot: Option<Arc<Snapshot>>,
}

impl Clusters {
    /// Starts the shared cluster.
    pub async fn start(launcher: Launcher) -> anyhow::Result<(Clusters, Arc<Member>)> {
        let pool = Mutex::new(Pool {
            snapshot: launcher.settings.from.clone(),
            ..Pool::default()
        });
        let clusters = Clusters { launcher, pool };
        let shared = clusters.lease(LeaseRequest::default(), None, None).await?;
        Ok((clusters, shared))
    }

    /// Lets leased clusters start with the keys that the shared cluster has now.
    pub async fn snapshot_shared(&self) -> anyhow::Result<()> {
        let mut pool = self.pool.lock().await;
        pool.snapshot = Some(pool.members[0].snapshot().await?);
        Ok(())
    }

    /// Pauses or resumes the request quotas of the shared cluster.
    pub async fn set_quotas_paused(&self, is_paused: bool) {
        let shared = self.pool.lock().await.members[0].clone();
        if let Some(cluster) = &*shared.running.read().await {
            cluster.set_quotas_paused(is_paused);
        }
    }

    /// An idle cluster that fits, or else a new one. `owner` is the process that the request names.
    /// `process` is that one, or else the one that sent the request.
    pub async fn lease(
        &self,
        request: LeaseRequest,
        owner: Option<Pid>,
        process: Option<u32>,
    ) -> anyhow::Result<Arc<Member>> {
        let mut pool = self.pool.lock().await;
        let copy = pool.copy_for(&request).await?;
        let member = if let Some(idle) = pool.take_idle(&request, copy.as_deref(), owner) {
            if let Some(copy) = &copy {
                idle.reset_to(copy).await?;
            }
            idle
        } else {
            let (number, snapshot) = (pool.members.len(), copy.or(pool.snapshot.clone()));
            let member = Arc::new(self.launcher.start(number, request, snapshot).await?);
            pool.members.push(member.clone());
            if number == 1 && !self.launcher.intercepts_from_start() {
                self.launcher
                    .intercept_calls(pool.members[0].interceptor().await?, 0);
            }
            member
        };
        pool.owners.insert(member.number, owner);
        if member.number > 0 {
            let (cluster, missed) = (member.interceptor().await?, &self.launcher.missed_faults);
            let uses_shared = member.request.copy_of.is_some();
            missed.begin_lease(member.number, cluster, uses_shared, process);
        }
        Ok(member)
    }

    /// Brings a copy up to date, unless it has had a request or lacks a region.
    pub async fn refresh(&self, number: usize) -> anyhow::Result<()> {
        if self.launcher.missed_faults.is_leased_and_unused(number) {
            let pool = self.pool.lock().await;
            let member = &pool.members[number];
            let copy = pool.copy_for(&member.request).await?;
            if let Some(copy) = copy.filter(|it| member.copied_regions == Some(it.regions())) {
                member.reset_to(&copy).await?;
            }
        }
        Ok(())
    }

    /// Resets a leased cluster, and keeps it for the next lease.
    pub async fn release(&self, number: usize) -> anyhow::Result<()> {
        let is_leased = number > 0 && !self.pool.lock().await.idle.contains(&number);
        anyhow::ensure!(is_leased, "cluster {number} is not leased");
        self.launcher.missed_faults.end_lease(number);
        self.reset(number).await?;
        self.pool.lock().await.idle.push(number);
        Ok(())
    }

    pub async fn reset(&self, number: usize) -> anyhow::Result<()> {
        let member = self.pool.lock().await.members.get(number).cloned();
        let member = member.with_context(|| format!("cluster {number} does not exist"))?;
        let running = member.running.read().await;
        running.as_ref().context(STOPPED)?.reset().await?;
        // Leased clusters run side by side, and share the emulator of the other services.
        if let (0, Some(others)) = (number, &self.launcher.settings.others)
            && let Err(why) = reset_others(others).await
        {
            tracing::warn!(why, "the other services were not reset");
        }
        Ok(())
    }

    /// Ends the waits that are open, and notes the end of the run in each history.
    pub async fn end_run(&self) {
        for member in self.members().await {
            if let Ok(cluster) = member.interceptor().await {
                cluster.end_run();
            }
        }
    }

    pub async fn members(&self) -> Vec<Arc<Member>> {
        self.pool.lock().await.members.clone()
    }
}

impl Pool {
    async fn copy_for(&self, request: &LeaseRequest) -> anyhow::Result<Option<Arc<Snapshot>>> {
        let Some(endpoint) = &request.copy_of else {
            return Ok(None);
        };
        let source = self.members.iter().find(|it| it.endpoint == *endpoint);
        let source = source.with_context(|| format!("{endpoint} is not a cluster of this run"))?;
        anyhow::ensure!(
            source.request.seed_file == request.seed_file,
            "the cluster at {endpoint} has another seed file"
        );
        source.snapshot().await.map(Some)
    }

    fn take_idle(
        &mut self,
        request: &LeaseRequest,
        copy: Option<&Snapshot>,
        owner: Option<Pid>,
    ) -> Option<Arc<Member>> {
        let copied_regions = copy.map(Snapshot::regions);
        let find = |accepts: &dyn Fn(Option<Pid>) -> bool| {
            self.idle.iter().position(|number| {
                let member = &self.members[*number];
                member.request == *request
                    && member.copied_regions == copied_regions
                    && accepts(self.owners.get(number).copied().flatten())
            })
        };
        let has_ended = |last: Option<Pid>| last.is_none_or(|it| test_kill_process(it).is_err());
        let index = find(&|last| last == owner).or_else(|| find(&has_ended))?;
        Some(self.members[self.idle.swap_remove(index)].clone())
    }
}

const STOPPED: &str = "the run has ended";

impl Member {
    async fn snapshot(&self) -> anyhow::Result<Arc<Snapshot>> {
        let running = self.running.read().await;
        Ok(Arc::new(
            running.as_ref().context(STOPPED)?.snapshot().await?,
        ))
    }

    async fn reset_to(&self, snapshot: &Snapshot) -> anyhow::Result<()> {
        let running = self.running.read().await;
        let cluster = running.as_ref().context(STOPPED)?;
        cluster.set_origin(snapshot);
        cluster.reset().await
    }

    async fn interceptor(&self) -> anyhow::Result<CallInterceptor> {
        let running = self.running.read().await;
        Ok(running.as_ref().context(STOPPED)?.interceptor())
    }

    /// Judges the history once the regions agree or the timeout has passed, and stops the cluster.
    /// Also returns how often each kind of fault had an effect.
    pub async fn finish(
        &self,
        mut timeout: Duration,
        skips_waits: bool,
    ) -> anyhow::Result<(Verdict, Vec<(&'static str, u64)>)> {
        let cluster = self.running.write().await.take().context(STOPPED)?;
        if skips_waits {
            let interceptor = cluster.interceptor();
            let skip = skip_until_converged(&interceptor, timeout);
            // real time: a region may not recover.
            timeout = tokio::time::timeout(timeout, skip)
                .await
                .unwrap_or_default();
        }
        let verdict = cluster.verdict(timeout).await;
        let effects = cluster.faults_struck().into_iter().collect();
        cluster.stop().await;
        let verdict = verdict?.context("the cluster did not record a history")?;
        Ok((verdict, effects))
    }

    pub async fn stop(&self) {
        if let Some(cluster) = self.running.write().await.take() {
            cluster.stop().await;
        }
    }
}

impl Launcher {
    async fn start(
        &self,
        number: usize,
        request: LeaseRequest,
        snapshot: Option<Arc<Snapshot>>,
    ) -> anyhow::Result<Member> {
        // A start that failed has left its files, so the number is not unique.
        let directory = tempfile::tempdir_in(&self.directory)?.keep();
        let mut settings = self.settings.clone();
        let clock = settings.clock.insert(self.clock.clone());
        if number > 0 {
            (settings.listen, settings.record) = (None, None);
            *clock = EmulatedClock::default();
            clock.set_client_skipped_ms(self.clock.client_skipped_ms());
        }
        let history = settings
            .record
            .get_or_insert(directory.join("history.jsonl"))
            .clone();
        let copy = snapshot.as_deref().filter(|_| request.copy_of.is_some());
        let copied_regions = copy.map(Snapshot::regions);
        settings.from =
            snapshot.filter(|_| request.seed_file.is_none() || request.copy_of.is_some());
        settings.seed_file = request.seed_file.clone().or(settings.seed_file);
        let options = self.up_options(&request, settings)?;
        let seed = options.read_seed()?;
        let cluster = RunningCluster::start(options).await?;
        cluster.wait_until_healthy(START_TIMEOUT).await?;
        cluster.wait_until_seeded().await?;
        let connection = Connection::local(&cluster).await?;
        let endpoint = connection.client.endpoint().to_owned();

        let mut env = match &self.role {
            Some(role) => AppEnv::with_role(&endpoint, &directory, &role.session(&cluster).await?)?,
            None if self.app.real_aws => AppEnv::with_real_aws(&endpoint),
            None => AppEnv::isolated(&endpoint, &directory, self.app.test_secret.as_deref())?,
        };
        if let Some(seed) = &seed {
            env.add_seeded_keys(seed);
        }
        env.insert("MERIDIAN_IDENTITIES", self.identities(seed.as_ref()));
        let proxy = match self.app.as_aws {
            true => Some(AwsProxy::start(&endpoint, &[], self.on_event.clone()).await?),
            false => None,
        };
        env.set.extend(proxy.iter().flat_map(AwsProxy::variables));

        cluster.interceptor().set_seed(self.scenario.seed);
        if self.has_application {
            cluster.interceptor().begin_run();
        }
        if number > 0 || self.intercepts_from_start() {
            self.intercept_calls(cluster.interceptor(), number);
        }
        let faults = Arc::downgrade(&self.faults);
        cluster.after_reset(Arc::new(move || {
            let faults = faults.upgrade();
            async move {
                if let Some(faults) = faults
                    && let Err(error) = faults.lock().await.apply_to(number).await
                {
                    tracing::error!(%error, "cannot restore the run's faults after a reset");
                }
            }
            .boxed()
        }));
        self.faults.lock().await.add_cluster(connection).await?;
        if let Some(skipper) = &self.skipper {
            skipper.add_cluster(cluster.interceptor());
        }
        let regions = cluster.regions().iter();
        Ok(Member {
            number,
            endpoint,
            regions: regions.map(|it| it.name.to_string()).collect(),
            env,
            history,
            seed: seed.map(Arc::new),
            request,
            copied_regions,
            running: RwLock::new(Some(cluster)),
            _proxy: proxy,
        })
    }

    /// Tells the plugin for moto whether the run depends on who sends a request.
    fn identities(&self, seed: Option<&Seed>) -> &'static str {
        let has_principals =
            |it: &Seed| it.authorization == Authorization::Enforced || !it.accounts.is_empty();
        let has_keys =
            seed.is_some() || self.settings.from.is_some() || !self.scenario.keys.is_empty();
        if self.role.is_some() || seed.is_some_and(has_principals) {
            "defined"
        } else if has_keys || self.settings.default_account != AccountId::default() {
            "account"
        } else {
            "unused"
        }
    }

    /// Otherwise the shared cluster's calls are intercepted only from the first lease on.
    fn intercepts_from_start(&self) -> bool {
        !self.triggers.is_empty() || self.tracer.is_some() || self.skipper.is_some()
    }

    /// Shows the application's calls to the timeline and then to the tracer.
    fn intercept_calls(&self, cluster: CallInterceptor, number: usize) {
        let missed_faults = Arc::downgrade(&self.missed_faults);
        // The tracer holds the cluster, which must not hold the tracer.
        let (triggers, tracer) = (
            self.triggers.clone(),
            self.tracer.as_ref().map(Arc::downgrade),
        );
        if let Some(tracer) = &self.tracer {
            tracer.add_cluster(number, cluster.clone());
        }
        let skipper = self
            .skipper
            .as_ref()
            .map(Arc::downgrade)
            .unwrap_or_default();
        let on_message = {
            let skipper = skipper.clone();
            move |invocation: &str| {
                if let Some(skipper) = skipper.upgrade() {
                    skipper.record_arrival(invocation);
                }
            }
        };
        let before: BeforeCall = Arc::new(move |call, preview| {
            let is_application = call.invocation.as_deref() != Some(BYSTANDER);
            if let Some(missed_faults) = missed_faults
                .upgrade()
                .filter(|_| is_application && !call.is_stream())
            {
                missed_faults.record_request(number, call.client_port);
            }
            let held = triggers.hold(number, &call);
            let tracer = tracer.as_ref().and_then(Weak::upgrade);
            let skipper = skipper.upgrade().filter(|_| is_application);
            async move {
                let request = OptionFuture::from(
                    skipper
                        .clone()
                        .filter(|_| !call.is_stream())
                        .map(|it| it.open_request(number, &call)),
                )
                .await;
                held.await;
                let mut interception = match tracer.filter(|_| is_application) {
                    Some(tracer) => tracer.intercept(number, call.clone(), preview).await,
                    None => Interception::default(),
                };
                if let Some(skipper) = skipper.filter(|_| call.is_stream()) {
                    skipper.open_stream(number, &call, &mut interception);
                }
                if let Some(request) = request {
                    let after = interception.after.take();
                    interception.after = Some(Box::new(|outcome| {
                        request.finish(outcome.is_err());
                        OptionFuture::from(after.map(|it| it(outcome)))
                            .map(drop)
                            .boxed()
                    }));
                }
                interception
            }
            .boxed()
        });
        cluster.before_each_call(before, Arc::new(on_message));
    }

    fn up_options(
        &self,
        request: &LeaseRequest,
        settings: ClusterSettings,
    ) -> anyhow::Result<UpOptions> {
        let topology = &self.scenario.topology;
        // The faults of the run need the regions of the scenario.
        let names = request.regions.iter().flatten().chain(&topology.regions);
        let mut regions: Vec<RegionName> = Vec::new();
        for name in names {
            let region = name.parse().ok();
            let region = region.with_context(|| format!("{name:?} is not a region name"))?;
            if !regions.contains(&region) {
                regions.push(region);
            }
        }
        Ok(UpOptions {
            founds_regions: true,
            cluster_secret: self.role.as_ref().and_then(RunRole::cluster_secret),
            nodes_per_region: topology.nodes_per_region,
            settings,
            ..UpOptions::in_memory(regions)
        })
    }
}
