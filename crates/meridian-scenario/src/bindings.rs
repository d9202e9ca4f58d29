//! What the names of a scenario stand for, as its calls are answered: keys, materials,
//! ciphertexts and grants.

mod seeded;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use meridian_crypto::MaterialId;
use meridian_kms::{AccountId, KeyId, KeyRef, Response};
use meridian_proto::v1::fault::At;
use meridian_proto::v1::{self, KeyMetadata};
use zeroize::Zeroizing;

use crate::answer::Answer;
use crate::call::Call;
use crate::import::{DEFAULT_MATERIAL_LEN, material_len};
use crate::key_name::KeyName;
use crate::request::material_of_len;
use seeded::SeededKeys;

/// See the module.
#[derive(Clone, Default)]
pub struct Bindings {
    keys: BTreeMap<String, KeyRef>,
    by_id: BTreeMap<KeyId, KeyRef>,
    /// The aliases that steps have assigned.
    aliases: BTreeMap<String, KeyRef>,
    /// Those of them that have named more than one key.
    ambiguous_aliases: BTreeSet<String>,
    material_numbers: BTreeMap<MaterialId, u64>,
    material_ids: BTreeMap<(KeyRef, u64), MaterialId>,
    material_lens: BTreeMap<KeyRef, usize>,
    seeded: Option<Arc<SeededKeys>>,
    /// The accounts that files give as owners. Steps call as the owner of their key.
    owners: BTreeSet<AccountId>,
    /// The names that were bound since the view was last updated.
    pub(crate) new_names: Vec<String>,
    /// The keys with a material that got its number since then.
    pub(crate) renumbered: BTreeSet<KeyRef>,
    ciphertexts: BTreeMap<String, (KeyRef, Bytes)>,
    grant_tokens: BTreeMap<String, String>,
}

impl Bindings {
    /// The ID of each key, by its name.
    pub fn key_ids(&self) -> impl Iterator<Item = (&str, KeyId)> {
        self.keys.iter().map(|(name, key)| (name.as_str(), key.id))
    }

    /// Keeps what an answer defines, and gives what it says.
    pub fn answered(&mut self, call: &Call, response: &Response) -> Answer {
        let key = call.key().and_then(|name| self.key(name));
        if let Some((alias, key)) = call.assigned_alias().zip(key)
            && self
                .aliases
                .insert(alias.to_owned(), key)
                .is_some_and(|it| it != key)
        {
            self.ambiguous_aliases.insert(alias.to_owned());
        }
        if let Call::Initial(key, _) = call {
            self.owners.extend(key.owner());
        }
        match (call, response) {
            (_, Response::CreateKey(response)) => {
                let created = response.key_metadata.as_deref().and_then(reference);
                if let Some((key, metadata)) = created.zip(response.key_metadata.as_deref()) {
                    let region = metadata.arn().split(':').nth(3).unwrap_or_default();
                    self.set_spec(key, metadata.key_spec(), region);
                }
                if let Some((name, key)) = call.creates().zip(created) {
                    self.add_key(Some(name), key);
                }
            }
            (Call::Import { material, .. }, Response::ImportKeyMaterial(response)) => {
                let id = response.key_material_id.as_deref();
                if let Some((key, id)) = key.zip(id.and_then(|id| id.parse().ok())) {
                    self.add_material(key, id, *material);
                }
            }
            (Call::Grant { grant, .. }, Response::CreateGrant(response)) => {
                let token = response.grant_token.clone().unwrap_or_default();
                self.grant_tokens.insert(grant.clone(), token);
            }
            (Call::Encrypt { ciphertext, .. }, Response::Encrypt(response)) => {
                let key = response
                    .key_id
                    .as_deref()
                    .and_then(|arn| self.key(arn))
                    .or(key);
                if let Some(made) = key.zip(response.ciphertext_blob.clone()) {
                    self.ciphertexts.insert(ciphertext.clone(), made);
                }
            }
            _ => {}
        }
        Answer::of(response, |id| self.number_of(id))
    }

    /// A fault that names a key as the scenario does, with the ID of that key.
    pub fn fault(&self, mut fault: v1::Fault) -> v1::Fault {
        let key_id = match &mut fault.at {
            Some(At::Calls(calls)) => &mut calls.key_id,
            Some(At::Keys(keys)) => &mut keys.key_id,
            _ => return fault,
        };
        // The fault's region resolves an ambiguous alias.
        let name = key_id
            .as_deref()
            .filter(|it| !self.ambiguous_aliases.contains(KeyName::of(it).name));
        if let Some(key) = name.and_then(|name| self.key(name)) {
            *key_id = Some(key.id.to_string());
        }
        fault
    }

    /// The material of this ID is what the scenario calls by this number.
    pub fn add_material(&mut self, key: KeyRef, id: MaterialId, number: u64) {
        self.material_numbers.insert(id, number);
        self.material_ids.insert((key, number), id);
        self.renumbered.insert(key);
    }

    pub(crate) fn add_key(&mut self, name: Option<&str>, key: KeyRef) {
        self.by_id.insert(key.id, key);
        if let Some(name) = name {
            self.keys.insert(name.to_owned(), key);
            self.new_names.push(name.to_owned());
        }
    }

    /// The spec and the region of a key decide how long its numbered materials are.
    pub(crate) fn set_spec(&mut self, key: KeyRef, spec: &str, region: &str) {
        self.material_lens
            .insert(key, material_len(Some(spec), region));
    }

