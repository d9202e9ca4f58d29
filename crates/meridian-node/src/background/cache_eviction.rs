//! Wipes decrypted material from the cache once the region no longer holds it.

use std::sync::Arc;

use meridian_crypto::Vault;

use crate::state::view::View;

/// Runs until the node stops.
pub async fn run(view: View, vault: Arc<Vault>) {
    let mut views = view.follow();
    let mut before = views.borrow_and_update().clone();
    while views.changed().await.is_ok() {
        let region = views.borrow_and_update().clone();
        for (key, material) in region.forgotten_since(&before) {
            vault.forget(&key.id, &material);
        }
        before = region;
    }
}
