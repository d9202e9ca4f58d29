//! The states of single regions and their messages, by number, and what the real `kms` code makes of
//! each input. Many states of the cluster share one state of a region, so the results are cached.

use std::cell::OnceCell;

use hashbrown::HashMap;
use meridian_kms::{
    Change, CommitResult, Deletion, Entry, Key, KeyState, Outgoing, Region, Rules, Standing,
    Timestamp,
};

use super::client::{Client, View};
use super::fingerprint::Digest;
use super::step::{REGIONS, Request, index};
use crate::dice::{Dice, Stream};
use crate::group::START;

/// The length of a region's log differs from order to order, but only matters in comparison with a
/// backup. The log is therefore padded to a multiple of this for a backup, and the positions in
/// messages are rounded down to the first entry after one.
const BACKUP_INTERVAL: u64 = 1024;

pub(super) struct RegionState {
    pub region: Region,
    pub digest: Digest,
    pub view: View,
    /// The message that it has to send to each other region.
    pub outgoing: [Option<u32>; REGIONS.len()],
}

pub(super) struct Message {
    pub from: u8,
    pub to: u8,
    pub facts: Vec<Vec<u8>>,
    pub digest: Digest,
    standing: Standing,
    planned: OnceCell<Change>,
}

/// What changes the state of a region.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Input {
    /// With [`View::state`] of the other region that it names.
    Request(Request, Option<usize>),
    Expire(u8),
    RotationEnds,
    DeletionWindowEnds,
    Message(u32),
    /// The response to its outgoing message, which is an empty message.
    Acknowledgement(u32),
    /// Pads the log for a backup.
    Pad,
    /// An entry of the same leader, or of one with this number.
    Tick(Option<u8>),
}

pub(super) struct Regions {
    pub client: Client,
    pub count: u8,
    rules: Rules,
    start_ms: i64,
    states: Vec<RegionState>,
    state_numbers: HashMap<(Digest, i64), u32>,
    messages: Vec<Message>,
    message_numbers: HashMap<Digest, u32>,
    results: HashMap<(u32, Input, u8), Option<u32>>,
    responses: HashMap<(u32, u8), u32>,
    /// By the shape of a region's state.
    views: HashMap<u64, View>,
    plans: HashMap<(u64, Input, i64), Option<Box<Change>>>,
    decryptions: HashMap<(u64, u8), bool>,
}

impl Regions {
    pub fn new(client: Client, rules: Rules) -> Regions {
        Regions {
            count: client.world.names.len() as u8,
            start_ms: client.world.now_ms,
            client,
            rules,
            states: Vec::new(),
            state_numbers: HashMap::new(),
            messages: Vec::new(),
            message_numbers: HashMap::new(),
            results: HashMap::new(),
            responses: HashMap::new(),
            views: HashMap::new(),
            plans: HashMap::new(),
            decryptions: HashMap::new(),
        }
    }

    pub fn state(&self, number: u32) -> &RegionState {
        &self.states[number as usize]
    }

    pub fn message(&self, number: u32) -> &Message {
        &self.messages[number as usize]
    }

    pub fn now(&self, clock: u8) -> Timestamp {
        START.plus_ms(self.start_ms + i64::from(clock))
    }

    pub fn decrypts(&mut self, state: u32, material: u8) -> bool {
        let state = &self.states[state as usize];
        let known = self.decryptions.entry((state.digest.shape, material));
        *known.or_insert_with(|| self.client.decrypts(&state.region, material))
    }

    /// The state after an input, unless that is refused or impossible.
    pub fn after(&mut self, state: u32, input: Input, clock: u8) -> Option<u32> {
        if let Some(known) = self.results.get(&(state, input, clock)) {
            return *known;
        }
        self.client.world.now_ms = self.start_ms + i64::from(clock);
        let RegionState { region, digest, .. } = self.state(state);
        let (mut region, shape) = (region.clone(), digest.shape);
        let applied = region.with_rules(self.rules, |it| {
            self.apply(it, shape, input, self.now(clock))
        });
        let result = applied.map(|()| self.add(region));
        self.results.insert((state, input, clock), result);
        result
    }

    /// What a region responds after it has committed a message from `to`.
    pub fn response(&mut self, state: u32, to: u8) -> u32 {
        if let Some(known) = self.responses.get(&(state, to)) {
            return *known;
        }
        let region = &self.state(state).region;
        let standing = region.standing(&self.client.world.names[usize::from(to)]);
        let response = self.add_message(index(region.name().as_str()), to, standing, Vec::new());
        self.responses.insert((state, to), response);
        response
    }