    /// The bytes that a number stands for: those of the seed file, or else fixed ones.
    pub fn material(&self, key: &str, number: u64) -> Zeroizing<Vec<u8>> {
        let seeded = self.seeded_material(key, number);
        let len = self.key(key).and_then(|it| self.material_lens.get(&it));
        let len = len.copied().unwrap_or(DEFAULT_MATERIAL_LEN);
        seeded.unwrap_or_else(|| Zeroizing::new(material_of_len(number, len)))
    }

    /// The account that owns the key of a call, if a file gives it.
    pub fn owner(&self, call: &Call, region: &str) -> Option<AccountId> {
        let key = match call {
            Call::Initial(key, _) => return key.owner(),
            Call::Create { .. } => return None,
            Call::Decrypt { ciphertext, .. } => self.ciphertexts.get(ciphertext)?.0,
            _ => self.key_in(call.key()?, region)?,
        };
        self.owners.get(&key.account).copied()
    }

    /// Like [`Bindings::key`], and also for the aliases that a seed file creates.
    pub fn key_in(&self, name: &str, region: &str) -> Option<KeyRef> {
        self.key(name)
            .or_else(|| self.seeded.as_ref()?.alias(KeyName::of(name), region))
    }

    pub(crate) fn created_key(&self, name: &str) -> Result<KeyRef, String> {
        self.key(name)
            .ok_or_else(|| format!("key {name} has not been created"))
    }

    /// All keys by name.
    pub fn keys(&self) -> impl Iterator<Item = (&str, &KeyRef)> {
        self.keys.iter().map(|(name, key)| (name.as_str(), key))
    }

    /// The key that a call names, if it has been created.
    pub fn key(&self, name: &str) -> Option<KeyRef> {
        let parts = KeyName::of(name);
        if parts.is_alias() {
            let key = self.aliases.get(parts.name).copied();
            return key.filter(|key| parts.account.is_none_or(|it| it == key.account));
        }
        match parts.account {
            Some(account) => parts.id().map(|id| KeyRef { account, id }),
            None => self
                .keys
                .get(parts.name)
                .or_else(|| self.by_id.get(&parts.id()?))
                .copied(),
        }
    }

    /// The number of a material, by its ID.
    pub fn number_of(&self, id: &str) -> Option<u64> {
        self.material_numbers.get(&id.parse().ok()?).copied()
    }

    /// A ciphertext, and the key that made it.
    ///
    /// # Errors
    /// There is none of that name.
    pub fn ciphertext(&self, name: &str) -> Result<&(KeyRef, Bytes), String> {
        let found = self.ciphertexts.get(name);
        found.ok_or_else(|| format!("ciphertext {name} has not been created"))
    }

    pub(crate) fn grant_token(&self, grant: &str) -> Result<String, String> {
        let found = self.grant_tokens.get(grant).cloned();
        found.ok_or_else(|| format!("grant {grant} has not been created"))
    }

    pub(crate) fn material_id(&self, key: &str, wanted: u64) -> Result<MaterialId, String> {
        let found = self
            .key(key)
            .and_then(|key| self.material_ids.get(&(key, wanted)).copied());
        found.ok_or_else(|| format!("material {wanted} of {key} has not been imported"))
    }

    /// What is sent for the name of a key.
    pub(crate) fn key_id(&self, name: &str) -> Result<String, String> {
        let parts = KeyName::of(name);
        let is_id = name.parse::<KeyId>().is_ok() && !self.keys.contains_key(name);
        if is_id || parts.is_alias() || parts.account.is_some() {
            return Ok(name.to_owned());
        }
        let key = self.created_key(parts.name)?;
        Ok(match parts.region {
            None => key.id.to_string(),
            Some(region) => key.arn(&region.parse().map_err(|_| "invalid region in KEY@REGION")?),
        })
    }
}

fn reference(metadata: &KeyMetadata) -> Option<KeyRef> {
    Some(KeyRef {
        account: metadata.aws_account_id.as_ref()?.parse().ok()?,
        id: metadata.key_id.as_ref()?.parse().ok()?,
    })
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::CreateKeyResponse;

    use super::*;
    use crate::Origin;

    #[test]
    fn a_key_is_named_by_its_id_its_arn_or_an_alias() {
        let mut bindings = Bindings::default();
        let create = Call::Create {
            key: "orders".into(),
            origin: Origin::External,
            multi_region: true,
            spec: None,
            usage: None,
        };
        let id = "mrk-00000000000000000000000000000001";
        let metadata = KeyMetadata {
            aws_account_id: Some("111122223333".into()),
            key_id: Some(id.into()),
            ..Default::default()
        };
        let key_metadata = Some(Box::new(metadata));
        let created = Response::CreateKey(CreateKeyResponse { key_metadata });
        bindings.answered(&create, &created);
        assert_eq!(bindings.key_id("orders").unwrap(), id);
        assert_eq!(
            bindings.key_id("orders@eu-west-1").unwrap(),
            format!("arn:aws:kms:eu-west-1:111122223333:key/{id}")
        );
        assert_eq!(bindings.key_id("alias/orders").unwrap(), "alias/orders");
        let unknown = bindings.key_id("others").unwrap_err();
        assert_eq!(unknown, "key others has not been created");
    }
}
