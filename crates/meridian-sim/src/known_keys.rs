//! The keys and ciphertexts that clients know of.

use std::collections::BTreeMap;

use bytes::Bytes;
use meridian_crypto::MaterialId;
use meridian_kms::{KeyRef, Request};
use meridian_proto::v1::DecryptRequest;

use crate::call::ACCOUNT;
use crate::dice::Dice;
use crate::planned_call::PlannedCall;
use crate::planning::other_account;

/// How many ciphertexts of one plaintext and material are kept from a scenario's steps.
const REPEATS_KEPT: u64 = 100;

/// A key that some client has created.
#[derive(Clone, Copy)]
pub(crate) struct KnownKey {
    pub(crate) key: KeyRef,
    /// With imported material?
    pub(crate) external: bool,
}

/// A ciphertext, and what it holds.
pub(crate) struct KnownCiphertext {
    pub(crate) key: KeyRef,
    pub(crate) text: String,
    pub(crate) material: MaterialId,
    pub(crate) blob: Bytes,
    /// Its material went with the history of a region that was put back, or somebody deleted it there
    /// when it was pending again.
    pub(crate) is_lost: bool,
}

/// Everything that is kept.
#[derive(Default)]
pub(crate) struct KnownKeys {
    /// Oldest first.
    keys: Vec<KnownKey>,
    by_reference: BTreeMap<KeyRef, KnownKey>,
    /// How often a scenario's steps have encrypted a plaintext with a material.
    repeats: BTreeMap<(MaterialId, String), u64>,
    pub(crate) ciphertexts: Vec<KnownCiphertext>,
    /// A region was put back to an earlier state.
    pub(crate) was_put_back: bool,
}

impl KnownKeys {
    /// The keys that the next operation chooses from. Clients move on to newer keys, so that an
    /// operation costs the same, and conflicts with others as often, however long the run is.
    pub(crate) fn candidates(&self, most: usize, clients: usize, dice: &mut Dice) -> &[KnownKey] {
        let count = most.max(clients);
        let in_use = &self.keys[self.keys.len().saturating_sub(count)..];
        match in_use.len().saturating_sub(most) {
            0 => in_use,
            spare => &in_use[dice.index(spare + 1)..][..most],
        }
    }

    pub(crate) fn get(&self, key: &KeyRef) -> Option<&KnownKey> {
        self.by_reference.get(key)
    }

    /// CreateKey has answered with this key ID.
    pub(crate) fn key_created(&mut self, id: &str, planned: &PlannedCall) {
        let (Ok(account), Ok(id)) = (ACCOUNT.parse(), id.parse()) else {
            return;
        };
        let external = matches!(
            &planned.request,
            Request::CreateKey(request) if request.origin.as_deref() == Some("EXTERNAL")
        );
        let key = KeyRef { account, id };
        self.keys.push(KnownKey { key, external });
        self.by_reference.insert(key, KnownKey { key, external });
    }

    /// Encrypt has answered.
    pub(crate) fn encrypted(
        &mut self,
        key: KeyRef,
        text: Option<&[u8]>,
        blob: Bytes,
        by_step: bool,
    ) {
        let header = meridian_crypto::parse(&blob);
        let text = text.and_then(|text| String::from_utf8(text.to_vec()).ok());
        if let Some((header, text)) = header.zip(text) {
            if by_step {
                let repeats = self
                    .repeats
                    .entry((header.material_id, text.clone()))
                    .or_default();
                *repeats += 1;
                if *repeats > REPEATS_KEPT {
                    return;
                }
            }
            self.ciphertexts.push(KnownCiphertext {
                key,
                text,
                material: header.material_id,
                blob,
                is_lost: false,
            });
        }
    }

    /// A planned call that decrypts a kept ciphertext.
    pub(crate) fn decrypt(&self, index: usize) -> PlannedCall {
        let kept = &self.ciphertexts[index];
        let request = DecryptRequest {
            ciphertext_blob: Some(kept.blob.clone()),
            ..Default::default()
        };
        PlannedCall {
            key: Some(kept.key),
            by: other_account(&kept.key),
            ciphertext: (!kept.is_lost).then(|| (kept.text.clone(), kept.material)),
            words: format!("of {:?}", kept.text),
            ..PlannedCall::new(Request::Decrypt(request))
        }
    }
}
