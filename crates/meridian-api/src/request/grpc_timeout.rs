//! Reads the header `grpc-timeout`.

use std::time::Duration;

use http::{HeaderMap, HeaderName};

use crate::request::protocol::{is_grpc, is_grpc_web};

const TIMEOUT: HeaderName = HeaderName::from_static("grpc-timeout");

/// A gRPC-web request has one only after its translation. A malformed value is ignored.
pub(crate) fn timeout(headers: &HeaderMap) -> Option<Duration> {
    let value = headers
        .get(TIMEOUT)
        .filter(|_| is_grpc(headers) && !is_grpc_web(headers))?;
    parse(value.to_str().ok()?)
}

fn parse(text: &str) -> Option<Duration> {
    let (number, unit) = text.split_at_checked(text.len().checked_sub(1)?)?;
    let unit = match unit {
        "H" => Duration::from_secs(3600),
        "M" => Duration::from_secs(60),
        "S" => Duration::from_secs(1),
        "m" => Duration::from_millis(1),
        "u" => Duration::from_micros(1),
        "n" => Duration::from_nanos(1),
        _ => return None,
    };
    unit.checked_mul(number.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_unit_is_read_and_a_malformed_value_is_ignored() {
        for text in ["1H", "60M", "3600S", "3600000m"] {
            assert_eq!(parse(text), Some(Duration::from_secs(3600)));
        }
        assert_eq!(
            [parse("2u"), parse("2000n")],
            [Some(Duration::from_micros(2)); 2]
        );
        assert_eq!(
            ["", "S", "5", "-1S", "1s", "99999999999H"].map(parse),
            [None; 6]
        );
    }
}
