//! Resets and saves a cluster that runs in one process.
//!
//! A reset stops all nodes and starts new ones, as the next [generation](crate::routing::generation), from
//! the states that the regions had right after seeding. Ports stay open, and calls that arrive
//! meanwhile wait. Those under way [end at once](crate::serving::reset).

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use futures::future::{BoxFuture, try_join_all};
use meridian_chaos::Faults;
use meridian_kms::RegionName;
use meridian_scenario::seed::Seed;

use crate::admin::cluster_control::{ClusterControl, ResetNotAllowed};
use crate::process::client_ports::Clients;
use crate::process::node::Listeners;
use crate::process::supervisor::{NewNode, RunningNodes, StoppedNode};
use crate::routing::local_region::LocalRegion;
use crate::snapshot::Snapshot;
use crate::up::initial_state;
use crate::up::options::UpOptions;
use crate::up::origin::{self, Origin};

/// How long the nodes may take to start and to elect leaders.
const START_TIMEOUT: Duration = Duration::from_secs(30);

/// How long seeding may take during a reset.
const SEED_TIMEOUT: Duration = Duration::from_secs(300);

/// How long to wait for the last confirmations between regions after seeding.
const CONVERGENCE_TIMEOUT: Duration = Duration::from_secs(2);

/// What is awaited at the end of each reset.
pub type ResetHook = Arc<dyn Fn() -> BoxFuture<'static, ()> + Send + Sync>;

pub struct Lifecycle {
    options: UpOptions,
    nodes: Arc<RunningNodes>,
    origin: Mutex<Origin>,
    hooks: Mutex<Vec<ResetHook>>,
    /// Locked for a whole reset, hooks included. Has the nodes that a failed one has left stopped.
    stopped: tokio::sync::Mutex<Vec<StoppedNode>>,
}

impl Lifecycle {
    /// For a cluster that was started with these options, and with a seed that has keys.
    pub fn new(
        options: UpOptions,
        nodes: Arc<RunningNodes>,
        seed: Option<Arc<Seed>>,
        had_data: bool,
    ) -> Arc<Lifecycle> {
        let origin = Origin {
            states: options
                .settings
                .from
                .as_ref()
                .map(|it| it.states())
                .unwrap_or_default(),
            seed: seed.filter(|_| options.data_dir.is_none() || options.allow_reset),
            is_on_disk: had_data,
        };
        let lifecycle = Arc::new(Lifecycle {
            options,
            nodes,
            origin: Mutex::new(origin),
            hooks: Mutex::default(),
            stopped: tokio::sync::Mutex::default(),
        });
        // A process has one cluster.
        let control: Arc<dyn ClusterControl> = lifecycle.clone();
        let _ = lifecycle
            .nodes
            .process
            .lifecycle
            .set(Arc::downgrade(&control));
        lifecycle
    }

