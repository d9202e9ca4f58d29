//! Finds the fault that keeps a message about a key from reaching another region.

use meridian_chaos::{At, Effect, Fault, When};
use meridian_crypto::MaterialId;
use meridian_judge::key_snapshot::KeySnapshot;
use meridian_kms::RegionName;
use meridian_proto::v1::stretch::Phase;

/// What a region has yet to hear.
#[derive(Clone, Copy)]
pub enum Message {
    /// From a replica: it has imported this material.
    Imported(MaterialId),
    /// From a replica: anything else, such as the confirmation of a rotation.
    Report,
    /// From the primary: the newest shared properties. They would end this phase of the receiver.
    Changes(Phase),
}

/// Why a message has not arrived.
pub struct Cause {
    /// A clause, such as `the link between them is cut`.
    pub text: String,
    /// The message cannot arrive before the fault ends.
    pub blocks: bool,
}

/// The fault that blocks replication, or else one that delays it.
pub fn fault_cause(
    faults: &[Fault],
    key: &KeySnapshot,
    route: (&RegionName, &RegionName),
    message: Message,
) -> Option<Cause> {
    let route = (route.0.as_str(), route.1.as_str());
    let causes = faults
        .iter()
        .filter_map(|it| cause(it, key, route, message));
    causes.min_by_key(|it| !it.blocks)
}

fn cause(
    fault: &Fault,
    key: &KeySnapshot,
    (from, to): (&str, &str),
    message: Message,
) -> Option<Cause> {
    let (text, stops) = match &fault.at {
        At::Link(link) if fault.is_on_way(from, to) => {
            let (what, stops) = match fault.effect {
                Effect::Cut(()) => ("is cut", true),
                Effect::Pause(()) => ("is paused", true),
                Effect::Lose(()) => ("drops messages", true),
                Effect::Delay(_) | Effect::Bandwidth(_) => ("is slow", false),
                _ => return None,
            };
            match link.both_directions {
                true => (format!("the link between them {what}"), stops),
                false => (format!("the link from {from} to {to} {what}"), stops),
            }
        }
        At::Region(region) if fault.is_on_way(from, to) => match fault.effect {
            Effect::Cut(()) => (format!("{region} is cut off from the other regions"), true),
            Effect::Crash(()) | Effect::PutBack(_) => (format!("{region} is down"), true),
            Effect::FailFlush(()) => (format!("the disks of {region} are failing"), true),
            Effect::FillDisk(()) if region == to => (format!("the disks of {to} are full"), true),
            Effect::SlowDisk(_) if region == to => (format!("the disks of {to} are slow"), false),
            _ => return None,
        },
        At::Keys(keys) if keys.key_id.as_ref().is_none_or(|it| is_named(key, it)) => {
            let only = keys.key_material_id.as_ref();
            match (&fault.effect, message) {
                (Effect::HoldMaterial(()), Message::Imported(material))
                    if keys.region == from && only.is_none_or(|it| *it == material.to_string()) =>
                {
                    (
                        format!("a hold-material fault in {from} blocks replication"),
                        true,
                    )
                }
                (Effect::Stretch(it), Message::Changes(phase))
                    if keys.region == to && it.phase() == phase =>
                {
                    (format!("a stretch fault in {to} blocks replication"), true)
                }
                _ => return None,
            }
        }
        _ => return None,
    };
    let at_times = fault.when.period_ms.map_or("", |_| " intermittently");
    Some(Cause {
        text: text + at_times,
        blocks: stops && fault.when == When::default(),
    })
}

/// Whether `name` is the ID, an alias or an ARN of the key.
fn is_named(key: &KeySnapshot, name: &str) -> bool {
    name.ends_with(&key.key.id.to_string()) || key.aliases.iter().any(|it| name.ends_with(it))
}
