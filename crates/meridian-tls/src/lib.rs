//! Certificates, and encrypted connections with a cluster and within one.
//!
//! Nobody has to say which names a cluster goes by: its [`Authority`] issues a certificate for each
//! name that a client asks for, be it `localhost`, a service of a container network, or
//! `kms.eu-west-1.amazonaws.com`. Clients trust the authority.
//!
//! The nodes of a cluster trust another one, and no client does: it has given each node a
//! certificate with the node's own name ([`NodeTls`]).

mod authority;
mod expiry;
mod nodes;
mod release;
mod reloading;
mod server;

pub use authority::Authority;
pub use expiry::Expiry;
pub use nodes::NodeTls;
pub use server::ServerTls;

/// Something is wrong with a certificate or its key.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// A text is no certificate or no key, or a name cannot be in a certificate.
    #[error("{0}")]
    Unusable(String),
    /// The TLS library does not take them.
    #[error(transparent)]
    Refused(#[from] tokio_rustls::rustls::Error),
}

impl From<rcgen::Error> for CertificateError {
    fn from(error: rcgen::Error) -> CertificateError {
        CertificateError::Unusable(error.to_string())
    }
}
