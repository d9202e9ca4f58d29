//! Tries an application that has waited out a short lag against the longest one that AWS's users report.

use meridian_analysis::key::longest_delay_ms;
use meridian_chaos::Effect;
use meridian_harness::trace::TracedRequest;
use meridian_kms::Operation;
use meridian_proto::v1::stretch::Phase;
use meridian_scenario::{Span, TestEffect, TestFault};

/// Polls take real time, even if the pauses between them are skipped.
const POLLS_MAX: i64 = 6_000;

pub fn reported_delay(operation: &str) -> Option<Span> {
    longest_delay_ms(Operation::from_name(operation)?).map(Span::of_ms)
}

pub fn is_longest_delay(fault: &TestFault) -> bool {
    at_full_length(fault).as_ref() == Some(fault)
}

/// The fault with the reported delay, if it keeps an operation in progress.
pub fn at_full_length(fault: &TestFault) -> Option<TestFault> {
    let delay = reported_delay(&fault.operation)?;
    let mut fault = TestFault {
        lasting: Some(delay),
        ..fault.clone()
    };
    let TestEffect::Fault(inner) = &mut fault.effect else {
        return None;
    };
    match inner.0.effect.as_mut()? {
        Effect::SlowReplicas(it) => it.by_ms = delay.ms().unsigned_abs(),
        Effect::Stretch(it) if it.phase() != Phase::Creating => {}
        _ => return None,
    }
    Some(fault)
}

/// Whether the long fault will pass in skipped time. `requests` are those of the run with the short
/// fault, from its trigger on.
pub fn can_be_skipped(long: &TestFault, requests: &[&TracedRequest]) -> bool {
    let shortest_pause_ms = long.lasting.unwrap_or_default().ms() / POLLS_MAX;
    requests.windows(2).any(|pair| {
        let (before, after) = (&pair[0].attempts[0], &pair[1].attempts[0]);
        pair[0].client.has_plugin
            && !pair[0].faults.is_empty()
            && after.skipped_ms > before.skipped_ms
            && after.at_ms - before.at_ms >= shortest_pause_ms
    })
}
