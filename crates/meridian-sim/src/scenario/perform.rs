//! From a scenario to its outcome.

use std::collections::BTreeSet;
use std::sync::Arc;

use meridian_analysis::key::wait_cause;
use meridian_chaos::explain::ClusterFacts;
use meridian_judge::History;
use meridian_scenario::seed::{Seed, SeededKey};
use meridian_scenario::view_tracker::ViewTracker;
use meridian_scenario::{
    Action, Ending, Performance, Scenario, ScenarioResult, Task, VERSION_WITH_SHARED_KEYS,
};

use super::drawn::{self, PerformanceRecord};
use super::fit::{self, Refusal};
use super::tasks::Lasting;
use crate::client::Clients;
use crate::event::Event;
use crate::group::Group;
use crate::world::World;

/// Time for a message between two regions without any fault, in milliseconds.
const DISTANCE_MS: i64 = 40;

/// What is wanted of a run.
#[derive(Clone, Default)]
pub struct RunOptions {
    /// Another seed than the scenario's.
    pub seed: Option<u64>,
    /// The events in words.
    pub trace: bool,
    pub history: bool,
    /// The keys that the regions start with. Its principals are not simulated.
    pub seed_file: Option<Arc<Seed>>,
}

/// A scenario that was performed.
pub struct Performed {
    /// What it came to.
    pub outcome: ScenarioResult,
    /// The events in words, if they were wanted.
    pub trace: Vec<String>,
    /// The history; empty unless it was wanted.
    pub history: History,
    /// Pairs of a name in the scenario and a key ID.
    pub key_names: Vec<(String, String)>,
}

/// Performs a scenario that was read and found right.
///
/// # Errors
/// [`Refusal`] if some of it cannot be simulated.
pub fn perform(scenario: &Scenario, wanted: &RunOptions) -> Result<Performed, Refusal> {
    let performed = once(scenario, wanted)?;
    if performed.outcome.violation.is_none() || wanted.history {
        return Ok(performed);
    }
    // A violation has causes where the history is at hand, and the same run
    // comes to the same.
    let history = true;
    once(
        scenario,
        &RunOptions {
            history,
            ..wanted.clone()
        },
    )
}

fn once(scenario: &Scenario, wanted: &RunOptions) -> Result<Performed, Refusal> {
    if let Some(drawn) = &scenario.drawn {
        return Ok(drawn::perform(scenario, drawn, wanted));
    }
    fit::check(scenario)?;
    let seed = wanted.seed.unwrap_or(scenario.seed);
    let mut world = world(scenario, seed, wanted);
    if let Some(seed_file) = &wanted.seed_file {
        for key in &seed_file.keys {
            world.seed_key(key).map_err(|what| Refusal::Seed {
                key: key.id().to_string(),
                what,
            })?;
        }
        world
            .stage
            .bindings
            .add_seed(seed_file.clone(), scenario.version);
    }
    let performance = world.play(scenario.clone());
    let began_ms = performance.zero_ms().unwrap_or_default();
    let (steps, trouble) = performance.into_records();
    if !world.judge.has_objected() {
        world.heal();
        world.run();
    }
    let faults = world.timeline.len();
    let keys = world.stage.bindings.key_ids();
    let told = PerformanceRecord {
        key_names: keys
            .map(|(name, id)| (name.to_owned(), id.to_string()))
            .collect(),
        steps,
        trouble,
        began_ms,
    };
    Ok(drawn::performed(
        scenario,
        world.into_report(seed, faults),
        told,
    ))
}

/// A world at rest in which the keys are there that a scenario begins with, and nothing else has
/// happened.
pub(crate) fn world_with_keys(scenario: &Scenario) -> World {
    let mut world = world(scenario, scenario.seed, &RunOptions::default());
    world.play(Scenario {
        timeline: Vec::new(),
        ..scenario.clone()
    });
    world.heal();
    world.run();
    world
}

