//! A fault as `meridian.v1.Fault` says it, and whether a cluster can have it. A scenario that is
//! checked, one that is simulated and a running cluster refuse the same faults with the same words.

use std::collections::BTreeMap;
use std::time::Duration;

use meridian_crypto::MaterialId;
use meridian_input::limits::LONGEST_DURATION;
use meridian_kms::{AccountId, ErrorCode, KmsArn, WATCH_KEY_SET};
use meridian_proto::{FaultKind, v1};

use crate::fault::node;
use crate::faults::ACTIVE_FAULTS_MAX;
use crate::leader::region_of_leader;
use crate::{At, Effect, Fault, Service, When};

/// What any service of AWS answers that is down, KMS too.
pub const UNAVAILABLE: &str = "ServiceUnavailable";

const CODE_BYTES_MAX: usize = 128;

/// The longest ID, key or key material ID in a fault. AWS has the same limit for `KeyId`.
const NAME_BYTES_MAX: usize = 2 << 10;

/// The IDs of a cluster's nodes, by region.
pub type Nodes = BTreeMap<String, Vec<u64>>;

/// Why a fault cannot be.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FaultError {
    /// It does not say where it is.
    #[error("the fault has no target: set one of {}", fields(|kind| kind.place))]
    NoPlace,
    /// It does not say what is wrong.
    #[error("the fault has no effect: set one of {}", fields(|kind| kind.effect))]
    NoEffect,
    /// The effect cannot be at this place.
    #[error("{0} does not apply to this target: it applies to {places}", places = places_of(.0))]
    Misplaced(&'static str),
    /// A field is missing without which nothing can be said.
    #[error("the fault is missing the field {0}")]
    Missing(&'static str),
    /// The unknown region, and a list of the known ones.
    #[error("{0:?} is not a region of this cluster; its regions are {1}")]
    UnknownRegion(String, String),
    /// The unknown node, and a list of the known ones.
    #[error("{0:?} is not a node of this cluster; its nodes are {1}")]
    UnknownNode(String, String),
    /// The fault names the leader of this region.
    #[error("{0} has no leader at the moment: name a node by its ID, such as {0}/1")]
    NoLeader(String),
    /// A link joins two regions, or two nodes of one region.
    #[error(
        "a link must connect two different regions or two nodes of one region, not {0:?} and {1:?}"
    )]
    NoLink(String, String),
    /// AWS KMS has no such operation.
    #[error("{0:?} is not an operation of AWS KMS, STS or IAM")]
    UnknownOperation(String),
    /// No fault reaches this service.
    #[error("the service must be kms, sts or iam, not {0:?}")]
    UnknownService(String),
    /// The fault names a service, and an operation of another one.
    #[error("{0} is an operation of another service: leave out the service")]
    OtherService(String),
    /// The fault is on STS or IAM, and names a key.
    #[error("the fault can never apply: STS and IAM requests have no key")]
    KeyOutsideKms,
    /// The fault shortens the pages of an operation or a service that has none.
    #[error("the fault can never apply: {0} returns no paginated list")]
    NotPaginated(String),
    /// The fault is on streams, and names another operation or service.
    #[error("the fault can never apply: only WatchKeySet is a stream")]
    NoStream,
    /// STS and IAM have no such error code.
    #[error(
        "{0:?} is not an error code of STS or IAM; set a status code, or use {UNAVAILABLE}, {known}",
        known = codes(Service::Sts)
    )]
    UnknownIamCode(String),
    /// AWS KMS has no such error code.
    #[error("{0:?} is not an error code of AWS KMS; use one of {known}", known = codes(Service::Kms))]
    UnknownCode(String),
    /// An HTTP status that is no error.
    #[error("the HTTP status code must be between 400 and 599, not {0}")]
    StatusCode(u32),
    /// An error code that cannot be sent.
    #[error("an error code may have up to {CODE_BYTES_MAX} letters, digits, spaces and ._-:")]
    InvalidCode,
    /// A probability is between nothing and always.
    #[error("the probability must be between 0 and 1, not {0}")]
    Probability(String),
    /// The effect strikes nothing that could be counted.
    #[error(
        "{0} does not support probability, every or first: they apply only to faults that affect \
         individual messages, requests or reads"
    )]
    NotOneByOne(&'static str),
    /// A number that makes no fault.
    #[error("{0} must be greater than zero")]
    Zero(&'static str),
    /// A probability that would be rounded to nothing.
    #[error("the probability {0} is too small: use 0.001 (0.1%) or more, or use every")]
    TooRare(String),
    /// No turn is both among the first ones and a multiple of `every`.
    #[error("the fault can never apply: first ({first}) must be at least every ({every})")]
    NoTurn {
        /// The last turn that counts.
        first: u64,
        /// The first turn that would be affected.
        every: u64,
    },
    /// No caller can have this account.
    #[error("{0:?} is not an AWS account ID: it must have 12 digits")]
    InvalidAccount(String),
    /// No key can have this name.
    #[error("{0:?} does not name a key: use a key ID, a key ARN, an alias or an alias ARN")]
    InvalidKey(String),
    /// No key material can have this ID.
    #[error("{0:?} is not a key material ID: it must have 64 lowercase hex digits")]
    InvalidMaterial(String),
    /// The field is too long.
    #[error("the fault's {0} is longer than the limit of {kib} KiB", kib = NAME_BYTES_MAX >> 10)]
    TooLong(&'static str),
    /// The fault moves a clock too far.
    #[error("the fault moves the clock by more than the limit of 100 years")]
    TooFar,
    /// The cluster has no room for another fault.
    #[error(
        "the cluster has reached the limit of {ACTIVE_FAULTS_MAX} active faults: end some with \
         `meridian chaos heal`"
    )]
    TooMany,
}

