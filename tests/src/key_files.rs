//! The secrets that `meridian secrets create` has written into a test's directory.

use std::path::Path;

use meridian_crypto::{ClusterSecret, RootKey, Vault};

/// The key in a key file.
pub fn key_file(directory: &Path, name: &str) -> [u8; 32] {
    let text = std::fs::read_to_string(directory.join(format!("{name}.key")));
    let text = text.expect("the script has made the key files");
    let key = text
        .split_whitespace()
        .nth(1)
        .expect("the key follows its format");
    let mut bytes = [0; 32];
    hex::decode_to_slice(key, &mut bytes).expect("32 bytes in hex");
    bytes
}

/// The vault of a region's nodes.
pub fn region_vault(directory: &Path, region: &str) -> Vault {
    let root = RootKey::from_bytes(&key_file(directory, region)).expect("32 bytes");
    let secret = ClusterSecret::from_bytes(&key_file(directory, "cluster")).expect("32 bytes");
    Vault::new(region, root, secret)
}
