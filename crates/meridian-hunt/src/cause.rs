//! The causes of findings, each with its advice and a stable ID.

use std::path::Path;

use meridian_harness::trace::Frame;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

/// The page to which advice links. Each rule's name is the anchor of a section.
const GUIDE: &str = "docs/guide/resilient-clients.md";

/// What is wrong with the application.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Rule {
    NoFailover,
    SlowFailover,
    ErrorHandling,
    GivesUp,
    CachedError,
    StaleCache,
    NoRetries,
    NoBackoff,
    NotIdempotent,
    KeyLeftOver,
    StaleRead,
    ReplicationLag,
    Rotation,
    Timeout,
    MissingMaterial,
    Damage,
    Pagination,
    UnreadableKey,
    OperatorChange,
    Expiry,
    Throttling,
    NoReconnect,
    NoDeadline,
    MissedState,
    Undecided,
}

impl Rule {
    pub fn name(self) -> &'static str {
        self.texts().0
    }

    pub fn advice(self) -> &'static str {
        self.texts().1
    }

    /// Whether it is never more than a warning.
    pub fn is_warning(self) -> bool {
        matches!(
            self,
            Rule::GivesUp
                | Rule::KeyLeftOver
                | Rule::NoBackoff
                | Rule::StaleCache
                | Rule::SlowFailover
                | Rule::NoReconnect
                | Rule::NoDeadline
                | Rule::MissedState
                | Rule::Undecided
        )
    }

    pub fn link(self) -> String {
        format!("{GUIDE}#{}", self.name())
    }

    fn texts(self) -> (&'static str, &'static str) {
        match self {
            Rule::NoFailover => (
                "no-failover",
                "Another region has this key: send the request there when this one fails.",
            ),
            Rule::SlowFailover => (
                "slow-failover",
                "A real outage can last for hours: try another region of the key before you retry this one.",
            ),
            Rule::ErrorHandling => (
                "error-handling",
                "Check the code that handles this error: retry, fail over, or pass the error on unchanged.",
            ),
            Rule::GivesUp => (
                "gives-up",
                "No other region could serve the request, so check that its caller expects the error.",
            ),
            Rule::CachedError => (
                "cached-error",
                "The error outlives the fault: cache only successes, and remove a rejected promise or a failed future from the cache.",
            ),
            Rule::StaleCache => (
                "stale-cache",
                "Disabling or rotating the key does not reach this cache: give its entries a maximum age.",
            ),
            Rule::NoRetries => (
                "no-retries",
                "Turn on the retries of your SDK or gRPC channel, or retry throttling and server errors yourself, with backoff.",
            ),
            Rule::NoBackoff => (
                "no-backoff",
                "Immediate retries prolong throttling: wait longer before each one, with jitter.",
            ),
            Rule::NotIdempotent => (
                "not-idempotent",
                "A write may have succeeded before it is retried: check the current state when the retry fails.",
            ),
            Rule::KeyLeftOver => (
                "key-left-over",
                "A retried CreateKey creates a second key: tag the key, and look for it before retrying.",
            ),
            Rule::StaleRead => (
                "stale-read",
                "KMS is eventually consistent: after a write, retry a request until it sees the change.",
            ),
            Rule::ReplicationLag => (
                "replication-lag",
                "Poll the region that you need until it shows the new state, with a timeout of minutes.",
            ),
            Rule::Rotation => (
                "rotation",
                "A key can rotate at any time: take the key material ID from the response that used it.",
            ),
            Rule::Timeout => (
                "timeout",
                "Give each request a timeout of a few seconds, and retry it when that expires.",
            ),
            Rule::Damage => (
                "lasting-damage",
                "The state of KMS differs from that of the fault-free run: finish or undo each change, or report that it failed.",
            ),
            Rule::Pagination => (
                "pagination",
                "Follow NextMarker until Truncated is false, or use the paginator of your SDK.",
            ),
            Rule::UnreadableKey => (
                "unreadable-key",
                "A list can have keys that you cannot read, or that are gone: skip such a key, and go on with the others.",
            ),
            Rule::OperatorChange => (
                "operator-change",
                "Read the key's regions and materials from KMS each time, and decrypt with the key ARN, not an alias.",
            ),
            Rule::Expiry => (
                "expiry",
                "Renew import tokens and sessions before they expire, and give key material the same expiration date in every region.",
            ),
            Rule::Throttling => (
                "throttling",
                "The application exceeds AWS's request quota by itself: limit its rate, or retry for longer with backoff.",
            ),
            Rule::NoReconnect => (
                "no-reconnect",
                "A retry policy does not reopen a stream that was open: open it again after UNAVAILABLE, with backoff.",
            ),
            Rule::NoDeadline => (
                "no-deadline",
                "A stream can go silent without an error: give it a gRPC deadline, and open it again when that expires. The hunt cannot see a long timer of your own.",
            ),
            Rule::MissedState => (
                "missed-state",
                "A new stream starts at the current state: wait for the final state, not for one that passes.",
            ),
            Rule::Undecided => (
                "undecided",
                "The hunt cannot tell whether this result is wrong, or only not what the test expects: read the error.",
            ),
            Rule::MissingMaterial => (
                "missing-material",
                "Keep imported key material in every region for as long as ciphertexts need it.",
            ),
        }
    }
}

/// Failures with the same cause are one finding.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cause {
    pub rule: Rule,
    /// The rule's name and a hash. It does not change when lines move or tests are renamed.
    pub id: String,
}

impl Cause {
    pub fn new(rule: Rule, parts: &[&str]) -> Cause {
        let hash = Sha256::digest(parts.join("\n"));
        let id = format!("{}-{}", rule.name(), hex::encode(&hash[..4]));
        Cause { rule, id }
    }
}

/// The file and function that identify a cause. Tests that call the SDK directly all share one.
pub fn place(frame: Option<&Frame>) -> Option<(&str, &str)> {
    let is_test_function = |it: &Frame| {
        let name = it.function.to_lowercase();
        it.in_test && (name.is_empty() || name.starts_with("test") || name.contains("<anonymous>"))
    };
    let frame = frame.filter(|it| !is_test_function(it))?;
    // The path of a file outside the working directory differs between machines.
    let file = match Path::new(&frame.file).is_absolute() {
        true => frame.file.rsplit('/').next()?,
        false => &frame.file,
    };
    Some((file, &frame.function))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Users keep these in baselines.
    #[test]
    fn an_id_never_changes() {
        assert_eq!(
            Cause::new(Rule::StaleRead, &["abc"]).id,
            "stale-read-ba7816bf"
        );
    }
}
