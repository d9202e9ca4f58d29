//! The request that a client is going to send, with what the judge has to know about it.

use meridian_crypto::{ImportRules, KeySpec, MaterialId};
use meridian_kms::{AccountId, KeyRef, Request, Timestamp};
use meridian_proto::v1::*;
use meridian_scenario::import;
use meridian_scenario::request::material_of_len;

use crate::dice::Dice;
use crate::known_keys::KnownKey;
use crate::workload::Wish;
use crate::world::World;
use crate::wrapping;

/// Imported materials that a run has, at most.
const MATERIALS: u64 = 30;

/// A request, and what the judge has to know about it.
#[derive(Clone)]
pub(crate) struct PlannedCall {
    pub(crate) request: Request,
    pub(crate) key: Option<KeyRef>,
    pub(crate) ciphertext: Option<(String, MaterialId)>,
    pub(crate) bytes: Option<u64>,
    /// Another account that asks.
    pub(crate) by: Option<AccountId>,
    /// The key that it creates is nobody else's to work on.
    pub(crate) reserved: bool,
    /// For the trace.
    pub(crate) words: String,
}

impl PlannedCall {
    pub(crate) fn new(request: Request) -> PlannedCall {
        PlannedCall {
            request,
            key: None,
            ciphertext: None,
            bytes: None,
            by: None,
            reserved: false,
            words: String::new(),
        }
    }

    /// A call that works on this key.
    pub(crate) fn of_key(key: KeyRef, request: Request) -> PlannedCall {
        PlannedCall {
            key: Some(key),
            ..PlannedCall::new(request)
        }
    }
}

impl World {
    pub(crate) fn planned(
        &self,
        region: usize,
        known: KnownKey,
        wish: Wish,
        dice: &mut Dice,
    ) -> PlannedCall {
        let key = known.key;
        let key_id = Some(key.id.to_string());
        let of_key = |request| PlannedCall::of_key(key, request);
        match wish {
            Wish::ImportNew | Wish::ImportExisting => self.import(region, known, wish, dice),
            Wish::DeleteMaterial => {
                let pending = self.groups[region]
                    .agreed()
                    .key(&key)
                    .and_then(|key| key.shared.pending())
                    .map(|material| material.id.to_string());
                let key_material_id = pending.filter(|_| dice.one_in(2));
                of_key(Request::DeleteImportedKeyMaterial(
                    DeleteImportedKeyMaterialRequest {
                        key_id,
                        key_material_id,
                    },
                ))
            }
            Wish::Rotate => of_key(Request::RotateKeyOnDemand(RotateKeyOnDemandRequest {
                key_id,
            })),
            Wish::Replicate => {
                let to = self.vacant_region(&key, dice);
                PlannedCall {
                    words: format!("into {}", self.names[to]),
                    ..of_key(Request::ReplicateKey(ReplicateKeyRequest {
                        key_id,
                        replica_region: Some(self.names[to].to_string()),
                        ..Default::default()
                    }))
                }
            }
            Wish::UpdatePrimary => {
                let to = self.other_member(region, &key, dice);
                PlannedCall {
                    words: format!("to {}", self.names[to]),
                    ..of_key(Request::UpdatePrimaryRegion(UpdatePrimaryRegionRequest {
                        key_id,
                        primary_region: Some(self.names[to].to_string()),
                    }))
                }
            }
            Wish::Disable => of_key(Request::DisableKey(DisableKeyRequest { key_id })),
            Wish::Enable => of_key(Request::EnableKey(EnableKeyRequest { key_id })),
            Wish::Schedule => of_key(Request::ScheduleKeyDeletion(ScheduleKeyDeletionRequest {
                key_id,
                pending_window_in_days: Some(7),
            })),
            Wish::Cancel => of_key(Request::CancelKeyDeletion(CancelKeyDeletionRequest {
                key_id,
            })),
            Wish::EnableRotation => of_key(Request::EnableKeyRotation(EnableKeyRotationRequest {
                key_id,
                rotation_period_in_days: Some(90),
            })),
            Wish::DisableRotation => {
                of_key(Request::DisableKeyRotation(DisableKeyRotationRequest {
                    key_id,
                }))
            }
            Wish::Describe => of_key(Request::DescribeKey(DescribeKeyRequest {
                key_id,
                ..Default::default()
            })),
            Wish::UpdateDescription => {
                let description = format!("description {}", self.clients.begun);
                PlannedCall {
                    words: description.clone(),
                    ..of_key(Request::UpdateKeyDescription(UpdateKeyDescriptionRequest {
                        key_id,
                        description: Some(description),
                    }))
                }
            }
            Wish::ListRotations => of_key(Request::ListKeyRotations(ListKeyRotationsRequest {
                key_id,
                include_key_material: Some("ALL_KEY_MATERIAL".into()),
                ..Default::default()
            })),
            Wish::Decrypt if !self.clients.known_keys.ciphertexts.is_empty() => {
                let kept = self.clients.known_keys.ciphertexts.len();
                // Often one of the newest.
                let back = if dice.one_in(2) { kept } else { kept.min(4) };
                self.clients.known_keys.decrypt(kept - 1 - dice.index(back))
            }
            Wish::Encrypt | Wish::Decrypt => {
                let text = format!("text {}", self.clients.begun);
                PlannedCall {
                    words: format!("of {text:?}"),
                    ..of_key(Request::Encrypt(EncryptRequest {
                        key_id,
                        plaintext: Some(text.into_bytes().into()),
                        ..Default::default()
                    }))
                }
            }
        }
    }

