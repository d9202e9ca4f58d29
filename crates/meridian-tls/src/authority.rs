//! `Authority`: issues the certificates of one cluster.

use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, Certificate, CertificateParams, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
};
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use zeroize::Zeroizing;

use crate::CertificateError;
use crate::expiry::not_after;
use crate::nodes::ANY_NODE;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// How long the authority is valid.
const AUTHORITY_DAYS: u32 = 20 * 365;

/// How long a certificate is valid; some systems take none that is valid for longer than 825 days.
const CERTIFICATE_DAYS: u32 = 820;

/// How a key begins behind its certificate.
const KEY: &str = "-----BEGIN PRIVATE KEY-----";

/// What precedes the seed of an Ed25519 key in PKCS#8 (RFC 8410).
const ED25519_PKCS8_PREFIX: &[u8] =
    b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

pub struct Authority {
    certificate: String,
    issuer: Issuer<'static, KeyPair>,
}

impl Authority {
    /// A new one, which nobody trusts yet.
    ///
    /// # Errors
    /// The library for cryptography fails.
    pub fn create() -> Result<Authority, CertificateError> {
        let key = KeyPair::generate()?;
        let certificate = description().self_signed(&key)?.pem();
        Ok(Authority::new(certificate, key))
    }

    /// The same authority for everybody who has this secret.
    ///
    /// # Errors
    /// The library for cryptography fails.
    pub fn from_seed(seed: &[u8; 32]) -> Result<Authority, CertificateError> {
        let pkcs8 = Zeroizing::new([ED25519_PKCS8_PREFIX, seed].concat());
        let key = KeyPair::try_from(&pkcs8[..])?;
        let certificate = description().self_signed(&key)?.pem();
        Ok(Authority::new(certificate, key))
    }

    /// The one that [`Authority::to_pem`] has written down.
    ///
    /// # Errors
    /// The text is something else.
    pub fn from_pem(text: &Zeroizing<String>) -> Result<Authority, CertificateError> {
        let unusable =
            || CertificateError::Unusable("expected a certificate and its private key".into());
        let key = text.find(KEY).ok_or_else(unusable)?;
        let (certificate, key) = text.split_at(key);
        let key = KeyPair::from_pem(key).map_err(|_| unusable())?;
        Ok(Authority::new(certificate.to_owned(), key))
    }

    fn new(certificate: String, key: KeyPair) -> Authority {
        Authority {
            certificate,
            issuer: Issuer::new(description(), key),
        }
    }

    /// What clients have to trust, as PEM.
    pub fn certificate(&self) -> &str {
        &self.certificate
    }

    /// When its certificate expires, in seconds since the Unix epoch.
    pub(crate) fn not_after(&self) -> Option<i64> {
        not_after(&CertificateDer::from_pem_slice(self.certificate.as_bytes()).ok()?)
    }

    /// The certificate and the key of the authority. Whoever has it can pretend to be any server to
    /// those who trust the authority.
    pub fn to_pem(&self) -> Zeroizing<String> {
        let key = Zeroizing::new(self.issuer.key().serialize_pem());
        Zeroizing::new([&self.certificate, key.as_str()].concat())
    }

    /// A certificate for a host name or an IP address, and its key.
    pub(crate) fn issue(
        &self,
        name: &str,
    ) -> Result<(CertificateDer<'static>, PrivateKeyDer<'static>), CertificateError> {
        let (certificate, key) = self.sign(&[name], &[ExtendedKeyUsagePurpose::ServerAuth])?;
        Ok((certificate.der().clone(), key.into()))
    }

    /// What [`NodeTls`](crate::NodeTls) reads, for the node of this name.
    ///
    /// # Errors
    /// The name is none that a certificate can have.
    pub fn issue_for_node(&self, name: &str) -> Result<Zeroizing<String>, CertificateError> {
        use ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth};
        let (certificate, key) = self.sign(&[name, ANY_NODE], &[ServerAuth, ClientAuth])?;
        let key = Zeroizing::new(key.serialize_pem());
        let parts = [&certificate.pem(), key.as_str(), &self.certificate];
        Ok(Zeroizing::new(parts.concat()))
    }

    fn sign(
        &self,
        names: &[&str],
        uses: &[ExtendedKeyUsagePurpose],
    ) -> Result<(Certificate, KeyPair), CertificateError> {
        let key = KeyPair::generate()?;
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let mut wanted = CertificateParams::new(names)?;
        wanted.distinguished_name = called("Meridian");
        wanted.extended_key_usages = uses.to_vec();
        wanted.use_authority_key_identifier_extension = true;
        is_valid_for(&mut wanted, CERTIFICATE_DAYS);
        Ok((wanted.signed_by(&key, &self.issuer)?, key))
    }
}

/// What every authority says of itself. Certificates name their issuer by it.
fn description() -> CertificateParams {
    let mut it = CertificateParams::default();
    it.distinguished_name = called("Meridian, for tests only");
    it.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    it.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    is_valid_for(&mut it, AUTHORITY_DAYS);
    it
}

fn called(name: &str) -> DistinguishedName {
    let mut names = DistinguishedName::new();
    names.push(DnType::CommonName, name);
    names
}

/// From yesterday on, since the clock of a client may be behind.
fn is_valid_for(it: &mut CertificateParams, days: u32) {
    let now = SystemTime::now();
    it.not_before = (now - DAY).into();
    it.not_after = (now + DAY * days).into();
}
