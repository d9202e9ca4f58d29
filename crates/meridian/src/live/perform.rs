//! From a scenario to its outcome, on a cluster of its own.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context;
use clap::Args;
use meridian_node::{Bystander, RunningCluster, UpOptions};
use meridian_proto::v1::ClearFaultsRequest;
use meridian_scenario::outcome::{Driver, Fired};
use meridian_scenario::{CallEnd, Ending, Performance, Scenario, ScenarioResult, StepRecord};
use tokio::sync::mpsc;

use super::arrivals::{self, Arrival};
use super::stage::Stage;
use super::tasks::{Hand, Stagehands};
use crate::cli::listen_address;
use crate::client::{Cluster, Region};
use crate::commands::test::command::Ended;
use crate::console::{Console, bad, bold, dim, good};
use crate::failure::Interrupted;
use crate::signal::asked_to_end;
use crate::surroundings::seeded_keys;

/// How long the cluster may take to find its leaders.
const HEALTHY_WITHIN: Duration = Duration::from_secs(30);

/// How long to wait at the end until the regions agree.
const REST_WITHIN: Duration = Duration::from_secs(60);

#[derive(Args)]
pub struct LiveArgs {
    /// Address of the cluster's front door, so that your application can take part [default: any
    /// free port]
    #[arg(long, value_name = "ADDR", value_parser = listen_address, conflicts_with = "simulate")]
    pub listen: Option<SocketAddr>,
    /// Begin with the keys in this file, too, which deploy/seed.schema.json describes
    #[arg(long, value_name = "FILE", conflicts_with = "simulate")]
    pub keys: Option<PathBuf>,
}

/// What came of a scenario on a cluster of its own.
pub struct Played {
    pub outcome: ScenarioResult,
    /// How its application has ended, if it has.
    pub application: Option<Ended>,
}

/// Performs a scenario that was read and found right, in real time, and judges
/// what was recorded; the history goes to the file.
///
/// # Errors
/// The cluster does not start, the run is interrupted, or the history cannot be
/// read.
pub async fn perform(
    console: Console,
    scenario: &Scenario,
    args: &LiveArgs,
    history: &Path,
) -> anyhow::Result<Played> {
    let own = start(scenario, args, history).await?;
    let seeded = args.keys.as_deref().map(seeded_keys).transpose()?;
    let performed = record(console, scenario, &own, seeded.unwrap_or_default()).await;
    own.stop().await;
    performed
}

async fn start(
    scenario: &Scenario,
    args: &LiveArgs,
    history: &Path,
) -> anyhow::Result<RunningCluster> {
    let names = scenario.topology.regions.iter();
    let regions = names.map(|name| name.parse().context("the name of a region"));
    let options = UpOptions::in_memory(regions.collect::<anyhow::Result<_>>()?);
    RunningCluster::start(UpOptions {
        nodes_per_region: scenario.topology.nodes_per_region,
        listen: args.listen.unwrap_or(options.listen),
        record: Some(PathBuf::from(history)),
        seed: args.keys.clone(),
        ..options
    })
    .await
}

async fn record(
    console: Console,
    scenario: &Scenario,
    own: &RunningCluster,
    seeded: Vec<(String, String)>,
) -> anyhow::Result<Played> {
    own.wait_until_healthy(HEALTHY_WITHIN).await?;
    own.wait_until_seeded().await?;
    let endpoint = format!("http://{}", own.front_door());
    console.say(format!("{} runs at {endpoint}", scenario.name));
    let cluster = Cluster::connect_to(&endpoint, None)
        .await?
        .into_bystander(own);
    let bystander = own.bystander();
    bystander.set_seed(scenario.seed);
    let inside = Inside {
        bystander: Some(bystander),
        seeded,
        ..Inside::of(own, &cluster)?
    };
    let performed = perform_on(console, scenario, &cluster, inside).await?;
    let verdict = own.verdict(REST_WITHIN).await?;
    let verdict = verdict.context("the cluster was not started with a recorder")?;
    let mut unmet = Vec::new();
    if let Some(why) = verdict.not_healed_because {
        unmet.push(format!("the regions did not agree in time: {why}"));
    }
    let outcome = ScenarioResult {
        name: scenario.name.clone(),
        about: scenario.about.trim().to_owned(),
        seed: scenario.seed,
        driver: Driver::Live,
        regions: scenario.topology.regions.clone(),
        digest: None,
        began_ms: performed.began_ms,
        ended_ms: performed.ended_ms,
        faults: Fired::live(scenario, &performed.steps, &own.faults_struck()),
        steps: performed.steps,
        trouble: performed.trouble,
        expected: String::new(),
        violation: verdict.violation,
        checked: verdict.checked,
        timings: verdict.timings,
        unmet,
    };
    Ok(Played {
        outcome: outcome.judged(scenario),
        application: performed.application,
    })
}

/// What a scenario can use of a cluster in the same process.
#[derive(Clone, Default)]
pub struct Inside {
    /// Connections to single nodes, by region and ID.
    nodes: BTreeMap<(String, u64), Region>,
    /// Sees the calls of the application.
    bystander: Option<Bystander>,
    /// Keys that the cluster has begun with, by name.
    seeded: Vec<(String, String)>,
    /// Whoever keeps a clone of it can look on, and stop the scenario.
    pub stage: Stage,
}

