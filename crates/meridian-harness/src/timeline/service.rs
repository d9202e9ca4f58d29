//! Waits until a service is ready, and sends it probes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use meridian_analysis::service::ProbeSample;
use meridian_scenario::action::Probe;
use meridian_scenario::service::Service;
use tokio::sync::oneshot;
use tokio::task::JoinSet;
use tokio::time::MissedTickBehavior;

use super::probe;
use crate::app::{AppEnv, Output};
use crate::error::advice;

const READY_POLL_INTERVAL: Duration = Duration::from_millis(100);

async fn send(service: &Service, it: &Probe, env: &AppEnv) -> Result<(), String> {
    probe::once(it, env, &Output::Discard, service.timeout.into()).await
}

/// # Errors
/// A probe is malformed, or another process would get the probes of the service that is about to start.
pub(super) async fn check_probes(service: &Service, env: &AppEnv) -> anyhow::Result<()> {
    for it in &service.probes {
        let Probe::Http {
            url,
            method,
            body,
            headers,
            ..
        } = it
        else {
            continue;
        };
        probe::http_request(url, *method, body, headers).map_err(anyhow::Error::msg)?;
        if !service.command.is_empty() && send(service, it, env).await.is_ok() {
            return Err(advice(
                format!("{url} responds although the service has not started"),
                "stop the process that listens there, or give the service another port",
            ));
        }
    }
    Ok(())
}

/// Fails with the last error of the first probe that does not succeed in time.
pub(super) async fn wait_until_ready(service: &Service, env: &AppEnv) -> Result<(), String> {
    let began = Instant::now();
    for it in &service.probes {
        while let Err(error) = send(service, it, env).await {
            if began.elapsed() >= Duration::from(service.ready_within) {
                return Err(error);
            }
            tokio::time::sleep(READY_POLL_INTERVAL).await;
        }
    }
    Ok(())
}

/// Sends each probe at a fixed rate, as users do not wait for each other. Dropping it cancels them.
pub(super) struct ProbeSender {
    stop: oneshot::Sender<()>,
    task: JoinSet<Vec<ProbeSample>>,
}

impl ProbeSender {
    pub fn start(service: &Service, env: AppEnv, zero: Instant) -> ProbeSender {
        let (stop, mut stopped) = oneshot::channel();
        let mut ticks = tokio::time::interval(service.every.into());
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let shared = Arc::new((service.clone(), env));
        let now_ms = move || i64::try_from(zero.elapsed().as_millis()).unwrap_or(i64::MAX);
        let mut task = JoinSet::new();
        task.spawn(async move {
            let (mut running, mut samples) = (JoinSet::new(), Vec::new());
            ticks.tick().await;
            loop {
                for probe in 0..shared.0.probes.len() {
                    let shared = shared.clone();
                    running.spawn(async move {
                        let ((service, env), began_ms) = (&*shared, now_ms());
                        let error = send(service, &service.probes[probe], env).await.err();
                        ProbeSample {
                            probe,
                            began_ms,
                            ended_ms: now_ms(),
                            error,
                        }
                    });
                }
                samples.extend(std::iter::from_fn(|| running.try_join_next()).flatten());
                tokio::select! {
                    _ = &mut stopped => break,
                    _ = ticks.tick() => {}
                }
            }
            samples.extend(running.join_all().await);
            samples.sort_by_key(|it| it.began_ms);
            samples
        });
        ProbeSender { stop, task }
    }

    /// Sends no more probes, and waits for those that are running.
    pub async fn finish(self) -> Vec<ProbeSample> {
        drop(self.stop);
        self.task.join_all().await.pop().unwrap_or_default()
    }
}
