//! Reads header values as text.

use http::HeaderValue;

/// The same as [`HeaderValue::to_str`], which checks one byte at a time. An SDK's Authorization and
/// User-Agent headers have hundreds, and every request reads them.
pub(crate) fn ascii(value: &HeaderValue) -> Option<&str> {
    // A header value has no control characters, so only non-ASCII bytes are left to exclude.
    let text = std::str::from_utf8(value.as_bytes()).ok()?;
    text.is_ascii().then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_accepts_the_same_values_as_to_str() {
        let bytes = (0..=u8::MAX).map(|byte| vec![b'a', byte]);
        for bytes in bytes.chain(["é".into()]) {
            if let Ok(value) = HeaderValue::from_bytes(&bytes) {
                assert_eq!(ascii(&value), value.to_str().ok(), "{bytes:?}");
            }
        }
    }
}
