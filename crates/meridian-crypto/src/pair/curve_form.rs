//! The DER form in which AWS hands out keys on elliptic curves: PKCS#8 (RFC 5208) around an
//! ECPrivateKey (RFC 5915) that names its curve, too.

use zeroize::Zeroizing;

use crate::KeySpec;
use crate::der::{INTEGER, OBJECT_IDENTIFIER, OCTET_STRING, Reader, SEQUENCE, write};

const CURVE: u8 = 0xa0;
const PUBLIC_KEY: u8 = 0xa1;

/// From a PKCS#8 form that names the curve outside only; `None` for specs of no such curve.
// fidelity: assumed for P-384 and P-521; the length is known of the other two.
pub(super) fn private_key_der(spec: KeySpec, pkcs8: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
    match spec {
        KeySpec::EccNistP256
        | KeySpec::EccNistP384
        | KeySpec::EccNistP521
        | KeySpec::EccSecgP256k1 => Some(
            name_curve(pkcs8).expect("it was written with a version, a curve and a private number"),
        ),
        _ => None,
    }
}

fn name_curve(pkcs8: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
    let mut outer = Reader(pkcs8).expect(SEQUENCE)?.inside();
    let (version, algorithm) = (outer.expect(INTEGER)?, outer.expect(SEQUENCE)?);
    let mut inner = outer.expect(OCTET_STRING)?.inside();
    let mut key = inner.expect(SEQUENCE)?.inside();
    let (key_version, number) = (key.expect(INTEGER)?, key.expect(OCTET_STRING)?);
    // A key that was read without its public half is written without it.
    let public = key.optional(PUBLIC_KEY).map_or(&[][..], |it| it.whole);

    let mut identifiers = algorithm.inside();
    identifiers.expect(OBJECT_IDENTIFIER)?;
    let curve = write(CURVE, &[identifiers.expect(OBJECT_IDENTIFIER)?.whole]);
    let parts = [key_version.whole, number.whole, &curve, public];
    let key = Zeroizing::new(write(SEQUENCE, &parts));
    let key = Zeroizing::new(write(OCTET_STRING, &[&key]));
    let whole = write(SEQUENCE, &[version.whole, algorithm.whole, &key]);
    Some(Zeroizing::new(whole))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Material, SeededEntropy};

    #[test]
    fn a_private_key_is_as_long_as_one_of_aws() {
        for (spec, length) in [(KeySpec::EccNistP256, 150), (KeySpec::EccSecgP256k1, 144)] {
            let made = Material::generate_for(spec, &mut SeededEntropy::new(1));
            let handed_out = made.to_pkcs8().unwrap();
            assert_eq!(handed_out.len(), length, "{}", spec.name());
            let read = Material::read(spec, &handed_out).unwrap();
            assert_eq!(read.public_key_der(), made.public_key_der());
        }
    }
}
