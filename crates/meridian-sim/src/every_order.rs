//! Plays a small story in every order that there is, and not in random ones.
//!
//! A story is a scenario. Its calls come in any order in which they are not refused, and what
//! regions tell each other arrives in any order; one message may be lost, come twice, or be
//! acknowledged late. Instead of that, a region that the story has put back may come back in any
//! state that it had before. All of this is tried step by step, so the first broken promise has the
//! shortest way there.
//!
//! A region is one value here: the nodes in it always agree. The other runs of this crate, and the
//! tests of `meridian-raft`, are about nodes that do not.

mod ciphertexts;
mod leaders;
mod situation;
mod work;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

use meridian_chaos::Effect;
use meridian_judge::history::HistoryEvent;
use meridian_judge::narration::Narration;
use meridian_judge::{Judge, Violation};
use meridian_kms::Region;
use meridian_scenario::{Action, Call, Mistake, Scenario};

use crate::scenario::world_with_keys;
use leaders::{Leaders, Outcome};
use situation::{Situation, Step};

/// The stories that the program brings. Each is a file of a few lines.
const STORIES: [&str; 8] = [
    include_str!("../every-order/one-import-one-rotation.yaml"),
    include_str!("../every-order/the-primary-moves.yaml"),
    include_str!("../every-order/the-primary-moves-back.yaml"),
    include_str!("../every-order/a-replica-joins.yaml"),
    include_str!("../every-order/a-region-is-restored.yaml"),
    include_str!("../every-order/a-primary-is-restored.yaml"),
    include_str!("../every-order/a-region-is-restored-twice.yaml"),
    include_str!("../every-order/a-replica-is-forgotten.yaml"),
];

/// What can be judged where time stands still.
pub(crate) const PROMISES: [&str; 10] = [
    "R1 import before rotate",
    "R2 decryptable everywhere",
    "R3 never backwards",
    "R4 one primary",
    "R5 nothing acknowledged is lost",
    "R6 bytes stay home",
    "R7 convergence",
    "key states",
    "materials of a set",
    "one ID for the same bytes",
];

/// No story of a few calls takes so many steps to come to rest.
const STEPS_MAX: usize = 200;

/// What became of a story.
pub struct Explored {
    /// Different situations.
    pub states: usize,
    /// Ways from one to the next.
    pub steps: usize,
    /// Steps to the situation that is farthest from the beginning.
    pub depth: usize,
    /// The first broken promise.
    pub broken: Option<Broken>,
}

/// A broken promise.
pub struct Broken {
    /// What is wrong.
    pub violation: Violation,
    /// The fewest steps that lead to it, in words.
    pub path: Vec<String>,
}

/// The stories that the program brings.
pub fn stories() -> Vec<Scenario> {
    let read = |text: &&str| meridian_scenario::read(text);
    let stories: Result<_, Vec<Mistake>> = STORIES.iter().map(read).collect();
    stories.expect("every story is a scenario")
}

/// Plays a story in every order.
///
/// # Errors
/// Some of it cannot be played so.
pub fn explore(story: &Scenario) -> Result<Explored, String> {
    let read = Story::read(story)?;
    let mut world = world_with_keys(&Scenario {
        invariants: PROMISES.map(str::to_owned).to_vec(),
        ..story.clone()
    });
    let judge = std::mem::replace(&mut world.judge, Judge::new(Vec::new()));
    let mut search = Search::new(Leaders::new(world, read));
    let broken = search.run(judge);
    let mut calls = search.leaders.calls.iter().enumerate();
    let refused = calls.find(|(call, _)| broken.is_none() && !search.carried_out.contains(call));
    if let Some((call, _)) = refused {
        let call = Step::Call(call).words(&search.leaders);
        return Err(format!("{call} fails in every order"));
    }
    Ok(Explored {
        states: search.known.len(),
        steps: search.steps,
        depth: search.depth,
        broken,
    })
}

/// What happens in a story.
#[derive(Default)]
struct Story {
    /// The calls, each with the place of its region.
    calls: Vec<(usize, Call)>,
    /// The places of regions that may be restored from a backup.
    restored: Vec<usize>,
}

impl Story {
    fn read(scenario: &Scenario) -> Result<Story, String> {
        let regions = &scenario.topology.regions;
        let place = |region: &String| {
            let place = regions.iter().position(|it| it == region);
            place.ok_or_else(|| format!("unknown region {region}"))
        };
        let mut story = Story::default();
        for step in &scenario.timeline {
            match &step.action {
                Action::Call { region, call, .. } => {
                    story.calls.push((place(region)?, call.clone()));
                }
                Action::Fault { fault, .. } if matches!(fault.effect, Some(Effect::PutBack(_))) => {
                    for region in step.action.regions() {
                        story.restored.push(place(&region)?);
                    }
                }
                other => {
                    let other = other.words();
                    return Err(format!(
                        "--every-order supports only call and put_back steps, not {other}"
                    ));
                }
            }
        }
        Ok(story)
    }
}

/// A situation whose next steps have not been tried.
struct Open {
    situation: Rc<Situation>,
    /// What has seen the way there.
    judge: Rc<Judge>,
    /// The last step of that way.
    way: usize,
    depth: usize,
}

struct Search {
    leaders: Leaders,
    /// Each situation with its number.
    known: BTreeMap<Rc<Situation>, usize>,
    /// The step that led to each situation, and the one before it. The first is none.
    ways: Vec<(Option<Step>, usize)>,
    /// From which ones each situation comes about without anybody's doing.
    before: Vec<Vec<usize>>,
    /// Where nothing more happens by itself.
    rests: Vec<usize>,
    steps: usize,
    depth: usize,
    /// Calls that were carried out in some order.
    carried_out: BTreeSet<usize>,
}

