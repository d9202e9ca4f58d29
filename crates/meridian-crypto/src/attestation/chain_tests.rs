//! Documents with generated certificate chains. Each test changes one thing in a chain like AWS's.

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED_SIGNING, ECDSA_P384_SHA384_FIXED_SIGNING, EcdsaKeyPair,
};
use rcgen::{
    BasicConstraints, Certificate, CertificateParams, CustomExtension, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
    PKCS_ECDSA_P384_SHA384, date_time_ymd,
};

use super::cbor::head;
use super::document::AttestationError::{self, Malformed, NoPublicKey, Signature, Untrusted};
use super::document::Attested;
use super::root::{AttestationRoot, AttestationRootError};

const PUBLIC_KEY: &str = include_str!("../../tests/golden/wrapping_key_rsa_2048_public.hex");
/// 2026-01-01.
const NOW_MS: i64 = 1_767_225_600_000;
const ROOT: usize = 0;
const LEAF: usize = 4;

struct Subject {
    params: CertificateParams,
    key: KeyPair,
}

/// A root without a path length, three intermediates with the lengths 2, 1 and 0, and a leaf.
fn like_aws() -> Vec<Subject> {
    let limited = |length| IsCa::Ca(BasicConstraints::Constrained(length));
    let root = IsCa::Ca(BasicConstraints::Unconstrained);
    let roles = [root, limited(2), limited(1), limited(0), IsCa::ExplicitNoCa];
    let subject = |(index, is_ca)| {
        let mut params = CertificateParams::default();
        let name = format!("certificate {index}");
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = is_ca;
        params.key_usages = vec![match index {
            LEAF => KeyUsagePurpose::DigitalSignature,
            _ => KeyUsagePurpose::KeyCertSign,
        }];
        let key = p384_key();
        Subject { params, key }
    };
    roles.into_iter().enumerate().map(subject).collect()
}

fn p384_key() -> KeyPair {
    KeyPair::generate_for(&PKCS_ECDSA_P384_SHA384).unwrap()
}

fn p256_key() -> KeyPair {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).unwrap()
}

fn issue(subject: &Subject, issuer: &Subject) -> Certificate {
    let issuer = Issuer::from_params(&issuer.params, &issuer.key);
    subject.params.signed_by(&subject.key, &issuer).unwrap()
}

/// Each certificate is issued by the one before it, and the first by itself.
fn issue_all(subjects: &[Subject]) -> Vec<Certificate> {
    let issued = |index: usize| issue(&subjects[index], &subjects[index.saturating_sub(1)]);
    (0..subjects.len()).map(issued).collect()
}

fn bytes(content: &[u8]) -> Vec<u8> {
    [&head(2, content.len()), content].concat()
}

fn text(content: &str) -> Vec<u8> {
    [&head(3, content.len()), content.as_bytes()].concat()
}

/// The last certificate is the leaf, and the others are the bundle.
fn document(chain: &[Certificate], signer: &KeyPair, has_public_key: bool) -> Vec<u8> {
    let (leaf, bundle) = chain.split_last().unwrap();
    let public_key = hex::decode(PUBLIC_KEY.split_whitespace().collect::<String>()).unwrap();
    let payload = [
        head(5, 4),
        text("pcrs"),
        [head(5, 1), head(0, 0), bytes(&[0; 48])].concat(),
        text("certificate"),
        bytes(leaf.der()),
        text("cabundle"),
        head(4, bundle.len()),
        bundle.iter().flat_map(|it| bytes(it.der())).collect(),
        text("public_key"),
        match has_public_key {
            true => bytes(&public_key),
            false => vec![0xf6],
        },
    ];
    let (protected, payload) = (bytes(b"\xa1\x01\x38\x22"), bytes(&payload.concat()));
    let context = [head(4, 4), text("Signature1")].concat();
    let signed = [context, protected.clone(), bytes(b""), payload.clone()].concat();
    let algorithm = match signer.algorithm() == &PKCS_ECDSA_P384_SHA384 {
        true => &ECDSA_P384_SHA384_FIXED_SIGNING,
        false => &ECDSA_P256_SHA256_FIXED_SIGNING,
    };
    let signer = EcdsaKeyPair::from_pkcs8(algorithm, signer.serialized_der()).unwrap();
    let signature = signer.sign(&SystemRandom::new(), &signed).unwrap();
    let signature = bytes(signature.as_ref());
    [head(4, 4), protected, head(5, 0), payload, signature].concat()
}

/// Verifies a document after changing its subjects, and then its certificates.
fn verify(
    change_subjects: impl FnOnce(&mut Vec<Subject>),
    change_chain: impl FnOnce(&mut Vec<Certificate>, &[Subject]),
) -> Result<(), AttestationError> {
    let mut subjects = like_aws();
    change_subjects(&mut subjects);
    let mut chain = issue_all(&subjects);
    let root = AttestationRoot::from_pem(&chain[ROOT].pem()).unwrap();
    change_chain(&mut chain, &subjects);
    let document = document(&chain, &subjects.last().unwrap().key, true);
    Attested::verify(&document, &root, NOW_MS).map(drop)
}

fn with_subjects(change: impl FnOnce(&mut Vec<Subject>)) -> Result<(), AttestationError> {
    verify(change, |_, _| {})
}

