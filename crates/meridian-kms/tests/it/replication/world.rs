//! World: several regions and the links between them. Nothing moves by itself; a
//! test says which batch of facts is pushed, delivered, lost or repeated, and the
//! judge looks at every region after every step.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use meridian_judge::history::HistoryEvent;
use meridian_judge::{CheckCounts, Judge};
use meridian_kms::{Change, ErrorCode, Fact, Feed, KmsError, Region, Standing};
use meridian_proto::v1::{ReplicateKeyRequest, UpdatePrimaryRegionRequest};

use crate::fixture::{Call, TestRegion, region};

/// Rounds of pushing and delivering after which a healed world must be quiet.
/// A hand-over takes three one-way trips and a rotation four; several of them
/// may follow from one another.
const ROUNDS_MAX: usize = 40;

/// What the judge looks at. The others are about clients and time, which there are
/// none of here.
const PROMISES: [&str; 5] = [
    "R1 import before rotate",
    "R3 never backwards",
    "R4 one primary",
    "R6 bytes stay home",
    "R7 convergence",
];

/// Answers of a region whose key is not usable.
const NOT_USABLE: [ErrorCode; 2] = [
    ErrorCode::DisabledException,
    ErrorCode::KMSInvalidStateException,
];

/// The first broken promise.
pub type Verdict = Result<(), String>;

/// Facts on their way.
#[derive(Clone)]
pub struct Batch {
    positions: Vec<u64>,
    standing: Standing,
    facts: Vec<Vec<u8>>,
}

type Link = (&'static str, &'static str);

/// Several regions.
pub struct World {
    regions: BTreeMap<&'static str, TestRegion>,
    /// The regions as the judge has seen them.
    seen: Vec<Region>,
    judge: Judge,
    in_flight: BTreeMap<Link, Vec<Batch>>,
    cut: BTreeSet<Link>,
    /// Keys, texts and their ciphertexts.
    kept: Vec<(String, String, Vec<u8>)>,
}

