//! Why a hunt leaves something untested, and what the user can do about it.

use meridian_analysis::Gaps;
use meridian_harness::races::LOOK_BACK_WRITES;
use meridian_harness::trace::Capability;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::kind::Kind;
use crate::rules::deadlines::why_cache_is_untested;
use crate::runner::Run;
use crate::suite::Suite;

/// Why a fault was not tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reason {
    pub text: &'static str,
    pub remedy: &'static str,
}

const fn reason(text: &'static str, remedy: &'static str) -> Reason {
    Reason { text, remedy }
}

impl Serialize for Reason {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.text)
    }
}

impl<'de> Deserialize<'de> for Reason {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Reason, D::Error> {
        let text = String::deserialize(deserializer)?;
        let lasting = [
            UNSTABLE,
            NOT_REPEATED,
            NOT_REACHED,
            TEST_TIMEOUT,
            SKIPPED,
            OUTLASTED,
            UNNOTICED,
        ];
        lasting
            .into_iter()
            .find(|it| it.text == text)
            .ok_or_else(|| D::Error::custom("unknown reason"))
    }
}

/// Whether a continued hunt tries the fault.
pub fn is_out_of_time(reason: Reason) -> bool {
    reason.remedy == MORE_TIME
}

const MORE_TIME: &str = "raise --budget";
const REPEATABLE: &str = "make the test repeatable; --before-each resets state outside KMS";

pub const OUT_OF_TIME: Reason = reason("the budget ran out", MORE_TIME);
pub const UNCONFIRMED: Reason = reason(
    "its test failed, and the budget ran out before that was confirmed",
    MORE_TIME,
);
pub const HALVING_UNFINISHED: Reason = reason(
    "its test failed under several faults, and the budget ran out before the cause was isolated",
    MORE_TIME,
);
pub const UNSTABLE: Reason = reason("its tests also fail without a fault", REPEATABLE);
pub const NOT_REPEATED: Reason = reason(
    "its test failed once, and then passed under the same fault",
    REPEATABLE,
);
pub const NOT_REACHED: Reason = reason("the test did not make the call again", REPEATABLE);
pub const TEST_TIMEOUT: Reason = reason(
    "the test's own timeout is shorter than the fault",
    "raise the test runner's timeout",
);
pub const SKIPPED: Reason = reason(
    "the test was skipped under the fault",
    "let the test fail on an error of KMS",
);
pub const OUTLASTED: Reason = reason(
    "the SDK retries for longer than the fault can last",
    "give the SDK fewer attempts in tests",
);
pub const UNNOTICED: Reason = reason(
    "the fault did not reach the application",
    "poll instead of sleeping for a fixed time",
);

/// What is known before any fault.
pub fn of_fault_free_run(run: &Run, suite: &Suite, kinds: &[Kind]) -> Gaps {
    let mut gaps = run.gaps.clone();
    let mut requests = run.trace.requests.iter();
    let wants_silence = kinds.contains(&Kind::RegionsDown) && !kinds.contains(&Kind::HungCalls);
    if wants_silence
        && requests.any(|it| {
            !it.client.has_plugin && !suite.is_in_fixture(it) && !suite.spare_regions(it).is_empty()
        })
    {
        gaps.add(
            "a region that stops responding, because no plugin can trigger the client's timeout",
            "hunt again with --only hung-calls --budget 10m",
        );
    }
    if kinds.contains(&Kind::Caches) {
        for reason in run.trace.requests.iter().filter_map(why_cache_is_untested) {
            Capability::Caches.add_gap(reason, &mut gaps);
        }
    }
    if run.trace.exceeds_look_back && kinds.contains(&Kind::RareStaleness) {
        gaps.add(
            format!("races with writes before the last {LOOK_BACK_WRITES} to a key, an alias, a list or IAM"),
            "split the test, or run `meridian test --profile always-stale`",
        );
    }
    gaps
}
