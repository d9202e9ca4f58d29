//! The words that users try for a fault: aliases, and suggestions where no alias fits.

use clap::error::{ContextKind, ContextValue};

/// Another name for the command of an effect.
pub fn alias(name: &str) -> Option<&'static str> {
    match name {
        "cut" => Some("partition"),
        "delay" => Some("latency"),
        "lose" => Some("drop"),
        "stale" => Some("stale-read"),
        "repeat" => Some("duplicate"),
        _ => None,
    }
}

/// If the error is about an unknown fault that has an equivalent: its name, and the equivalent.
pub fn suggestion(error: &clap::Error) -> Option<(&str, &'static str)> {
    let ContextValue::String(name) = error.get(ContextKind::InvalidSubcommand)? else {
        return None;
    };
    let fault = match name.as_str() {
        "throttle" | "throttling" => "refuse REGION ThrottlingException",
        "error" | "fail" => "refuse REGION KMSInternalException",
        "outage" => "crash REGION",
        _ => return None,
    };
    Some((name, fault))
}
