//! Explains an error of AWS. The region has said what it found; the states of the other regions show
//! whether replication lag is behind it.

use meridian_crypto::MaterialId;
use meridian_kms::{KeyRef, Operation, Origin, Reason, ReasonDetail, RegionName};
use meridian_proto::v1::stretch::Phase;

use super::evidence::{Evidence, distinct};
use super::outcome::{Cause, Explanation};
use crate::action::{Action, OnKey, OnNode};
use crate::{Fault, ReplicationMessage};

const LIST_MATERIAL: &str = "Poll ListKeyRotations with IncludeKeyMaterial=ALL_KEY_MATERIAL";

pub(super) fn explain(evidence: &Evidence<'_>, reason: &Reason) -> Explanation {
    let (cluster, region) = (evidence.cluster, evidence.region);
    let plain = |cause| Explanation::of_reason(cause, reason);
    let about = |key: &KeyRef, explanation| Explanation {
        key: Some(*key),
        ..explanation
    };
    match reason.detail.as_deref() {
        None if evidence.applied.is_none() => plain(Cause::Rejected).possible(),
        None => plain(Cause::Rejected),
        Some(ReasonDetail::AliasNotFound(alias)) => Explanation {
            alias: Some(alias.clone()),
            ..plain(Cause::AliasNotFound)
        },
        Some(ReasonDetail::KeyNotFound(key)) => about(key, key_not_found(evidence, reason, key)),
        Some(ReasonDetail::Creating(key)) => Explanation {
            advice: cluster
                .key_in(region, key)
                .map(|it| wait_for_replica(it.shared.origin).to_owned()),
            ..about(
                key,
                plain(Cause::ReplicaCreating).caused_by(&cluster.on_creation(region)),
            )
        },
        Some(ReasonDetail::Updating(key)) => about(
            key,
            plain(Cause::PrimaryChanging).delayed_by(&cluster.on_unconfirmed(key, region)),
        ),
        Some(ReasonDetail::PendingImport(key)) => {
            about(key, material_missing(evidence, reason, key))
        }
        Some(ReasonDetail::Disabled(key)) => about(key, plain(Cause::KeyDisabled)),
        Some(ReasonDetail::PendingDeletion(key)) => about(key, plain(Cause::KeyPendingDeletion)),
        Some(ReasonDetail::UnknownMaterial(key, material)) => {
            let lag = material_not_replicated(evidence, reason, key, material);
            about(key, lag.unwrap_or_else(|| plain(Cause::Rejected)))
        }
        Some(ReasonDetail::ImportsUnconfirmed(key, material, replicas)) => about(
            key,
            imports_unconfirmed(evidence, reason, (key, material), replicas),
        ),
        Some(ReasonDetail::RotationPending(key)) => about(
            key,
            plain(Cause::RotationPending)
                .delayed_by(&cluster.on_rotation(key))
                .advise(format!(
                    "{LIST_MATERIAL} after a rotation, until the new material is CURRENT."
                )),
        ),
        Some(ReasonDetail::NotPrimary(key)) => about(
            key,
            promotion_not_replicated(evidence, reason, key)
                .unwrap_or_else(|| plain(Cause::Rejected)),
        ),
        Some(ReasonDetail::Expired) => with_fast_clock(evidence, plain(Cause::Rejected)),
        Some(ReasonDetail::RegionUnreachable(other)) => {
            unreachable(evidence, reason, other.as_str())
        }
        Some(ReasonDetail::TokenExpiredEarly) => {
            let mut faults = cluster.faults_in(region);
            faults.retain(|it| it.action() == Action::Key(OnKey::ExpireTokens));
            Explanation::new(
                Cause::InjectedFault,
                reason.kind,
                "The import token had expired.",
            )
            .caused_by(&faults)
            .advise("Call GetParametersForImport again, and wrap the material with the new key.")
        }
    }
}

fn unreachable(evidence: &Evidence<'_>, reason: &Reason, other: &str) -> Explanation {
    let (cluster, region) = (evidence.cluster, evidence.region);
    let routes = [(region, other), (other, region)];
    let message = ReplicationMessage::Report;
    let faults = distinct(
        routes
            .map(|it| cluster.on_route(None, it, message))
            .concat(),
    );
    let blocks = |fault: &&Fault| {
        let mut delays = routes
            .iter()
            .filter_map(|it| fault.replication_delay(&[], *it, message));
        delays.any(|it| it.blocks)
    };
    let (blocking, delaying): (Vec<&Fault>, _) = faults.into_iter().partition(blocks);
    let explanation = Explanation::of_reason(Cause::OtherRegionUnreachable, reason);
    match blocking.is_empty() && !delaying.is_empty() {
        true => explanation.possible().caused_by(&delaying),
        false => explanation.caused_by(&blocking),
    }
}

/// For something that has expired.
fn with_fast_clock(evidence: &Evidence<'_>, explanation: Explanation) -> Explanation {
    let mut faults = evidence.cluster.faults_in(evidence.region);
    faults.retain(|it| matches!(it.action(), Action::Node(OnNode::SkewClock { ms: 1.. })));
    match faults.is_empty() {
        true => explanation,
        false => explanation.possible().caused_by(&faults),
    }
}

fn promotion_not_replicated(
    evidence: &Evidence<'_>,
    reason: &Reason,
    key: &KeyRef,
) -> Option<Explanation> {
    let (cluster, region) = (evidence.cluster, evidence.region);
    let shared = &cluster.newest(key)?.shared;
    let next_primary = shared
        .hand_over
        .as_ref()
        .map_or(&shared.primary, |it| &it.to);
    (next_primary.as_str() == region).then(|| {
        let text = format!("{region} had not yet heard that it is the key's new primary region.");
        Explanation::new(Cause::PrimaryChanging, reason.kind, text)
            .delayed_by(&cluster.on_unconfirmed(key, region))
            .advise("Poll DescribeKey there until the key is a PRIMARY key and Enabled.")
    })
}

