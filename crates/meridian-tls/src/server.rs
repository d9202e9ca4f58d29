//! `ServerTls`: the server's side of encrypted connections.

use std::collections::HashMap;
use std::io;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::Acceptor;
use tokio_rustls::server::TlsStream;

use crate::reloading::Reloading;
use crate::{Authority, CertificateError, Expiry};

/// How long a client may take to agree on an encryption.
const HANDSHAKE_WITHIN: Duration = Duration::from_secs(10);

/// Names whose certificates are kept. A stranger may ask for as many as he likes.
const NAMES_MAX: usize = 1000;

/// See the module. Clones share their certificates.
#[derive(Clone)]
pub struct ServerTls(Arc<Certificates>);

enum Certificates {
    /// One for everybody.
    Own(Served),
    /// Whatever some files hold at the moment.
    Files(Reloading<ServerTls>),
    /// One for each name that a client asks for.
    Issued {
        authority: Box<Authority>,
        by_name: Mutex<HashMap<String, Served>>,
    },
}

/// A certificate that is ready for connections.
struct Served {
    config: Arc<ServerConfig>,
    expiry: Expiry,
}

impl ServerTls {
    /// Has a certificate issued for each name that a client asks for.
    pub fn issued_by(authority: Authority) -> ServerTls {
        ServerTls(Arc::new(Certificates::Issued {
            authority: Box::new(authority),
            by_name: Mutex::default(),
        }))
    }

    /// Shows every client the same certificate, followed by those that lead to its authority. All
    /// are PEM.
    ///
    /// # Errors
    /// The texts are no certificate and its key.
    pub fn with_certificate(
        certificates: &[u8],
        key: &[u8],
    ) -> Result<ServerTls, CertificateError> {
        let unusable = |what: &str| CertificateError::Unusable(format!("it contains no {what}"));
        let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(certificates).collect();
        let chain = chain.map_err(|_| unusable("PEM certificate"))?;
        if chain.is_empty() {
            return Err(unusable("PEM certificate"));
        }
        let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| unusable("PEM private key"))?;
        Ok(ServerTls(Arc::new(Certificates::Own(served(chain, key)?))))
    }

    /// Calls `read` now, and again when one of the files has changed. If a later call fails, the
    /// earlier certificate stays in use.
    ///
    /// # Errors
    /// The first call fails.
    pub fn reloading<E: 'static>(
        files: Vec<PathBuf>,
        read: impl Fn() -> Result<ServerTls, E> + Send + Sync + 'static,
    ) -> Result<ServerTls, E> {
        let files = Reloading::new(files, read)?;
        Ok(ServerTls(Arc::new(Certificates::Files(files))))
    }

    /// When the first of the certificates for new connections expires, and its authority.
    pub fn expiry(&self) -> Expiry {
        match &*self.0 {
            Certificates::Own(served) => served.expiry,
            Certificates::Files(files) => files.current().expiry(),
            Certificates::Issued { authority, by_name } => {
                let by_name = by_name.lock().unwrap_or_else(PoisonError::into_inner);
                let issued = by_name.values().filter_map(|it| it.expiry.certificate);
                Expiry {
                    certificate: issued.min(),
                    authority: authority.not_after(),
                }
            }
        }
    }

    /// Agrees with a client on an encryption. A client that names no host has reached `address`.
    ///
    /// # Errors
    /// The client speaks no TLS, does not trust the certificate, or takes too long.
    pub async fn accept<S>(&self, stream: S, address: IpAddr) -> io::Result<TlsStream<S>>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let agreed = async {
            let begun = LazyConfigAcceptor::new(Acceptor::default(), stream).await?;
            let name = begun.client_hello().server_name().map(str::to_owned);
            let name = name.unwrap_or_else(|| address.to_canonical().to_string());
            let config = self.config_for(&name).map_err(io::Error::other)?;
            begun.into_stream(config).await
        };
        let agreed = tokio::time::timeout(HANDSHAKE_WITHIN, agreed).await;
        agreed.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))?
    }

    fn config_for(&self, name: &str) -> Result<Arc<ServerConfig>, CertificateError> {
        let (authority, by_name) = match &*self.0 {
            Certificates::Own(served) => return Ok(served.config.clone()),
            Certificates::Files(files) => return files.current().config_for(name),
            Certificates::Issued { authority, by_name } => (authority, by_name),
        };
        let mut by_name = by_name.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(served) = by_name.get(name) {
            return Ok(served.config.clone());
        }
        let (certificate, key) = authority.issue(name)?;
        let served = served(vec![certificate], key)?;
        let config = served.config.clone();
        if by_name.len() >= NAMES_MAX {
            by_name.clear();
        }
        by_name.insert(name.to_owned(), served);
        Ok(config)
    }
}

