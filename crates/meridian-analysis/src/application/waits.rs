//! Puts the recorded waits into words, once for all outputs.

use std::collections::BTreeMap;
use std::time::Duration;

use meridian_input::duration::show_rounded;
use meridian_judge::wait::{Wait, WaitEnd};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WaitSummary {
    #[serde(flatten)]
    pub wait: Wait,
    /// The client never got a new answer, so this can explain a failure.
    pub unresolved: bool,
    /// The wait, its reasons if there are any, and its end with advice.
    pub lines: Vec<String>,
}

impl WaitSummary {
    /// Its lines as one paragraph.
    pub fn text(&self) -> String {
        format!("It {}. {}", self.lines[0], self.lines[1..].join(" "))
    }
}

/// In the order in which they began. `last_work_ms` is when the application's last successful write
/// or cryptographic operation began.
pub(super) fn summaries(mut waits: Vec<Wait>, last_work_ms: i64) -> Vec<WaitSummary> {
    waits.sort_by_key(|it| it.began_ms);
    let last_start_ms: BTreeMap<_, _> = waits
        .iter()
        .map(|it| ((it.key, it.region.clone()), it.began_ms))
        .collect();
    let summarize = |wait: Wait| {
        let is_last_for_key = last_start_ms[&(wait.key, wait.region.clone())] <= wait.ended_ms;
        // A program may read a key at rest many times, or leave a stream open, and go on.
        let has_gone_on = match wait.end {
            WaitEnd::DeadlineExceeded => false,
            WaitEnd::Failed => last_work_ms >= wait.ended_ms,
            WaitEnd::Answered | WaitEnd::GaveUp => last_work_ms > wait.ended_ms,
            WaitEnd::Open => last_work_ms + 1_000 > wait.ended_ms,
        };
        let is_stuck = wait
            .cause
            .as_ref()
            .is_some_and(|it| it.is_pending || !has_gone_on);
        WaitSummary {
            unresolved: is_last_for_key && is_stuck,
            lines: lines(&wait),
            wait,
        }
    };
    waits.into_iter().map(summarize).collect()
}

/// How long at least one of these waits was open. They are in the order in which they began.
pub fn total_wait_ms<'a>(waits: impl Iterator<Item = &'a Wait>) -> u64 {
    let (mut total_ms, mut covered_ms) = (0, 0);
    for wait in waits {
        total_ms += (wait.ended_ms - wait.began_ms.max(covered_ms))
            .max(0)
            .unsigned_abs();
        covered_ms = covered_ms.max(wait.ended_ms);
    }
    total_ms
}

fn lines(wait: &Wait) -> Vec<String> {
    let subject = wait.key_name.as_ref().unwrap_or(&wait.operation);
    let start = format!(
        "waited {} for {subject} in {}",
        show(wait.duration_ms()),
        wait.region
    );
    let Some(cause) = &wait.cause else {
        return vec![start, ending(wait)];
    };
    let reasons = Some(cause.reasons.join(" ")).filter(|it| !it.is_empty());
    let end = advice(wait).map_or_else(
        || ending(wait),
        |advice| format!("{} {advice}", ending(wait)),
    );
    [
        Some(format!("{start}: {}", cause.state)),
        reasons,
        Some(end),
    ]
    .into_iter()
    .flatten()
    .collect()
}

fn ending(wait: &Wait) -> String {
    let Wait {
        operation,
        requests,
        ..
    } = wait;
    let streams = match requests {
        1 => format!("its {operation} stream"),
        _ => format!("the last of its {requests} {operation} streams"),
    };
    match (wait.end, wait.is_stream()) {
        (WaitEnd::Answered, false) => {
            format!("It sent {operation} {requests} times, until the answer changed.")
        }
        (_, false) => format!("It sent {operation} {requests} times."),
        (WaitEnd::Answered, true) => format!("It closed {streams} after a message."),
        (WaitEnd::GaveUp, true) => format!("It closed {streams}."),
        (WaitEnd::DeadlineExceeded, true) => format!("The deadline of {streams} expired."),
        (WaitEnd::Failed, true) => {
            let code = wait.error.as_deref().unwrap_or("an error");
            format!("It got {code} on {streams}, and did not open another.")
        }
        (WaitEnd::Open, true) => format!("At the end of the run, {streams} was still open."),
    }
}

fn advice(wait: &Wait) -> Option<String> {
    let cause = wait
        .cause
        .as_ref()
        .filter(|it| it.ends_by_itself && wait.end != WaitEnd::Failed)?;
    Some(match cause.longest_on_aws_ms {
        Some(ms) if ms > wait.duration_ms() => format!(
            "On AWS this can take {}: wait at least that long.",
            show(ms)
        ),
        Some(ms) => format!(
            "It waited longer than the {} that AWS's users report.",
            show(ms)
        ),
        None => "On AWS a change usually arrives within seconds, but can take minutes.".to_owned(),
    })
}

fn show(ms: i64) -> String {
    show_rounded(Duration::from_millis(ms.unsigned_abs()))
}
