//! A length of time as a scenario writes it: `200ms`, `5s`, `10m`, `8d`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use meridian_input::{ValueError, duration};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{Deserialize, Deserializer, Error};

/// A length of time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    ms: i64,
}

impl Span {
    /// So many milliseconds; none for less than none.
    pub const fn of_ms(ms: i64) -> Span {
        Span {
            ms: if ms < 0 { 0 } else { ms },
        }
    }

    /// In milliseconds.
    pub const fn ms(self) -> i64 {
        self.ms
    }
}

impl From<Span> for Duration {
    fn from(span: Span) -> Duration {
        Duration::from_millis(span.ms.unsigned_abs())
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&duration::show(Duration::from_millis(
            self.ms.unsigned_abs(),
        )))
    }
}

impl FromStr for Span {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Span, ValueError> {
        let ms = duration::parse(text)?.as_millis();
        Ok(Span {
            ms: i64::try_from(ms).unwrap_or(i64::MAX),
        })
    }
}

impl serde::Serialize for Span {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Span {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(D::Error::custom)
    }
}

impl JsonSchema for Span {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Span".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "A duration with a unit, such as 200ms, 5s, 10m or 8d.",
            "type": "string",
            "pattern": "^[0-9]",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Span, String> {
        serde_json::from_value(text.into()).map_err(|error| error.to_string())
    }

    #[test]
    fn spans_have_units_and_are_shown_with_them() {
        for (text, ms) in [("200ms", 200), ("1m 30s", 90_000), ("8d", 8 * 86_400_000)] {
            assert_eq!(read(text), Ok(Span { ms }));
            assert_eq!(Span { ms }.to_string(), text);
        }
        assert_eq!(Span::of_ms(129_600_000).to_string(), "1d 12h");
    }

    #[test]
    fn what_is_no_span_is_told_what_one_looks_like() {
        for wrong in ["5", "soon", "-3s", "999999y"] {
            assert!(
                read(wrong).unwrap_err().contains("such as 200ms"),
                "{wrong}"
            );
        }
    }
}
