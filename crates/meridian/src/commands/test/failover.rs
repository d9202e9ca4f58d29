//! `meridian test --failover`: finds the keys of a service in a run without faults, and writes the
//! scenario that fails their regions.

use std::collections::BTreeSet;
use std::mem::discriminant;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use meridian_analysis::service::{Observations, most_common};
use meridian_chaos::Profile;
use meridian_harness::{Control, Event, FaultStep, Interrupt, Plan, RunResult, Status, Target};
use meridian_proto::v1::KeySetState;
use meridian_scenario::failover::FailoverScenario;
use meridian_scenario::scenario::Topology;
use meridian_scenario::{CallEnd, Ending, Limit, LimitKind, Span};

use super::failover_args::FailoverArgs;
use crate::args::app::AppArgs;
use crate::args::cluster::ClusterArgs;
use crate::commands::scenario::files;
use crate::console::{Console, bold, counted};
use crate::failure::{Interrupted, advice};
use crate::shell::shell_path;
use crate::{activity, progress};

const FAILOVER_TIME: Span = Span::of_ms(5_000);
/// How much longer than the allowed time an outage, or the pause after it, lasts.
const MARGIN_MS: i64 = 3_000;
const PAUSE: Span = Span::of_ms(4_000);
/// Enough to fail a probe of a service without a cache.
const SHORT_OUTAGE: Span = Span::of_ms(1_000);
/// How many keys are tried until one can rotate.
const ROTATION_TRIES: usize = 3;
const ROTATION_TIME_LIMIT: Duration = Duration::from_secs(30);

const BETTER_PROBE: &str =
    "probe a request that encrypts, decrypts or signs, and shorten any cache of data keys";

pub struct Rehearsal<'a> {
    pub flags: &'a FailoverArgs,
    pub cluster: &'a ClusterArgs,
    pub app: &'a AppArgs,
    pub command: &'a [std::ffi::OsString],
    pub limits: &'a [Limit],
    pub profile: Profile,
    pub interrupt: &'a Interrupt,
}

pub enum Prepared {
    Scenario(PathBuf),
    /// The service has failed without any fault.
    Failed(Box<RunResult>),
}

