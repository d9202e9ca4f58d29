//! What can be done with a key now, where, and why not. The region that is called has the last
//! word: it also knows policies and quotas.

use meridian_crypto::{KeySpec, MaterialId};
use meridian_judge::key_snapshot::KeySnapshot;
use meridian_kms::{KeyState, MaterialState, ON_DEMAND_ROTATIONS_MAX, Operation, RegionName};
use serde::Serialize;

use super::{
    KeyByRegion, holds, is_multi_region, is_pending_deletion, list, pending_material, primary,
};

/// Reads the key states that refuse each operation from the schema, as `meridian-kms` does.
macro_rules! define_refused_in {
    ($($operation:ident {
        usage $usage:tt refused_in [$($state:ident)*] $($name:ident $value:tt)*
    })*) => {
        fn refused_in(operation: Operation) -> &'static [KeyState] {
            match operation {
                $(Operation::$operation => &[$(KeyState::$state),*],)*
            }
        }
    };
}

meridian_proto::operation_facts!(define_refused_in);

const ROTATING: &str = "A rotation is in progress.";

/// What an action does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ActionKind {
    CancelDeletion,
    Enable,
    /// Imports a material of the key into a region that lacks it.
    ImportMissing,
    Rotate,
    /// Imports new material into the primary and then into every replica.
    ImportEverywhere,
    ImportIntoPrimary,
    /// Deletes the pending material.
    Discard,
    Replicate,
    MakePrimary,
    Disable,
    ScheduleDeletion,
}

/// One thing that a user may want to do with a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Action {
    pub action: ActionKind,
    /// The region that it changes. Absent if the action does not apply to this key at all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub region: Option<RegionName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub material: Option<MaterialId>,
    /// Why it is not possible. Absent if it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why_not: Option<String>,
}

impl ActionKind {
    fn at(self, region: &RegionName, why_not: Option<String>) -> Action {
        Action {
            action: self,
            region: Some(region.clone()),
            material: None,
            why_not,
        }
    }

    fn never(self, why_not: &str) -> Vec<Action> {
        vec![Action {
            action: self,
            region: None,
            material: None,
            why_not: Some(why_not.to_owned()),
        }]
    }
}

/// The actions of a key in a cluster of these regions. None while it has no primary.
pub fn actions(key: &KeyByRegion, regions: &[RegionName]) -> Vec<Action> {
    let Some((home, primary)) = primary(key) else {
        return Vec::new();
    };
    let rules = Rules { key, home, primary };
    let mut found = vec![rules.rotate()];
    found.extend(rules.imports());
    found.extend(rules.replicas(regions));
    for (region, here) in regions.iter().filter_map(|it| key.get_key_value(it)) {
        let toggle = match here.state {
            KeyState::Disabled => (ActionKind::Enable, Operation::EnableKey),
            _ => (ActionKind::Disable, Operation::DisableKey),
        };
        let deletion = match is_pending_deletion(here) {
            true => (ActionKind::CancelDeletion, Operation::CancelKeyDeletion),
            false => (ActionKind::ScheduleDeletion, Operation::ScheduleKeyDeletion),
        };
        found.extend(
            [toggle, deletion].map(|(kind, it)| kind.at(region, rules.refusal(it, region))),
        );
    }
    found
}

struct Rules<'a> {
    key: &'a KeyByRegion,
    /// The primary's region.
    home: &'a RegionName,
    primary: &'a KeySnapshot,
}