fn with_chain(
    change: impl FnOnce(&mut Vec<Certificate>, &[Subject]),
) -> Result<(), AttestationError> {
    verify(|_| {}, change)
}

#[test]
fn a_chain_is_trusted_with_or_without_intermediates_and_extended_key_usage() {
    assert_eq!(with_subjects(|_| {}), Ok(()));
    assert_eq!(with_subjects(|it| drop(it.drain(1..LEAF))), Ok(()));
    let usages = vec![ExtendedKeyUsagePurpose::CodeSigning];
    let result = with_subjects(|it| it[LEAF].params.extended_key_usages = usages);
    assert_eq!(result, Ok(()));
}

#[test]
fn every_certificate_must_be_valid_now_including_the_root() {
    for index in ROOT..=LEAF {
        let expired = with_subjects(|it| it[index].params.not_after = date_time_ymd(2025, 1, 1));
        assert_eq!(expired, Err(Untrusted), "certificate {index}");
        let early = with_subjects(|it| it[index].params.not_before = date_time_ymd(2027, 1, 1));
        assert_eq!(early, Err(Untrusted), "certificate {index}");
    }
}

#[test]
fn only_authorities_issue_certificates_and_only_within_their_path_length() {
    let limited = |length| IsCa::Ca(BasicConstraints::Constrained(length));
    for (index, is_ca, expected) in [
        (2, IsCa::NoCa, Err(Untrusted)),
        (2, IsCa::ExplicitNoCa, Err(Untrusted)),
        (2, limited(0), Err(Untrusted)),
        (ROOT, limited(2), Err(Untrusted)),
        (ROOT, limited(3), Ok(())),
        (LEAF, limited(0), Err(Untrusted)),
    ] {
        let case = format!("certificate {index}: {is_ca:?}");
        let result = with_subjects(|it| it[index].params.is_ca = is_ca);
        assert_eq!(result, expected, "{case}");
    }
}

#[test]
fn the_bundle_must_be_the_whole_chain_from_the_root_in_order() {
    let changes: [fn(&mut Vec<Certificate>); 6] = [
        |it| drop(it.drain(..LEAF)),
        |it| drop(it.remove(ROOT)),
        |it| drop(it.remove(2)),
        |it| it.swap(1, 2),
        |it| it.insert(LEAF, issue_all(&like_aws()).remove(1)),
        |it| it[ROOT] = issue_all(&like_aws()).remove(ROOT),
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let result = with_chain(|chain, _| change(chain));
        assert_eq!(result, Err(Untrusted), "change {number}");
    }
}

#[test]
fn a_certificate_must_have_the_signature_and_the_name_of_its_issuer() {
    for index in 1..=LEAF {
        let other_key = with_chain(|chain, subjects| {
            chain[index] = issue(&subjects[index], &like_aws()[index - 1]);
        });
        assert_eq!(other_key, Err(Untrusted), "certificate {index}");
        let other_name = with_chain(|chain, subjects| {
            let (Subject { params, key }, name) = (&subjects[index], CertificateParams::default());
            let issuer = Issuer::new(name, &subjects[index - 1].key);
            chain[index] = params.signed_by(key, &issuer).unwrap();
        });
        assert_eq!(other_name, Err(Untrusted), "certificate {index}");
    }
}

#[test]
fn other_curves_and_unknown_critical_extensions_are_rejected() {
    assert_eq!(with_subjects(|it| it[2].key = p256_key()), Err(Untrusted));
    let result = with_subjects(|it| it[LEAF].key = p256_key());
    assert_eq!(result, Err(Signature));
    let mut unknown = CustomExtension::from_oid_content(&[1, 2, 3, 4], vec![5, 0]);
    unknown.set_criticality(true);
    for (index, error) in [(2, Untrusted), (LEAF, Malformed)] {
        let result = with_subjects(|it| it[index].params.custom_extensions.push(unknown.clone()));
        assert_eq!(result, Err(error));
    }
}

#[test]
fn a_document_needs_the_signature_of_its_leaf_and_a_public_key() {
    let subjects = like_aws();
    let chain = issue_all(&subjects);
    let root = AttestationRoot::from_pem(&chain[ROOT].pem()).unwrap();
    for (signer, has_public_key, error) in [(ROOT, true, Signature), (LEAF, false, NoPublicKey)] {
        let document = document(&chain, &subjects[signer].key, has_public_key);
        assert_eq!(Attested::verify(&document, &root, NOW_MS), Err(error));
    }
}

#[test]
fn a_root_must_be_a_self_signed_p384_authority() {
    let mut subjects = like_aws();
    let intermediate = issue(&subjects[1], &subjects[ROOT]);
    let no_authority = issue(&subjects[LEAF], &subjects[LEAF]);
    let signed_by_namesake = issue(&subjects[ROOT], &like_aws()[ROOT]);
    subjects[ROOT].key = p256_key();
    let other_curve = issue(&subjects[ROOT], &subjects[ROOT]);
    let rejected = [intermediate, no_authority, signed_by_namesake, other_curve];
    for (number, certificate) in rejected.iter().enumerate() {
        let root = AttestationRoot::from_pem(&certificate.pem());
        assert_eq!(root, Err(AttestationRootError), "certificate {number}");
    }
}