impl Inside {
    /// With a connection to each node's own port.
    pub fn of(own: &RunningCluster, cluster: &Cluster) -> anyhow::Result<Inside> {
        let mut inside = Inside::default();
        for place in own.regions() {
            let name = place.name.to_string();
            for node in &place.nodes {
                let region = cluster.through(node.address)?.region(&name)?;
                inside.nodes.insert((name.clone(), node.id), region);
            }
        }
        Ok(inside)
    }
}

/// What came of a scenario on a cluster.
pub struct Performed {
    /// What happened at each step.
    pub steps: Vec<StepRecord>,
    /// Why the timeline could not begin.
    pub trouble: Option<String>,
    /// The scenario's keys with their IDs.
    pub keys: Vec<(String, String)>,
    application: Option<Ended>,
    began_ms: i64,
    ended_ms: i64,
}

/// Performs a scenario on a cluster that runs, and says what the scenario says.
/// However it ends, no fault is left.
///
/// # Errors
/// It is interrupted, or the cluster does not answer.
pub async fn perform_on(
    console: Console,
    scenario: &Scenario,
    cluster: &Cluster,
    inside: Inside,
) -> anyhow::Result<Performed> {
    let names = scenario.topology.regions.iter();
    let regions: Vec<Region> = names
        .map(|name| cluster.region(name))
        .collect::<anyhow::Result<_>>()?;
    let (ended, mut endings) = mpsc::unbounded_channel();
    let mut performance = Performance::new(scenario.clone());
    let (arrived, mut arrivals) = mpsc::unbounded_channel();
    let awaited = performance.awaited_calls();
    if let Some(bystander) = inside.bystander.as_ref().filter(|_| !awaited.is_empty()) {
        arrivals::watch(bystander, awaited, arrived);
    }
    let hand = Hand {
        stage: inside.stage.clone(),
        cluster: cluster.clone(),
        regions,
        bystander: inside.bystander,
        seeded: inside.seeded,
        leaves_output: console.is_beside_a_program(),
    };
    let mut hands = Stagehands::new(hand, inside.nodes, ended);
    let clock = Instant::now();
    let interrupted = tokio::select! {
        () = play(console, &mut performance, &mut hands, &mut endings, &mut arrivals, clock) => Ok(()),
        () = inside.stage.stopped() => Err(Interrupted.into()),
        asked = asked_to_end() => asked.and(Err(Interrupted.into())),
    };
    hands.tasks.shutdown().await;
    cluster.clear_faults(ClearFaultsRequest {}).await?;
    interrupted?;
    let began_ms = performance.zero_ms().unwrap_or_default();
    let (steps, trouble) = performance.into_records();
    Ok(Performed {
        steps,
        trouble,
        keys: {
            let bindings = hands.hand.stage.bindings();
            let keys = bindings.key_ids();
            keys.map(|(name, id)| (name.to_owned(), id.to_string()))
                .collect()
        },
        application: hands.hand.stage.ended(),
        began_ms,
        ended_ms: now_ms(clock),
    })
}

/// Prints what a scenario says about a step that has ended.
pub fn narrate(console: Console, step: &StepRecord) {
    let Some(say) = &step.say else { return };
    if step.action.is_empty() {
        let mut lines = say.lines();
        console.say("");
        console.say(bold(lines.next().unwrap_or_default()));
        return lines.for_each(|line| console.say(format!("   {}", dim(line))));
    }
    let mark = match step.met {
        Some(false) => bad("✗"),
        _ => good("✓"),
    };
    console.say(format!("  {mark} {say}"));
    match &step.ending {
        Ending::Shown(text) => text
            .lines()
            .for_each(|line| console.say(format!("    {line}"))),
        Ending::Call(CallEnd::Error { message, .. }) => console.say(format!("    {message}")),
        _ => {}
    }
}

fn now_ms(clock: Instant) -> i64 {
    i64::try_from(clock.elapsed().as_millis()).unwrap_or(i64::MAX)
}

/// Does what is due until nothing is.
async fn play(
    console: Console,
    performance: &mut Performance,
    hands: &mut Stagehands,
    endings: &mut mpsc::UnboundedReceiver<(u64, Ending)>,
    arrivals: &mut mpsc::UnboundedReceiver<Arrival>,
    clock: Instant,
) {
    let mut changes = hands.hand.stage.changes();
    let mut waiting: Vec<Arrival> = Vec::new();
    loop {
        hands.follow_keys();
        changes.mark_unchanged();
        let due = performance.due(now_ms(clock), &hands.hand.stage.view());
        let began = !due.is_empty();
        due.into_iter().for_each(|it| hands.begin(it));
        performance.news().for_each(|step| narrate(console, step));
        waiting.retain(|it| !performance.is_done(it.step));
        if performance.is_over() {
            return;
        }
        if began {
            continue;
        }
        let wake = performance.next_time();
        let wake = wake.map(|at_ms| Duration::from_millis(at_ms.max(0).unsigned_abs()));
        let slept = async {
            match wake {
                Some(at) => tokio::time::sleep_until((clock + at).into()).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            Some((id, ending)) = endings.recv() => performance.ended(id, now_ms(clock), ending),
            Some(arrival) = arrivals.recv() => {
                performance.call_arrives(arrival.step, now_ms(clock));
                waiting.push(arrival);
            }
            Ok(()) = changes.changed(), if performance.is_watching() => {}
            () = slept => {}
        }
    }
}
