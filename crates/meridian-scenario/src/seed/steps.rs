//! The steps that bring a new key to the state in its seed file. Nodes and the simulator run them.
//!
//! The primary key does its past rotations before it has replicas, so it waits for no other region.
//! Whatever makes a key unusable comes last, because such a key refuses most of the other steps.

use meridian_kms::{RegionName, Request, SYMMETRIC_DEFAULT, Timestamp};
use meridian_proto::v1::{
    CreateAliasRequest, DeleteImportedKeyMaterialRequest, DisableKeyRequest,
    EnableKeyRotationRequest, ImportKeyMaterialRequest, RotateKeyOnDemandRequest,
    ScheduleKeyDeletionRequest,
};

use crate::call::ImportType;
use crate::key::KeyGrant;
use crate::key_overrides::SeededState;
use crate::key_requests;
use crate::seed::expiry::Expiry;
use crate::seed::key::{SeededKey, SeededMaterial};

/// `ValidTo` is cut to whole seconds, and must still be ahead when the import commits.
const VALID_MS_MIN: i64 = 5_000;

/// One step in one region.
#[derive(Clone, Copy)]
pub enum KeyStep<'a> {
    Import(&'a SeededMaterial),
    /// Imports it again with a `ValidTo`.
    SetExpiry(&'a SeededMaterial, Expiry),
    Expire(&'a SeededMaterial),
    RotateAutomatically(&'a SeededMaterial),
    /// Shares the key as AWS RAM does.
    Share,
    Call(KeyCall<'a>),
}

/// A step that is one KMS request.
#[derive(Clone, Copy)]
pub enum KeyCall<'a> {
    RotateOnDemand(&'a SeededMaterial),
    EnableRotation,
    Replicate(&'a RegionName),
    Grant(&'a KeyGrant),
    Alias(&'a str),
    Disable,
    DeleteMaterial(&'a SeededMaterial),
    ScheduleDeletion,
}

impl SeededKey {
    /// What a region does, in order, once it has the key.
    pub fn steps(&self, region: &RegionName, now: Timestamp) -> Vec<KeyStep<'_>> {
        use KeyStep::Call;
        let (is_primary, state) = (*region == self.region, self.state_in(region));
        let (grants, is_disabled) = (self.grants_in(region), state == Some(SeededState::Disabled));
        // These steps need all key material, even if it is deleted afterwards.
        let needs_all = is_primary || is_disabled || !grants.is_empty();
        let (mut steps, mut last) = (Vec::new(), Vec::new());
        for (index, material) in self.permanent_materials().iter().enumerate() {
            if self.is_external() && (needs_all || material.is_for(region)) {
                steps.push(KeyStep::Import(material));
            }
            if is_primary && index > 0 {
                steps.push(match self.is_external() {
                    true => Call(KeyCall::RotateOnDemand(material)),
                    false => KeyStep::RotateAutomatically(material),
                });
            }
            if needs_all && !material.is_for(region) {
                last.push(Call(KeyCall::DeleteMaterial(material)));
            }
        }
        steps.extend(
            self.pending_material()
                .filter(|it| it.is_for(region))
                .map(KeyStep::Import),
        );
        if is_primary {
            steps.extend(
                self.rotated_to
                    .iter()
                    .map(KeyCall::RotateOnDemand)
                    .map(Call),
            );
            if self.rotates_automatically || self.rotation_period_days.is_some() {
                steps.push(Call(KeyCall::EnableRotation));
            }
            steps.extend(self.replicas.iter().map(KeyCall::Replicate).map(Call));
        }
        steps.extend(grants.iter().map(KeyCall::Grant).map(Call));
        steps.extend(
            self.aliases_in(region)
                .iter()
                .map(|it| Call(KeyCall::Alias(it))),
        );
        if !self.shared_with.is_empty() {
            steps.push(KeyStep::Share);
        }
        for material in self.materials.iter().filter(|it| it.is_for(region)) {
            match material.expiry_in(region) {
                Some(expiry) if expiry.time(now) <= now => last.push(KeyStep::Expire(material)),
                Some(expiry) => steps.push(KeyStep::SetExpiry(material, expiry)),
                None => {}
            }
        }
        if is_disabled {
            steps.push(Call(KeyCall::Disable));
        }
        steps.append(&mut last);
        if state == Some(SeededState::PendingDeletion) {
            steps.push(Call(KeyCall::ScheduleDeletion));
        }
        steps
    }

    pub fn request(&self, call: KeyCall<'_>) -> Request {
        let (id, key_id) = (self.id(), Some(self.id().to_string()));
        match call {
            KeyCall::RotateOnDemand(_) => {
                Request::RotateKeyOnDemand(RotateKeyOnDemandRequest { key_id })
            }
            KeyCall::EnableRotation => Request::EnableKeyRotation(EnableKeyRotationRequest {
                key_id,
                rotation_period_in_days: self.rotation_period_days,
            }),
            KeyCall::Replicate(to) => {
                Request::ReplicateKey(key_requests::replicate_key(self, id, to))
            }
            KeyCall::Grant(grant) => Request::CreateGrant(key_requests::create_grant(id, grant)),
            KeyCall::Alias(name) => Request::CreateAlias(CreateAliasRequest {
                alias_name: Some(name.into()),
                target_key_id: key_id,
            }),
            KeyCall::Disable => Request::DisableKey(DisableKeyRequest { key_id }),
            KeyCall::DeleteMaterial(material) => {
                // Without an ID, it is the key's only material.
                let id = self
                    .material_id(material)
                    .filter(|_| self.spec() == SYMMETRIC_DEFAULT);
                Request::DeleteImportedKeyMaterial(DeleteImportedKeyMaterialRequest {
                    key_id,
                    key_material_id: id.map(|it| it.to_string()),
                })
            }
            KeyCall::ScheduleDeletion => Request::ScheduleKeyDeletion(ScheduleKeyDeletionRequest {
                key_id,
                pending_window_in_days: None,
            }),
        }
    }

    /// ImportKeyMaterial without its token and its wrapped key material.
    pub fn import_request(
        &self,
        material: &SeededMaterial,
        import_type: ImportType,
        expiry: Option<Expiry>,
        now: Timestamp,
    ) -> ImportKeyMaterialRequest {
        let is_new = matches!(import_type, ImportType::New);
        ImportKeyMaterialRequest {
            key_id: Some(self.id().to_string()),
            // Keys that are not symmetric have one material for life.
            import_type: (self.spec() == SYMMETRIC_DEFAULT).then(|| import_type.name().into()),
            key_material_description: material.description.clone().filter(|_| is_new),
            valid_to: expiry.map(|it| it.time(now).max(now.plus_ms(VALID_MS_MIN)).to_proto()),
            ..Default::default()
        }
    }
}
