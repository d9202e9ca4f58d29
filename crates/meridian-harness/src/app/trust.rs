//! What lets the programs of this machine trust a cluster.

use std::collections::BTreeSet;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use meridian_tls::Authority;

/// Variables that name a file with certificate authorities: for AWS's SDKs and CLI, for OpenSSL, Go,
/// Ruby and Rust, for Python's `requests`, curl, Node.js, and gRPC's C library.
pub const TRUST_VARIABLES: [&str; 6] = [
    "AWS_CA_BUNDLE",
    "SSL_CERT_FILE",
    "REQUESTS_CA_BUNDLE",
    "CURL_CA_BUNDLE",
    "NODE_EXTRA_CA_CERTS",
    "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH",
];

/// Everybody whom this machine and our own environment trust, and the authority of a cluster, as PEM.
/// Most programs trust either their system or a file, never both.
pub fn trusted_with(authority: &Authority) -> String {
    let mut pem = authority.certificate().to_owned();
    // What cannot be read is missing for other programs, too.
    for certificate in rustls_native_certs::load_native_certs().certs {
        pem.push_str("-----BEGIN CERTIFICATE-----\n");
        let text = BASE64_STANDARD.encode(&certificate);
        for line in text.as_bytes().chunks(64) {
            pem.extend(line.iter().copied().map(char::from));
            pem.push('\n');
        }
        pem.push_str("-----END CERTIFICATE-----\n");
    }
    let named = TRUST_VARIABLES.iter().filter_map(std::env::var_os);
    for file in named.collect::<BTreeSet<_>>() {
        // As above.
        pem += &std::fs::read_to_string(file).unwrap_or_default();
        pem.push('\n');
    }
    pem
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clusters_authority_is_trusted_beside_the_machines() {
        let authority = Authority::create().unwrap();
        let pem = trusted_with(&authority);
        assert!(pem.starts_with(authority.certificate()));
        let begun = pem.matches("-----BEGIN CERTIFICATE-----").count();
        assert_eq!(begun, pem.matches("-----END CERTIFICATE-----").count());
    }
}
