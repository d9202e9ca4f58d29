//! What the self-check of a plugin can find missing, and the gap that follows from it.

use std::collections::BTreeMap;

use meridian_analysis::Gaps;
use serde::Deserialize;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Capability {
    /// The clocks of the process include the skipped time.
    Clock,
    /// The process reports its waits, so that time can jump.
    Waits,
    Calls,
    Tests,
    Backoff,
    Timeouts,
    Caches,
}

/// Each with its reason.
pub type MissingCapabilities = BTreeMap<Capability, String>;

impl Capability {
    pub(crate) fn is_for_skipping(self) -> bool {
        matches!(self, Capability::Clock | Capability::Waits)
    }

    pub fn add_gap(self, reason: &str, gaps: &mut Gaps) {
        const REAL_TIME: &str = "allow for real waits with a higher --time-limit or --budget";
        const REMOVE_CAUSE: &str = "remove that cause, or upgrade Meridian";
        let (what, remedy) = match self {
            Capability::Clock => ("a process kept the real clock", REAL_TIME),
            Capability::Waits => ("a process waited in real time", REAL_TIME),
            Capability::Calls => ("some calls were not traced to their lines", REMOVE_CAUSE),
            Capability::Tests => ("some test results lack their details", REMOVE_CAUSE),
            Capability::Backoff => ("the SDK's backoff may outlast a fault", REMOVE_CAUSE),
            Capability::Timeouts => ("the SDK's read timeout was not triggered", REMOVE_CAUSE),
            Capability::Caches => (
                "the kind `caches` was not tried on some data keys",
                "if the application caches data keys, test that they expire",
            ),
        };
        gaps.add(format!("{what}, because {reason}"), remedy);
    }
}
