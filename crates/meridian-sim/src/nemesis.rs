//! Draws the timeline of faults from the seed, and begins and ends them.

use meridian_chaos::{
    At, Effect, Fault, FaultKind, Part, Profile, When, key_names, with_alias_prefix, words,
};
use meridian_kms::{Change, ErrorCode, Operation, RegionName};
use meridian_proto::v1::delay::Distribution;
use meridian_proto::v1::stretch::Phase;
use meridian_proto::v1::{
    Bandwidth, Calls, Delay, ExpireTokens, Keys, Later, Link, Refuse, Skew, Stale, Stretch,
};

use crate::dice::{Dice, Stream};
use crate::event::{Event, Message, Origin};
use crate::group::NODES;
use crate::world::World;

/// A day, in milliseconds.
const DAY_MS: u64 = 86_400_000;

/// Codes that a front door refuses calls with.
const CODES: [ErrorCode; 4] = [
    ErrorCode::ThrottlingException,
    ErrorCode::KMSInternalException,
    ErrorCode::DependencyTimeoutException,
    ErrorCode::KeyUnavailableException,
];

/// What reads are older in; every other time, in everything.
const PARTS: [Part; 7] = [
    Part::KeyState,
    Part::Alias,
    Part::Tag,
    Part::Policy,
    Part::SharedProperties,
    Part::Materials,
    Part::Grants,
];

/// Kinds that some runs get on top of their timeline. Drawing them with the others would change the
/// run of every random seed that a scenario has saved.
const ADDED_KINDS: [&str; 4] = [
    "calls hang",
    "calls delay_response",
    "calls short_pages",
    "calls disconnect",
];

/// How often a kind of fault is drawn.
fn weight(kind: &FaultKind) -> u64 {
    match kind.name {
        "link cut" => 20,
        "node cut" => 12,
        "node crash" => 9,
        "node pause" | "region change_leader" => 6,
        // Drawn by itself: most promises to clients end there.
        "region put_back" => 0,
        name if ADDED_KINDS.contains(&name) || kind.is_on_streams() => 0,
        // Whatever strikes all nodes of a region ends most of what happens there.
        _ if kind.place == "region" && !kind.one_by_one && !kind.simulated => 1,
        _ => 4,
    }
}

/// The faults of a run, each with the time at which it begins.
pub(crate) fn timeline(seed: u64, names: &[RegionName], length_ms: i64) -> Vec<(i64, Fault)> {
    let mut dice = Dice::new(seed, Stream::Timeline);
    // Some runs are calm, some have many faults at once.
    let number = *dice.pick(&[0, 4, 8, 14, 20, 30]) * names.len() / 3;
    let mut timeline: Vec<(i64, Fault)> = (0..number)
        .map(|index| {
            let begins_ms = dice.between(length_ms / 20, length_ms);
            let lasts_ms = *dice.pick(&[300, 1_000, 3_000, 8_000, 20_000]);
            let ends_at_ms = Some(begins_ms + dice.between(lasts_ms / 3, lasts_ms));
            let fault = Fault {
                id: format!("{index:02}"),
                ends_at_ms,
                ..draw(&mut dice, names)
            };
            (begins_ms, fault)
        })
        .collect();
    timeline.sort_by_key(|(begins_ms, fault)| (*begins_ms, fault.id.clone()));
    // In some runs everything lags from the beginning as a profile says.
    if dice.one_in(12) {
        let profile = *dice.pick(&[Profile::AwsTypical, Profile::AwsWorst, Profile::Adversarial]);
        let regions: Vec<String> = names.iter().map(ToString::to_string).collect();
        let lags = profile.faults(&regions).into_iter();
        timeline.splice(0..0, lags.map(|fault| (0, fault)));
    }
    if dice.one_in(10) {
        let begins_ms = dice.between(length_ms / 10, length_ms);
        let restore = effect(&mut dice, Effect::PutBack(Later::default()));
        let region = At::Region(dice.pick(names).to_string());
        let fault = Fault {
            ends_at_ms: Some(begins_ms + dice.between(300, 5_000)),
            ..Fault::new("put back", region, restore)
        };
        timeline.push((begins_ms, fault));
    }
    if number > 0 && dice.one_in(6) {
        let kinds = FaultKind::ALL.iter().enumerate();
        for (kind, _) in kinds.filter(|(_, it)| ADDED_KINDS.contains(&it.name)) {
            let begins_ms = dice.between(length_ms / 20, length_ms);
            let fault = Fault {
                id: format!("{:02}", timeline.len()),
                ends_at_ms: Some(begins_ms + dice.between(1_000, 20_000)),
                ..draw_kind(&mut dice, kind, names)
            };
            timeline.push((begins_ms, fault));
        }
    }
    timeline
}

