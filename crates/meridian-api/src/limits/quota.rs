//! Request quotas: how many requests of a kind an account may make in a region
//! in a second.
//!
//! The figures are AWS's defaults:
//! <https://docs.aws.amazon.com/kms/latest/developerguide/requests-per-second.html>.

use meridian_kms::{Operation, RegionName, Request, StoreId};
use meridian_proto::v1::CreateKeyRequest;

/// What is counted together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Quota {
    /// Cryptographic operations with symmetric and HMAC keys, and GenerateRandom.
    Symmetric,
    Rsa,
    EllipticCurve,
    /// Post-quantum signatures and encapsulation.
    MlDsa,
    DataKeyPair(PairKind),
    /// Cryptographic operations in one custom key store, by all accounts.
    KeyStore(StoreId),
    /// An operation's own, in a second.
    Own(Operation, u32),
}

/// Each key pair spec has its own quota.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PairKind {
    P256,
    P384,
    P521,
    Secp256k1,
    Edwards25519,
    PostQuantum,
    Rsa2048,
    Rsa3072,
    Rsa4096,
}

/// The regions with the highest quota for symmetric keys, and those with the
/// next.
const LARGEST: [&str; 3] = ["eu-west-1", "us-east-1", "us-west-2"];
const LARGE: [&str; 6] = [
    "ap-northeast-1",
    "ap-southeast-1",
    "ap-southeast-2",
    "eu-central-1",
    "eu-west-2",
    "us-east-2",
];

impl Quota {
    /// What a request counts for. The kind of key follows from the algorithm:
    /// nobody has looked at the key yet.
    pub(crate) fn of(request: &Request) -> Quota {
        let by = |algorithm: &Option<String>| by_algorithm(algorithm.as_deref());
        match request {
            Request::Encrypt(it) => by(&it.encryption_algorithm),
            Request::Decrypt(it) => by(&it.encryption_algorithm),
            Request::ReEncrypt(it) => by(&it.source_encryption_algorithm),
            Request::Sign(it) => by(&it.signing_algorithm),
            Request::Verify(it) => by(&it.signing_algorithm),
            Request::GenerateDataKey(_)
            | Request::GenerateDataKeyWithoutPlaintext(_)
            | Request::GenerateMac(_)
            | Request::VerifyMac(_)
            | Request::GenerateRandom(_) => Quota::Symmetric,
            Request::DeriveSharedSecret(_) => Quota::EllipticCurve,
            // fidelity: assumed, AWS's quota for ML-KEM is taken for that of ML-DSA.
            Request::Encapsulate(_) | Request::Decapsulate(_) => Quota::MlDsa,
            Request::GenerateDataKeyPair(it) => by_pair(it.key_pair_spec.as_deref()),
            Request::GenerateDataKeyPairWithoutPlaintext(it) => {
                by_pair(it.key_pair_spec.as_deref())
            }
            _ => {
                let operation = request.operation();
                Quota::Own(operation, operation.per_second().unwrap_or(1))
            }
        }
    }

    /// Requests in a second.
    pub(crate) fn per_second(&self, region: &RegionName) -> f64 {
        match *self {
            Quota::Symmetric if LARGEST.contains(&region.as_str()) => 100_000.0,
            Quota::Symmetric if LARGE.contains(&region.as_str()) => 20_000.0,
            Quota::Symmetric => 10_000.0,
            Quota::Rsa | Quota::EllipticCurve | Quota::MlDsa => 1000.0,
            Quota::DataKeyPair(kind) => match kind {
                PairKind::P256
                | PairKind::P384
                | PairKind::P521
                | PairKind::Secp256k1
                | PairKind::Edwards25519 => 100.0,
                // fidelity: assumed, AWS publishes no quota for ML-DSA and ML-KEM pairs.
                PairKind::PostQuantum => 25.0,
                PairKind::Rsa2048 if region.is_in_china() => 1.0,
                PairKind::Rsa3072 if region.is_in_china() => 0.5,
                PairKind::Rsa4096 if region.is_in_china() => 0.1,
                PairKind::Rsa2048 => 20.0,
                PairKind::Rsa3072 => 4.0,
                PairKind::Rsa4096 => 1.0,
            },
            Quota::KeyStore(_) => 1800.0,
            Quota::Own(_, per_second) => per_second.into(),
        }
    }
}

/// AWS's names of algorithms begin with the family.
fn by_algorithm(algorithm: Option<&str>) -> Quota {
    match algorithm {
        Some(name) if name.starts_with("RSA") => Quota::Rsa,
        Some(name) if name.starts_with("EC") || name.starts_with("ED25519") => Quota::EllipticCurve,
        Some(name) if name.starts_with("ML_DSA") => Quota::MlDsa,
        Some(_) | None => Quota::Symmetric,
    }
}

fn by_pair(spec: Option<&str>) -> Quota {
    Quota::DataKeyPair(match spec.unwrap_or_default() {
        "RSA_2048" => PairKind::Rsa2048,
        "RSA_3072" => PairKind::Rsa3072,
        "RSA_4096" => PairKind::Rsa4096,
        "ECC_NIST_P384" => PairKind::P384,
        "ECC_NIST_P521" => PairKind::P521,
        "ECC_NIST_P256" => PairKind::P256,
        "ECC_SECG_P256K1" => PairKind::Secp256k1,
        "ECC_NIST_EDWARDS25519" => PairKind::Edwards25519,
        _ => PairKind::PostQuantum,
    })
}

/// Everything that a request counts for: the region, the quota, how often.
///
/// ReplicateKey makes two CreateKeys in the replica's region, of which one only
/// tries; UpdatePrimaryRegion counts in both regions.
pub(crate) fn charges(request: &Request, region: &RegionName) -> Vec<(RegionName, Quota, u32)> {
    let own = Quota::of(request);
    let mut all = vec![(region.clone(), own.clone(), 1)];
    let named = |name: &Option<String>| name.as_deref().and_then(|name| name.parse().ok());
    match request {
        Request::ReplicateKey(it) => {
            let create = Quota::of(&Request::CreateKey(CreateKeyRequest::default()));
            all.extend(named(&it.replica_region).map(|region| (region, create, 2)));
        }
        Request::UpdatePrimaryRegion(it) => {
            all.extend(named(&it.primary_region).map(|region| (region, own, 1)));
        }
        _ => {}
    }
    all
}
