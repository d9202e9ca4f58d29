//! What only the keys of a seed file have: a fixed ID, and the bytes of their key material.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use meridian_crypto::{ImportRules, KeySpec, Material, MaterialId, Vault};
use meridian_kms::{KeyId, KeyRef, RegionName};
use schemars::{JsonSchema, Schema};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error as _, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use crate::key::KeyDefinition;
use crate::request::material;
use crate::seed::expiry::Expiry;
use crate::seed::secret_text::SecretText;

/// A key of a seed file.
pub type SeededKey = KeyDefinition<SeededMaterial>;

/// The ID that a key of this name has in every cluster.
pub fn derived_key_id(name: &str, is_multi_region: bool) -> KeyId {
    let digest = Sha256::digest(name);
    let parts = [0..4, 4..6, 6..8, 8..10, 10..16].map(|it| hex::encode(&digest[it]));
    let text = match is_multi_region {
        true => format!("mrk-{}", parts.concat()),
        false => parts.join("-"),
    };
    text.parse().expect("it has the form of a key ID")
}

/// Key material: these fields, or a number that stands for 32 fixed bytes, as in a scenario.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, remote = "Self")]
#[schemars(rename = "SeededMaterial", transform = allow_number)]
pub struct SeededMaterial {
    /// The key material in base64: 32 bytes for a symmetric key (16 in China), the bytes of an HMAC
    /// key, a PKCS#8 private key for an RSA or elliptic curve key, or the seed of an ML-DSA or
    /// ML-KEM key.
    /// Default: required without `number`.
    #[serde(default)]
    pub bytes: SecretText,
    /// For an `EXTERNAL` key: the regions where it is imported. Pending key material must be in the
    /// primary region. Default: all of the key's regions.
    #[serde(default)]
    #[schemars(with = "Option<Vec<String>>")]
    pub regions: Option<Vec<RegionName>>,
    /// Instead of `bytes`: a number that stands for 32 fixed bytes.
    pub(crate) number: Option<u64>,
    /// The `KeyMaterialState`. Default: by its position.
    pub state: Option<SeededMaterialState>,
    /// For a symmetric `EXTERNAL` key: the `KeyMaterialDescription`.
    pub description: Option<String>,
    /// For an `EXTERNAL` key: a time such as `2030-01-31T12:00:00Z`, or a duration from the start of
    /// the cluster such as `30d`. With `0s` or a past time, it has expired. A time more than 365
    /// days ahead counts as 365 days. Default: never.
    #[schemars(with = "Option<String>")]
    pub expires: Option<Expiry>,
    /// Replaces `expires` in the regions that it lists.
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, String>")]
    pub expires_by_region: BTreeMap<RegionName, Expiry>,
}

/// The states of key material that a seed file can set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum SeededMaterialState {
    /// It only decrypts.
    NonCurrent,
    /// It encrypts and decrypts.
    Current,
    /// The next rotation of an `EXTERNAL` key makes it current. While a region lacks it, it is
    /// `PENDING_MULTI_REGION_IMPORT_AND_ROTATION`.
    PendingRotation,
}

fn allow_number(schema: &mut Schema) {
    schema.insert("type".into(), serde_json::json!(["object", "integer"]));
}

impl<'de> Deserialize<'de> for SeededMaterial {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NumberOrFields)
    }
}

struct NumberOrFields;

impl<'de> Visitor<'de> for NumberOrFields {
    type Value = SeededMaterial;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("`{bytes: BASE64}`, or a number without quotes")
    }

    fn visit_u64<E>(self, number: u64) -> Result<SeededMaterial, E> {
        Ok(SeededMaterial {
            number: Some(number),
            ..SeededMaterial::from_bytes(&material(number))
        })
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<SeededMaterial, A::Error> {
        // The derived function, which `remote = "Self"` keeps out of the trait.
        let mut read = SeededMaterial::deserialize(MapAccessDeserializer::new(fields))?;
        match (read.number, read.bytes.as_str().is_empty()) {
            (Some(number), true) => {
                read.bytes = SeededMaterial::from_bytes(&material(number)).bytes
            }
            (None, false) => {}
            _ => {
                return Err(A::Error::custom(
                    "key material needs either `bytes` or `number`",
                ));
            }
        }
        Ok(read)
    }
}

