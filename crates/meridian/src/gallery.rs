//! The replays on the page of a running cluster.

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Instant, UNIX_EPOCH};

use anyhow::{Context as _, bail};
use meridian_harness::{Connection, Control, Interrupt, Plan, RunResult, Status, Target};
use meridian_node::{Replays, RunningCluster};
use meridian_scenario::Scenario;
use meridian_scenario::action::Action;
use meridian_sim::scenario::{RunOptions, perform};
use serde_json::{Value, json};

use crate::args::OutputFormat;
use crate::commands::scenario::perform::{Extras, cases, duration, report};
use crate::console::Console;
use crate::progress::{Steps, printer};
use crate::replays::{self, Replay};

#[derive(Default)]
pub struct Gallery {
    /// The cluster that it plays on, once that runs.
    cluster: OnceLock<Connection>,
    list: OnceLock<Value>,
    last: Arc<Mutex<Option<Play>>>,
}

struct Play {
    name: &'static str,
    began: Instant,
    control: Control,
    /// How it ended, in words.
    end: Option<String>,
}

impl Gallery {
    /// From now on, replays can be played on this cluster.
    ///
    /// # Errors
    /// It cannot be reached.
    pub async fn opens(&self, cluster: &RunningCluster) -> anyhow::Result<()> {
        let connection = Connection::local(cluster).await?;
        // Nobody opens it twice.
        let _ = self.cluster.set(connection);
        Ok(())
    }
}

fn lock(last: &Mutex<Option<Play>>) -> MutexGuard<'_, Option<Play>> {
    last.lock().unwrap_or_else(PoisonError::into_inner)
}

fn find(name: &str) -> anyhow::Result<&'static Replay> {
    replays::find(name).with_context(|| format!("unknown replay {name}"))
}

fn read(scenario: &str) -> anyhow::Result<Scenario> {
    meridian_scenario::read(scenario).map_err(|mistakes| anyhow::anyhow!("{}", mistakes[0]))
}

/// What somebody wants to know before playing it. The simulator finds out how long it takes.
fn entry(replay: &Replay) -> Value {
    let scenario = read(replay.scenario).expect("the tests read every replay");
    let advances = scenario
        .timeline
        .iter()
        .filter_map(|step| match step.action {
            Action::Advance(span) | Action::AdvanceKeepingSessions(span) => Some(span.to_string()),
            _ => None,
        });
    json!({
        "name": replay.name,
        "what": replay.what,
        "reports": replay.reports,
        "lasts_ms": duration(&scenario).map(|it| it.as_millis()),
        "advances": advances.collect::<Vec<_>>(),
    })
}

fn end_words(result: anyhow::Result<RunResult>) -> String {
    let failure = match result {
        Ok(result) if result.status() == Status::Interrupted => return "was stopped".into(),
        Ok(result) => result.outcome.unmet.into_iter().next(),
        Err(error) => Some(format!("{error:#}")),
    };
    match failure {
        Some(why) => format!("failed: {why}"),
        None => "finished as expected".into(),
    }
}

impl Replays for Gallery {
    fn list(&self) -> Value {
        json!({"replays": self.list.get_or_init(|| replays::ALL.iter().map(entry).collect())})
    }

    fn simulate(&self, name: &str) -> anyhow::Result<String> {
        let replay = find(name)?;
        let scenario = read(replay.scenario)?;
        let options = RunOptions {
            history: true,
            ..RunOptions::default()
        };
        let performed = perform(&scenario, &options)?;
        let again = format!("meridian replay {name} --simulate");
        let cases = cases(&performed.outcome);
        let about = (&*again, Some(replay.page));
        Ok(report(
            &performed,
            (&cases, &Extras::simulated(&performed)),
            about,
            meridian_report::html,
        ))
    }

    fn play(&self, name: &str) -> anyhow::Result<()> {
        let replay = find(name)?;
        // The cluster may have its aliases already: from its user, or from an earlier play.
        let own = format!(
            "alias/replay-{:04x}/",
            UNIX_EPOCH.elapsed()?.as_millis() % 0x1_0000
        );
        let mut scenario = read(&replay.scenario.replace("alias/", &own))?;
        // There is no application to ask.
        scenario
            .timeline
            .retain(|it| !matches!(it.action, Action::Probe(_)));
        let cluster = self.cluster.get().context("the cluster is starting")?;
        let plan = Plan::new(scenario, Target::Running(Box::new(cluster.clone())));
        let mut last = lock(&self.last);
        if let Some(other) = last.as_ref().filter(|it| it.end.is_none()) {
            bail!("the replay {} is still running", other.name);
        }
        let printer = printer(Console::new(OutputFormat::Table), None, Steps::Narrated);
        let control = Control::new(&Interrupt::default(), printer);
        *last = Some(Play {
            name: replay.name,
            began: Instant::now(),
            control: control.clone(),
            end: None,
        });
        let last = self.last.clone();
        tokio::spawn(async move {
            let played = meridian_harness::run(&plan, &control).await;
            if let Some(play) = &mut *lock(&last) {
                play.end = Some(end_words(played));
            }
        });
        Ok(())
    }

    fn playing(&self) -> Value {
        let Some(play) = &*lock(&self.last) else {
            return json!({});
        };
        json!({
            "name": play.name,
            "for_ms": play.began.elapsed().as_millis(),
            "key": play.control.state.bindings().keys().next().map(|(_, key)| key),
            "end": play.end,
        })
    }

    fn stop(&self) {
        if let Some(play) = &*lock(&self.last) {
            play.control.interrupt.request();
        }
    }
}