type Checked<T> = Result<T, FaultError>;

impl Fault {
    /// From the wire, for a cluster with these nodes; an empty ID becomes `id`.
    ///
    /// # Errors
    /// There is no such fault, or the cluster cannot have it.
    pub fn checked(fault: v1::Fault, nodes: &Nodes, id: String, now_ms: i64) -> Checked<Fault> {
        let probability = fault.probability.unwrap_or(1.0);
        let fault = Fault::from_proto(fault, id, now_ms)?;
        if probability > 0.0 && fault.when.per_mille == 0 {
            return Err(FaultError::TooRare(probability.to_string()));
        }
        fault.check(nodes)?;
        Ok(fault)
    }

    /// From the wire, whatever the cluster; an empty ID becomes `id`.
    ///
    /// # Errors
    /// The fault is incomplete, or there is none such.
    pub fn from_proto(fault: v1::Fault, id: String, now_ms: i64) -> Checked<Fault> {
        let at = fault.at.ok_or(FaultError::NoPlace)?;
        let effect = fault.effect.ok_or(FaultError::NoEffect)?;
        let number = FaultKind::number(&at, &effect).map_err(FaultError::Misplaced)?;
        let kind = &FaultKind::ALL[number];
        let counts = fault.probability.is_some() || fault.every.is_some() || fault.first.is_some();
        if counts && !kind.one_by_one {
            return Err(FaultError::NotOneByOne(kind.name));
        }
        let duration_ms = fault
            .duration_ms
            .map(|ms| i64::try_from(ms).unwrap_or(i64::MAX));
        let when = When {
            per_mille: per_mille(fault.probability.unwrap_or(1.0))?,
            every: above_zero("every", fault.every.unwrap_or(1))?,
            first: fault.first.map(|it| above_zero("first", it)).transpose()?,
            period_ms: fault
                .period_ms
                .map(|it| above_zero("period_ms", it))
                .transpose()?,
        };
        Ok(Fault {
            id: if fault.id.is_empty() { id } else { fault.id },
            at,
            effect,
            when,
            ends_at_ms: duration_ms.map(|ms| now_ms.saturating_add(ms)),
        })
    }

    /// For the wire: the duration is what is left of it.
    pub fn to_proto(&self, now_ms: i64) -> v1::Fault {
        let left = |end: i64| end.saturating_sub(now_ms).max(0).unsigned_abs();
        let When {
            per_mille,
            every,
            first,
            period_ms,
        } = self.when;
        v1::Fault {
            id: self.id.clone(),
            at: Some(self.at.clone()),
            effect: Some(self.effect.clone()),
            probability: (per_mille < 1000).then(|| f64::from(per_mille) / 1000.0),
            every: (every > 1).then_some(every),
            first,
            period_ms,
            duration_ms: self.ends_at_ms.map(left),
        }
    }

