//! From a call of a scenario to the request that a client sends.

use bytes::Bytes;
use meridian_kms::{Operation, Request, Timestamp};
use meridian_proto::v1::*;
use serde_json::{Map, Value};

use crate::bindings::Bindings;
use crate::call::{Call, InitialRequest};
use crate::{import, key_requests};

/// What every imported material begins with, so that it is found wherever it should not be.
pub const CANARY: &[u8; 24] = b"canary of the simulator!";

/// The bytes of an imported material, by its number.
pub fn material(number: u64) -> [u8; 32] {
    let mut bytes = [0; 32];
    bytes[..24].copy_from_slice(CANARY);
    bytes[24..].copy_from_slice(&number.to_be_bytes());
    bytes
}

/// The last `len` bytes of [`material`], which include the number.
pub fn material_of_len(number: u64, len: usize) -> Vec<u8> {
    let bytes = material(number);
    bytes[bytes.len() - len..].to_vec()
}

/// The request of any operation, from AWS's JSON.
pub(crate) fn other_request(
    name: &str,
    key_id: Option<String>,
    input: &Map<String, Value>,
) -> Result<Request, String> {
    let operation = Operation::from_name(name);
    let operation = operation.ok_or_else(|| format!("AWS KMS has no operation {name:?}"))?;
    let mut input = input.clone();
    let key_field = match operation {
        Operation::CreateAlias | Operation::UpdateAlias => "TargetKeyId",
        Operation::ReEncrypt => "DestinationKeyId",
        _ => "KeyId",
    };
    input.extend(key_id.map(|id| (key_field.into(), id.into())));
    let text = Value::Object(input).to_string();
    let json = serde_json::from_str(&text).map_err(|why| why.to_string())?;
    Request::decode_json(operation, &json).map_err(|why| format!("invalid input for {name}: {why}"))
}

impl Bindings {
    /// The request of a call; of an import the first, which [`Bindings::import_request`] follows.
    ///
    /// # Errors
    /// The call names what there is not yet.
    pub fn request(&self, call: &Call) -> Result<Request, String> {
        let key_id = match call.creates() {
            Some(_) => None,
            None => call.key().map(|name| self.key_id(name)).transpose()?,
        };
        Ok(match call {
            Call::Create {
                origin,
                multi_region,
                spec,
                usage,
                ..
            } => Request::CreateKey(CreateKeyRequest {
                origin: Some(origin.as_str().into()),
                multi_region: Some(*multi_region),
                key_spec: spec.clone(),
                key_usage: usage.clone(),
                ..Default::default()
            }),
            Call::Initial(key, InitialRequest::Create) => {
                Request::CreateKey(key_requests::create_key(key))
            }
            Call::Initial(key, InitialRequest::Replicate(to)) => {
                let id = self.created_key(key.name())?.id;
                Request::ReplicateKey(key_requests::replicate_key(key, id, to))
            }
            Call::Initial(key, InitialRequest::Grant(index)) => {
                let id = self.created_key(key.name())?.id;
                Request::CreateGrant(key_requests::create_grant(id, &key.grants[*index]))
            }
            Call::CreateAlias { alias, .. } => Request::CreateAlias(CreateAliasRequest {
                alias_name: Some(alias.clone()),
                target_key_id: key_id,
            }),
            Call::DeleteAlias { alias } => Request::DeleteAlias(DeleteAliasRequest {
                alias_name: Some(alias.clone()),
            }),
            Call::Replicate { to, .. } => Request::ReplicateKey(ReplicateKeyRequest {
                key_id,
                replica_region: Some(to.clone()),
                ..Default::default()
            }),
            Call::Move { to, .. } => Request::UpdatePrimaryRegion(UpdatePrimaryRegionRequest {
                key_id,
                primary_region: Some(to.clone()),
            }),
            Call::Import {
                key, material: it, ..
            } => {
                let key_id = key_id.unwrap_or_default();
                let request = import::parameters_request(&key_id, &self.material(key, *it));
                Request::GetParametersForImport(request)
            }
            Call::DeleteMaterial { key, material } => {
                let id = material.map(|number| self.material_id(key, number));
                Request::DeleteImportedKeyMaterial(DeleteImportedKeyMaterialRequest {
                    key_id,
                    key_material_id: id.transpose()?.map(|id| id.to_string()),
                })
            }
            Call::Rotate { .. } => Request::RotateKeyOnDemand(RotateKeyOnDemandRequest { key_id }),
            Call::EnableRotation { .. } => Request::EnableKeyRotation(EnableKeyRotationRequest {
                key_id,
                ..Default::default()
            }),
            Call::DisableRotation { .. } => {
                Request::DisableKeyRotation(DisableKeyRotationRequest { key_id })
            }
            Call::Enable { .. } => Request::EnableKey(EnableKeyRequest { key_id }),
            Call::Disable { .. } => Request::DisableKey(DisableKeyRequest { key_id }),
            Call::Schedule { days, .. } => {
                Request::ScheduleKeyDeletion(ScheduleKeyDeletionRequest {
                    key_id,
                    pending_window_in_days: Some(*days),
                })
            }
            Call::Cancel { .. } => Request::CancelKeyDeletion(CancelKeyDeletionRequest { key_id }),
            Call::Grant { to, .. } => Request::CreateGrant(CreateGrantRequest {
                key_id,
                grantee_principal: Some(format!("arn:aws:iam::{to}:root")),
                operations: vec!["Encrypt".into()],
                ..Default::default()
            }),
            Call::Encrypt {
                ciphertext, token, ..
            } => {
                let token = token.as_deref().map(|grant| self.grant_token(grant));
                Request::Encrypt(EncryptRequest {
                    key_id,
                    plaintext: Some(ciphertext.clone().into()),
                    grant_tokens: token.transpose()?.into_iter().collect(),
                    ..Default::default()
                })
            }
            Call::Decrypt { ciphertext, .. } => {
                let (_, blob) = self.ciphertext(ciphertext)?;
                Request::Decrypt(DecryptRequest {
                    ciphertext_blob: Some(blob.clone()),
                    key_id,
                    ..Default::default()
                })
            }
            Call::Describe { .. } => Request::DescribeKey(DescribeKeyRequest {
                key_id,
                ..Default::default()
            }),
            Call::Other {
                operation, input, ..
            } => other_request(operation, key_id, input)?,
        })
    }

    /// The second request of an import, with the material wrapped as the answer to the first
    /// one asks for.
    ///
    /// # Errors
    /// The call is no import, or names what there is not yet.
    pub fn import_request(
        &self,
        call: &Call,
        token: Option<Bytes>,
        wrapped: Bytes,
        valid_to: Option<Timestamp>,
    ) -> Result<Request, String> {
        let Call::Import {
            key, import_type, ..
        } = call
        else {
            return Err(format!("{} is not an import", call.operation()));
        };
        let request = ImportKeyMaterialRequest {
            key_id: Some(self.key_id(key)?),
            import_type: import_type.map(|it| it.name().into()),
            valid_to: valid_to.map(Timestamp::to_proto),
            ..Default::default()
        };
        let request = import::import_request(request, token, wrapped);
        Ok(Request::ImportKeyMaterial(request))
    }
}