impl Rules<'_> {
    /// Why the key state in a region refuses an operation.
    fn refusal(&self, operation: Operation, region: &RegionName) -> Option<String> {
        let state = self.key.get(region)?.state;
        let is_refused = refused_in(operation).contains(&state);
        is_refused.then(|| format!("The key is {} in {region}.", state.name()))
    }

    fn import_refusal(&self, region: &RegionName) -> Option<String> {
        self.refusal(Operation::GetParametersForImport, region)
            .or_else(|| self.refusal(Operation::ImportKeyMaterial, region))
    }

    fn rotate(&self) -> Action {
        let refusal = self.refusal(Operation::RotateKeyOnDemand, self.home);
        Action {
            material: pending_material(self.primary).map(|it| it.id),
            ..ActionKind::Rotate.at(self.home, refusal.or_else(|| self.why_no_rotation()))
        }
    }

    fn why_no_rotation(&self) -> Option<String> {
        let primary = self.primary;
        Some(match pending_material(primary) {
            _ if primary.spec != KeySpec::SymmetricDefault => {
                "Only symmetric encryption keys can be rotated.".into()
            }
            _ if primary.rotation.is_some() => ROTATING.into(),
            _ if primary.on_demand_rotations >= ON_DEMAND_ROTATIONS_MAX => {
                format!("AWS allows only {ON_DEMAND_ROTATIONS_MAX} on-demand rotations.")
            }
            _ if !primary.external => return None,
            None => "Import new key material first.".into(),
            Some(it) if it.state == MaterialState::PendingRotation => return None,
            Some(pending) => {
                let lacking = self.key.iter().filter(|(_, it)| !holds(it, &pending.id));
                let lacking: Vec<&RegionName> = lacking.map(|(region, _)| region).collect();
                match lacking.is_empty() {
                    true => format!(
                        "{} has not received every acknowledgement of the import.",
                        self.home
                    ),
                    false => format!("{} must import the key material first.", list(&lacking)),
                }
            }
        })
    }

    fn imports(&self) -> Vec<Action> {
        let (home, primary) = (self.home, self.primary);
        if !primary.external {
            return ActionKind::ImportEverywhere
                .never("KMS generates the key material of this key.");
        }
        let pending = pending_material(primary).map(|it| it.id);
        let in_primary = self.import_refusal(home).or_else(|| {
            pending.map(|_| "Rotate to the pending key material first, or discard it.".to_owned())
        });
        let in_any = self.key.keys().find_map(|it| self.import_refusal(it));
        let mut found = vec![ActionKind::ImportEverywhere.at(home, in_primary.clone().or(in_any))];
        if self.key.len() > 1 {
            found.push(ActionKind::ImportIntoPrimary.at(home, in_primary));
        }
        if primary.spec != KeySpec::SymmetricDefault {
            let why_not = "The console generates key material for symmetric encryption keys only.";
            found = ActionKind::ImportEverywhere.never(why_not);
        }
        let refusal = self.refusal(Operation::DeleteImportedKeyMaterial, home);
        found.extend(pending.map(|id| Action {
            material: Some(id),
            ..ActionKind::Discard.at(home, refusal)
        }));
        for id in primary.materials.iter().map(|it| it.id) {
            for (region, here) in self.key.iter().filter(|(_, it)| !holds(it, &id)) {
                let unknown =
                    || format!("The ID of this key material has not replicated to {region} yet.");
                let unknown = here.material(&id).is_none().then(unknown);
                found.push(Action {
                    material: Some(id),
                    ..ActionKind::ImportMissing.at(region, self.import_refusal(region).or(unknown))
                });
            }
        }
        found
    }

    fn replicas(&self, regions: &[RegionName]) -> Vec<Action> {
        let (home, primary) = (self.home, self.primary);
        if !is_multi_region(primary) {
            let kinds = [ActionKind::Replicate, ActionKind::MakePrimary];
            return kinds
                .map(|it| it.never("This is a single-Region key."))
                .concat();
        }
        let (mut replicate, mut make_primary) = (Vec::new(), Vec::new());
        for region in regions.iter().filter(|it| *it != home) {
            if !primary.replicas.contains_key(region) {
                let refusal = self.refusal(Operation::ReplicateKey, home);
                replicate.push(ActionKind::Replicate.at(region, refusal));
            } else if self.key.contains_key(region) {
                let moving = primary.handing_over_to.as_ref();
                let why_not = self
                    .refusal(Operation::UpdatePrimaryRegion, home)
                    .or_else(|| moving.map(|to| format!("The primary is moving to {to}.")))
                    .or_else(|| primary.rotation.as_ref().map(|_| ROTATING.into()))
                    .or_else(|| self.refusal(Operation::UpdatePrimaryRegion, region));
                make_primary.push(ActionKind::MakePrimary.at(region, why_not));
            }
        }
        if replicate.is_empty() {
            replicate = ActionKind::Replicate.never("The key is already in every region.");
        }
        if make_primary.is_empty() {
            make_primary = ActionKind::MakePrimary.never("The key has no replicas.");
        }
        [replicate, make_primary].concat()
    }
}
