//! Carries out one task of a scenario on the clusters of a run.

use std::sync::Arc;

use anyhow::{Context, bail};
use futures::future::try_join_all;
use meridian_chaos::{At, Effect};
use meridian_client::Region;
use meridian_proto::v1::Fault;
use meridian_scenario::{Answer, Call, CallEnd, Ending, Task};
use tokio::sync::Mutex;

use super::allow_rotation::allow_rotation;
use super::call_triggers::TriggeringCall;
use super::state::RunState;
use super::{calls, probe, workload};
use crate::app::AppEnv;
use crate::app::launchers::Launchers;
use crate::connection::{Connection, call_as_key_owner};
use crate::fault_step::TRIGGERING_KEY;
use crate::shared_faults::SharedFaults;
use crate::skip_waits::server::ClockServer;

/// What the tasks of a run share.
#[derive(Clone)]
pub(crate) struct TaskContext {
    pub state: RunState,
    pub faults: Arc<Mutex<SharedFaults>>,
    /// The shared cluster, and clients for the scenario's regions in it.
    pub shared: Arc<Connection>,
    pub regions: Arc<[Region]>,
    pub env: Arc<AppEnv>,
    pub launchers: Arc<Launchers>,
    /// Set if the application's clock can move.
    pub clock_server: Option<Arc<ClockServer>>,
}

impl TaskContext {
    /// The environment of the application and of probes, with the keys that exist by now.
    pub fn app_env(&self) -> AppEnv {
        let mut env = AppEnv::clone(&self.env);
        for (name, id) in self.state.bindings().key_ids() {
            env.add_key(name, &id.to_string());
        }
        env
    }

    /// A call or a fault that a call of the application triggered goes to that call's cluster.
    pub async fn run(&self, task: Task, trigger: Option<TriggeringCall>) -> Ending {
        let ending = self.try_run(task, trigger).await;
        ending.unwrap_or_else(|error| Ending::Failed(format!("{error:#}")))
    }

    async fn try_run(&self, task: Task, trigger: Option<TriggeringCall>) -> anyhow::Result<Ending> {
        let cluster = match trigger {
            Some(call) => Arc::new(self.faults.lock().await.cluster(call.cluster)),
            None => self.shared.clone(),
        };
        match task {
            Task::Call { region, call, .. } if call.key() == Some(TRIGGERING_KEY) => {
                let end = call_on_triggering_key(&cluster, &region, &call, trigger).await?;
                return Ok(Ending::Call(end));
            }
            Task::Call { region, node, call } => {
                let region = cluster.region(&region, node)?;
                let end = calls::call(&self.state, &cluster.client, &region, &call).await;
                return Ok(end.map_or_else(Ending::Failed, Ending::Call));
            }
            Task::Probe(it) => return Ok(Ending::Probed(probe::probe(&it, &self.app_env()).await)),
            Task::AllowRotation(name) => {
                let local = cluster
                    .local
                    .as_ref()
                    .context("it needs a cluster that the run starts itself")?;
                let key = self.state.with_bindings(|it| it.key(&name));
                allow_rotation(
                    local,
                    key.with_context(|| format!("the key {name} does not exist"))?,
                )
                .await?;
            }
            Task::Run(_) | Task::Service(_) => bail!("the timeline starts the application itself"),
            Task::Workload(it) => {
                workload::work(&self.state, &cluster.client, &self.regions, &it).await;
            }
            Task::Fault(fault) => {
                let fault = self.state.with_bindings(|it| it.fault(fault));
                match trigger {
                    Some(call) => cluster.add_fault(with_key_of(call, fault)).await?,
                    None => self.faults.lock().await.add_fault(fault).await?,
                }
            }
            Task::Heal(heal) => self.faults.lock().await.heal(&heal).await?,
            Task::Advance { by, keep_sessions } => {
                let seconds = by.ms().unsigned_abs().div_ceil(1_000);
                let mut faults = self.faults.lock().await;
                faults.advance_clock(seconds, keep_sessions).await?;
            }
            Task::Skip(by) => {
                // Steps that fall due meanwhile need the lock.
                let clusters = self.faults.lock().await.clusters().to_vec();
                try_join_all(
                    clusters
                        .iter()
                        .map(|it| it.skip_time(by.ms().unsigned_abs())),
                )
                .await?;
            }
            Task::Profile(profile) => self.faults.lock().await.set_profile(profile).await?,
        }
        Ok(Ending::Done)
    }
}

/// `expire-material` needs a key. If it names none, it takes that of the triggering call.
fn with_key_of(call: TriggeringCall, mut fault: Fault) -> Fault {
    if let (Some(At::Keys(keys)), Some(Effect::ExpireMaterial(()))) = (&mut fault.at, &fault.effect)
        && keys.key_id.is_none()
    {
        keys.key_id = call.key.map(|key| key.id.to_string());
    }
    fault
}

/// Calls as the root user of the key's account.
async fn call_on_triggering_key(
    cluster: &Connection,
    region: &str,
    call: &Call,
    trigger: Option<TriggeringCall>,
) -> anyhow::Result<CallEnd> {
    let refused = |code: &str, message: String| CallEnd::Error {
        code: code.to_owned(),
        message,
    };
    let Some(key) = trigger.and_then(|it| it.key) else {
        let message = "the triggering call does not use a known key";
        return Ok(refused("NotFoundException", message.into()));
    };
    let local = cluster.local.as_ref().context("the cluster is remote")?;
    let answer = call_as_key_owner(local, region, call.operation(), key).await?;
    Ok(match answer {
        Ok(response) => CallEnd::Ok(Answer::of(&response, |_| None)),
        Err(error) => refused("Refused", error),
    })
}