fn draw(dice: &mut Dice, names: &[RegionName]) -> Fault {
    let kinds = FaultKind::ALL.iter().map(weight).enumerate();
    let number = dice.weighted(&kinds.collect::<Vec<_>>());
    draw_kind(dice, number, names)
}

fn draw_kind(dice: &mut Dice, number: usize, names: &[RegionName]) -> Fault {
    let kind = &FaultKind::ALL[number];
    let mut at = place(dice, kind.place, names);
    let when = match kind.one_by_one {
        true => some(dice),
        false => When {
            period_ms: dice.one_in(6).then(|| 200 + dice.below(4_000)),
            ..When::default()
        },
    };
    let effect = effect(
        dice,
        FaultKind::default_effect(number).expect("it is the number of a kind"),
    );
    if let (Effect::ShortPages(()), At::Calls(calls)) = (&effect, &mut at) {
        // None of the operations that `place` draws is a list.
        calls.operation = None;
    }
    Fault {
        when,
        ..Fault::new("", at, effect)
    }
}

/// A part of all, every third, or the first few.
fn some(dice: &mut Dice) -> When {
    let all = When::default();
    match dice.below(8) {
        0 => When { every: 3, ..all },
        1 => When {
            first: Some(1 + dice.below(5)),
            ..all
        },
        2 | 3 => all,
        _ => When {
            per_mille: *dice.pick(&[50, 200, 500]),
            ..all
        },
    }
}

fn place(dice: &mut Dice, name: &str, names: &[RegionName]) -> At {
    let from = dice.index(names.len());
    let region = names[from].to_string();
    match name {
        "link" => {
            let to = (from + 1 + dice.index(names.len() - 1)) % names.len();
            At::Link(Link {
                from: region,
                to: names[to].to_string(),
                both_directions: dice.one_in(2),
            })
        }
        "node" => {
            // Often the node that leads when the run begins.
            let node = match dice.one_in(3) {
                true => 1,
                false => 1 + dice.below(NODES as u64),
            };
            At::Node(format!("{region}/{node}"))
        }
        "region" => At::Region(region),
        "calls" => {
            let operation = *dice.pick(&[
                Operation::ImportKeyMaterial,
                Operation::RotateKeyOnDemand,
                Operation::ReplicateKey,
                Operation::UpdatePrimaryRegion,
                Operation::DescribeKey,
                Operation::Encrypt,
                Operation::Decrypt,
            ]);
            At::Calls(Calls {
                region,
                operation: dice.one_in(2).then(|| operation.name().to_owned()),
                ..Calls::default()
            })
        }
        "keys" => At::Keys(Keys {
            region,
            ..Keys::default()
        }),
        "everywhere" => At::Everywhere(()),
        _ => panic!("the simulator knows no place {name}"),
    }
}