    /// Call this before clients are served. The future waits for the seed and then sets the profile,
    /// which would slow seeding down. If the cluster had no data, the seeded states are kept for
    /// resets, and calls wait until then so that they do not become part of them.
    pub async fn finish_start(self: Arc<Self>) -> BoxFuture<'static, ()> {
        let keeps_states = {
            let origin = lock(&self.origin);
            !origin.is_on_disk && origin.seed.is_some()
        };
        let mut exclusive = None;
        if keeps_states {
            exclusive = Some(self.nodes.exclusive.clone().lock_owned().await);
            self.nodes.process.regions.set_ready(false);
        }
        Box::pin(async move {
            let process = &self.nodes.process;
            // `RunningCluster::wait_until_seeded` reports a failure. The next reset seeds again.
            let is_seeded = process.seeding.done().await.is_ok();
            if keeps_states
                && is_seeded
                && let Err(error) = self.keep_seeded_states().await
            {
                tracing::warn!("the next reset will create the seeded keys again: {error:#}");
            }
            self.set_profile();
            if exclusive.is_some() {
                process.regions.set_ready(true);
            }
        })
    }

    pub fn after_reset(&self, hook: ResetHook) {
        lock(&self.hooks).push(hook);
    }

    pub fn set_origin(&self, snapshot: &Snapshot) {
        lock(&self.origin).states = snapshot.states();
    }

    async fn origin(&self) -> anyhow::Result<Origin> {
        let origin = lock(&self.origin).clone();
        let Some(data_dir) = self.options.data_dir.clone().filter(|_| origin.is_on_disk) else {
            return Ok(origin);
        };
        let regions = self.nodes.process.directory.names();
        let origin =
            tokio::task::spawn_blocking(move || origin.load(&data_dir, &regions)).await??;
        *lock(&self.origin) = origin.clone();
        Ok(origin)
    }

    async fn return_to_origin(&self, stopped: &mut Vec<StoppedNode>) -> anyhow::Result<()> {
        let (process, data_dir) = (&self.nodes.process, self.options.data_dir.as_deref());
        let Origin { states, seed, .. } = self.origin().await?;
        if let Some(data_dir) = data_dir {
            initial_state::commit(process, data_dir, &states).await?;
        }
        stopped.extend(self.end_generation().await);
        let configs = stopped.iter().map(|it| it.config.clone()).collect();
        let memories = initial_state::store(process, data_dir, configs, &states).await?;
        if let Some(seed) = &seed {
            process.seeding.begin_again(seed.clone());
        }
        let mut nodes = Vec::new();
        for (StoppedNode { config, ports }, memory) in
            std::mem::take(stopped).into_iter().zip(memories)
        {
            let listeners = match ports {
                Some(ports) => Listeners::beside(Clients::Served(ports), process, &config).await,
                None => Listeners::bind(process, &config).await,
            };
            nodes.push(NewNode {
                config,
                // Its supervisor tries again, and logs the error.
                listeners: listeners.ok(),
                memory,
            });
        }
        self.nodes.restart_nodes(nodes);
        let started = self.wait_for_nodes().await;
        self.nodes.start_observers();
        started?;
        if seed.is_some() {
            let seeded = tokio::time::timeout(SEED_TIMEOUT, process.seeding.done()).await;
            seeded.context("timed out creating the keys of the seed file")??;
            self.keep_seeded_states().await?;
        }
        self.set_profile();
        Ok(())
    }

    /// Stops all nodes, ends all faults, and clears what the process has counted.
    async fn end_generation(&self) -> Vec<StoppedNode> {
        let process = &self.nodes.process;
        let (faults, recorder) = (&process.faults, process.recorder());
        self.nodes.stop_observers().await;
        if let Some(recorder) = &recorder {
            recorder.write_faults(faults);
            if faults
                .current()
                .iter(faults.clock.now_ms())
                .next()
                .is_none()
            {
                // The judge then checks convergence too, if the regions have nothing left to send.
                recorder.healed();
            }
        }
        let ending = process.generation.get();
        // Without states, the interrupted reads fail like the writes.
        let last_states = ending.states.consistent(Duration::ZERO).await;
        ending.reset.send(last_states.unwrap_or_default());
        // In this order: a crashed node must not restart, and a slow disk must not delay the stop.
        let stopping = self.nodes.stop_nodes();
        faults.change(Faults::clear);
        let stopped = stopping.await;
        if let Some(recorder) = &recorder {
            recorder.write_faults(faults);
        }
        faults.clock.reset_date();
        process.generation.advance(&process.directory);
        process.wrapping_keys.reset();
        faults.reset_counts();
        process.metrics.reset_requests();
        if let Some(throttle) = &process.access.throttle {
            throttle.clear();
        }
        if let Some(audit) = &process.audit {
            audit.reset();
        }
        stopped
    }

    async fn wait_for_nodes(&self) -> anyhow::Result<()> {
        let process = &self.nodes.process;
        let mut regions = Vec::new();
        for (name, region) in process.regions.here() {
            let nodes = process.directory.nodes(&name).len();
            regions.push(async move {
                let elected =
                    tokio::time::timeout(START_TIMEOUT, elect_leader(&region, nodes)).await;
                elected.with_context(|| {
                    format!("the nodes of {name} failed to start; see the cluster's log")
                })
            });
        }
        try_join_all(regions).await.map(drop)
    }

    async fn keep_seeded_states(&self) -> anyhow::Result<()> {
        let states = self.nodes.process.generation.get().states;
        // Anything that is left is sent after each reset.
        let _ = states.converged(CONVERGENCE_TIMEOUT).await;
        let states = states.consistent(START_TIMEOUT).await;
        let states = states.map_err(|why| anyhow!(why))?;
        if let Some(data_dir) = &self.options.data_dir {
            origin::save_seeded(&self.nodes.process, data_dir, &states).await?;
        }
        *lock(&self.origin) = Origin {
            states,
            seed: None,
            is_on_disk: false,
        };
        Ok(())
    }

    fn set_profile(&self) {
        let process = &self.nodes.process;
        if let Some(profile) = self.options.profile {
            let names = process.directory.names();
            let names: Vec<String> = names.iter().map(ToString::to_string).collect();
            process.faults.change(|it| it.set_profile(profile, &names));
        }
    }
}