    /// The service whose requests it applies to.
    pub fn service(&self) -> Service {
        match &self.at {
            At::Calls(calls) => Service::of(calls).unwrap_or(Service::Kms),
            _ => Service::Kms,
        }
    }

    fn check(&self, nodes: &Nodes) -> Checked<()> {
        check_length("id", &self.id)?;
        check_place(&self.at, nodes)?;
        let every = self.when.every;
        if let Some(first) = self.when.first.filter(|first| *first < every) {
            return Err(FaultError::NoTurn { first, every });
        }
        let is_too_far = |ms: u64| Duration::from_millis(ms) > LONGEST_DURATION;
        match &self.effect {
            Effect::SkewClock(it) if is_too_far(it.by_ms.unsigned_abs()) => Err(FaultError::TooFar),
            Effect::AdvanceClock(it) if is_too_far(it.by_ms) => Err(FaultError::TooFar),
            Effect::Delay(it) | Effect::DelayResponse(it) => {
                above_zero("by_ms", it.by_ms).map(drop)
            }
            Effect::SlowStart(it)
            | Effect::SlowDisk(it)
            | Effect::AdvanceClock(it)
            | Effect::PutBack(it) => above_zero("by_ms", it.by_ms).map(drop),
            Effect::Stale(it) => above_zero("by_ms", it.by_ms).map(drop),
            Effect::Bandwidth(it) => above_zero("bytes_per_s", it.bytes_per_s).map(drop),
            Effect::ShortPages(()) => check_pagination(&self.at, self.service()),
            _ if self.kind().is_on_streams() && !self.targets_operation(WATCH_KEY_SET) => {
                Err(FaultError::NoStream)
            }
            Effect::Refuse(it) => check_refusal(it, self.service()),
            Effect::Stretch(it) if it.phase() == v1::stretch::Phase::Unspecified => {
                Err(FaultError::Missing("phase"))
            }
            _ => Ok(()),
        }
    }
}

fn check_pagination(at: &At, service: Service) -> Checked<()> {
    match at {
        At::Calls(v1::Calls {
            operation: Some(name),
            ..
        }) if !service.paginates(name) => Err(FaultError::NotPaginated(name.clone())),
        _ if service == Service::Sts => Err(FaultError::NotPaginated("STS".to_owned())),
        _ => Ok(()),
    }
}

fn check_refusal(refuse: &v1::Refuse, service: Service) -> Checked<()> {
    let code = &refuse.code;
    // It goes into JSON, gRPC metadata and the labels of metrics as it is.
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "._-: ".contains(it);
    match service.status_of(refuse) {
        _ if code.is_empty() => Err(FaultError::Missing("code")),
        None if service != Service::Kms && code != UNAVAILABLE => {
            Err(FaultError::UnknownIamCode(code.clone()))
        }
        None if ErrorCode::from_name(code).is_none() && code != UNAVAILABLE => {
            Err(FaultError::UnknownCode(code.clone()))
        }
        Some(status) if !(400..600).contains(&status) => Err(FaultError::StatusCode(status)),
        Some(_) if code.len() > CODE_BYTES_MAX || !code.chars().all(is_plain) => {
            Err(FaultError::InvalidCode)
        }
        _ => Ok(()),
    }
}

fn check_place(at: &At, nodes: &Nodes) -> Checked<()> {
    let region = |name: &String| match nodes.contains_key(name) {
        true => Ok(()),
        false => Err(unknown_region(name, nodes)),
    };
    match at {
        At::Link(link) => check_link(link, nodes),
        At::Node(name) => check_node(name, nodes).map(drop),
        At::Region(name) => region(name),
        At::Keys(keys) => {
            region(&keys.region)?;
            keys.key_id.as_deref().map_or(Ok(()), check_key)?;
            let material = keys.key_material_id.as_deref();
            material.map_or(Ok(()), check_material)
        }
        At::Calls(calls) => {
            region(&calls.region)?;
            calls.key_id.as_deref().map_or(Ok(()), check_key)?;
            calls.account.as_deref().map_or(Ok(()), check_account)?;
            match Service::of(calls)? != Service::Kms && calls.key_id.is_some() {
                true => Err(FaultError::KeyOutsideKms),
                false => Ok(()),
            }
        }
        At::Everywhere(()) => Ok(()),
    }
}

