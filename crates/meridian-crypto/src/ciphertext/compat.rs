//! Reads the ciphertexts of release 6ab203b. Users keep them outside Meridian, so no migration can
//! reach them. Everything before the body is authenticated, together with the encryption context.
//!
//! | bytes | what |
//! |---|---|
//! | 1 | version, always 1 |
//! | 1 | 1 for Encrypt, 2 for a data key |
//! | 17 | key id, compact |
//! | 32 | material id |
//! | 16 | salt of the message key |
//! | 12 | nonce |
//! | the rest | AES-256-GCM with its tag |

use super::Parts;
use crate::aead::TAG_LEN;

const SALT_LEN: usize = 16;

/// The object identifier of CMS EncryptedData, which a current ciphertext has after its header.
const ENCRYPTED_DATA: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x07\x06";

pub(super) fn read(blob: &[u8]) -> Option<Parts<'_>> {
    let [1, 1 | 2, rest @ ..] = blob else {
        return None;
    };
    let (key_id, rest) = rest.split_first_chunk()?;
    let (material_id, rest) = rest.split_first_chunk()?;
    let (salt, rest) = rest.split_first_chunk::<SALT_LEN>()?;
    let (nonce, sealed) = rest.split_first_chunk()?;
    let head = &blob[..blob.len() - sealed.len()];
    (sealed.len() >= TAG_LEN && !is_damaged_current(head)).then_some(Parts {
        head,
        material_id,
        key_id,
        salt,
        nonce,
        sealed,
        padding: 0,
    })
}

/// A current ciphertext begins like an old data key. If a damaged one were read as old, it would name
/// an unknown key, and get AccessDeniedException in place of InvalidCiphertextException.
fn is_damaged_current(head: &[u8]) -> bool {
    let has_header = matches!(head, [1, 2, 2, 0, 0x78, ..])
        && matches!(
            (head.get(37), head.get(54..56)),
            (Some(1 | 2), Some([0, 0]))
        );
    let mut windows = head.windows(ENCRYPTED_DATA.len());
    has_header || windows.any(|it| it == ENCRYPTED_DATA)
}
