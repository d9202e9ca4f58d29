//! Settings for the proxies of external key stores.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// Where proxies are, and how long they may take.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct XksSettings {
    /// `https://host:port` of each proxy, or `host:port` for plain HTTP, by the
    /// host name in its endpoint.
    pub proxies: BTreeMap<String, String>,
    /// PEM file with the certificate authorities to trust when a proxy uses TLS.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
    /// Milliseconds to wait for a proxy, including the connection. Default: 250, as in AWS.
    pub timeout_ms: u64,
}

impl Default for XksSettings {
    fn default() -> XksSettings {
        XksSettings {
            proxies: BTreeMap::new(),
            ca_file: None,
            timeout_ms: 250,
        }
    }
}

impl XksSettings {
    /// True when nothing was set.
    pub fn is_default(&self) -> bool {
        *self == XksSettings::default()
    }
}