/// Draws the parameters of an effect.
fn effect(dice: &mut Dice, effect: Effect) -> Effect {
    let later = |by_ms| Later { by_ms };
    match effect {
        Effect::Delay(_) => Effect::Delay(Delay {
            by_ms: *dice.pick(&[50, 200, 1_000, 4_000]),
            distribution: (*dice.pick(&[
                Distribution::Constant,
                Distribution::Even,
                Distribution::Normal,
                Distribution::LogNormal,
                Distribution::Pareto,
            ]))
            .into(),
            ..Delay::default()
        }),
        Effect::Bandwidth(_) => Effect::Bandwidth(Bandwidth {
            bytes_per_s: *dice.pick(&[200, 1_000, 10_000]),
        }),
        Effect::SlowStart(_) => Effect::SlowStart(later(1 + dice.below(8_000))),
        Effect::SlowDisk(_) => Effect::SlowDisk(later(*dice.pick(&[50, 500, 3_000]))),
        Effect::SkewClock(_) => Effect::SkewClock(Skew {
            by_ms: *dice.pick(&[-60_000, -2_000, 2_000, 60_000, 8 * DAY_MS as i64]),
        }),
        Effect::Stale(_) => Effect::Stale(Stale {
            by_ms: *dice.pick(&[200, 1_000, 5_000, 30_000]),
            part: match dice.one_in(2) {
                true => Part::Whole.into(),
                false => (*dice.pick(&PARTS)).into(),
            },
            // Drawing it would change the run of every saved random seed.
            writes: None,
        }),
        Effect::Refuse(_) => Effect::Refuse(Refuse {
            code: dice.pick(&CODES).name().to_owned(),
            status_code: None,
        }),
        Effect::Stretch(_) => {
            let phase = *dice.pick(&[Phase::Creating, Phase::Updating, Phase::Prepare]);
            Effect::Stretch(Stretch {
                phase: phase.into(),
            })
        }
        Effect::SlowReplicas(_) => Effect::SlowReplicas(Delay {
            by_ms: *dice.pick(&[200, 2_000, 20_000]),
            ..Delay::default()
        }),
        Effect::SlowRotations(_) => Effect::SlowRotations(Delay {
            by_ms: *dice.pick(&[200, 2_000, 20_000]),
            ..Delay::default()
        }),
        Effect::ExpireTokens(_) => Effect::ExpireTokens(ExpireTokens {
            older_than_ms: *dice.pick(&[None, Some(1_000), Some(60_000)]),
        }),
        Effect::AdvanceClock(_) => {
            let lengths = [60_000, DAY_MS, 8 * DAY_MS, 8 * DAY_MS, 95 * DAY_MS];
            Effect::AdvanceClock(later(*dice.pick(&lengths)))
        }
        Effect::DelayResponse(_) => Effect::DelayResponse(Delay {
            by_ms: *dice.pick(&[50, 1_000, 20_000]),
            ..Delay::default()
        }),
        Effect::PutBack(_) => {
            Effect::PutBack(later(*dice.pick(&[200, 1_000, 5_000, 20_000, 100_000])))
        }
        Effect::Cut(())
        | Effect::Lose(())
        | Effect::Repeat(())
        | Effect::Pause(())
        | Effect::Crash(())
        | Effect::Replace(())
        | Effect::FillDisk(())
        | Effect::FailFlush(())
        | Effect::StopClock(())
        | Effect::Reset(())
        | Effect::Hang(())
        | Effect::BreakStream(_)
        | Effect::StallStream(_)
        | Effect::ShortPages(())
        | Effect::Disconnect(())
        | Effect::HoldMaterial(())
        | Effect::ExpireMaterial(())
        | Effect::ChangeLeader(())
        | Effect::LoseProposals(())
        | Effect::ForgetProposals(()) => effect,
    }
}

impl World {
    /// Plans the timeline.
    pub(crate) fn faults_begin(&mut self, timeline: Vec<(i64, Fault)>) {
        for (index, (begins_ms, fault)) in timeline.iter().enumerate() {
            self.agenda.plan(*begins_ms, Event::FaultBegins(index));
            if let Some(ends_ms) = fault.ends_at_ms {
                self.agenda.plan(ends_ms, Event::FaultEnds(index));
            }
        }
        self.timeline = timeline;
    }

    pub(crate) fn fault_begins(&mut self, index: usize) {
        if self.healed {
            return;
        }
        let mut fault = self.timeline[index].1.clone();
        if index.is_multiple_of(2) {
            self.aim_at_leader(&mut fault.at);
        }
        if fault.effect == Effect::Replace(()) && !self.can_spare(&fault) {
            return;
        }
        self.suffer(index, fault);
    }

    /// A group that loses the disks that hold what it agreed on has lost it.
    fn can_spare(&self, fault: &Fault) -> bool {
        let Some((region, node)) = fault.node() else {
            return false;
        };
        let region = self.region_named(region);
        region.is_some_and(|region| self.groups[region].can_spare(node as usize - 1))
    }

    fn region_named(&self, name: &str) -> Option<usize> {
        self.names.iter().position(|it| it.as_str() == name)
    }

    /// A fault of no drawn timeline begins now.
    pub(crate) fn fault_comes(&mut self, fault: Fault) {
        let index = self.timeline.len();
        if let Some(ends_ms) = fault.ends_at_ms {
            self.agenda.plan(ends_ms, Event::FaultEnds(index));
        }
        self.timeline.push((self.now_ms, fault.clone()));
        self.suffer(index, fault);
    }

    fn suffer(&mut self, index: usize, fault: Fault) {
        self.coverage.began[fault.number()] += 1;
        self.log
            .note(self.now_ms, "fault begins", &[index as u64], || {
                words(&fault.to_proto(self.now_ms))
            });
        let region = fault.region().and_then(|name| self.region_named(name));
        match (&fault.effect, region) {
            (Effect::ChangeLeader(()), Some(region)) => self.change_leader(region),
            (Effect::AdvanceClock(it), region) => {
                let ms = i64::try_from(it.by_ms).unwrap_or(i64::MAX);
                for index in 0..self.names.len() {
                    if region.is_none_or(|region| region == index) {
                        self.advance_clock(index, ms);
                    }
                }
            }
            (Effect::ExpireMaterial(()), Some(region)) => {
                if self.expire_material(region, index, &fault) {
                    self.coverage.struck_by(&fault);
                }
            }
            (Effect::PutBack(by), Some(region)) => {
                let by_ms = i64::try_from(by.by_ms).unwrap_or(i64::MAX);
                self.coverage.struck_by(&fault);
                self.begin_fault(fault);
                return self.put_back(region, by_ms);
            }
            (_, region) => {
                if let Some(region) = region {
                    self.groups[region].disturbances += 1;
                }
                if fault.is_condition() {
                    self.coverage.struck_by(&fault);
                }
            }
        }
        if fault.when.period_ms.is_some() {
            self.plan_turn_of(index, &fault);
        }
        self.begin_fault(fault);
    }