fn world(scenario: &Scenario, seed: u64, wanted: &RunOptions) -> World {
    let names = scenario.topology.regions.iter();
    let mut names: Vec<_> = names
        .map(|name| name.parse().expect("the check has read every name"))
        .collect();
    let seeded = wanted.seed_file.iter().flat_map(|it| &it.keys);
    for region in seeded.flat_map(SeededKey::regions) {
        if !names.contains(region) {
            names.push(region.clone());
        }
    }
    let mut clients = Clients::new(seed, names.len(), 0, BTreeSet::new());
    clients.all.clear();
    clients.heal_at_last = false;
    clients.use_iam = false;
    let mut world = World::of(seed, names, clients, wanted.trace);
    // Older scenarios may name the account of the simulator's own clients.
    let is_as_live = wanted.seed_file.is_some() || scenario.version >= VERSION_WITH_SHARED_KEYS;
    world.stage.default_account = is_as_live.then(meridian_kms::AccountId::default);
    for row in &mut world.distance_ms {
        row.fill(DISTANCE_MS);
    }
    // A scenario begins on a cluster that has run for a while.
    let nodes = world.groups.iter_mut().flat_map(|group| &mut group.nodes);
    nodes.for_each(|node| node.caught_up = true);
    for step in &scenario.timeline {
        if let Action::Fault { fault, .. } = &step.action
            && let Some(effect) = &fault.effect
        {
            world.keep_log_for(effect);
        }
    }
    if !scenario.invariants.is_empty() {
        world.judge.look_only_at(&scenario.invariants);
        world.invariants.clone_from(&scenario.invariants);
    }
    if wanted.history {
        world.judge.keep_history();
    }
    world
}

impl World {
    /// Does what is due until nothing is, or the judge objects.
    fn play(&mut self, scenario: Scenario) -> Performance {
        let mut lasting: Vec<(u64, Lasting)> = Vec::new();
        let mut tracker = ViewTracker::new(&scenario);
        let mut performance = Performance::new(scenario);
        let (mut seen, mut skipped_ms) = (None, 0);
        let mut woken_at_ms = None;
        while !self.judge.has_objected() {
            let done = lasting.extract_if(.., |(_, it)| self.is_done(it));
            let done: Vec<u64> = done.map(|(id, _)| id).collect();
            let done = done.into_iter().map(|id| (id, Ending::Done));
            let ended: Vec<(u64, Ending)> = self.stage.ended.drain(..).chain(done).collect();
            for (id, ending) in &ended {
                performance.ended(*id, self.now_ms, ending.clone());
            }
            let agreed: usize = self.groups.iter().map(|group| group.log.len()).sum();
            let time = performance.next_time();
            let changed = performance.is_watching() && seen != Some(agreed);
            if !ended.is_empty() || changed || time.is_none_or(|at| at <= self.now_ms) {
                seen = Some(agreed);
                let states: Vec<_> = self.groups.iter().map(Group::agreed).collect();
                let keys = tracker.update(&states, &mut self.stage.bindings);
                let due = performance.due_after_changes(self.now_ms, tracker.view(), &keys);
                performance.explain_failures(tracker.view(), &|name, region| {
                    let states = states.iter().map(|it| Arc::new((*it).clone())).collect();
                    let cluster = ClusterFacts::at(self.now_ms, self.faults.clone(), states);
                    Some(wait_cause(
                        &cluster,
                        &tracker.key(name, &self.stage.bindings)?,
                        region,
                    ))
                });
                for it in &due {
                    if let Task::Skip(by) = it.task {
                        skipped_ms += by.ms();
                    }
                }
                performance.set_skipped_ms(skipped_ms);
                let began = !due.is_empty();
                lasting.extend(due.into_iter().filter_map(|it| self.begin(it)));
                if began {
                    continue;
                }
            }
            if performance.is_over() {
                break;
            }
            let time = performance
                .next_time()
                .filter(|at| Some(*at) != woken_at_ms);
            if let Some(at_ms) = time {
                woken_at_ms = time;
                self.agenda.plan(at_ms, Event::Pause);
            }
            let Some((at_ms, event)) = self.agenda.take() else {
                break;
            };
            self.now_ms = at_ms;
            self.happen(event);
        }
        performance
    }
}