fn check_length(field: &'static str, text: &str) -> Checked<()> {
    match text.len() > NAME_BYTES_MAX {
        true => Err(FaultError::TooLong(field)),
        false => Ok(()),
    }
}

/// The key need not exist yet, and a scenario has its own names for keys.
fn check_key(name: &str) -> Checked<()> {
    check_length("key_id", name)?;
    let is_possible = match name.starts_with("arn:") {
        true => KmsArn::parse(name)
            .is_ok_and(|arn| arn.key().is_some() || arn.resource.starts_with("alias/")),
        false => !name.is_empty() && name != "alias/" && name.trim() == name && !name.contains('*'),
    };
    match is_possible {
        true => Ok(()),
        false => Err(FaultError::InvalidKey(name.to_owned())),
    }
}

fn check_account(id: &str) -> Checked<()> {
    let parsed = id.parse::<AccountId>().map(drop);
    parsed.map_err(|_| FaultError::InvalidAccount(id.to_owned()))
}

fn check_material(id: &str) -> Checked<()> {
    match id
        .parse::<MaterialId>()
        .is_ok_and(|it| it.to_string() == id)
    {
        true => Ok(()),
        false => Err(FaultError::InvalidMaterial(id.to_owned())),
    }
}

fn check_node<'n>(name: &'n str, nodes: &Nodes) -> Checked<&'n str> {
    if let Some(region) = region_of_leader(name).filter(|it| nodes.contains_key(*it)) {
        return Ok(region);
    }
    let found = node(name).filter(|(region, id)| {
        let ids = nodes.get(*region);
        ids.is_some_and(|ids| ids.contains(id))
    });
    let (region, _) = found.ok_or_else(|| unknown_node(name, nodes))?;
    Ok(region)
}

fn unknown_region(name: &str, nodes: &Nodes) -> FaultError {
    let known: Vec<&str> = nodes.keys().map(String::as_str).collect();
    FaultError::UnknownRegion(name.to_owned(), known.join(", "))
}

fn unknown_node(name: &str, nodes: &Nodes) -> FaultError {
    let known: Vec<String> = nodes
        .iter()
        .flat_map(|(region, ids)| ids.iter().map(move |id| format!("{region}/{id}")))
        .collect();
    FaultError::UnknownNode(name.to_owned(), known.join(", "))
}

/// Between two regions, or between two nodes of one.
fn check_link(link: &v1::Link, nodes: &Nodes) -> Checked<()> {
    // What is inside of one region stays there.
    let place = |end: &String| match end.contains('/') {
        true => check_node(end, nodes).map(|region| Some(region.to_owned())),
        false if nodes.contains_key(end) => Ok(None),
        false => Err(unknown_region(end, nodes)),
    };
    let inside_of_one = place(&link.from)? == place(&link.to)?;
    if link.from == link.to || !inside_of_one {
        let (from, to) = (link.from.clone(), link.to.clone());
        return Err(FaultError::NoLink(from, to));
    }
    Ok(())
}

fn per_mille(probability: f64) -> Checked<u16> {
    match (0.0..=1.0).contains(&probability) {
        true => Ok((probability * 1000.0).round() as u16),
        false => Err(FaultError::Probability(probability.to_string())),
    }
}

fn above_zero(name: &'static str, value: u64) -> Checked<u64> {
    match value {
        0 => Err(FaultError::Zero(name)),
        _ => Ok(value),
    }
}

/// The names that a part of all kinds has, in their order.
fn fields(part: fn(&FaultKind) -> &'static str) -> String {
    let mut names: Vec<&str> = Vec::new();
    for name in FaultKind::ALL.iter().map(part) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names.join(", ")
}

fn places_of(effect: &str) -> String {
    let kinds = FaultKind::ALL.iter().filter(|kind| kind.effect == effect);
    kinds.map(|kind| kind.place).collect::<Vec<_>>().join(", ")
}

fn codes(service: Service) -> String {
    let modelled = ErrorCode::ALL.iter().filter(|_| service == Service::Kms);
    let others = service.errors().into_iter().map(|it| it.0);
    let codes = modelled.map(|code| code.name()).chain(others);
    codes.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests;