impl SeededKey {
    /// The given ID, or the one that its name has in every cluster. Stored keys depend on it.
    pub fn id(&self) -> KeyId {
        self.id.unwrap_or_else(|| {
            derived_key_id(
                self.name.as_deref().unwrap_or_default(),
                self.is_multi_region(),
            )
        })
    }

    /// Its account and ID. The reader of the file has filled in a missing account.
    pub fn reference(&self) -> KeyRef {
        KeyRef {
            account: self.owner().unwrap_or_default(),
            id: self.id(),
        }
    }

    /// Given material, as material of this key's spec; nothing if it is none.
    pub fn read(&self, given: &SeededMaterial) -> Option<Material> {
        self.import_rules()?.read(&given.decode()?)
    }

    pub(super) fn import_rules(&self) -> Option<ImportRules> {
        Some(ImportRules {
            spec: KeySpec::from_name(self.spec())?,
            in_china: self.region.is_in_china(),
        })
    }

    /// The ID that given material has in every cluster.
    pub fn material_id(&self, given: &SeededMaterial) -> Option<MaterialId> {
        Some(Vault::seeded_material_id(&self.id(), &self.read(given)?))
    }

    /// Whether `materials` has the meaning of version 1: the current one, then the pending one.
    pub fn has_implied_states(&self) -> bool {
        let is_plain = |it: &SeededMaterial| it.state.is_none() && it.number.is_none();
        self.is_external() && self.materials.iter().all(is_plain)
    }

    /// The key material that the next rotation makes current.
    pub fn pending_material(&self) -> Option<&SeededMaterial> {
        let last = self.materials.get(1..)?.last()?;
        let is_pending = last.state == Some(SeededMaterialState::PendingRotation);
        (is_pending || self.has_implied_states()).then_some(last)
    }

    /// The non-current key materials, and last the current one.
    pub fn permanent_materials(&self) -> &[SeededMaterial] {
        &self.materials[..self.materials.len() - usize::from(self.pending_material().is_some())]
    }

    /// Each material with the number that steps use for it: its own, or its position from 1.
    pub(crate) fn numbered_materials(&self) -> impl Iterator<Item = (u64, &SeededMaterial)> {
        let materials = (1..).zip(self.materials.iter().chain(&self.rotated_to));
        materials.map(|(position, it)| (it.number.unwrap_or(position), it))
    }
}

impl SeededMaterial {
    /// These bytes, in every region of the key.
    pub fn from_bytes(bytes: &[u8]) -> SeededMaterial {
        SeededMaterial {
            bytes: SecretText::new(STANDARD.encode(bytes)),
            ..SeededMaterial::default()
        }
    }

    /// The bytes; nothing if they are not in base64, which may be wrapped and may lack its padding.
    pub fn decode(&self) -> Option<Zeroizing<Vec<u8>>> {
        let text = self.bytes.as_str();
        // Neither buffer grows, so neither leaves a copy behind.
        let mut digits = Zeroizing::new(String::with_capacity(text.len()));
        digits.extend(text.split_whitespace());
        let mut bytes = Zeroizing::new(vec![0; digits.len()]);
        let length = STANDARD_NO_PAD.decode_slice(digits.trim_end_matches('='), &mut bytes);
        bytes.truncate(length.ok()?);
        Some(bytes)
    }

    pub fn expiry_in(&self, region: &RegionName) -> Option<Expiry> {
        self.expires_by_region.get(region).copied().or(self.expires)
    }

    /// Is it imported there?
    pub fn is_for(&self, region: &RegionName) -> bool {
        let regions = self.regions.as_ref();
        regions.is_none_or(|regions| regions.contains(region))
    }
}
