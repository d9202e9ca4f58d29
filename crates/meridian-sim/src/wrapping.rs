//! Wraps material with a mask that clients and regions share, and not with RSA.
//!
//! RSA would take most of a run's time, and its padding is random. Everything else is real: the
//! token, its expiry, its binding to one key. `meridian-crypto` tests RSA.

use std::sync::OnceLock;

use bytes::Bytes;
use memchr::memmem::Finder;
use meridian_crypto::{ImportToken, WrappingKey};
use meridian_scenario::request::CANARY;
pub(crate) use meridian_scenario::request::material;
use zeroize::Zeroizing;

/// Wrapped bytes begin with this.
const MARK: &[u8; 8] = b"wrapped:";
const MASK: u8 = 0xa5;

const KEY: &str = include_str!("../../meridian-crypto/tests/golden/wrapping_key_rsa_2048.hex");

/// The fixed wrapping key of all regions.
pub fn wrapping_key() -> &'static WrappingKey {
    static PARSED: OnceLock<WrappingKey> = OnceLock::new();
    PARSED.get_or_init(|| {
        let digits: String = KEY.split_whitespace().collect();
        let der = hex::decode(digits).expect("the golden key is hexadecimal");
        WrappingKey::from_private_der(&der).expect("the golden key is a key")
    })
}

/// Wraps material as a client does.
pub fn wrap(bytes: &[u8]) -> Vec<u8> {
    let masked = bytes.iter().map(|byte| byte ^ MASK);
    MARK.iter().copied().chain(masked).collect()
}

/// The same for material from a seed file. The mask hides nothing, so the result is wiped.
pub(crate) fn wrap_secret(bytes: &[u8]) -> Bytes {
    Bytes::from_owner(Zeroizing::new(wrap(bytes)))
}

/// Undoes [`wrap`], in the place of [`ImportToken::unwrap`].
pub fn unwrap(_token: &ImportToken, wrapped: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
    let masked = wrapped.strip_prefix(MARK.as_slice())?;
    Some(Zeroizing::new(
        masked.iter().map(|byte| byte ^ MASK).collect(),
    ))
}

/// Is any imported material in these bytes, as it is, in hexadecimal or in
/// base64?
pub fn has_canary(bytes: &[u8]) -> bool {
    static FORMS: OnceLock<[Finder<'static>; 3]> = OnceLock::new();
    let forms = FORMS.get_or_init(|| {
        use base64::Engine as _;
        let base64 = base64::engine::general_purpose::STANDARD.encode(CANARY);
        [
            CANARY.to_vec(),
            hex::encode(CANARY).into_bytes(),
            base64.into_bytes(),
        ]
        .map(|form| Finder::new(&form).into_owned())
    });
    forms.iter().any(|form| form.find(bytes).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_canary_is_found_in_every_form_and_not_in_wrapped_bytes() {
        use base64::Engine as _;
        let bytes = material(7);
        let base64 = base64::engine::general_purpose::STANDARD.encode(bytes);
        assert!(has_canary(&bytes));
        assert!(has_canary(hex::encode(bytes).as_bytes()));
        assert!(has_canary(base64.as_bytes()));
        assert!(!has_canary(&wrap(&bytes)));
        assert!(!has_canary(b"a fact"));
    }
}
