//! Clients. Each belongs to a region; some stay at one node, and some change it. They repeat calls
//! that got no answer.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{KeyRef, Timestamp};

use crate::dice::{Dice, Stream};
use crate::event::Event;
use crate::group::NODES;
use crate::known_keys::{KnownKey, KnownKeys};
use crate::planned_call::PlannedCall;
use crate::world::World;
use meridian_judge::history::{HistoryEvent, Invoked};

/// Where a client calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Habit {
    /// Always the same node.
    Stays,
    /// Any node of its region.
    Moves,
    /// Any node of any region.
    Roams,
}

pub(crate) struct Client {
    pub(crate) region: usize,
    pub(crate) node: usize,
    pub(crate) habit: Habit,
    /// What it wants next, because of what it did last.
    pub(crate) follow_up: Option<FollowUp>,
    /// A rotation that it watches: where, and for how many rounds.
    pub(crate) watches: Option<(KnownKey, usize, u32)>,
    pub(crate) waiting: Option<PendingCall>,
}

/// More keys than a run of the default length creates.
const CANDIDATES_MAX: usize = 32;

/// Rounds of encrypting and decrypting after a rotation.
pub(crate) const ROUNDS: u32 = 4;

/// A rotation is followed by a use of the new material, and that by an attempt
/// to read it elsewhere.
#[derive(Clone, Copy)]
pub(crate) enum FollowUp {
    /// Encrypt with this key in this region.
    Encrypt(KnownKey, usize),
    /// Decrypt the ciphertext with this number, in another region than this.
    Decrypt(usize, usize),
    /// See at any node of this region what a write has made of this key.
    Describe(KnownKey, usize),
}

/// A call that a client waits for.
pub(crate) struct PendingCall {
    pub(crate) planned: PlannedCall,
    pub(crate) place: (usize, usize),
    pub(crate) tries: u32,
    /// The region's count of disturbances, if there was none in the air.
    pub(crate) disturbed: Option<u64>,
}

/// All clients of a run, and what they know.
pub struct Clients {
    pub(crate) seed: u64,
    pub(crate) all: Vec<Client>,
    /// The client that waits for each call.
    pub(crate) by_call: BTreeMap<u64, usize>,
    pub(crate) pauses: Dice,
    /// Operations that have begun.
    pub(crate) begun: usize,
    /// Operations of the whole run.
    pub(crate) operations: usize,
    /// Whether the part without faults begins with the last operation.
    pub(crate) heal_at_last: bool,
    /// Whether IAM requests accompany the operations.
    pub(crate) use_iam: bool,
    /// Operations that are left out.
    pub(crate) skip: BTreeSet<usize>,
    pub(crate) pause_ms: i64,
    pub(crate) known_keys: KnownKeys,
    pub(crate) tokens: BTreeMap<(usize, KeyRef), (Timestamp, bytes::Bytes)>,
    pub(crate) leaning: usize,
    /// Key sets that the run keeps alive.
    pub(crate) keys_wanted: usize,
    /// The most keys that a client considers for one operation.
    pub(crate) candidates_max: usize,
}

impl Clients {
    /// Clients in so many regions, as the seed has them.
    pub fn new(seed: u64, regions: usize, operations: usize, skip: BTreeSet<usize>) -> Clients {
        let mut dice = Dice::new(seed, Stream::Pauses);
        let number = 3 + dice.index(6);
        let client = |index: usize, dice: &mut Dice| Client {
            region: index % regions,
            node: dice.index(NODES),
            habit: *dice.pick(&[Habit::Stays, Habit::Moves, Habit::Roams, Habit::Roams]),
            follow_up: None,
            watches: None,
            waiting: None,
        };
        let all = (0..number).map(|index| client(index, &mut dice)).collect();
        Clients {
            seed,
            all,
            by_call: BTreeMap::new(),
            begun: 0,
            operations,
            heal_at_last: true,
            use_iam: true,
            skip,
            pause_ms: *dice.pick(&[20, 100, 400, 1000]),
            leaning: dice.index(4),
            keys_wanted: 1 + dice.index(4),
            candidates_max: CANDIDATES_MAX,
            pauses: dice,
            known_keys: KnownKeys::default(),
            tokens: BTreeMap::new(),
        }
    }
}

impl World {
    pub(crate) fn clients_begin(&mut self) {
        for client in 0..self.clients.all.len() {
            self.plan_turn(client);
        }
    }

    pub(crate) fn plan_turn(&mut self, client: usize) {
        let most_ms = self.clients.pause_ms * 2;
        let ms = self.clients.pauses.between(1, most_ms);
        self.after(ms, Event::Client(client));
    }

    /// A client is ready for its next operation.
    pub(crate) fn client_turn(&mut self, client: usize) {
        if self.healed || self.clients.all[client].waiting.is_some() {
            return;
        }
        let number = self.clients.begun;
        if number >= self.clients.operations {
            return;
        }
        self.clients.begun += 1;
        if self.clients.begun == self.clients.operations && self.clients.heal_at_last {
            self.after(0, Event::Heal);
        }
        let mut dice = Dice::new(self.clients.seed, Stream::Operation(number));
        if self.clients.skip.contains(&number) {
            return self.plan_turn(client);
        }
        let (planned, place) = self.draw(client, &mut dice);
        self.call(client, planned, place, 1);
        if self.clients.use_iam {
            self.draw_iam_burst(&mut dice);
        }
    }

    pub(crate) fn call(
        &mut self,
        client: usize,
        planned: PlannedCall,
        place: (usize, usize),
        tries: u32,
    ) {
        let region = place.0;
        let call = self.invoke(client, &planned, place);
        self.ask_as(call, planned.by);
        let patience_ms = self.clients.pauses.between(2_500, 9_000);
        self.after(patience_ms, Event::ClientTimeout(call));
        let disturbed = self.undisturbed(region);
        self.clients.by_call.insert(call, client);
        self.clients.all[client].waiting = Some(PendingCall {
            disturbed,
            planned,
            place,
            tries,
        });
    }

    /// A call begins, and the judge sees it.
    pub(crate) fn invoke(
        &mut self,
        client: usize,
        planned: &PlannedCall,
        place: (usize, usize),
    ) -> u64 {
        let (region, node) = place;
        let operation = planned.request.operation();
        let active = self.faults.iter(self.now_ms);
        self.coverage.begins(operation, active);
        let call = self.begin_call(region, node, planned.request.clone());
        let as_of_ms = match operation.is_write() {
            true => None,
            false => self.as_of_ms(region, node),
        };
        if as_of_ms.is_some() || operation.is_write() {
            self.let_lag(call);
        }
        self.log.note(
            self.now_ms,
            "invoke",
            &[call, region as u64, node as u64, operation as u64],
            || {
                let name = &self.names[region];
                let key = planned.key.map(|key| key.id.to_string());
                format!(
                    "request {call}, client {client} at {name} node {}: {} {} {}",
                    node + 1,
                    operation.name(),
                    key.unwrap_or_default(),
                    planned.words
                )
            },
        );
        self.judge.see(&HistoryEvent::Invoke(Invoked {
            at_ms: self.now_ms,
            call,
            client,
            region,
            node,
            key: planned.key,
            ciphertext: planned.ciphertext.clone(),
            bytes: planned.bytes,
            cut_off: self.is_cut_off(region),
            as_of_ms,
            ..Invoked::of(&planned.request, &self.names)
        }));
        call
    }
}
