//! `AllowedOrigin`: a web origin whose pages may call KMS, STS and IAM.

use std::str::FromStr;

use http::{HeaderValue, Uri};

/// In the form of a browser's `Origin` header: in lowercase, and without a default port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AllowedOrigin(String);

impl AllowedOrigin {
    pub(super) fn matches(&self, origin: &HeaderValue) -> bool {
        self.0.as_bytes() == origin.as_bytes()
    }
}

impl FromStr for AllowedOrigin {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<AllowedOrigin, &'static str> {
        const EXPECTED: &str =
            "expected an origin such as http://localhost:3000, without a path or a wildcard";
        let text = text.trim().trim_end_matches('/').to_ascii_lowercase();
        let uri: Uri = text.parse().map_err(|_| EXPECTED)?;
        let (scheme, host) = uri.scheme_str().zip(uri.host()).ok_or(EXPECTED)?;
        let site = format!("{scheme}://{host}");
        let port = uri
            .port_u16()
            .map(|it| format!(":{it}"))
            .unwrap_or_default();
        if host.is_empty() || host.contains('*') || text != format!("{site}{port}") {
            return Err(EXPECTED);
        }
        Ok(AllowedOrigin(match (scheme, uri.port_u16()) {
            ("http", Some(80)) | ("https", Some(443)) => site,
            _ => text,
        }))
    }
}
