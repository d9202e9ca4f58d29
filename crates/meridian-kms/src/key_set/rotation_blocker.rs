//! Why a key does not rotate, and what a user can do about it. The terminal, the console and gRPC
//! all show these sentences.

use std::fmt;

use meridian_crypto::MaterialId;
use meridian_proto::v1;

use crate::arn::RegionName;
use crate::key_set::{KeyState, ON_DEMAND_ROTATIONS_MAX};

/// One reason why the running rotation has not ended, or the next one cannot begin or end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RotationBlocker {
    NotSupported,
    LimitReached,
    AutomaticRotationSoon,
    /// This is a replica of the primary key in that region.
    NotPrimary(RegionName),
    /// That region is about to become the primary.
    PrimaryMoving(RegionName),
    /// That region has become the primary, and the old primary has not confirmed it.
    PrimaryMoved(RegionName),
    /// The primary's region was restored, and waits for these regions, as far as they are known.
    Restoring(RegionName, Vec<RegionName>),
    PrimaryPendingDeletion(RegionName),
    PrimaryDisabled(RegionName),
    PrimaryLacksMaterial(RegionName, MaterialId),
    PolicyLost(RegionName),
    NoNewMaterial(RegionName),
    /// These regions lack the pending material.
    Imports {
        regions: Vec<RegionName>,
        material: MaterialId,
        is_running: bool,
    },
    /// A replica lacks the pending material, and cannot import it.
    ReplicaPendingDeletion(RegionName),
    AddedDuringRotation(RegionName),
    MaterialDeleted,
    Confirmations(Vec<RegionName>),
    InProgress,
    /// A change has not replicated to or from this region yet.
    Replication(RegionName),
    Unreachable(RegionName),
    /// An injected fault, described by a clause, would hold up a rotation in this region.
    Fault(RegionName, String),
}

impl RotationBlocker {
    /// The `reason` of [`RotationBlocker::Restoring`].
    pub const RESTORING: &str = "RESTORING";
    /// The `reason` of [`RotationBlocker::Replication`].
    pub const REPLICATION: &str = "REPLICATION";
    /// The `reason`s of what [`RotationBlocker::imports`] returns.
    pub const ABOUT_IMPORTS: [&str; 2] = ["IMPORTS", "REPLICA_PENDING_DELETION"];

    /// What has to happen in the regions that lack the pending material, given their key states.
    pub fn imports<'a>(
        lacking: impl IntoIterator<Item = (&'a RegionName, Option<KeyState>)>,
        material: MaterialId,
        is_running: bool,
    ) -> Vec<RotationBlocker> {
        let (mut blockers, mut regions) = (Vec::new(), Vec::new());
        for (region, state) in lacking {
            if state == Some(KeyState::PendingDeletion) {
                blockers.push(Self::ReplicaPendingDeletion(region.clone()));
            }
            regions.push(region.clone());
        }
        if !regions.is_empty() {
            blockers.push(Self::Imports {
                regions,
                material,
                is_running,
            });
        }
        blockers
    }

    pub fn to_proto(&self) -> v1::RotationBlocker {
        const IMPORT: Option<&str> = Some("ImportKeyMaterial");
        const CANCEL: Option<&str> = Some("CancelKeyDeletion");
        let one = std::slice::from_ref;
        let (reason, regions, operation): (_, &[RegionName], _) = match self {
            Self::NotSupported => ("NOT_SUPPORTED", &[], None),
            Self::LimitReached => ("LIMIT_REACHED", &[], None),
            Self::AutomaticRotationSoon => ("AUTOMATIC_ROTATION_SOON", &[], None),
            Self::NotPrimary(it) => ("NOT_PRIMARY", one(it), None),
            Self::PrimaryMoving(it) | Self::PrimaryMoved(it) => ("PRIMARY_MOVING", one(it), None),
            Self::Restoring(_, awaited) => (Self::RESTORING, awaited, None),
            Self::PrimaryPendingDeletion(it) => ("PRIMARY_PENDING_DELETION", one(it), CANCEL),
            Self::PrimaryDisabled(it) => ("PRIMARY_DISABLED", one(it), Some("EnableKey")),
            Self::PrimaryLacksMaterial(it, _) => ("PRIMARY_LACKS_MATERIAL", one(it), IMPORT),
            Self::PolicyLost(it) => ("POLICY_LOST", one(it), Some("PutKeyPolicy")),
            Self::NoNewMaterial(it) => ("NO_NEW_MATERIAL", one(it), IMPORT),
            Self::Imports { regions, .. } => (Self::ABOUT_IMPORTS[0], regions, IMPORT),
            Self::ReplicaPendingDeletion(it) => (Self::ABOUT_IMPORTS[1], one(it), CANCEL),
            Self::AddedDuringRotation(it) => ("ADDED_DURING_ROTATION", one(it), None),
            Self::MaterialDeleted => ("MATERIAL_DELETED", &[], None),
            Self::Confirmations(regions) => ("CONFIRMATIONS", regions, None),
            Self::InProgress => ("IN_PROGRESS", &[], None),
            Self::Replication(it) => (Self::REPLICATION, one(it), None),
            Self::Unreachable(it) => ("UNREACHABLE", one(it), None),
            Self::Fault(it, _) => ("FAULT", one(it), None),
        };
        v1::RotationBlocker {
            reason: reason.into(),
            sentence: self.to_string(),
            regions: regions.iter().map(ToString::to_string).collect(),
            operation: operation.map(Into::into),
            key_material_id: match self {
                Self::PrimaryLacksMaterial(_, material) | Self::Imports { material, .. } => {
                    Some(material.to_string())
                }
                _ => None,
            },
        }
    }

