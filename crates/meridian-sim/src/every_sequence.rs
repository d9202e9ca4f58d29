//! A model checker for the rotation of imported key material: every sequence of client operations up
//! to a bound, with every order, loss and repetition of the messages between them.
//!
//! The search is breadth-first, by the number of operations and then by the number of steps, so the
//! first counterexample of each guarantee is a shortest one. A region is one value of the real `kms`
//! code. `docs/contributing/verify.md` lists what the model leaves out.

mod bit_set;
mod client;
mod cluster;
mod counterexample;
mod expectations;
mod fingerprint;
mod judging;
mod regions;
mod status;
mod step;

use std::hash::{DefaultHasher, Hash as _};

use hashbrown::HashSet;
use meridian_kms::Rules;

use crate::scenario::world_with_keys;
use bit_set::BitSet;
use client::{Client, View};
use cluster::Cluster;
use expectations::{Expectations, Failure};
use regions::Regions;
use status::StatusCheck;
use step::{Event, Request, Step};

pub use counterexample::Counterexample;

/// How far a search goes.
#[derive(Clone, Copy, Debug)]
pub struct Bound {
    /// 2 or 3.
    pub regions: u8,
    /// The length of the sequences.
    pub operations: u8,
    /// How many of them may overlap, that is, happen without the regions getting in sync between
    /// them.
    pub overlap: u8,
    /// How often the key has rotated before they begin.
    pub earlier_rotations: u8,
    pub rules: Rules,
}

impl Bound {
    pub fn new(regions: u8, operations: u8) -> Bound {
        Bound {
            regions,
            operations,
            overlap: operations,
            earlier_rotations: 0,
            rules: Rules::default(),
        }
    }
}

/// The result of a search.
#[derive(Default)]
pub struct Explored {
    /// Distinct states of the cluster.
    pub states: usize,
    /// Transitions between them.
    pub steps: usize,
    /// The shortest one for each guarantee that is violated.
    pub counterexamples: Vec<Counterexample>,
}

/// Explores every sequence. `progress` gets the number of operations and of states so far.
pub fn explore(bound: Bound, mut progress: impl FnMut(u8, usize)) -> Explored {
    let mut search = Search::new(bound);
    // The states with one operation fewer, by the number of steps that lead to them.
    let mut previous: Vec<Vec<State>> = Vec::new();
    let mut frontier = search.initial_states();
    for operations in 0..=bound.operations {
        search.operations_left = bound.operations - operations;
        let mut shorter = std::mem::take(&mut previous).into_iter();
        while !frontier.is_empty() || shorter.len() > 0 {
            let mut next = Vec::new();
            for state in &frontier {
                let mut steps = state.cluster.due(&mut search.regions);
                steps.extend(state.cluster.possible(&search.regions));
                next.extend(steps.into_iter().filter_map(|it| search.visit(state, it)));
            }
            for state in shorter.next().unwrap_or_default() {
                let steps = state
                    .cluster
                    .operations(state.newest_material, &search.regions);
                next.extend(steps.into_iter().filter_map(|it| search.visit(&state, it)));
            }
            let expanded = std::mem::replace(&mut frontier, next);
            previous.extend((search.operations_left > 0).then_some(expanded));
            progress(operations, search.visited.len());
        }
    }
    Explored {
        states: search.visited.len(),
        ..search.explored
    }
}

#[derive(Clone)]
struct State {
    cluster: Cluster,
    expectations: Expectations,
    /// New bytes are interchangeable, so they always get the next number.
    newest_material: u8,
    /// The two replicas are interchangeable until an operation has named the first.
    is_symmetric: bool,
    /// The regions whose backup has not been restored. A sequence that leaves one is redundant.
    unused_backups: BitSet,
    /// The operations since the regions were in sync.
    overlapping: u8,
    /// Its last step in [`Search::tree`].
    node: Option<u32>,
}

struct Search {
    bound: Bound,
    regions: Regions,
    /// A key with its first material in the first region.
    root: Cluster,
    /// The step that first led to each state, and the one before it.
    tree: Vec<(Step, Option<u32>)>,
    /// How many of those lead to the initial states.
    setup_nodes: usize,
    visited: HashSet<u64>,
    /// The changes of a region's view for which the judge has seen a history.
    judged: HashSet<(View, View)>,
    status: StatusCheck,
    operations_left: u8,
    explored: Explored,
}

impl Search {
    fn new(bound: Bound) -> Search {
        let world = world_with_keys(&counterexample::root_scenario(bound.regions));
        let mut regions = Regions::new(Client::new(world), bound.rules);
        let mut root = Cluster::new(&mut regions);
        root.settle(&mut regions, &mut Vec::new());
        Search {
            bound,
            regions,
            root,
            tree: Vec::new(),
            setup_nodes: usize::MAX,
            visited: HashSet::new(),
            judged: HashSet::new(),
            status: StatusCheck::default(),
            operations_left: bound.operations,
            explored: Explored::default(),
        }
    }

