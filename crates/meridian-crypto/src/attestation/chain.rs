//! Checks X.509 certificate chains with webpki. Nitro Enclaves use only ECDSA on P-384 with SHA-384.

use std::time::Duration;

use rustls_pki_types::{CertificateDer, SignatureVerificationAlgorithm, UnixTime};
use webpki::aws_lc_rs::ECDSA_P384_SHA384;
use webpki::{
    Cert, EndEntityCert, Error, ExtendedKeyUsageValidator, KeyPurposeIdIter, VerifiedPath,
};

use crate::der::{BIT_STRING, Reader, SEQUENCE};

/// AWS's certificates have no extended key usage, and its validation rules do not mention one.
struct AnyKeyPurpose;

impl ExtendedKeyUsageValidator for AnyKeyPurpose {
    fn validate(&self, _: KeyPurposeIdIter<'_, '_>) -> Result<(), Error> {
        Ok(())
    }
}

/// Whether `bundle` starts with `root`, each of its certificates has issued the next, the last has
/// issued `leaf`, and all are valid at `now_ms`.
pub fn is_trusted(
    root: &[u8],
    bundle: &[CertificateDer<'_>],
    leaf: &EndEntityCert<'_>,
    now_ms: i64,
) -> bool {
    let (Some(first), Ok(now_ms)) = (bundle.first(), u64::try_from(now_ms)) else {
        return false;
    };
    if first.as_ref() != root {
        return false;
    }
    let Ok(anchor) = webpki::anchor_from_trusted_cert(first) else {
        return false;
    };
    // webpki ignores the validity period and the path length of a trust anchor, and AWS does not.
    // Requiring the whole bundle as the path makes webpki check the root as an intermediate too.
    let is_whole_bundle = |path: &VerifiedPath<'_>| {
        let from_root = path.intermediate_certificates().rev().map(Cert::der);
        match from_root.eq(bundle.iter().cloned()) {
            true => Ok(()),
            false => Err(Error::UnknownIssuer),
        }
    };
    let algorithms: [&dyn SignatureVerificationAlgorithm; 1] = [ECDSA_P384_SHA384];
    leaf.verify_for_usage(
        &algorithms,
        &[anchor],
        bundle,
        UnixTime::since_unix_epoch(Duration::from_millis(now_ms)),
        AnyKeyPurpose,
        None,
        Some(&is_whole_bundle),
    )
    .is_ok()
}

/// Whether a certificate is a self-signed certificate authority, whatever its validity period.
pub fn is_root(der: &[u8]) -> bool {
    let der = CertificateDer::from(der);
    EndEntityCert::try_from(&der).is_ok_and(|it| is_authority(&it) && is_self_signed(&it))
}

/// webpki shows the CA flag only by rejecting the certificate as a leaf, and checks the time first.
fn is_authority(certificate: &EndEntityCert<'_>) -> bool {
    let error_at = |time| {
        let path = certificate.verify_for_usage(&[], &[], &[], time, AnyKeyPurpose, None, None);
        path.err()
    };
    let error = match error_at(UnixTime::since_unix_epoch(Duration::ZERO)) {
        Some(Error::CertNotValidYet { not_before, .. }) => error_at(not_before),
        error => error,
    };
    error == Some(Error::CaUsedAsEndEntity)
}

fn is_self_signed(certificate: &EndEntityCert<'_>) -> bool {
    let der = certificate.der();
    let verify = || {
        let mut parts = Reader(&der).expect(SEQUENCE)?.inside();
        let signed = parts.expect(SEQUENCE)?.whole;
        parts.expect(SEQUENCE)?;
        let signature = parts.expect(BIT_STRING)?.content.strip_prefix(&[0])?;
        let verified = certificate.verify_signature(ECDSA_P384_SHA384, signed, signature);
        verified.ok()
    };
    certificate.issuer() == certificate.subject() && verify().is_some()
}
