//! One fault: an effect at a place, how often, and until when.

use meridian_proto::FaultKind;
use meridian_proto::v1::Link;

use crate::odds::Odds;
use crate::{At, Effect};

/// Something that is wrong until it ends or is removed.
#[derive(Clone, Debug, PartialEq)]
pub struct Fault {
    /// Names it for removal.
    pub id: String,
    /// Where it is wrong.
    pub at: At,
    /// What is wrong there.
    pub effect: Effect,
    /// How often.
    pub when: When,
    /// When it ends by itself, in milliseconds of the emulated clock, which
    /// `clock advance` does not move. Without an end it lasts until it
    /// is removed, as an operator who cuts a link by hand expects.
    pub ends_at_ms: Option<i64>,
}

/// What a fault strikes of all that passes its place. Shares are parts of a
/// thousand, so that they compare and print exactly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct When {
    /// So many of a thousand.
    pub per_mille: u16,
    /// Every Nth; 1 for each.
    pub every: u64,
    /// Only the first so many.
    pub first: Option<u64>,
    /// The fault comes and goes: it is there for the first half of each period.
    pub period_ms: Option<u64>,
}

impl Default for When {
    fn default() -> When {
        When {
            per_mille: 1000,
            every: 1,
            first: None,
            period_ms: None,
        }
    }
}

impl Fault {
    /// An effect that strikes everything at its place until it is removed.
    pub fn new(id: impl Into<String>, at: At, effect: Effect) -> Fault {
        Fault {
            id: id.into(),
            at,
            effect,
            when: When::default(),
            ends_at_ms: None,
        }
    }

    /// The number of its kind in [`FaultKind::ALL`].
    ///
    /// # Panics
    /// If there is no such fault; those from outside are checked.
    pub fn number(&self) -> usize {
        FaultKind::number(&self.at, &self.effect).expect("the effect can be at the place")
    }

    pub fn kind(&self) -> &'static FaultKind {
        &FaultKind::ALL[self.number()]
    }

    /// True once its time is over.
    pub fn has_ended(&self, now_ms: i64) -> bool {
        self.ends_at_ms.is_some_and(|end| end <= now_ms)
    }

    /// True until it ends, but for a periodic fault only in the first half of each period.
    pub(crate) fn is_there(&self, now_ms: i64) -> bool {
        let period_ms = self.when.period_ms.map(|it| it.max(2));
        !self.has_ended(now_ms) && period_ms.is_none_or(|it| now_ms.unsigned_abs() % it < it / 2)
    }

    /// Does it strike the message, call or read that passes now?
    pub(crate) fn strikes(&self, odds: &mut dyn Odds) -> bool {
        let When {
            per_mille,
            every,
            first,
            ..
        } = self.when;
        if every > 1 || first.is_some() {
            let turn = odds.turn(&self.id);
            if !turn.is_multiple_of(every) || first.is_some_and(|first| turn > first) {
                return false;
            }
        }
        odds.per_mille(per_mille)
    }

    /// The link that it is about, if it is about one.
    pub fn link(&self) -> Option<&Link> {
        match &self.at {
            At::Link(link) => Some(link),
            _ => None,
        }
    }

    /// The region and the ID of the node that it is about, if it is about one.
    pub fn node(&self) -> Option<(&str, u64)> {
        match &self.at {
            At::Node(name) => node(name),
            _ => None,
        }
    }

    /// The region inside of which it is wrong, if it is one region.
    pub fn region(&self) -> Option<&str> {
        match &self.at {
            // A link between nodes is inside of a region.
            At::Link(link) => split_name(&link.from).map(|(region, _)| region),
            At::Node(name) => split_name(name).map(|(region, _)| region),
            At::Region(region) => Some(region),
            At::Calls(calls) => Some(&calls.region),
            At::Keys(keys) => Some(&keys.region),
            At::Everywhere(()) => None,
        }
    }

    /// Is this node, or all of its region, at the place?
    pub fn is_at_node(&self, region: &str, id: u64) -> bool {
        match &self.at {
            At::Region(it) => it == region,
            _ => self.node() == Some((region, id)),
        }
    }

    /// Is a message between these ends at the place? An end is a region, or a
    /// node as `region/ID`.
    pub fn is_on_way(&self, from: &str, to: &str) -> bool {
        match &self.at {
            At::Link(link) => {
                (link.from == from && link.to == to)
                    || (link.both_directions && link.from == to && link.to == from)
            }
            At::Node(end) | At::Region(end) => end == from || end == to,
            At::Calls(_) | At::Keys(_) | At::Everywhere(()) => false,
        }
    }
}

/// The region and the ID in a node's name, such as `eu-west-1/2`.
pub(crate) fn node(name: &str) -> Option<(&str, u64)> {
    let (region, id) = split_name(name)?;
    Some((region, id.parse().ok()?))
}

/// As `split_once('/')`, which takes several times as long for a short name.
pub(crate) fn split_name(name: &str) -> Option<(&str, &str)> {
    let slash = name.bytes().position(|byte| byte == b'/')?;
    Some((&name[..slash], &name[slash + 1..]))
}