    /// When a fault that comes and goes does so next.
    fn plan_turn_of(&mut self, index: usize, fault: &Fault) {
        let half_ms = fault.when.period_ms.map_or(0, |ms| (ms as i64 / 2).max(1));
        let turns_ms = self.now_ms + half_ms - self.now_ms % half_ms.max(1);
        if fault.ends_at_ms.is_none_or(|ends_ms| turns_ms < ends_ms) {
            self.agenda.plan(turns_ms, Event::FaultTurns(index));
        }
    }

    /// A fault comes or goes.
    pub(crate) fn fault_turns(&mut self, index: usize) {
        let fault = self.timeline[index].1.clone();
        if self.healed || !self.faults.iter(self.now_ms).any(|it| it.id == fault.id) {
            return;
        }
        self.settle_conditions();
        self.release();
        self.feed_all();
        self.plan_turn_of(index, &fault);
    }

    /// A region whose nodes are all down has the state again that it had so long ago. What was on
    /// its way to or from them is lost, like their connections.
    fn put_back(&mut self, region: usize, by_ms: i64) {
        let then_ms = self.now_ms - by_ms;
        let group = &mut self.groups[region];
        group.truncate(group.committed_ms.partition_point(|ms| *ms <= then_ms));
        group.pending.clear();
        group.disturbances += 1;
        let is_lost = |message: &Message| message.from == region || message.to == region;
        self.held_back.retain(|message| !is_lost(message));
        self.agenda
            .retain(|event| !matches!(event, Event::Arrive(message) if is_lost(message)));
        self.clients.known_keys.was_put_back = true;
        self.give_up_lost_ciphertexts();
        let state = self.groups[region].agreed();
        self.judge.put_back(self.now_ms, region, state);
    }

    /// The newest material of one of the keys with imported material expires in
    /// a region; false when there is none.
    fn expire_material(&mut self, region: usize, turn: usize, fault: &Fault) -> bool {
        let At::Keys(target) = &fault.at else {
            return false;
        };
        let wanted = target.key_id.as_deref().map(with_alias_prefix);
        let agreed = self.groups[region].agreed();
        let keys = agreed.keys().values();
        let imported: Vec<_> = keys
            .filter(|key| key.shared.origin == meridian_kms::Origin::External)
            .filter(|key| {
                wanted
                    .as_ref()
                    .is_none_or(|it| key_names(agreed, &key.key).contains(it))
            })
            .filter_map(|key| {
                let only = target.key_material_id.as_ref();
                let newest = key.shared.materials.iter().rev();
                let mut newest = newest.filter(|it| only.is_none_or(|id| *id == it.id.to_string()));
                let held = newest.find(|it| key.sealed(&it.id).is_some())?;
                Some((key.key, held.id))
            })
            .collect();
        let Some(leader) = self.groups[region].leader else {
            return false;
        };
        let Some((key, material)) = imported.get(turn % imported.len().max(1)).copied() else {
            return false;
        };
        let change = Change::MaterialExpires { key, material };
        self.propose(region, leader, change, Origin::Operator)
            .is_ok()
    }

    /// A leader is what it hurts most to lose, to stop or to deceive.
    fn aim_at_leader(&self, at: &mut At) {
        let At::Node(name) = at else {
            return;
        };
        let region = name.split('/').next().unwrap_or_default().to_owned();
        let led = self.region_named(&region);
        if let Some(leader) = led.and_then(|region| self.groups[region].leader) {
            *name = format!("{region}/{}", leader + 1);
        }
    }

    pub(crate) fn fault_ends(&mut self, index: usize) {
        let id = self.timeline[index].1.id.clone();
        // A later one may have taken its place.
        let newer = self.timeline[index + 1..].iter().any(|(_, it)| it.id == id);
        if !newer && self.end_fault(&id) {
            self.log
                .note(self.now_ms, "fault ends", &[index as u64], || {
                    words(&self.timeline[index].1.to_proto(self.now_ms))
                });
        }
    }
}