impl Rehearsal<'_> {
    pub async fn prepare(&self) -> anyhow::Result<Prepared> {
        let console = Console::beside_a_program();
        let service = self.flags.service(self.command)?;
        let (outage, pause) = self.times(service.timeout);
        let regions = Some(self.cluster.region_names()).filter(|it| !it.is_empty());
        let mut scenario = FailoverScenario {
            service: Some(service),
            profile: Profile::Instant.name(),
            cluster_regions: regions.unwrap_or(Topology::default().regions),
            failing_regions: Vec::new(),
            rotating_key: None,
            limits: Vec::new(),
            outage,
            pause,
        };
        self.warn_of_other_account()?;
        activity::set("running the service without faults, to find its keys");
        let on_event = Arc::new(|event: Event<'_>| {
            if let Event::Warning(text) = event {
                progress::warn_once(text);
            }
        });
        let calm = meridian_harness::run(
            &self.plan(&scenario)?,
            &Control::new(self.interrupt, on_event),
        )
        .await?;
        let (Status::Survived, Some(run)) = (calm.status(), &calm.service) else {
            activity::clear();
            return Ok(Prepared::Failed(Box::new(calm)));
        };
        let seen = &run.observations;
        scenario.failing_regions = failing_regions(seen)?;
        let added = scenario
            .failing_regions
            .iter()
            .filter(|it| !scenario.cluster_regions.contains(it));
        let added: Vec<_> = added.cloned().collect();
        scenario.cluster_regions.extend(added);
        console.say(format!(
            "the service uses {}; regions to fail: {}",
            counted(seen.keys.len(), "key"),
            scenario.failing_regions.join(", ")
        ));
        self.check_probes_need_kms(&scenario).await?;
        match self.rotating_key(&scenario, seen).await? {
            Ok(key) => scenario.rotating_key = Some(key),
            Err(why) => console.say(format!(
                "{} no outage falls in a rotation: {why}",
                bold("warning:")
            )),
        }
        (scenario.limits, scenario.profile) = (self.objectives(seen), self.profile.name());
        let path = self.save(&scenario.text())?;
        console.say(format!(
            "saved the scenario as {}; it takes about {}",
            shell_path(&path),
            scenario.duration()
        ));
        Ok(Prepared::Scenario(path))
    }

    /// An imported seed file has the user's own account.
    fn warn_of_other_account(&self) -> anyhow::Result<()> {
        let has_role = self.app.options(self.cluster).role.is_some();
        if let Some(seed) =
            files::read_seed(&self.cluster.seed_settings(), None)?.filter(|_| !has_role)
            && seed
                .keys
                .iter()
                .all(|it| it.reference().account != seed.default_account)
            && let Some(key) = seed.keys.first()
        {
            progress::warn_once(&format!(
                "no key is in the default account, so the service may find no alias: add --default-account {}",
                key.reference().account
            ));
        }
        Ok(())
    }

    /// Fails all regions at once. A probe that survives that would survive any rehearsal.
    async fn check_probes_need_kms(&self, scenario: &FailoverScenario) -> anyhow::Result<()> {
        activity::set("checking that a probe fails without KMS");
        let longest = scenario.outage.max(FAILOVER_TIME);
        for length in [SHORT_OUTAGE, longest] {
            let mut plan = self.plan(&FailoverScenario {
                failing_regions: Vec::new(),
                ..scenario.clone()
            })?;
            for region in &scenario.failing_regions {
                let fault = FaultStep::parse(&format!("refuse {region} ServiceUnavailable for 1h"));
                plan.add_fault(fault.map_err(anyhow::Error::msg)?)?;
            }
            // The faults last until the last probe has ended.
            plan.set_time_limit(length.into());
            let run = meridian_harness::run(&plan, &Control::new(self.interrupt, Arc::new(|_| {})))
                .await?;
            let service = run.service_result().ok_or(Interrupted)?;
            if service.succeeded < service.probes || service.failure.is_some() {
                return Ok(());
            }
        }
        Err(advice(
            format!(
                "every probe succeeded while all regions were down for {longest}, so an outage would test nothing"
            ),
            BETTER_PROBE,
        ))
    }

    fn plan(&self, scenario: &FailoverScenario) -> anyhow::Result<Plan> {
        let scenario =
            meridian_scenario::read(&scenario.text()).map_err(|it| anyhow!("{}", it[0].what))?;
        let mut plan = Plan::new(scenario, self.cluster.target(None)?);
        if let Target::New(settings) = &mut plan.target {
            settings.audit = Default::default();
        }
        plan.app = self.app.options(self.cluster);
        Ok(plan)
    }

    /// The length of an outage, and of the pause after it. Each must allow its objective to be missed.
    fn times(&self, probe_timeout: Span) -> (Span, Span) {
        let (mut failover, mut failback) = (FAILOVER_TIME, None);
        for limit in self.limits {
            match limit.what {
                LimitKind::FailsOverWithin(time) => failover = time,
                LimitKind::FailsBackWithin(time) => failback = Some(time),
                _ => {}
            }
        }
        let with_margin = |time: Span| Span::of_ms(time.ms() + MARGIN_MS);
        let outage = self
            .flags
            .outage_duration
            .unwrap_or(with_margin(failover.max(probe_timeout)));
        (outage, failback.map_or(PAUSE.min(outage), with_margin))
    }

    fn objectives(&self, seen: &Observations) -> Vec<Limit> {
        let encrypts = seen
            .requests
            .iter()
            .any(|it| it.began_ms >= 0 && it.has_encrypted());
        let defaults = [
            LimitKind::ProbesSucceeded(99.0),
            LimitKind::FailsOverWithin(FAILOVER_TIME),
        ];
        let defaults = defaults
            .into_iter()
            .chain(encrypts.then_some(LimitKind::CiphertextsDecrypt));
        let kept = defaults.filter(|what| {
            self.limits
                .iter()
                .all(|it| discriminant(&it.what) != discriminant(what))
        });
        kept.map(|what| Limit {
            operation: None,
            what,
        })
        .chain(self.limits.iter().cloned())
        .collect()
    }

    /// Tries the rotation on a cluster of its own, since a key's type, state or policy can forbid it,
    /// and that is not the service's fault. The inner error says why no key rotates.
    async fn rotating_key(
        &self,
        scenario: &FailoverScenario,
        seen: &Observations,
    ) -> anyhow::Result<Result<KeySetState, String>> {
        activity::set("checking that a key can rotate");
        let replicated = seen.keys.values().filter(|it| it.len() > 1);
        let primaries = replicated
            .flat_map(|it| it.values().flatten())
            .filter(|it| it.region == it.primary_region);
        let mut why = "the service uses no key with a replica".to_owned();
        for key in primaries.take(ROTATION_TRIES) {
            let mut plan = self.plan(&FailoverScenario {
                service: None,
                failing_regions: Vec::new(),
                rotating_key: Some(key.clone()),
                ..scenario.clone()
            })?;
            plan.set_time_limit(ROTATION_TIME_LIMIT);
            let stop = Interrupt::default();
            let stop_at_failure = stop.clone();
            let on_event = Arc::new(move |event: Event<'_>| {
                if matches!(event, Event::StepEnded(it) if it.met == Some(false))
                    && !stop_at_failure.is_requested()
                {
                    stop_at_failure.request();
                }
            });
            let trial = meridian_harness::run(&plan, &Control::new(&stop, on_event)).await?;
            anyhow::ensure!(!self.interrupt.is_requested(), Interrupted);
            let Some(failed) = trial.outcome.steps.iter().find(|it| it.met == Some(false)) else {
                return Ok(Ok(key.clone()));
            };
            why = match &failed.ending {
                Ending::Call(CallEnd::Error { code, .. })
                    if code == "UnsupportedOperationException" =>
                {
                    "only symmetric encryption keys can rotate".into()
                }
                Ending::Call(CallEnd::Error { code, message }) => {
                    format!("{} fails with {code}: {message}", failed.action)
                }
                _ => format!("{}: {}", failed.action, failed.failure()),
            };
        }
        Ok(Err(why))
    }

    /// By default it replaces no file, which the user may have edited.
    fn save(&self, text: &str) -> anyhow::Result<PathBuf> {
        let numbered = (2..=u16::MAX).map(|it| format!("failover-{it}.yaml"));
        let mut names = std::iter::once("failover.yaml".to_owned())
            .chain(numbered)
            .map(PathBuf::from);
        let is_free = |it: &PathBuf| {
            it.symlink_metadata().is_err()
                || std::fs::read(it).is_ok_and(|it| it == text.as_bytes())
        };
        let path = self
            .flags
            .save_scenario
            .clone()
            .or_else(|| names.find(is_free));
        let path =
            path.context("every default name of the scenario is taken: use --save-scenario")?;
        std::fs::write(&path, text).map_err(|error| {
            advice(
                format!("cannot write {}: {error}", path.display()),
                "choose another file with --save-scenario",
            )
        })?;
        Ok(path)
    }
}

/// The regions of the keys, with the one that the service prefers last.
fn failing_regions(seen: &Observations) -> anyhow::Result<Vec<String>> {
    let served = seen
        .requests
        .iter()
        .filter(|it| it.began_ms >= 0 && it.has_served());
    let preferred = most_common(served.map(|it| &it.region)).ok_or_else(|| {
        advice(
            "the service used no key while it was probed, so an outage would test nothing",
            BETTER_PROBE,
        )
    })?;
    let others: BTreeSet<_> = seen
        .keys
        .values()
        .flat_map(|it| it.keys())
        .filter(|it| *it != preferred)
        .collect();
    Ok(others.into_iter().chain([preferred]).cloned().collect())
}
