//! The ciphertext of Encrypt and of the data key operations. It is laid out as that of AWS, so
//! that it is as long and begins in the same way:
//!
//! | bytes | what |
//! |---|---|
//! | 5 | which operations made it |
//! | 32 | material id |
//! | 17 | key id, compact |
//! | 4 | length of the rest |
//! | the rest | CMS EncryptedData |
//!
//! All of it is authenticated, together with the encryption context. It names no region:
//! whoever holds the material of that id can open it.

mod compat;

use std::collections::BTreeMap;

use zeroize::Zeroizing;

use crate::aead::{Aead, NONCE_LEN, TAG_LEN};
use crate::key_id::COMPACT_LEN;
use crate::keyed_hash::length_prefix;
use crate::{Entropy, HotMaterial, KeyId, MaterialId, encrypted_data};

/// AWS encrypts so many bytes of its own behind the plaintext. Here they are zero.
const OWN_LEN: usize = 11;

/// How much longer a ciphertext is than its plaintext, at most.
const OVERHEAD_MAX: usize = 162;

/// Which operations made a ciphertext. Live AWS marks its own in the same way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CiphertextKind {
    /// Encrypt and ReEncrypt.
    Encrypt,
    /// The operations that generate data keys and data key pairs.
    DataKey,
}

/// What a ciphertext says about itself. Nothing of it is proven before the
/// ciphertext opens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CiphertextHeader {
    /// The key.
    // fidelity: assumed, a ciphertext of AWS names the material alone; the bytes that name the
    // key here have another meaning there, which is not known.
    pub key_id: KeyId,
    /// The material of that key.
    pub material_id: MaterialId,
}

/// Reads the header of a ciphertext; `None` if these bytes cannot be one.
pub fn parse(blob: &[u8]) -> Option<CiphertextHeader> {
    let parts = Parts::read(blob)?;
    Some(CiphertextHeader {
        key_id: KeyId::from_compact(parts.key_id)?,
        material_id: MaterialId::from_bytes(*parts.material_id),
    })
}

/// Encrypts under a key of its own, made from the material and a fresh nonce.
/// The result is 152 to 162 bytes longer than the plaintext.
///
/// # Panics
/// If the material is not that of a symmetric key.
pub fn encrypt(
    hot: &HotMaterial,
    kind: CiphertextKind,
    key_id: &KeyId,
    material_id: &MaterialId,
    context: &BTreeMap<String, String>,
    plaintext: &[u8],
    entropy: &mut dyn Entropy,
) -> Vec<u8> {
    let mut nonce = [0; NONCE_LEN];
    entropy.fill(&mut nonce);

    let mut blob = Vec::with_capacity(plaintext.len() + OVERHEAD_MAX);
    blob.extend_from_slice(&kind.beginning());
    blob.extend_from_slice(material_id.as_bytes());
    blob.extend_from_slice(&key_id.compact());
    encrypted_data::write_head(&nonce, plaintext.len() + OWN_LEN + TAG_LEN, &mut blob);

    let associated = associated(&blob, context);
    let key = hot.message_key(&nonce).expect("a symmetric key encrypts");
    Aead::new(&key).append(&nonce, &associated, &[plaintext, &[0; OWN_LEN]], &mut blob);
    blob
}

/// The plaintext; `None` if the ciphertext was altered, or made with another
/// material, key or encryption context.
pub fn decrypt(
    hot: &HotMaterial,
    blob: &[u8],
    context: &BTreeMap<String, String>,
) -> Option<Zeroizing<Vec<u8>>> {
    let parts = Parts::read(blob)?;
    let associated = associated(parts.head, context);
    let key = hot.message_key(parts.salt)?;
    let mut padded = Aead::new(&key).take(parts.nonce, &associated, parts.sealed)?;
    let length = padded.len() - parts.padding;
    padded.truncate(length);
    Some(padded)
}

impl CiphertextKind {
    fn beginning(self) -> [u8; 5] {
        match self {
            Self::Encrypt => [1, 2, 2, 0, 0x78],
            Self::DataKey => [1, 2, 3, 0, 0x78],
        }
    }
}

struct Parts<'a> {
    /// All but what is sealed.
    head: &'a [u8],
    material_id: &'a [u8; 32],
    key_id: &'a [u8; COMPACT_LEN],
    /// What the message key is derived from.
    salt: &'a [u8],
    nonce: &'a [u8; NONCE_LEN],
    sealed: &'a [u8],
    /// How many bytes follow the plaintext.
    padding: usize,
}

impl<'a> Parts<'a> {
    fn read(blob: &'a [u8]) -> Option<Self> {
        Self::read_current(blob).or_else(|| compat::read(blob))
    }

    fn read_current(blob: &'a [u8]) -> Option<Self> {
        let (beginning, rest) = blob.split_first_chunk::<5>()?;
        let known = [CiphertextKind::Encrypt, CiphertextKind::DataKey];
        if !known.iter().any(|kind| kind.beginning() == *beginning) {
            return None;
        }
        let (material_id, rest) = rest.split_first_chunk()?;
        let (key_id, rest) = rest.split_first_chunk()?;
        let (length, rest) = rest.split_first_chunk()?;
        let (nonce, sealed) = encrypted_data::read(rest)?;
        let fits = usize::try_from(u32::from_be_bytes(*length)) == Ok(rest.len());
        (fits && sealed.len() >= OWN_LEN + TAG_LEN).then_some(Self {
            head: &blob[..blob.len() - sealed.len()],
            material_id,
            key_id,
            salt: nonce,
            nonce,
            sealed,
            padding: OWN_LEN,
        })
    }
}

/// The head, which tells its own length, then the context's pairs in order, each name
/// and value after its length: no two contexts give the same bytes.
fn associated(head: &[u8], context: &BTreeMap<String, String>) -> Vec<u8> {
    let pairs_len: usize = context
        .iter()
        .map(|(name, value)| name.len() + value.len() + 8)
        .sum();
    let mut out = Vec::with_capacity(head.len() + pairs_len);
    out.extend_from_slice(head);
    pairs(context, &mut out);
    out
}

/// Appends the context's pairs, so that no two contexts give the same bytes.
pub(crate) fn pairs(context: &BTreeMap<String, String>, out: &mut Vec<u8>) {
    for text in context.iter().flat_map(<[&String; 2]>::from) {
        out.extend_from_slice(&length_prefix(text.as_bytes()));
        out.extend_from_slice(text.as_bytes());
    }
}

#[cfg(test)]
mod tests;