impl ClusterControl for Lifecycle {
    fn reset(self: Arc<Self>) -> BoxFuture<'static, anyhow::Result<Vec<RegionName>>> {
        Box::pin(async move {
            if let (Some(data_dir), false) = (&self.options.data_dir, self.options.allow_reset) {
                return Err(ResetNotAllowed(data_dir.display().to_string()).into());
            }
            let resetting = tokio::spawn(async move {
                let process = &self.nodes.process;
                let mut stopped = self.stopped.lock().await;
                let exclusive = self.nodes.exclusive.lock().await;
                ensure!(!self.nodes.has_stopped(), "the cluster has stopped");
                process.regions.set_ready(false);
                let reset = self.return_to_origin(&mut stopped).await;
                process.regions.set_ready(true);
                // A hook may add a fault that starts a region.
                drop(exclusive);
                reset?;
                let hooks = lock(&self.hooks).clone();
                for hook in hooks {
                    hook().await;
                }
                Ok(process.directory.names())
            });
            resetting.await?
        })
    }

    fn snapshot(&self) -> BoxFuture<'_, anyhow::Result<Snapshot>> {
        Box::pin(async move {
            let process = &self.nodes.process;
            let _exclusive = self.nodes.exclusive.lock().await;
            let states = process.generation.get().states;
            let states = states.consistent(START_TIMEOUT).await;
            let mut snapshot = process.sealed_snapshot(&states.map_err(|why| anyhow!(why))?);
            if self.options.data_dir.is_none() {
                snapshot.add_secrets(&process.secrets, self.options.settings.from.as_deref());
            }
            Ok(snapshot)
        })
    }

    fn converged(&self, timeout: Duration) -> BoxFuture<'_, Result<(), String>> {
        Box::pin(async move {
            let process = &self.nodes.process;
            let converged = || async { process.generation.states().converged(timeout).await };
            process.regions.retry_after_resets(converged).await
        })
    }
}

/// Waits until all nodes of a region run, and it has a leader that can answer.
async fn elect_leader(region: &LocalRegion, nodes: usize) {
    const POLL: Duration = Duration::from_millis(1);
    while region.running().count() < nodes {
        tokio::time::sleep(POLL).await;
    }
    if let Some(kms) = region.pick() {
        // By itself it would wait for one heartbeat first.
        kms.node().group.trigger_election().await;
    }
    loop {
        if let Some(leader) = region.pick().filter(|it| it.node().is_leader())
            && leader.node().barrier().await
        {
            return;
        }
        tokio::time::sleep(POLL).await;
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
