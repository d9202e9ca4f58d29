//! Anything, in any order, over links that lose, repeat and reorder: the judge must
//! never object, and once the links heal all regions must agree.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use meridian_crypto::{Entropy as _, SeededEntropy};
use meridian_kms::{KmsError, Region};

use crate::fixture::{DAY_MS, TestRegion};
use crate::replication::world::World;

const SEEDS: std::ops::Range<u64> = 0..12;
const STEPS: usize = 400;
/// Imported material is 32 times a byte up to this one.
const BYTES: u8 = 9;
const NAMES: [&str; 4] = ["ap-south-1", "eu-west-1", "sa-east-1", "us-east-1"];

/// How often each operation is tried.
const OPERATIONS: [(&str, usize); 12] = [
    ("import new", 8),
    ("import existing", 18),
    ("delete material", 3),
    ("rotate", 18),
    ("replicate", 12),
    ("update primary", 10),
    ("disable", 1),
    ("enable", 3),
    ("schedule", 6),
    ("cancel", 3),
    ("enable rotation", 4),
    ("encrypt", 14),
];

type Link = (&'static str, &'static str);

/// Choices that follow from a seed.
struct Dice(SeededEntropy);

impl Dice {
    fn below(&mut self, limit: usize) -> usize {
        let mut bytes = [0; 8];
        self.0.fill(&mut bytes);
        usize::try_from(u64::from_le_bytes(bytes) % limit as u64).unwrap()
    }

    fn one_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    fn pick<T: Clone>(&mut self, from: &[T]) -> T {
        from[self.below(from.len())].clone()
    }
}

/// One seed's story.
struct Run {
    world: World,
    dice: Dice,
    names: &'static [&'static str],
    keys: Vec<String>,
    /// What nodes that are behind have applied.
    older: BTreeMap<&'static str, Region>,
    /// How often each operation succeeded and each accident happened.
    happened: BTreeMap<&'static str, u64>,
    steps: Vec<String>,
}

impl Run {
    fn new(seed: u64) -> Run {
        let names = &NAMES[usize::try_from(seed % 3).unwrap()..];
        let mut run = Run {
            world: World::new(names),
            dice: Dice(SeededEntropy::new(seed)),
            names,
            keys: Vec::new(),
            older: BTreeMap::new(),
            happened: BTreeMap::new(),
            steps: Vec::new(),
        };
        run.create(true);
        run.create(!seed.is_multiple_of(3));
        run
    }

    fn note(&mut self, what: &'static str, step: String) {
        *self.happened.entry(what).or_default() += 1;
        self.steps.push(format!("{what} {step}"));
    }

    /// A key in some of the regions, with its material in all of them.
    fn create(&mut self, external: bool) {
        self.world.heal();
        for name in self.names {
            self.world.unseen(name, |it| it.behind = None);
        }
        let name = self.dice.pick(self.names);
        let key = self.world.on(name, |it| match external {
            true => it.create_imported(true, 1).0,
            false => it.create_multi_region(),
        });
        for other in self.names {
            if *other != name && !self.dice.one_in(3) {
                self.world.replicate(name, &key, other).unwrap();
            }
        }
        self.world.settle();
        self.help(&key);
        self.keys.push(key);
    }

    /// Somebody puts a key in order, in every region that has it.
    fn help(&mut self, key: &str) {
        for name in self.names {
            for _ in 0..3 {
                let byte = self.byte(name, key, false);
                let _ = self
                    .world
                    .on(name, |it| import(it, key, byte, "EXISTING", None));
            }
            if self.dice.one_in(2) {
                let _ = self.world.on(name, |it| it.cancel_deletion(key));
            }
            let _ = self.world.on(name, |it| it.enable(key));
        }
    }

    /// One step; now and then the node that plans in some region is behind.
    fn step(&mut self) {
        let name = self.dice.pick(self.names);
        if self.dice.one_in(8) {
            self.older
                .insert(name, self.world.region(name).region.clone());
        }
        let older = self.older.get(name).cloned();
        let behind = older.filter(|_| self.dice.one_in(4));
        if behind.is_some() {
            self.note("behind", name.into());
        }
        self.world.unseen(name, |it| it.behind = behind);
        match self.dice.below(50) {
            0..12 => self.send(),
            12..22 => self.receive(),
            22 | 23 => self.pass(),
            27 if self.dice.one_in(8) => self.put_back(name),
            24 => {
                let (one, other) = self.dice.pick(&self.links(|_, _, _| true));
                self.note("cut", format!("{one} {other}"));
                self.world.cut(one, other);
            }
            25 | 26 => {
                self.note("heal", String::new());
                self.world.heal();
                let key = self.dice.pick(&self.keys);
                self.help(&key);
            }
            _ => self.operate(),
        }
        self.world.unseen(name, |it| it.behind = None);
    }