fn key_not_found(evidence: &Evidence<'_>, reason: &Reason, key: &KeyRef) -> Explanation {
    let (cluster, region) = (evidence.cluster, evidence.region);
    let mut plain = Explanation::of_reason(Cause::KeyNotFound, reason);
    let Some(newest) = cluster.newest(key) else {
        if cluster.has_all_states || !key.id.is_multi_region() {
            return plain;
        }
        plain.text += " If it was just replicated, the replica key may not have arrived yet.";
        return plain.possible();
    };
    let primary = newest.shared.primary.as_str();
    if !newest
        .shared
        .replicas
        .keys()
        .any(|it| it.as_str() == region)
    {
        if primary != region {
            plain.text = format!(
                "{} The key is in {primary}, and has no replica in {region}.",
                plain.text
            );
        }
        return plain;
    }
    let reports = cluster
        .key_in(primary, key)
        .into_iter()
        .flat_map(|it| it.reports().keys());
    let was_there = reports.map(RegionName::as_str).any(|it| it == region);
    if was_there && cluster.key_in(region, key).is_none() {
        // The replica was deleted, and the primary has not heard of that yet.
        return plain;
    }
    let text = format!("The replica key did not exist in {region} yet.");
    let message = ReplicationMessage::Changes(Phase::Creating);
    let advice = match evidence.operation == Operation::DescribeKey.name() {
        true => "When you poll for it, retry on NotFoundException.",
        false => wait_for_replica(newest.shared.origin),
    };
    Explanation::new(Cause::KeyNotReplicated, reason.kind, text)
        .delayed_by(&cluster.on_route(Some(key), (primary, region), message))
        .advise(advice)
}

fn wait_for_replica(origin: Origin) -> &'static str {
    match origin == Origin::External {
        true => {
            "Poll DescribeKey there until the key is PendingImport, retrying on \
                 NotFoundException. Then import the key material there."
        }
        false => "Poll DescribeKey there until the key is Enabled, retrying on NotFoundException.",
    }
}

fn material_missing(evidence: &Evidence<'_>, reason: &Reason, key: &KeyRef) -> Explanation {
    let (cluster, region) = (evidence.cluster, evidence.region);
    let explanation = Explanation::of_reason(Cause::MaterialMissing, reason);
    let faults = cluster.on_expiry(key, region);
    let mut held = cluster
        .key_in(region, key)
        .into_iter()
        .flat_map(|it| it.held.values());
    match faults.is_empty() && held.any(|it| it.expires.is_some()) {
        true => with_fast_clock(evidence, explanation),
        false => explanation.caused_by(&faults),
    }
}

fn material_not_replicated(
    evidence: &Evidence<'_>,
    reason: &Reason,
    key: &KeyRef,
    material: &MaterialId,
) -> Option<Explanation> {
    let (cluster, region) = (evidence.cluster, evidence.region);
    let newest = cluster.newest(key)?;
    let primary = Some(newest.shared.primary.as_str()).filter(|it| *it != region)?;
    let lag = |text: String| Explanation::new(Cause::MaterialNotReplicated, reason.kind, text);
    let explanation = if newest.shared.material(material).is_some() {
        lag(format!(
            "{region} had not yet heard of this key material from {primary}."
        ))
    } else if cluster.state(primary).is_none() {
        lag(format!(
            "{} If {primary} has it, {region} had not yet heard of it.",
            reason.text
        ))
        .possible()
    } else {
        return None;
    };
    let message = ReplicationMessage::Changes(Phase::Unspecified);
    let faults = cluster.on_route(Some(key), (primary, region), message);
    let advice = format!("{LIST_MATERIAL} in {region} until it lists the material's ID.");
    Some(explanation.delayed_by(&faults).advise(advice))
}

fn imports_unconfirmed(
    evidence: &Evidence<'_>,
    reason: &Reason,
    (key, material): (&KeyRef, &MaterialId),
    replicas: &[RegionName],
) -> Explanation {
    let (cluster, region) = (evidence.cluster, evidence.region);
    let replicas: Vec<&str> = replicas.iter().map(RegionName::as_str).collect();
    if replicas.is_empty() {
        return Explanation::of_reason(Cause::MaterialMissing, reason);
    }
    let lacks = |replica: &&str| {
        let held = cluster
            .key_in(replica, key)
            .and_then(|it| it.sealed(material));
        cluster.state(replica).is_some() && held.is_none()
    };
    let lacking: Vec<&str> = replicas.iter().copied().filter(lacks).collect();
    if !lacking.is_empty() {
        let text = format!(
            "The new key material had not been imported into {}.",
            lacking.join(", ")
        );
        return Explanation::new(Cause::ImportMissing, reason.kind, text)
            .advise("Import it into every replica key before you rotate.");
    }
    let explanation = match replicas.iter().all(|it| cluster.state(it).is_some()) {
        true => {
            let text = format!(
                "{region} had not yet heard of the import into {}.",
                replicas.join(", ")
            );
            Explanation::new(Cause::ImportNotReplicated, reason.kind, text)
        }
        false => Explanation::of_reason(Cause::ImportNotReplicated, reason).possible(),
    };
    let message = ReplicationMessage::Imported(*material);
    let faults = replicas
        .iter()
        .flat_map(|it| cluster.on_route(Some(key), (it, region), message));
    explanation
        .delayed_by(&distinct(faults.collect()))
        .advise(format!(
            "{LIST_MATERIAL} in {region} until the material is PENDING_ROTATION."
        ))
}
