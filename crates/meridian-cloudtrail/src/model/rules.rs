//! Why a call would fail, in the order in which KMS checks, and which call would change that.

use meridian_kms::ErrorCode::{
    AccessDeniedException, AlreadyExistsException, IncorrectKeyMaterialException,
    KMSInvalidStateException, NotFoundException, UnsupportedOperationException,
};
use meridian_kms::{ErrorCode, KeyState, Operation, RegionName};

use super::{KeySet, State};
use crate::call::{Action, Call};

pub(super) struct Obstacle {
    /// The error that the call gets, if the model knows it.
    pub(super) code: Option<ErrorCode>,
    pub(super) remedy: Option<Box<Call>>,
}

type Checked = Result<(), Obstacle>;

fn refuse(code: impl Into<Option<ErrorCode>>, remedy: impl Into<Option<Call>>) -> Checked {
    Err(Obstacle {
        code: code.into(),
        remedy: remedy.into().map(Box::new),
    })
}

impl State {
    /// Whether a complete call would succeed.
    pub(super) fn check(&self, call: &Call) -> Checked {
        let Some((key, set)) = call.key.and_then(|it| Some((it, self.keys.get(&it)?))) else {
            return Ok(());
        };
        if call.action == Action::EndRotation {
            return Ok(());
        }
        if call.arn_region.is_some() {
            return refuse(NotFoundException, None);
        }
        let rules = Rules { key, set, call };
        let Some(alias) = &call.alias else {
            return rules.check();
        };
        let of_alias = |operation| Call::new(operation, &call.region, key).with_alias(alias);
        match (call.action, self.target(&call.region, alias)) {
            (Action::Call(Operation::CreateAlias), None) => rules.check(),
            (Action::Call(Operation::CreateAlias), Some(_)) => {
                rules.check()?;
                refuse(AlreadyExistsException, of_alias(Operation::DeleteAlias))
            }
            (_, None) => refuse(NotFoundException, of_alias(Operation::CreateAlias)),
            (Action::Call(Operation::DeleteAlias), Some(_)) => Ok(()),
            (action, Some(target)) if target == key || action.is_about_alias() => rules.check(),
            (_, Some(_)) => refuse(None, of_alias(Operation::DeleteAlias)),
        }
    }
}

struct Rules<'a> {
    key: usize,
    set: &'a KeySet,
    call: &'a Call,
}