/// Of both versions of HTTP the client may choose.
fn served(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
) -> Result<Served, CertificateError> {
    let expiry = Expiry::of_chain(&chain);
    let builder = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let mut config = builder
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(chain, key)?;
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    let config = Arc::new(config);
    Ok(Served { config, expiry })
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use tokio_rustls::TlsConnector;
    use tokio_rustls::rustls::pki_types::ServerName;
    use tokio_rustls::rustls::{ClientConfig, RootCertStore};

    use super::*;

    /// A client that trusts one authority and calls a server by a name.
    async fn call(server: &ServerTls, trusted: &str, name: &'static str) -> io::Result<()> {
        let mut roots = RootCertStore::empty();
        let certificate = CertificateDer::from_pem_slice(trusted.as_bytes()).unwrap();
        roots.add(certificate).unwrap();
        let provider = Arc::new(aws_lc_rs::default_provider());
        let client = ClientConfig::builder_with_provider(provider);
        let client = client.with_safe_default_protocol_versions().unwrap();
        let client = client.with_root_certificates(roots).with_no_client_auth();
        let (near, far) = tokio::io::duplex(1 << 16);
        let connector = TlsConnector::from(Arc::new(client));
        let name = ServerName::try_from(name).unwrap();
        let address = Ipv4Addr::LOCALHOST.into();
        let (client, _) = tokio::join!(connector.connect(name, near), server.accept(far, address));
        client.map(drop)
    }

    #[tokio::test]
    async fn a_client_that_trusts_the_authority_reaches_it_by_any_name() {
        let authority = Authority::create().unwrap();
        let trusted = authority.certificate().to_owned();
        let kept = Authority::from_pem(&authority.to_pem()).unwrap();
        for server in [authority, kept].map(ServerTls::issued_by) {
            for name in ["localhost", "kms.eu-west-1.amazonaws.com", "127.0.0.1"] {
                call(&server, &trusted, name).await.unwrap();
            }
        }
    }

    #[tokio::test]
    async fn a_client_that_trusts_another_authority_does_not_go_on() {
        let server = ServerTls::issued_by(Authority::create().unwrap());
        let another = Authority::create().unwrap();
        let refused = call(&server, another.certificate(), "localhost").await;
        let why = refused.unwrap_err().to_string();
        assert!(why.contains("invalid peer certificate"), "{why}");
    }

    #[tokio::test]
    async fn issued_certificates_expire_before_their_authority() {
        let authority = Authority::create().unwrap();
        let trusted = authority.certificate().to_owned();
        let server = ServerTls::issued_by(authority);
        assert_eq!(server.expiry().certificate, None);
        call(&server, &trusted, "localhost").await.unwrap();
        let expiry = server.expiry();
        assert!(expiry.certificate.unwrap() < expiry.authority.unwrap());
    }

    #[test]
    fn what_is_no_certificate_is_refused() {
        let refused = ServerTls::with_certificate(b"nothing", b"nothing");
        let text = refused.map(drop).unwrap_err().to_string();
        assert_eq!(text, "it contains no PEM certificate");
    }
}