    fn links(&self, which: impl Fn(&World, &'static str, &'static str) -> bool) -> Vec<Link> {
        let from = self.names.iter();
        let all = from.flat_map(|from| self.names.iter().map(|to| (*from, *to)));
        all.filter(|(from, to)| from != to && which(&self.world, from, to))
            .collect()
    }

    fn send(&mut self) {
        let links = self.links(|world, from, to| {
            let due = world.feed(from, to).is_some_and(|feed| !feed.is_empty());
            due && !world.is_cut(from, to) && world.flying(from, to) < 4
        });
        if links.is_empty() {
            return self.operate();
        }
        let (from, to) = self.dice.pick(&links);
        self.note("push", format!("{from} {to}"));
        self.world.push(from, to);
    }

    fn receive(&mut self) {
        let busy = self.links(|world, from, to| world.flying(from, to) > 0);
        if busy.is_empty() {
            return self.operate();
        }
        let (from, to) = self.dice.pick(&busy);
        let index = self.dice.below(self.world.flying(from, to));
        let way = format!("{from} {to} {index}");
        match self.dice.below(10) {
            0 | 1 => {
                self.note("lost", way);
                self.world.lose(from, to, index);
            }
            _ if self.world.is_cut(from, to) => {}
            2 | 3 => {
                self.note("repeated", way);
                self.world.repeat(from, to, index);
            }
            _ => {
                self.note(if index == 0 { "delivered" } else { "reordered" }, way);
                self.world.deliver(from, to, index);
            }
        }
    }

    /// A region comes back in a state that it had some steps ago.
    fn put_back(&mut self, name: &'static str) {
        if let Some(earlier) = self.older.remove(name) {
            self.note("put back", name.into());
            self.world.put_back(name, &earlier);
        }
    }

    fn pass(&mut self) {
        let days = self.dice.pick(&[1, 8, 8, 45]);
        let everywhere = self.dice.one_in(4);
        let one = self.dice.pick(self.names);
        self.note(
            "pass",
            format!("{days} days at {one}, everywhere: {everywhere}"),
        );
        for name in self.names {
            if everywhere || *name == one {
                self.world.on(name, |it| it.pass_days(days));
            }
        }
    }

