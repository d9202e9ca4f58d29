//! Which faults apply to a call. Each module derives them from one source, and none knows an
//! application.

pub mod contract;
pub mod deadlines;
pub mod lag;
pub mod longest_delay;
pub mod network;
mod operator;
pub mod staleness;
mod streams;

use meridian_chaos::{At, Effect};
use meridian_kms::RegionName;
use meridian_proto::v1::{Fault, Keys};
use meridian_scenario::test_fault::ClusterFault;
use meridian_scenario::{TestEffect, TestFault};

use crate::kind::Kind;
use crate::race::KnownRace;
use crate::suite::{Call, Suite};

pub const THROTTLED: &str = "ThrottlingException";
pub const DENIED: &str = "AccessDeniedException";
pub const NOT_FOUND: &str = "NotFoundException";

/// A fault for a call, and what tells it from others of its kind at the same call.
pub struct Variant {
    pub label: String,
    pub fault: TestFault,
    /// It is rare on AWS, or correct code may fail under it. A failure is only a warning.
    pub is_rare: bool,
    /// It seldom shows more than the first variant, so it is tried late.
    pub is_secondary: bool,
    /// The race whose stale answer it gives first.
    pub race: Option<KnownRace>,
}

impl Variant {
    pub fn new(label: &str, fault: TestFault) -> Variant {
        Variant {
            label: label.to_owned(),
            fault,
            is_rare: false,
            is_secondary: false,
            race: None,
        }
    }

    pub fn rare_if(self, is_rare: bool) -> Variant {
        Variant { is_rare, ..self }
    }

    pub fn for_race(self, race: KnownRace) -> Variant {
        Variant {
            race: Some(race),
            ..self
        }
    }

    pub fn secondary(self) -> Variant {
        Variant {
            is_secondary: true,
            ..self
        }
    }
}

pub fn variants(kind: Kind, call: &Call<'_>, suite: &Suite) -> Vec<Variant> {
    match kind {
        Kind::Streams => streams::faults(call),
        Kind::StaleRead => staleness::stale_reads(call, suite),
        Kind::RareStaleness => staleness::rare_staleness(call, suite),
        Kind::Deadlines => deadlines::deadlines(call, suite),
        _ if call.request.kms_operation().is_none() => Vec::new(),
        Kind::RegionsDown => network::regions_down(call, suite),
        Kind::PersistentErrors => network::persistent_errors(call, suite),
        Kind::LostResponse => network::lost_responses(call),
        Kind::RefusedCalls => one(call, refuse(THROTTLED, 1)),
        Kind::SlowCalls => one(call, TestEffect::Delay(network::SLOW_CALL)),
        Kind::HungCalls => one(call, TestEffect::Hang),
        Kind::ReplicationLag => lag::replication_lag(call, suite),
        Kind::Rotations => operator::rotations(call),
        Kind::OperatorChanges => operator::changes(call, suite),
        Kind::DisabledKeys => operator::disabled_keys(call, suite),
        Kind::ExpiredMaterial => deadlines::expired_material(call, suite),
        Kind::ShortPages => contract::short_pages(call),
        Kind::UnreadableKeys => contract::unreadable_keys(call),
        Kind::Caches => deadlines::caches(call),
        Kind::Quotas => contract::quotas(call),
        // These are planned from the runs of other kinds.
        Kind::Recovery | Kind::CombinedFaults => Vec::new(),
    }
}

fn one(call: &Call<'_>, effect: TestEffect) -> Vec<Variant> {
    one_if(true, call, effect)
}

fn one_if(applies: bool, call: &Call<'_>, effect: TestEffect) -> Vec<Variant> {
    Vec::from_iter(applies.then(|| Variant::new("", call.fault(effect))))
}

fn refuse(code: &str, attempts: usize) -> TestEffect {
    TestEffect::Refuse {
        code: code.to_owned(),
        attempts,
    }
}

fn cluster_fault(at: At, effect: Effect) -> TestEffect {
    TestEffect::Fault(ClusterFault(Box::new(Fault {
        at: Some(at),
        effect: Some(effect),
        ..Fault::default()
    })))
}

/// The key of the call, in a region.
fn keys(region: &RegionName) -> At {
    At::Keys(Keys {
        region: region.to_string(),
        ..Keys::default()
    })
}
