//! Breaks and stalls WatchKeySet streams.

use meridian_kms::ROTATION_TAKES_MS;
use meridian_scenario::{Span, TestEffect};

use super::Variant;
use crate::suite::Call;

/// A rotation, the longest change in a hunt, is over when the client is back.
const REOPEN_DELAY: Span = Span::of_ms(ROTATION_TAKES_MS.cast_signed() + 500);

pub(super) fn faults(call: &Call<'_>) -> Vec<Variant> {
    let Some(stream) = call.request.stream.filter(|it| it.messages > 0) else {
        return Vec::new();
    };
    let broken = |after| {
        call.fault(TestEffect::BreakStream {
            after,
            reopen_delay: Some(REOPEN_DELAY),
        })
    };
    let mut variants = vec![Variant::new("break", broken(0))];
    // A client may read the first message, and only then start what it waits for.
    if stream.messages > 1 {
        variants.push(Variant::new("later break", broken(1)));
    }
    // Without a gRPC deadline, the client may still have a timer of its own.
    if !stream.has_deadline {
        variants.push(
            Variant::new("stall", call.fault(TestEffect::StallStream { after: 0 })).secondary(),
        );
    }
    variants
}