    /// An operation, as often as the table wants it.
    fn choice(&mut self) -> &'static str {
        let mut left = self.dice.below(OPERATIONS.iter().map(|row| row.1).sum());
        let chosen = OPERATIONS.iter().find(|row| {
            let found = left < row.1;
            left = left.saturating_sub(row.1);
            found
        });
        chosen.unwrap().0
    }

    fn operate(&mut self) {
        let key = self.dice.pick(&self.keys);
        let sees = |name: &str| {
            let it = self.world.region(name);
            it.region.key(&it.reference(&key)).cloned()
        };
        let (with, without): (Vec<_>, Vec<_>) = self
            .names
            .iter()
            .copied()
            .partition(|name| sees(name).is_some());
        if with.is_empty() {
            self.keys.retain(|kept| *kept != key);
            let external = self.dice.one_in(2);
            return self.create(external);
        }
        let is_primary = |name: &&&str| sees(name).is_some_and(|key| key.is_primary());
        let primary = with.iter().find(is_primary).copied();
        let name = match primary {
            Some(primary) if self.dice.one_in(2) => primary,
            _ => self.dice.pick(&with),
        };
        let other = match without.first() {
            Some(vacant) if self.dice.one_in(2) => vacant,
            _ => self.dice.pick(self.names),
        };
        let what = self.choice();
        let byte = self.byte(name, &key, what == "import new");
        let days = self.dice.below(300);
        let expires =
            (days < 30).then(|| self.world.region(name).now.plus_ms(days as i64 * DAY_MS));
        let waiting = self
            .dice
            .one_in(2)
            .then(|| self.world.region(name).material_id(&key, byte));
        let waiting = waiting.map(|id| id.to_string());
        let world = &mut self.world;
        let result = match what {
            "replicate" => world.replicate(name, &key, other),
            "update primary" => world.update_primary(name, &key, other),
            "encrypt" => world.encrypt(name, &key).map(drop),
            _ => world.on(name, |it| match what {
                "import new" => import(it, &key, byte, "NEW", expires),
                "import existing" => import(it, &key, byte, "EXISTING", expires),
                "delete material" => it.delete_material(&key, waiting.as_deref()).map(drop),
                "rotate" => it.rotate(&key).map(drop),
                "disable" => it.disable(&key).map(drop),
                "enable" => it.enable(&key).map(drop),
                "schedule" => it.schedule_deletion(&key).map(drop),
                "cancel" => it.cancel_deletion(&key).map(drop),
                "enable rotation" => it.enable_rotation(&key, Some(90)).map(drop),
                other => unreachable!("{other} is not in the table"),
            }),
        };
        let step = format!("{key} at {name} (other {other}, byte {byte})");
        match result {
            Ok(()) => self.note(what, step),
            Err(error) => self.note("refused", format!("{what} {step}: {}", error.code.name())),
        }
    }

    /// The byte of a material that the region does not hold, or else of its newest;
    /// or of a new one, which the key does not have yet.
    fn byte(&self, name: &str, key: &str, new: bool) -> u8 {
        let it = self.world.region(name);
        let Some(known) = it.region.key(&it.reference(key)) else {
            return 1;
        };
        let materials = &known.shared.materials;
        let missing = materials.iter().find(|it| known.sealed(&it.id).is_none());
        let wanted = missing.or(materials.last()).map(|it| it.id);
        let fits = |byte: &u8| {
            let id = it.material_id(key, *byte);
            match new {
                true => known.shared.material(&id).is_none(),
                false => wanted == Some(id),
            }
        };
        (1..=BYTES).find(fits).unwrap_or(1)
    }
}

fn import(
    it: &mut TestRegion,
    key: &str,
    byte: u8,
    kind: &str,
    expires: Option<meridian_kms::Timestamp>,
) -> Result<(), KmsError> {
    let imported = it.import_as(key, byte, |request| {
        request.import_type = Some(format!("{kind}_KEY_MATERIAL"));
        if let Some(expires) = expires {
            request.expiration_model = Some("KEY_MATERIAL_EXPIRES".into());
            request.valid_to = Some(expires.to_proto());
        }
    });
    imported.map(drop)
}

/// Runs one seed and adds what happened to what happened before.
fn run(seed: u64, total: &mut BTreeMap<&'static str, u64>) {
    let mut run = Run::new(seed);
    let story = AssertUnwindSafe(|| {
        for _ in 0..STEPS {
            run.step();
        }
        run.world.heal_and_judge();
    });
    if let Err(panic) = catch_unwind(story) {
        let last = run.steps.len().saturating_sub(40);
        eprintln!("{}", run.steps[last..].join("\n"));
        let seeds = format!("{seed}..{}", seed + 1);
        eprintln!("replay: MERIDIAN_SEEDS={seeds} cargo test --workspace --test it replication::");
        resume_unwind(panic);
    }
    for (what, times) in run.happened.into_iter().chain(run.world.looked()) {
        *total.entry(what).or_default() += times;
    }
}

#[test]
fn no_order_of_events_and_no_loss_breaks_a_promise() {
    let mut total = BTreeMap::new();
    if let Ok(seeds) = std::env::var("MERIDIAN_SEEDS") {
        let (first, end) = seeds.split_once("..").expect("as in MERIDIAN_SEEDS=7..8");
        (first.parse().unwrap()..end.parse().unwrap()).for_each(|seed| run(seed, &mut total));
        return;
    }
    SEEDS.for_each(|seed| run(seed, &mut total));
    eprintln!("{total:?}");
    let accidents = [
        "behind",
        "delivered",
        "lost",
        "put back",
        "reordered",
        "repeated",
    ];
    let looked = [
        "R1, at accept",
        "R1, at switch",
        "R3 never backwards",
        "R4 one primary",
        "R6 bytes stay home",
        "R7, waiting material",
    ];
    let operations = OPERATIONS.map(|row| row.0);
    for what in accidents.iter().chain(&looked).chain(&operations) {
        let proof = "a check without an occasion proves nothing";
        assert!(
            total.get(what).is_some_and(|times| *times > 0),
            "{proof}: {what}"
        );
    }
}
