//! The text forms of IDs, read and written without an allocation. Nearly every response, log entry
//! and replicated change has several.

use std::fmt;

use serde::Deserializer;
use serde::de::Visitor;

/// Writes two lower-case hex digits for each byte. `digits` is twice as long as `bytes`.
#[inline]
pub(crate) fn encode_hex(bytes: &[u8], digits: &mut [u8]) {
    // Without a table or a branch, so that the compiler takes many at a time.
    let digit = |value: u8| b'0' + value + u8::from(value > 9) * (b'a' - b'9' - 1);
    for (byte, pair) in bytes.iter().zip(digits.as_chunks_mut().0) {
        *pair = [digit(byte >> 4), digit(byte & 0xf)];
    }
}

/// Reads exactly `N` bytes from lower-case hex digits.
#[inline]
pub(crate) fn decode_hex<const N: usize>(digits: &[u8]) -> Option<[u8; N]> {
    let is_hex = |digit: &u8| matches!(digit, b'0'..=b'9' | b'a'..=b'f');
    // `all` would branch for each digit.
    if digits.len() != 2 * N || !digits.iter().fold(true, |all, digit| all & is_hex(digit)) {
        return None;
    }
    let value = |at: usize| (digits[at] & 0xf) + 9 * (digits[at] >> 6);
    let byte = |at: usize| value(2 * at) << 4 | value(2 * at + 1);
    Some(std::array::from_fn(byte))
}

/// Parses a string where the deserializer has it.
pub(crate) fn deserialize<'de, D: Deserializer<'de>, T, E: fmt::Display>(
    deserializer: D,
    parse: fn(&str) -> Result<T, E>,
) -> Result<T, D::Error> {
    deserializer.deserialize_str(Parser(parse))
}

struct Parser<T, E>(fn(&str) -> Result<T, E>);

impl<T, P: fmt::Display> Visitor<'_> for Parser<T, P> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<T, E> {
        self.0(text).map_err(E::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_byte_has_its_two_digits_and_nothing_else_is_a_digit() {
        for byte in 0..=u8::MAX {
            let mut digits = [0; 2];
            encode_hex(&[byte], &mut digits);
            assert_eq!(digits, format!("{byte:02x}").as_bytes());
            assert_eq!(decode_hex(&digits), Some([byte]));
            let is_digit = b"0123456789abcdef".contains(&byte);
            assert_eq!(decode_hex::<1>(&[b'0', byte]).is_some(), is_digit);
        }
        assert_eq!(decode_hex::<1>(b"0"), None);
        assert_eq!(decode_hex::<1>(b"000"), None);
    }
}
