//! When imported key material of a seed file expires.

use std::time::UNIX_EPOCH;

use meridian_input::time;
use meridian_kms::Timestamp;
use serde::{Deserialize, Serialize};

use crate::span::Span;

/// ImportKeyMaterial accepts no later `ValidTo`.
const DAYS_MAX: i64 = 365;

/// A time, or a duration from the start of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub enum Expiry {
    At(Timestamp),
    AfterMs(i64),
}

impl Expiry {
    /// The time for a key that is created now.
    pub fn time(self, now: Timestamp) -> Timestamp {
        let time = match self {
            Expiry::At(time) => time,
            Expiry::AfterMs(ms) => now.plus_ms(ms),
        };
        time.min(now.plus_days(DAYS_MAX))
    }
}

impl TryFrom<String> for Expiry {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Expiry, &'static str> {
        match text.parse().map(Span::ms) {
            Ok(ms) if Timestamp(ms) > Timestamp(0).plus_days(DAYS_MAX) => {
                Err("key material must expire within 365 days")
            }
            Ok(ms) => Ok(Expiry::AfterMs(ms)),
            Err(_) => parse_time(&text)
                .map(Expiry::At)
                .ok_or("expected a time such as 2030-01-31T12:00:00Z, or a duration such as 30d"),
        }
    }
}

pub(super) fn parse_time(text: &str) -> Option<Timestamp> {
    let since_epoch = time::parse(text).ok()?.duration_since(UNIX_EPOCH).ok()?;
    since_epoch.as_millis().try_into().ok().map(Timestamp)
}
