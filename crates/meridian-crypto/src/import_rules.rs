//! AWS's requirements for imported key material, beyond being a key of its spec.

use crate::der::{INTEGER, OBJECT_IDENTIFIER, OCTET_STRING, Reader, SEQUENCE};
use crate::keyed_hash::KeyedHash;
use crate::material::closed;
use crate::secret::SECRET_LEN;
use crate::{KeySpec, Material};

/// Symmetric keys in China are SM4 keys.
const CHINA_SYMMETRIC_LEN: usize = 16;

/// The tag of `parameters` in an ECPrivateKey (RFC 5915).
const EC_PARAMETERS: u8 = 0xa0;

/// What one region accepts as key material of one spec.
#[derive(Clone, Copy, Debug)]
pub struct ImportRules {
    pub spec: KeySpec,
    pub in_china: bool,
}

impl ImportRules {
    /// The length in bytes of new material for a symmetric or HMAC key.
    pub fn raw_len(self) -> usize {
        match self.is_sm4() {
            true => CHINA_SYMMETRIC_LEN,
            false => self.spec.mac_len().unwrap_or(SECRET_LEN),
        }
    }

    /// Like [`Material::read`], and also for China's 16 bytes, from which it derives an AES key.
    /// It reads material with a [`violation`](Self::violation) too, since stored keys have such.
    pub fn read(self, bytes: &[u8]) -> Option<Material> {
        if self.is_sm4() && bytes.len() == CHINA_SYMMETRIC_LEN {
            let hash = KeyedHash::new(&[0; SECRET_LEN]);
            return Material::from_bytes(&*hash.derive("meridian 128-bit material v1", &[bytes]));
        }
        Material::read(self.spec, bytes)
    }

    /// The requirement that these bytes do not meet, as a sentence.
    pub fn violation(self, bytes: &[u8]) -> Option<&'static str> {
        if self.is_sm4() && bytes.len() != CHINA_SYMMETRIC_LEN {
            return Some("Symmetric key material must be 16 bytes in a China region.");
        }
        let closed = closed(self.spec, bytes);
        let pkcs8 = closed.as_deref().map_or(bytes, Vec::as_slice);
        (self.spec.is_asymmetric() && has_explicit_curve(pkcs8) == Some(true)).then_some(
            "The private key must name its curve instead of listing its parameters. Convert it \
             with `openssl pkey -ec_param_enc named_curve`.",
        )
    }

    fn is_sm4(self) -> bool {
        self.in_china && self.spec == KeySpec::SymmetricDefault
    }
}

/// PKCS#8 has the curve in its algorithm identifier, and may repeat it in the private key.
fn has_explicit_curve(pkcs8: &[u8]) -> Option<bool> {
    let mut outer = Reader(pkcs8).expect(SEQUENCE)?.inside();
    outer.expect(INTEGER)?;
    let mut algorithm = outer.expect(SEQUENCE)?.inside();
    algorithm.expect(OBJECT_IDENTIFIER)?;
    if algorithm.next()?.tag == SEQUENCE {
        return Some(true);
    }
    let mut key = outer
        .expect(OCTET_STRING)?
        .inside()
        .expect(SEQUENCE)?
        .inside();
    key.expect(INTEGER)?;
    key.expect(OCTET_STRING)?;
    Some(key.expect(EC_PARAMETERS)?.inside().next()?.tag == SEQUENCE)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Material IDs and ciphertexts depend on it.
    #[test]
    fn the_key_that_is_derived_from_16_bytes_never_changes() {
        let rules = ImportRules {
            spec: KeySpec::SymmetricDefault,
            in_china: true,
        };
        assert_eq!(
            hex::encode(rules.read(&[7; 16]).unwrap().as_bytes()),
            "1b5a4cf51c9d0b93d4c58cf616c6881cf83473dc1fb02eeed0d130c6a44e9b84"
        );
    }
}
