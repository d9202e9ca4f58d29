//! The clusters that a run starts: the shared one, and those that single tests lease.

use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::Context;
use futures::FutureExt;
use meridian_emulators::reset::reset_others;
use meridian_judge::call::BYSTANDER;
use meridian_kms::RegionName;
use meridian_node::{
    CallInterceptor, ClusterSettings, Interception, RunningCluster, Snapshot, UpOptions, Verdict,
};
use meridian_scenario::Scenario;
use meridian_scenario::seed::Seed;
use serde::Deserialize;
use tokio::sync::{Mutex, RwLock};

use crate::app::aws_proxy::AwsProxy;
use crate::app::{AppEnv, AppOptions};
use crate::connection::Connection;
use crate::event::OnEvent;
use crate::shared_faults::SharedFaults;
use crate::timeline::call_triggers::CallTriggers;
use crate::tracer::Tracer;

const START_TIMEOUT: Duration = Duration::from_secs(30);

/// How a test wants its cluster to differ from the shared one.
#[derive(Clone, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LeaseRequest {
    regions: Option<Vec<String>>,
    seed_file: Option<PathBuf>,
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
    /// Empty once the cluster has stopped.
    running: RwLock<Option<RunningCluster>>,
    _proxy: Option<AwsProxy>,
}

/// Starts the clusters of a run.
pub(crate) struct Launcher {
    pub settings: ClusterSettings,
    pub scenario: Scenario,
    pub app: AppOptions,
    /// For histories and AWS configuration files.
    pub directory: PathBuf,
    pub faults: Arc<Mutex<SharedFaults>>,
    pub triggers: Arc<CallTriggers>,
    pub tracer: Option<Arc<Tracer>>,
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
        let shared = clusters.lease(LeaseRequest::default()).await?;
        Ok((clusters, shared))
    }

    /// Lets leased clusters start with the keys that the shared cluster has now.
    pub async fn snapshot_shared(&self) -> anyhow::Result<()> {
        let mut pool = self.pool.lock().await;
        let shared = pool.members[0].clone();
        let running = shared.running.read().await;
        let snapshot = running.as_ref().context(STOPPED)?.snapshot().await?;
        pool.snapshot = Some(Arc::new(snapshot));
        Ok(())
    }

    /// Pauses or resumes the request quotas of the shared cluster.
    pub async fn set_quotas_paused(&self, is_paused: bool) {
        let shared = self.pool.lock().await.members[0].clone();
        if let Some(cluster) = &*shared.running.read().await {
            cluster.set_quotas_paused(is_paused);
        }
    }

    /// A clean cluster: an idle one that fits, or else a new one.
    pub async fn lease(&self, request: LeaseRequest) -> anyhow::Result<Arc<Member>> {
        let mut pool = self.pool.lock().await;
        let fits = |number: &usize| pool.members[*number].request == request;
        if let Some(index) = pool.idle.iter().position(fits) {
            let number = pool.idle.swap_remove(index);
            return Ok(pool.members[number].clone());
        }
        let (number, snapshot) = (pool.members.len(), pool.snapshot.clone());
        let member = Arc::new(self.launcher.start(number, request, snapshot).await?);
        pool.members.push(member.clone());
        Ok(member)
    }

    /// Resets a leased cluster, and keeps it for the next lease.
    pub async fn release(&self, number: usize) -> anyhow::Result<()> {
        let is_leased = number > 0 && !self.pool.lock().await.idle.contains(&number);
        anyhow::ensure!(is_leased, "cluster {number} is not leased");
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

    pub async fn members(&self) -> Vec<Arc<Member>> {
        self.pool.lock().await.members.clone()
    }
}

const STOPPED: &str = "the run has ended";

impl Member {
    /// Judges the history once the regions agree or the timeout has passed, and stops the cluster.
    /// Also returns how often each kind of fault had an effect.
    pub async fn finish(
        &self,
        timeout: Duration,
    ) -> anyhow::Result<(Verdict, Vec<(&'static str, u64)>)> {
        let cluster = self.running.write().await.take().context(STOPPED)?;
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
        if number > 0 {
            (settings.listen, settings.record) = (None, None);
        }
        let history = settings
            .record
            .get_or_insert(directory.join("history.jsonl"))
            .clone();
        settings.from = snapshot.filter(|_| request.seed_file.is_none());
        settings.seed_file = request.seed_file.clone().or(settings.seed_file);
        let options = self.up_options(&request, settings)?;
        let seed = options.read_seed()?;
        let cluster = RunningCluster::start(options).await?;
        cluster.wait_until_healthy(START_TIMEOUT).await?;
        cluster.wait_until_seeded().await?;
        let connection = Connection::local(&cluster).await?;
        let endpoint = connection.client.endpoint().to_owned();

        let mut env = match self.app.real_aws {
            true => AppEnv::with_real_aws(&endpoint),
            false => AppEnv::isolated(&endpoint, &directory, self.app.test_secret.as_deref())?,
        };
        if let Some(seed) = &seed {
            env.add_seeded_keys(seed);
        }
        let proxy = match self.app.as_aws {
            true => Some(AwsProxy::start(&endpoint, &[], self.on_event.clone()).await?),
            false => None,
        };
        env.set.extend(proxy.iter().flat_map(AwsProxy::variables));

        cluster.interceptor().set_seed(self.scenario.seed);
        self.intercept_calls(cluster.interceptor(), number);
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
        let regions = cluster.regions().iter();
        Ok(Member {
            number,
            endpoint,
            regions: regions.map(|it| it.name.to_string()).collect(),
            env,
            history,
            seed: seed.map(Arc::new),
            request,
            running: RwLock::new(Some(cluster)),
            _proxy: proxy,
        })
    }

    /// Shows the application's calls to the timeline and then to the tracer, if either needs them.
    fn intercept_calls(&self, cluster: CallInterceptor, number: usize) {
        if self.triggers.is_empty() && self.tracer.is_none() {
            return;
        }
        // The tracer holds the cluster, which must not hold the tracer.
        let (triggers, tracer) = (
            self.triggers.clone(),
            self.tracer.as_ref().map(Arc::downgrade),
        );
        if let Some(tracer) = &self.tracer {
            tracer.add_cluster(number, cluster.clone());
        }
        cluster.before_each_call(Arc::new(move |call| {
            let held = triggers.hold(number, &call);
            let tracer = tracer.as_ref().and_then(Weak::upgrade);
            async move {
                held.await;
                match tracer.filter(|_| call.invocation.as_deref() != Some(BYSTANDER)) {
                    Some(tracer) => tracer.intercept(number, call).await,
                    None => Interception::default(),
                }
            }
            .boxed()
        }));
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
            nodes_per_region: topology.nodes_per_region,
            settings,
            ..UpOptions::in_memory(regions)
        })
    }
}