    /// Mostly a region that has a replica.
    pub(crate) fn other_member(&self, region: usize, key: &KeyRef, dice: &mut Dice) -> usize {
        let known = self.groups[region].agreed().key(key);
        let replicas = known.iter().flat_map(|key| key.shared.replicas.keys());
        let members: Vec<usize> = replicas.filter_map(|name| self.index_of(name)).collect();
        if members.is_empty() || dice.one_in(10) {
            return dice.index(self.groups.len());
        }
        *dice.pick(&members)
    }

    pub(crate) fn vacant_region(&self, key: &KeyRef, dice: &mut Dice) -> usize {
        let lacks = |region: &usize| self.groups[*region].agreed().key(key).is_none();
        let vacant: Vec<usize> = (0..self.groups.len()).filter(lacks).collect();
        if vacant.is_empty() || dice.one_in(6) {
            return dice.index(self.groups.len());
        }
        *dice.pick(&vacant)
    }

    /// An import; without import parameters of this day, the call for them.
    pub(crate) fn import(
        &self,
        region: usize,
        known: KnownKey,
        wish: Wish,
        dice: &mut Dice,
    ) -> PlannedCall {
        let key = known.key;
        let of_key = |request| PlannedCall::of_key(key, request);
        let Some((_, token)) = self.clients.tokens.get(&(region, key)) else {
            let request = import::parameters_request(&key.id.to_string(), &wrapping::material(1));
            return of_key(Request::GetParametersForImport(request));
        };
        let number = match dice.below(8) {
            0 => 1 + dice.below(6),
            _ if wish == Wish::ImportNew => self.fresh(region, &key),
            _ => self.missing(region, &key),
        };
        let (import_type, new) = match wish {
            Wish::ImportNew => ("NEW_KEY_MATERIAL", true),
            _ if self.has_no_material(region, &key) => ("NEW_KEY_MATERIAL", true),
            _ => ("EXISTING_KEY_MATERIAL", false),
        };
        let expires = dice
            .one_in(9)
            .then(|| self.expiry(region, *dice.pick(&[3_000, 20_000, 60_000, 3 * 86_400_000])));
        let request = ImportKeyMaterialRequest {
            key_id: Some(key.id.to_string()),
            valid_to: expires.map(Timestamp::to_proto),
            import_type: Some(import_type.into()),
            ..Default::default()
        };
        let wrapped = wrapping::wrap(&material_of_len(
            number,
            self.import_rules(region).raw_len(),
        ));
        let request = import::import_request(request, Some(token.clone()), wrapped);
        PlannedCall {
            bytes: Some(number),
            words: format!(
                "key material {number} as {}",
                if new { "new" } else { "existing" }
            ),
            ..of_key(Request::ImportKeyMaterial(request))
        }
    }

    pub(crate) fn expiry(&self, region: usize, ms: i64) -> Timestamp {
        let group = &self.groups[region];
        let machine = crate::group::START.plus_ms(self.now_ms);
        machine
            .plus_ms(group.agreed().clock_offset_ms())
            .plus_ms(ms)
    }

    pub(crate) fn has_no_material(&self, region: usize, key: &KeyRef) -> bool {
        let key = self.groups[region].agreed().key(key);
        key.is_some_and(|key| key.shared.materials.is_empty() && key.is_primary())
    }

    fn import_rules(&self, region: usize) -> ImportRules {
        ImportRules {
            spec: KeySpec::SymmetricDefault,
            in_china: self.names[region].is_in_china(),
        }
    }

    pub(crate) fn material_id(&self, region: usize, key: &KeyRef, number: u64) -> MaterialId {
        let rules = self.import_rules(region);
        let material = rules
            .read(&material_of_len(number, rules.raw_len()))
            .expect("simulated material has the right length");
        let vault = &self.groups[region].vault;
        vault.material_id(&key.id, &material)
    }

    /// The number of a material that the region knows of and does not hold, or
    /// else of its newest.
    pub(crate) fn missing(&self, region: usize, key: &KeyRef) -> u64 {
        let Some(known) = self.groups[region].agreed().key(key) else {
            return 1;
        };
        let materials = &known.shared.materials;
        let lacks = |id: &MaterialId| known.sealed(id).is_none();
        let missing = materials.iter().find(|material| lacks(&material.id));
        let Some(wanted) = missing.or(materials.last()) else {
            return 1;
        };
        (1..=MATERIALS)
            .find(|number| self.material_id(region, key, *number) == wanted.id)
            .unwrap_or(1)
    }

    /// The number of a material that the key does not have yet.
    pub(crate) fn fresh(&self, region: usize, key: &KeyRef) -> u64 {
        let Some(known) = self.groups[region].agreed().key(key) else {
            return 1;
        };
        let is_new = |number: &u64| {
            let id = self.material_id(region, key, *number);
            known.shared.material(&id).is_none()
        };
        (1..=MATERIALS).find(is_new).unwrap_or(1)
    }
}