    fn apply(
        &mut self,
        region: &mut Region,
        shape: u64,
        input: Input,
        at: Timestamp,
    ) -> Option<()> {
        let (key, rules) = (self.client.key, self.rules);
        let leader = match input {
            Input::Tick(Some(new)) => u32::MAX - u32::from(new),
            _ => region.position().leader,
        };
        let entry = |change| Entry {
            at,
            skipped_ms: None,
            leader,
            change,
            rules,
        };
        let here = usize::from(index(region.name().as_str()));
        let (world, entropy) = (&self.client.world, &mut Dice::new(0, Stream::Region(here)));
        let vault = &world.groups[here].vault;
        let change = match input {
            Input::Request(request, target) => {
                let plan = || {
                    self.client
                        .plan(region, request, target.map(|it| KeyState::ALL[it]))
                        .map(Box::new)
                };
                Change::clone(
                    self.plans
                        .entry((shape, input, at.0))
                        .or_insert_with(plan)
                        .as_ref()?,
                )
            }
            Input::Expire(number) => {
                let material = self.client.material_ids[usize::from(number)];
                region.apply(&entry(Change::MaterialExpires { key, material }));
                Change::Tick
            }
            Input::RotationEnds => region.plan_rotations(at, |_| false, vault, entropy).pop()?,
            Input::DeletionWindowEnds => {
                let deletion = Some(Deletion::At(at));
                region.replace_key(Key {
                    deletion,
                    ..Key::clone(region.key(&key)?)
                });
                Change::Tick
            }
            Input::Message(number) => {
                let message = self.message(number);
                let (from, facts) = (
                    &world.names[usize::from(message.from)],
                    message.facts.iter().map(Vec::as_slice),
                );
                let plan = || {
                    region
                        .plan_facts(from, message.standing, facts, || None, vault, entropy)
                        .expect("a region reads what another has written")
                };
                message.planned.get_or_init(plan).clone()
            }
            Input::Acknowledgement(number) => {
                let Message { from, standing, .. } = *self.message(number);
                let positions = self.outgoing(region, from).positions;
                let peer = world.names[usize::from(from)].clone();
                standing
                    .acknowledges(&positions)
                    .then_some(Change::FeedAcknowledged {
                        peer,
                        positions,
                        standing,
                    })?
            }
            Input::Pad => {
                let tick = entry(Change::Tick);
                while !(region.position().step + 1).is_multiple_of(BACKUP_INTERVAL) {
                    region.apply(&tick);
                }
                Change::Tick
            }
            Input::Tick(_) => Change::Tick,
        };
        match region.apply(&entry(change)) {
            CommitResult::Answered(Err(_)) => None,
            CommitResult::Answered(Ok(_)) | CommitResult::Done => Some(()),
        }
    }

    fn outgoing(&self, region: &Region, to: u8) -> Outgoing {
        let (world, here) = (
            &self.client.world,
            usize::from(index(region.name().as_str())),
        );
        let entropy = &mut Dice::new(0, Stream::Region(here));
        let outgoing = region.outgoing(
            &world.names[usize::from(to)],
            &world.groups[here].vault,
            entropy,
            |_| false,
        );
        outgoing.expect("a region opens its own material")
    }

    /// The number of a state.
    pub fn add(&mut self, region: Region) -> u32 {
        let identity = (digest(&region), region.now().0);
        if let Some(known) = self.state_numbers.get(&identity) {
            return *known;
        }
        let (here, digest) = (index(region.name().as_str()), identity.0.clone());
        let mut outgoing = [None; REGIONS.len()];
        for to in (0..self.count).filter(|it| *it != here) {
            let batch = Some(self.outgoing(&region, to)).filter(|it| !it.positions.is_empty());
            outgoing[usize::from(to)] =
                batch.map(|it| self.add_message(here, to, it.standing, it.facts));
        }
        let view = *self
            .views
            .entry(digest.shape)
            .or_insert_with(|| self.client.view(&region));
        let number = self.states.len() as u32;
        self.states.push(RegionState {
            region,
            digest,
            view,
            outgoing,
        });
        self.state_numbers.insert(identity, number);
        number
    }

    fn add_message(
        &mut self,
        from: u8,
        to: u8,
        mut standing: Standing,
        facts: Vec<Vec<u8>>,
    ) -> u32 {
        standing.at.step -= standing.at.step.saturating_sub(1) % BACKUP_INTERVAL;
        let digest = Digest::of(&[vec![from, to], standing.encode(), facts.concat()].concat());
        *self
            .message_numbers
            .entry(digest.clone())
            .or_insert_with(|| {
                self.messages.push(Message {
                    from,
                    to,
                    facts,
                    digest,
                    standing,
                    planned: OnceCell::new(),
                });
                self.messages.len() as u32 - 1
            })
    }
}

/// Covers all that a region stores, except for its time and the positions in its log and its feeds.
fn digest(region: &Region) -> Digest {
    let position = region.position();
    let (backups, entries) = (
        position.step / BACKUP_INTERVAL,
        position.step % BACKUP_INTERVAL,
    );
    let mut stored = Vec::with_capacity(4096);
    stored.extend([
        index(region.name().as_str()),
        position.incarnation as u8,
        backups as u8,
        u8::from(entries == 0),
    ]);
    for (name, value) in region.records() {
        let name = match (name[0], memchr::memchr(b'/', &name)) {
            (b'R', _) | (b'f', None) => continue,
            (b'f', Some(end_of_peer)) => &name[..end_of_peer],
            _ => &name,
        };
        stored.extend_from_slice(name);
        stored.extend_from_slice(&value);
    }
    Digest::of(&stored)
}