impl World {
    /// Regions without keys and links without faults.
    pub fn new(names: &[&'static str]) -> World {
        let regions = names.iter().map(|name| {
            let mut region = TestRegion::new(name);
            // Rotations end as soon as every region has prepared.
            region.rotation_takes_ms = 0;
            (*name, region)
        });
        let regions: BTreeMap<_, _> = regions.collect();
        let mut judge = Judge::new(regions.keys().map(|name| region(name)).collect());
        judge.look_only_at(&PROMISES.map(str::to_owned));
        World {
            seen: regions.values().map(|it| it.region.clone()).collect(),
            regions,
            judge,
            in_flight: BTreeMap::new(),
            cut: BTreeSet::new(),
            kept: Vec::new(),
        }
    }

    /// A world whose first region has a multi-Region key with one imported
    /// material, replicated into all others, which have imported it too.
    /// Returns the key's ID and the material's.
    pub fn with_imported_key(names: &[&'static str]) -> (World, String, String) {
        let mut world = World::new(names);
        let (key, material) = world.on(names[0], |it| it.create_imported(true, 1));
        for replica in &names[1..] {
            world.replicate(names[0], &key, replica).unwrap();
        }
        world.settle();
        for replica in &names[1..] {
            world
                .on(replica, |it| it.import(&key, 1, "EXISTING_KEY_MATERIAL"))
                .unwrap();
        }
        world.settle();
        (world, key, material)
    }

    /// The names of all regions.
    pub fn names(&self) -> Vec<&'static str> {
        self.regions.keys().copied().collect()
    }

    /// A region, for looking only.
    pub fn region(&self, name: &str) -> &TestRegion {
        &self.regions[name]
    }

    /// Does something in one region, under the eyes of the judge.
    pub fn on<T>(&mut self, name: &str, act: impl FnOnce(&mut TestRegion) -> T) -> T {
        let done = act(self.regions.get_mut(name).expect("a region of this world"));
        self.judged();
        done
    }

    /// Does something in one region behind the judge's back.
    pub fn unseen<T>(&mut self, name: &str, act: impl FnOnce(&mut TestRegion) -> T) -> T {
        act(self.regions.get_mut(name).expect("a region of this world"))
    }

    fn judged(&mut self) {
        self.look().unwrap();
    }

    /// The judge looks at what has changed in any region.
    pub fn look(&mut self) -> Verdict {
        for (index, it) in self.regions.values().enumerate() {
            let before = std::mem::replace(&mut self.seen[index], it.region.clone());
            self.judge.observe(0, index, &before, &it.region);
        }
        self.verdict()
    }

    /// The judge looks whether all regions agree and are at rest.
    pub fn look_for_agreement(&mut self) -> Verdict {
        self.look()?;
        let due = |it: &TestRegion| it.region.feeds().values().map(|feed| feed.len()).sum();
        let due = self.regions.values().map(due).collect();
        self.judge.see(&HistoryEvent::Healed { at_ms: 0, due });
        self.verdict()
    }

    /// The judge looks at a fact.
    pub fn look_at_fact(&mut self, from: &str, to: &str, bytes: &[u8]) -> Verdict {
        let place = |name: &str| self.regions.keys().position(|it| *it == name).unwrap();
        let fact = Fact::decode(bytes).unwrap();
        let canary = self.has_material(&fact, bytes);
        self.judge.told(0, place(from), place(to), &fact, canary);
        self.verdict()
    }

    /// Are bytes of imported material in a fact, as they are or as a region has
    /// sealed them?
    fn has_material(&self, fact: &Fact, bytes: &[u8]) -> bool {
        let text = String::from_utf8_lossy(bytes);
        let keys = self
            .regions
            .values()
            .filter_map(|it| it.region.key(&fact.key()));
        let held = keys.flat_map(|key| key.held.values().filter_map(|it| it.sealed.as_ref()));
        let sealed = held.map(|it| serde_json::to_string(it).unwrap().replace('"', ""));
        let base64 = |byte| base64::engine::general_purpose::STANDARD.encode([byte; 30]);
        let plain = (0..=9).flat_map(|byte| [hex::encode([byte; 32]), base64(byte)]);
        sealed.chain(plain).any(|it| text.contains(&it))
    }

    fn verdict(&self) -> Verdict {
        match self.judge.violation() {
            None => Ok(()),
            Some(it) => Err(format!("{}: {}", it.promise, it.what)),
        }
    }

    /// How often each promise was looked at.
    pub fn looked(self) -> CheckCounts {
        self.judge.close().0.checked
    }

    /// Every ciphertext opens in every region whose key is usable.
    pub fn look_at_ciphertexts(&mut self) -> Verdict {
        for (key, text, blob) in &self.kept {
            for (name, it) in &mut self.regions {
                match it.decrypt(blob) {
                    _ if it.region.key(&it.reference(key)).is_none() => {}
                    Ok(opened) if opened == *text => {}
                    Err(error) if NOT_USABLE.contains(&error.code) => {}
                    other => return Err(format!("R2: {name} opens {text:?} as {other:?}")),
                }
            }
        }
        Ok(())
    }

    /// Calls an operation that may have to ask another region, which answers
    /// unless the way there or back is cut.
    pub fn call<C: Call>(&mut self, name: &str, request: C) -> Result<C::Response, KmsError> {
        let mut here = self.regions.remove(name).expect("a region of this world");
        let result =
            here.call_asking(request, |question| {
                let (there, peer) = self.regions.get_key_value(question.region.as_str())?;
                if self.cut.iter().any(|(from, to)| {
                    (*from, *to) == (name, *there) || (*from, *to) == (*there, name)
                }) {
                    return None;
                }
                let mut view = peer.view().clone();
                view.advance_to(peer.now);
                Some(view.answer(question))
            });
        let name = crate::fixture::REGIONS
            .into_iter()
            .find(|known| *known == name)
            .unwrap();
        self.regions.insert(name, here);
        self.judged();
        result
    }

    pub fn replicate(&mut self, from: &str, key: &str, to: &str) -> Result<(), KmsError> {
        let request = ReplicateKeyRequest {
            key_id: Some(key.into()),
            replica_region: Some(to.into()),
            ..Default::default()
        };
        self.call(from, request).map(|_| ())
    }

    /// UpdatePrimaryRegion.
    pub fn update_primary(&mut self, from: &str, key: &str, to: &str) -> Result<(), KmsError> {
        let request = UpdatePrimaryRegionRequest {
            key_id: Some(key.into()),
            primary_region: Some(to.into()),
        };
        self.call(from, request).map(|_| ())
    }

    /// Encrypts and keeps the ciphertext.
    pub fn encrypt(&mut self, name: &str, key: &str) -> Result<Vec<u8>, KmsError> {
        let text = format!("text {}", self.kept.len());
        let blob = self.on(name, |it| it.encrypt(key, &text))?;
        self.kept.push((key.into(), text, blob.clone()));
        Ok(blob)
    }

    /// Nothing crosses between two regions any more.
    pub fn cut(&mut self, one: &'static str, other: &'static str) {
        self.cut.insert((one, other));
        self.cut.insert((other, one));
    }

    /// Cuts a region off from all others.
    pub fn isolate(&mut self, name: &'static str) {
        for other in self.names() {
            if other != name {
                self.cut(name, other);
            }
        }
    }

    /// All links work again.
    pub fn heal(&mut self) {
        self.cut.clear();
    }

    /// Is this direction cut?
    pub fn is_cut(&self, from: &str, to: &str) -> bool {
        self.cut.iter().any(|link| *link == (from, to))
    }

    /// The author sends what is due. False when nothing is.
    pub fn push(&mut self, from: &'static str, to: &'static str) -> bool {
        let flying = self.in_flight.entry((from, to)).or_default();
        let here = self.regions.get_mut(from).expect("a region of this world");
        let positions: BTreeSet<u64> = flying
            .iter()
            .flat_map(|batch| batch.positions.iter().copied())
            .collect();
        let outgoing = here
            .region
            .outgoing(&region(to), &here.vault, &mut here.entropy, |it| {
                positions.contains(&it)
            })
            .unwrap();
        if outgoing.positions.is_empty() {
            return false;
        }
        flying.push(Batch {
            positions: outgoing.positions,
            standing: outgoing.standing,
            facts: outgoing.facts.clone(),
        });
        for fact in &outgoing.facts {
            self.look_at_fact(from, to, fact).unwrap();
        }
        true
    }

    /// How many batches are on their way.
    pub fn flying(&self, from: &'static str, to: &'static str) -> usize {
        self.in_flight.get(&(from, to)).map_or(0, Vec::len)
    }

    /// A batch arrives, is committed and acknowledged.
    pub fn deliver(&mut self, from: &'static str, to: &'static str, index: usize) {
        let batch = self.lose(from, to, index);
        self.arrive(from, to, &batch);
        let standing = self.region(to).region.standing(&region(from));
        if standing.acknowledges(&batch.positions) {
            let acknowledged = Change::FeedAcknowledged {
                peer: region(to),
                positions: batch.positions,
                standing,
            };
            self.on(from, |it| it.commit(acknowledged));
        }
    }

    /// A batch arrives and is committed; the author never hears of it, and the
    /// batch may arrive again.
    pub fn repeat(&mut self, from: &'static str, to: &'static str, index: usize) {
        let batch = self.in_flight[&(from, to)][index].clone();
        self.arrive(from, to, &batch);
    }

    /// A batch is lost.
    pub fn lose(&mut self, from: &'static str, to: &'static str, index: usize) -> Batch {
        self.in_flight
            .get_mut(&(from, to))
            .expect("something was pushed")
            .remove(index)
    }

    pub fn arrive(&mut self, from: &'static str, to: &'static str, batch: &Batch) {
        let facts: Vec<&[u8]> = batch.facts.iter().map(Vec::as_slice).collect();
        self.on(to, |it| {
            let view = it.behind.as_ref().unwrap_or(&it.region);
            let (from, standing) = (region(from), batch.standing);
            let planned = view
                .plan_facts(&from, standing, facts, || None, &it.vault, &mut it.entropy)
                .unwrap();
            it.commit(planned);
        });
    }

    /// The newest facts from one region reach another.
    pub fn exchange(&mut self, from: &'static str, to: &'static str) {
        self.push(from, to);
        while self.flying(from, to) > 0 {
            self.deliver(from, to, 0);
        }
    }

    /// Time passes in all regions.
    pub fn pass_days(&mut self, days: i64) {
        for name in self.names() {
            self.on(name, |it| it.pass_days(days));
        }
    }

    /// Everything that can move moves, until nothing is left to say over the
    /// links that are not cut.
    pub fn settle(&mut self) {
        for _ in 0..ROUNDS_MAX {
            for name in self.names() {
                self.on(name, TestRegion::tick);
            }
            let mut moved = false;
            for from in self.names() {
                for to in self.names() {
                    if from == to || self.is_cut(from, to) {
                        continue;
                    }
                    moved |= self.push(from, to) || self.flying(from, to) > 0;
                    while self.flying(from, to) > 0 {
                        self.deliver(from, to, 0);
                    }
                }
            }
            if !moved {
                return;
            }
        }
        panic!("R7: the regions still have something to tell each other");
    }

    /// The links heal, and the judge looks whether all regions agree and every
    /// kept ciphertext opens.
    pub fn heal_and_judge(&mut self) {
        self.heal();
        self.settle();
        self.look_for_agreement().unwrap();
        self.look_at_ciphertexts().unwrap();
    }

    /// A region comes back in a state that it had before. What was on its way to or from it is lost
    /// with the connections of its nodes, and ciphertexts with material that nobody knows any more.
    pub fn put_back(&mut self, name: &'static str, earlier: &Region) {
        let here = self.regions.get_mut(name).expect("a region of this world");
        here.put_back(earlier);
        self.in_flight
            .retain(|(from, to), _| *from != name && *to != name);
        let place = self.regions.keys().position(|it| *it == name).unwrap();
        self.seen[place] = earlier.clone();
        self.judge.put_back(0, place, earlier);
        let regions = &self.regions;
        self.kept.retain(|(key, _, blob)| {
            let material = meridian_crypto::parse(blob).unwrap().material_id;
            regions.values().any(|it| {
                let key = it.region.key(&it.reference(key));
                key.is_some_and(|key| key.shared.material(&material).is_some())
            })
        });
        self.judged();
    }

    /// Decrypts in one region.
    pub fn decrypt(&mut self, name: &str, blob: &[u8]) -> Result<String, KmsError> {
        self.on(name, |it| it.decrypt(blob))
    }

    /// Changes a region's agreed state behind everybody's back.
    pub fn tamper(
        &mut self,
        name: &str,
        change: impl FnOnce(&mut BTreeMap<Vec<u8>, serde_json::Value>),
    ) {
        self.regions
            .get_mut(name)
            .expect("a region of this world")
            .tamper(change);
    }

    /// The feed of one region for another.
    pub fn feed(&self, from: &str, to: &str) -> Option<&Feed> {
        self.region(from).region.feeds().get(&region(to))
    }
}
