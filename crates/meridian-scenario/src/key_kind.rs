//! Infers the spec and the usage of a key from an algorithm that it is used with.

use meridian_kms::{KeyUsage, SYMMETRIC_DEFAULT};

/// A kind of key, and an algorithm that it has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Kind {
    pub spec: &'static str,
    pub usage: KeyUsage,
    pub algorithm: &'static str,
}

/// The first kind of a usage stands in for those that are not known.
const KINDS: &[(KeyUsage, &[(&str, &str)])] = &[
    (
        KeyUsage::EncryptDecrypt,
        &[
            (SYMMETRIC_DEFAULT, SYMMETRIC_DEFAULT),
            ("RSA_2048", "RSAES_OAEP_SHA_256"),
            ("RSA_3072", "RSAES_OAEP_SHA_256"),
            ("RSA_4096", "RSAES_OAEP_SHA_256"),
        ],
    ),
    (
        KeyUsage::SignVerify,
        &[
            ("ECC_NIST_P256", "ECDSA_SHA_256"),
            ("ECC_NIST_P384", "ECDSA_SHA_384"),
            ("ECC_NIST_P521", "ECDSA_SHA_512"),
            ("ECC_SECG_P256K1", "ECDSA_SHA_256"),
            ("ECC_NIST_EDWARDS25519", "ED25519_SHA_512"),
            ("RSA_2048", "RSASSA_PSS_SHA_256"),
            ("RSA_3072", "RSASSA_PSS_SHA_256"),
            ("RSA_4096", "RSASSA_PSS_SHA_256"),
            ("ML_DSA_44", "ML_DSA_SHAKE_256"),
            ("ML_DSA_65", "ML_DSA_SHAKE_256"),
            ("ML_DSA_87", "ML_DSA_SHAKE_256"),
        ],
    ),
    (
        KeyUsage::GenerateVerifyMac,
        &[
            ("HMAC_256", "HMAC_SHA_256"),
            ("HMAC_224", "HMAC_SHA_224"),
            ("HMAC_384", "HMAC_SHA_384"),
            ("HMAC_512", "HMAC_SHA_512"),
        ],
    ),
    (
        KeyUsage::KeyAgreement,
        &[
            ("ECC_NIST_P256", "ECDH"),
            ("ECC_NIST_P384", "ECDH"),
            ("ECC_NIST_P521", "ECDH"),
        ],
    ),
    (
        KeyUsage::EncapsulateDecapsulate,
        &[
            ("ML_KEM_768", "ML_KEM"),
            ("ML_KEM_512", "ML_KEM"),
            ("ML_KEM_1024", "ML_KEM"),
        ],
    ),
];

impl Kind {
    pub const SYMMETRIC: Kind = Kind {
        spec: SYMMETRIC_DEFAULT,
        usage: KeyUsage::EncryptDecrypt,
        algorithm: SYMMETRIC_DEFAULT,
    };

    /// The kind of this usage that fits a spec or an algorithm best.
    pub fn of(usage: KeyUsage, name: Option<&str>) -> Kind {
        let name = name.unwrap_or_default();
        let of_usage = KINDS.iter().filter(|(it, _)| *it == usage);
        let kinds = of_usage.flat_map(|(_, kinds)| *kinds);
        let distance = |(spec, algorithm): &&(&str, &str)| {
            let is_related = algorithm.split('_').next() == name.split('_').next();
            (*spec != name, *algorithm != name, !is_related)
        };
        let kind = |&(spec, algorithm): &(&'static str, &'static str)| Kind {
            spec,
            usage,
            algorithm,
        };
        kinds.min_by_key(distance).map_or(Kind::SYMMETRIC, kind)
    }

    /// The other specs that have the same algorithm.
    pub fn other_specs(self) -> impl Iterator<Item = &'static str> {
        let all = KINDS.iter().flat_map(|(_, kinds)| *kinds);
        all.filter(move |it| it.1 == self.algorithm && it.0 != self.spec)
            .map(|it| it.0)
    }

    pub fn is_symmetric(self) -> bool {
        self == Kind::SYMMETRIC
    }
}
