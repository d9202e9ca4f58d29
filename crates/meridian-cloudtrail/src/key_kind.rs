//! The spec and the usage of a key, which most records show only through an algorithm.

use meridian_kms::KeyUsage;
pub(crate) use meridian_scenario::key_kind::Kind;
use serde_json::Value;

/// What one record says about the kind of its key.
pub(crate) struct KindHints {
    pub(crate) usage: Option<KeyUsage>,
    /// A spec or an algorithm.
    pub(crate) name: Option<String>,
    pub(crate) is_external: bool,
    pub(crate) is_multi_region: bool,
}

impl KindHints {
    pub(crate) fn of(parameters: &Value, metadata: &Value) -> KindHints {
        let text = |name: &str| metadata[name].as_str().or(parameters[name].as_str());
        let mut names = [
            "encryptionAlgorithm",
            "signingAlgorithm",
            "macAlgorithm",
            "keySpec",
            "customerMasterKeySpec",
        ]
        .into_iter();
        KindHints {
            usage: text("keyUsage").and_then(KeyUsage::from_name),
            name: names.find_map(text).map(str::to_owned),
            is_external: text("origin") == Some("EXTERNAL"),
            is_multi_region: parameters["multiRegion"] == true,
        }
    }
}