    /// An enabled key, and one with pending material. Each is in all regions, or in all but the last.
    fn initial_states(&mut self) -> Vec<State> {
        let (current, mut states) = (self.bound.earlier_rotations + 1, Vec::new());
        for members in [self.bound.regions, self.bound.regions - 1] {
            let mut requests: Vec<Step> = (2..=current)
                .flat_map(|it| [Request::ImportNew(it).at(0), Request::Rotate.at(0)])
                .collect();
            for replica in 1..members {
                requests.push(Request::Replicate(replica).at(0));
                requests.extend((1..=current).map(|it| Request::ImportExisting(it).at(replica)));
            }
            let enabled = self.set_up(&requests);
            requests.push(Request::ImportNew(current + 1).at(0));
            requests.extend((1..members).map(|it| Request::ImportExisting(current + 1).at(it)));
            let both = enabled.into_iter().chain(self.set_up(&requests));
            states.extend(both.map(|it| State {
                is_symmetric: members == 3,
                ..it
            }));
        }
        self.setup_nodes = self.tree.len();
        self.visited = states.iter().map(|it| self.fingerprint(it)).collect();
        states
    }

    /// Sends each request when the regions are in sync. `None` after a violation.
    fn set_up(&mut self, requests: &[Step]) -> Option<State> {
        let mut state = State {
            cluster: self.root.clone(),
            expectations: Expectations::default(),
            newest_material: 1,
            is_symmetric: false,
            unused_backups: BitSet::default(),
            overlapping: 0,
            node: None,
        };
        for request in requests {
            let (mut cluster, mut steps) = (state.cluster.clone(), vec![*request]);
            cluster
                .take(*request, &mut self.regions)
                .expect("nothing that was checked keeps it from succeeding");
            cluster.settle(&mut self.regions, &mut steps);
            for step in steps {
                self.visited.clear();
                state = self.visit(&state, step)?;
            }
        }
        Some(state)
    }

    /// The state after a step, if it is new and violates nothing.
    fn visit(&mut self, from: &State, step: Step) -> Option<State> {
        let mut state = self.successor(from, step)?;
        self.explored.steps += 1;
        match self.check(from, step, &mut state) {
            Ok(is_new) => is_new.then(|| {
                state.node = Some(self.tree.len() as u32);
                self.tree.push((step, from.node));
                state
            }),
            Err(failure) => {
                if self
                    .explored
                    .counterexamples
                    .iter()
                    .all(|it| it.guarantee != failure.guarantee)
                {
                    let (path, setup) = self.path(from, step);
                    let found = Counterexample::new(
                        failure,
                        self.root.clone(),
                        path.split_at(setup),
                        &mut self.regions,
                    );
                    self.explored.counterexamples.push(found);
                }
                None
            }
        }
    }

    fn successor(&mut self, from: &State, step: Step) -> Option<State> {
        let State {
            mut newest_material,
            mut is_symmetric,
            mut unused_backups,
            mut overlapping,
            ..
        } = *from;
        let mut named = step.region;
        match step.event {
            Event::Request(Request::ImportNew(it)) => newest_material = newest_material.max(it),
            Event::Request(request) => named = request.target().unwrap_or(named),
            Event::BackUp if unused_backups.contains(step.region) => return None,
            Event::BackUp => unused_backups.insert(step.region),
            Event::Restore => unused_backups.remove(step.region),
            _ => {}
        }
        if step.event.is_operation() {
            overlapping += 1;
            if overlapping > self.bound.overlap
                || is_symmetric && named == 2
                || unused_backups.iter().count() > self.operations_left.into()
            {
                return None;
            }
            is_symmetric &= named == 0;
        }
        let mut cluster = from.cluster.after(step, &mut self.regions)?;
        if self.operations_left == 0 {
            cluster.backups = Default::default();
        }
        // Where the count cannot reach the bound any more, it would only keep states apart.
        if overlapping + self.operations_left <= self.bound.overlap
            || cluster.is_in_sync(&mut self.regions)
        {
            overlapping = 0;
        }
        Some(State {
            cluster,
            newest_material,
            is_symmetric,
            unused_backups,
            overlapping,
            ..*from
        })
    }

    /// Checks a step and the state after it. Returns whether that state is new.
    fn check(&mut self, from: &State, step: Step, to: &mut State) -> Result<bool, Failure> {
        to.expectations
            .check(step, (&from.cluster, &to.cluster), &mut self.regions)?;
        let change = [from, to].map(|it| it.cluster.view(step.region, &self.regions));
        if step.event != Event::Restore && self.judged.insert(change.into()) {
            judging::check_path(
                self.root.clone(),
                &self.path(from, step).0,
                &mut self.regions,
            )?;
        }
        if !self.visited.insert(self.fingerprint(to)) {
            return Ok(false);
        }
        if to.cluster.due(&mut self.regions).is_empty() {
            to.expectations.check_at_rest(&to.cluster, &self.regions)?;
        }
        self.status.check(&to.cluster, &mut self.regions)?;
        Ok(true)
    }

    fn fingerprint(&self, state: &State) -> u64 {
        let mut hasher = DefaultHasher::new();
        (state.expectations, state.unused_backups, state.overlapping).hash(&mut hasher);
        state.cluster.fingerprint(&self.regions, hasher)
    }

    /// The steps from the root, and how many of them lead to the initial state.
    fn path(&self, from: &State, last: Step) -> (Vec<Step>, usize) {
        let nodes = std::iter::successors(from.node, |it| self.tree[*it as usize].1);
        let nodes: Vec<usize> = nodes.map(|it| it as usize).collect();
        let steps = nodes.iter().rev().map(|it| self.tree[*it].0).chain([last]);
        (
            steps.collect(),
            nodes.iter().filter(|it| **it < self.setup_nodes).count(),
        )
    }
}
