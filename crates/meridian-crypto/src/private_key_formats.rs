//! Private keys in the formats that OpenSSL writes beside PKCS#8: PKCS#1 (RFC 8017) for RSA, and
//! SEC 1 (RFC 5915) for elliptic curves. ImportKeyMaterial takes neither, as in AWS.

use zeroize::Zeroizing;

use crate::der::{INTEGER, NULL, OBJECT_IDENTIFIER, OCTET_STRING, SEQUENCE, write};
use crate::{KeySpec, Material};

const RSA_ENCRYPTION: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x01];
const EC_PUBLIC_KEY: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01];

impl Material {
    /// Like [`Material::read`], but also takes PKCS#1 and SEC 1.
    pub fn read_any_format(spec: KeySpec, der: &[u8]) -> Option<Material> {
        Material::read(spec, der).or_else(|| Material::read(spec, &to_pkcs8(spec, der)?))
    }

    /// The key on an elliptic curve that has this big-endian private number.
    pub fn from_private_number(spec: KeySpec, number: &[u8]) -> Option<Material> {
        let number = Zeroizing::new(write(OCTET_STRING, &[number]));
        let sec1 = Zeroizing::new(write(SEQUENCE, &[&[INTEGER, 1, 1], &number]));
        Material::read(spec, &to_pkcs8(spec, &sec1)?)
    }
}

fn to_pkcs8(spec: KeySpec, key: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
    let oid = |bytes: &[u8]| write(OBJECT_IDENTIFIER, &[bytes]);
    let (algorithm, parameters) = match spec {
        KeySpec::Rsa2048 | KeySpec::Rsa3072 | KeySpec::Rsa4096 => (RSA_ENCRYPTION, vec![NULL, 0]),
        KeySpec::EccNistP256 => (EC_PUBLIC_KEY, oid(&[0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7])),
        KeySpec::EccNistP384 => (EC_PUBLIC_KEY, oid(&[0x2b, 0x81, 0x04, 0x00, 0x22])),
        KeySpec::EccNistP521 => (EC_PUBLIC_KEY, oid(&[0x2b, 0x81, 0x04, 0x00, 0x23])),
        KeySpec::EccSecgP256k1 => (EC_PUBLIC_KEY, oid(&[0x2b, 0x81, 0x04, 0x00, 0x0a])),
        _ => return None,
    };
    let algorithm = write(SEQUENCE, &[&oid(algorithm), &parameters]);
    let key = Zeroizing::new(write(OCTET_STRING, &[key]));
    let pkcs8 = write(SEQUENCE, &[&[INTEGER, 1, 0], &algorithm, &key]);
    Some(Zeroizing::new(pkcs8))
}