    /// The phrases of `next_rotation_waits_for`, which is older than the sentences.
    pub(crate) fn phrases(&self) -> Vec<String> {
        let each = |regions: &[RegionName], what: &str| {
            regions.iter().map(|it| format!("{it} to {what}")).collect()
        };
        match self {
            Self::NotPrimary(primary) => vec![format!("the primary, {primary}, decides")],
            Self::PrimaryMoving(to) => vec![format!("{to} to take over the primary role")],
            Self::Restoring(_, awaited) => each(awaited, "tell what it knows of the key"),
            Self::NoNewMaterial(_) => {
                vec!["new key material to be imported into the primary".into()]
            }
            Self::Imports {
                regions, material, ..
            } => each(
                regions,
                &format!("import key material {}…", short(material)),
            ),
            Self::Confirmations(regions) => each(regions, "confirm the rotation"),
            Self::InProgress | Self::MaterialDeleted => vec!["KMS to complete the rotation".into()],
            _ => Vec::new(),
        }
    }
}

impl fmt::Display for RotationBlocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotSupported => write!(f, "This kind of key cannot be rotated on demand."),
            Self::LimitReached => write!(
                f,
                "The key has used all of its {ON_DEMAND_ROTATIONS_MAX} on-demand rotations."
            ),
            Self::AutomaticRotationSoon => write!(
                f,
                "An automatic rotation is due within 20 minutes, so KMS rejects RotateKeyOnDemand."
            ),
            Self::NotPrimary(primary) => {
                write!(f, "Only the primary key in {primary} can start a rotation.")
            }
            Self::PrimaryMoving(to) => write!(f, "{to} is about to become the primary region."),
            Self::PrimaryMoved(to) => write!(
                f,
                "{to} is the new primary region, and waits for the old one to acknowledge that."
            ),
            Self::Restoring(region, awaited) if awaited.is_empty() => write!(
                f,
                "{region} was restored from a backup, and is the primary region again once it has \
                 heard from every other region of the cluster."
            ),
            Self::Restoring(region, awaited) => write!(
                f,
                "Since its restore, {region} waits for a response from {}.",
                list(awaited)
            ),
            Self::PrimaryPendingDeletion(region) => write!(
                f,
                "The key cannot rotate until you cancel its deletion in {region}."
            ),
            Self::PrimaryDisabled(region) => {
                write!(f, "The key cannot rotate until you enable it in {region}.")
            }
            Self::PrimaryLacksMaterial(region, material) => write!(
                f,
                "The key cannot rotate until you import key material {} into {region} again.",
                short(material)
            ),
            Self::PolicyLost(region) => write!(
                f,
                "The key is disabled in {region}, because a restore lost its key policy there: \
                 call PutKeyPolicy, and then EnableKey."
            ),
            Self::NoNewMaterial(_) => write!(
                f,
                "The next rotation waits for new key material to be imported into the primary."
            ),
            Self::Imports {
                regions,
                is_running,
                ..
            } => write!(
                f,
                "The {}rotation waits for {} to import the new key material.",
                if *is_running { "" } else { "next " },
                list(regions)
            ),
            Self::ReplicaPendingDeletion(region) => write!(
                f,
                "{region} cannot import the new key material until you cancel the key's deletion there."
            ),
            Self::AddedDuringRotation(region) => write!(
                f,
                "The replica in {region} was added during a rotation, and stays in Creating until \
                 that rotation ends."
            ),
            Self::MaterialDeleted => write!(
                f,
                "The key material of the running rotation was deleted, so it ends without a change \
                 unless every region imports new key material first."
            ),
            Self::Confirmations(regions) => write!(
                f,
                "The primary key waits for {} to acknowledge the rotation.",
                list(regions)
            ),
            Self::InProgress => write!(f, "A rotation is in progress."),
            Self::Replication(region) => write!(
                f,
                "The next rotation waits until {region} is in sync with the primary key."
            ),
            Self::Unreachable(region) => write!(
                f,
                "The next rotation waits for {region}, which is unreachable."
            ),
            Self::Fault(region, cause) => write!(f, "A rotation would wait for {region}: {cause}."),
        }
    }
}

/// Enough of an ID to tell the materials of a key apart.
fn short(id: &MaterialId) -> String {
    id.to_string().chars().take(12).collect()
}

/// `a, b and c`.
fn list(regions: &[RegionName]) -> String {
    let names: Vec<&str> = regions.iter().map(RegionName::as_str).collect();
    match names.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} and {last}", rest.join(", ")),
        _ => names.concat(),
    }
}