impl Rules<'_> {
    fn at(&self, region: &RegionName, operation: Operation) -> Call {
        Call::new(operation, region, self.key)
    }

    fn delete_key(&self, region: &RegionName) -> Call {
        Call {
            action: Action::DeleteKey,
            ..self.at(region, Operation::ScheduleKeyDeletion)
        }
    }

    fn import(&self, region: &RegionName, material: Option<u64>, is_new: bool) -> Call {
        Call {
            material,
            is_new: Some(is_new),
            ..self.at(region, Operation::ImportKeyMaterial)
        }
    }

    fn check(&self) -> Checked {
        let (set, action, here) = (self.set, self.call.action, &self.call.region);
        let primary = match (&set.primary, action.is(Operation::CreateKey)) {
            (None, true) => return Ok(()),
            (None, false) => return refuse(NotFoundException, self.at(here, Operation::CreateKey)),
            (Some(_), true) => return refuse(None, None),
            (Some(primary), false) => primary,
        };
        if !set.members.contains_key(here) {
            let replicate = self.at(primary, Operation::ReplicateKey).with_target(here);
            let remedy = (primary != here).then_some(replicate);
            return match action {
                Action::DeleteKey => Ok(()),
                // KMS does not tell whether the key of a ciphertext exists.
                Action::Call(Operation::Decrypt) => refuse(AccessDeniedException, remedy),
                _ => refuse(NotFoundException, remedy),
            };
        }
        let toggles_rotation =
            action.is_any(&[Operation::EnableKeyRotation, Operation::DisableKeyRotation]);
        if action.is_about_import() && !set.is_external
            || toggles_rotation && set.is_external
            || action.has_target() && !set.is_multi_region
        {
            return refuse(UnsupportedOperationException, None);
        }
        if primary != here && (action.needs_primary() || self.call.is_new == Some(true)) {
            let code = match action {
                Action::Call(Operation::ImportKeyMaterial) => None,
                Action::Call(Operation::UpdatePrimaryRegion) => Some(KMSInvalidStateException),
                _ => Some(UnsupportedOperationException),
            };
            let remedy = self.at(primary, Operation::UpdatePrimaryRegion);
            return refuse(code, remedy.with_target(here));
        }
        self.state(here, primary)?;
        self.operation(primary)
    }

    /// Whether the state of the key in a region allows the call.
    fn state(&self, region: &RegionName, primary: &RegionName) -> Checked {
        let (action, state) = (self.call.action, self.set.state(&self.set.members[region]));
        let needs_deletion = action == Action::DeleteKey || action.is(Operation::CancelKeyDeletion);
        if needs_deletion && state != KeyState::PendingDeletion {
            let schedule = self.at(region, Operation::ScheduleKeyDeletion);
            return refuse(KMSInvalidStateException, schedule);
        }
        if !action.is_refused_in(state) {
            return Ok(());
        }
        let remedy = match state {
            KeyState::PendingDeletion => self.at(region, Operation::CancelKeyDeletion),
            KeyState::PendingImport if self.set.materials.is_empty() => {
                self.import(primary, None, true)
            }
            KeyState::PendingImport => self.import(region, None, false),
            _ => self.at(region, Operation::EnableKey),
        };
        refuse(state.refusal("").code, remedy)
    }

    fn operation(&self, primary: &RegionName) -> Checked {
        let (set, call, here) = (self.set, self.call, &self.call.region);
        let Action::Call(operation) = call.action else {
            // A primary key is deleted after its replicas.
            return match set.members.keys().find(|it| here == primary && *it != here) {
                Some(replica) => refuse(None, self.delete_key(replica)),
                None => Ok(()),
            };
        };
        let delete = |material| {
            let delete = self.at(primary, Operation::DeleteImportedKeyMaterial);
            delete.with_material(material)
        };
        match (operation, &call.to, call.material) {
            (Operation::ReplicateKey, Some(to), _) if to == here => refuse(None, None),
            (Operation::ReplicateKey, Some(to), _) if set.members.contains_key(to) => {
                refuse(AlreadyExistsException, self.delete_key(to))
            }
            (Operation::UpdatePrimaryRegion, Some(to), _) => match set.members.contains_key(to) {
                true => self.state(to, primary),
                false => refuse(None, self.at(here, Operation::ReplicateKey).with_target(to)),
            },
            (Operation::ImportKeyMaterial, _, Some(material)) if call.is_new == Some(true) => {
                match set.pending {
                    _ if set.materials.contains(&material) => {
                        refuse(IncorrectKeyMaterialException, None)
                    }
                    Some(pending) if pending == material => {
                        refuse(IncorrectKeyMaterialException, delete(set.pending))
                    }
                    Some(_) => refuse(KMSInvalidStateException, delete(set.pending)),
                    None => Ok(()),
                }
            }
            (Operation::ImportKeyMaterial | Operation::DeleteImportedKeyMaterial, _, Some(it))
                if !set.lists(it) =>
            {
                refuse(None, self.import(primary, Some(it), true))
            }
            (Operation::RotateKeyOnDemand, ..) if set.is_external => self.rotation(primary),
            _ => Ok(()),
        }
    }

    fn rotation(&self, primary: &RegionName) -> Checked {
        let Some(pending) = self.set.pending else {
            let material = self.call.material.filter(|it| !self.set.lists(*it));
            return refuse(
                KMSInvalidStateException,
                self.import(primary, material, true),
            );
        };
        let mut members = self.set.members.iter();
        match members.find(|(_, it)| !it.imported.contains(&pending)) {
            Some((region, _)) => {
                let import = self.import(region, Some(pending), false);
                refuse(KMSInvalidStateException, import)
            }
            None => Ok(()),
        }
    }
}