impl Search {
    fn new(leaders: Leaders) -> Search {
        Search {
            leaders,
            known: BTreeMap::new(),
            ways: vec![(None, 0)],
            before: vec![Vec::new()],
            rests: Vec::new(),
            steps: 0,
            depth: 0,
            carried_out: BTreeSet::new(),
        }
    }

    /// Tries all steps from each situation, those first that are nearest to the beginning.
    fn run(&mut self, judge: Judge) -> Option<Broken> {
        let situation = Rc::new(Situation::at_first(&mut self.leaders));
        self.known.insert(Rc::clone(&situation), 0);
        let mut open = VecDeque::from([Open {
            situation,
            judge: Rc::new(judge),
            way: 0,
            depth: 0,
        }]);
        while let Some(from) = open.pop_front() {
            self.depth = from.depth;
            // The first judge may object to what was there before the story.
            if let Some(violation) = self.judge_rest(&from) {
                return Some(self.broken(violation, from.way, None));
            }
            for step in from.situation.steps(&self.leaders) {
                let Some((next, outcomes)) = from.situation.after(step, &mut self.leaders) else {
                    continue;
                };
                self.steps += 1;
                if let Step::Call(call) = step {
                    self.carried_out.insert(call);
                }
                let mut judge = Rc::clone(&from.judge);
                see(&mut judge, seen(&outcomes));
                let next = Rc::new(next);
                let number = *self
                    .known
                    .entry(Rc::clone(&next))
                    .or_insert(self.ways.len());
                let is_new = number == self.ways.len();
                if is_new {
                    see(&mut judge, &self.leaders.try_ciphertexts(&next.leaders));
                }
                if let Some(violation) = judge.violation() {
                    return Some(self.broken(violation.clone(), from.way, Some(step)));
                }
                if is_new {
                    self.ways.push((Some(step), from.way));
                    self.before.push(Vec::new());
                    open.push_back(Open {
                        situation: next,
                        judge,
                        way: number,
                        depth: from.depth + 1,
                    });
                }
                if step.happens_by_itself() {
                    self.before[number].push(from.way);
                }
            }
        }
        self.find_unrest()
    }

    /// The first situation from which the regions never come to rest.
    fn find_unrest(&mut self) -> Option<Broken> {
        let mut comes_to_rest = vec![false; self.ways.len()];
        let mut open = self.rests.clone();
        while let Some(number) = open.pop() {
            if !std::mem::replace(&mut comes_to_rest[number], true) {
                open.extend(&self.before[number]);
            }
        }
        let restless = comes_to_rest.iter().position(|it| !it)?;
        let mut judge = Judge::new(self.leaders.names().to_vec());
        judge.object("R7 convergence", "the regions never converge".into());
        let violation = judge.violation()?.clone();
        Some(self.broken(violation, restless, None))
    }

    /// Where nothing more happens by itself, all regions have to agree.
    fn judge_rest(&mut self, at: &Open) -> Option<Violation> {
        let mut judge = Rc::clone(&at.judge);
        if at.depth > STEPS_MAX {
            let what = format!("the regions have not converged after {STEPS_MAX} steps");
            Rc::make_mut(&mut judge).object("R7 convergence", what);
        } else if at.situation.is_quiet(&mut self.leaders) {
            self.rests.push(at.way);
            let due = |leader: &usize| self.leaders.leader(*leader).facts_due();
            let due = at.situation.leaders.iter().map(due).collect();
            let at_ms = self.leaders.world.now_ms;
            see(&mut judge, &[HistoryEvent::Healed { at_ms, due }]);
        }
        judge.violation().cloned()
    }

    fn broken(&mut self, violation: Violation, way: usize, last: Option<Step>) -> Broken {
        let mut steps = Vec::from_iter(last);
        let mut way = way;
        while let (Some(step), before) = self.ways[way] {
            steps.push(step);
            way = before;
        }
        steps.reverse();
        Broken {
            violation,
            path: self.tell(&steps),
        }
    }

    /// Each step in words, with what it changes.
    fn tell(&mut self, steps: &[Step]) -> Vec<String> {
        let leaders = &mut self.leaders;
        let mut situation = Situation::at_first(leaders);
        let mut seen_so_far = Vec::new();
        for leader in &situation.leaders {
            let it = leaders.leader(*leader);
            let nothing = Region::new(it.region.name().clone());
            seen_so_far.extend(HistoryEvent::of_commit(0, it.place, &nothing, &it.region));
        }
        let mut told = Vec::new();
        for step in steps {
            let after = situation.after(*step, leaders);
            let (next, outcomes) = after.expect("this step was possible before");
            situation = next;
            let began = seen_so_far.len();
            seen_so_far.extend(seen(&outcomes).cloned());
            told.push((step.words(leaders), began..seen_so_far.len()));
        }
        let narration = Narration::new(leaders.names(), &seen_so_far);
        let line = |(mut words, events): (String, std::ops::Range<usize>)| {
            for index in events {
                if let HistoryEvent::Saw { .. } = seen_so_far[index] {
                    words += &format!("; {}", narration.words(index));
                }
            }
            words
        };
        told.into_iter().map(line).collect()
    }
}

/// What the judge sees of a step.
fn seen(outcomes: &[Rc<Outcome>]) -> impl Iterator<Item = &HistoryEvent> {
    outcomes.iter().flat_map(|outcome| outcome.seen())
}

fn see<'a>(judge: &mut Rc<Judge>, seen: impl IntoIterator<Item = &'a HistoryEvent>) {
    for event in seen {
        Rc::make_mut(judge).see(event);
    }
}
