//! The result of a scenario on the terminal.

use meridian_scenario::{ScenarioResult, StepRecord};

use crate::console::{Console, bad, counted, good, without_repeats};
use crate::verdict::{Checks, causes, timings};

pub fn print(console: Console, outcome: &ScenarioResult, has_service: bool, verbose: bool) {
    console.say("");
    let checks = Checks::new(&outcome.checked, outcome.violation.as_ref());
    checks.show(console, verbose);
    if verbose {
        timings(console, &outcome.timings);
    }
    if let Some(violation) = &outcome.violation {
        causes(console, violation);
    }
    for fault in &outcome.faults {
        let (injected, triggered) = (times(fault.began), times(fault.struck));
        let kind = &fault.kind;
        console.say(format!(
            "{kind}: injected {injected}, triggered {triggered}"
        ));
    }
    if !outcome.checked.is_empty() {
        console.say(checks.summary());
    }
    if let Some(digest) = outcome.digest.as_ref().filter(|_| verbose) {
        console.say(format!(
            "digest {digest} (identical runs have the same digest)"
        ));
    }
    // Headings are steps without an action.
    let steps = outcome.steps.iter().filter(|it| !it.action.is_empty());
    let runs = |is_met| -> usize {
        steps
            .clone()
            .filter(|it| it.met == Some(is_met))
            .map(StepRecord::runs)
            .sum()
    };
    let result = match outcome.is_met() {
        true => good("passed:"),
        false if runs(false) == 0 && has_service => bad("failed,") + " although",
        false => bad("failed:"),
    };
    console.say(format!(
        "{result} {} of {} went as expected",
        runs(true),
        counted(runs(true) + runs(false), "step")
    ));
}

/// The first reasons why a run failed. A repeated step can have very many.
pub fn reasons(unmet: &[String]) -> String {
    const SHOWN: usize = 10;
    let unmet = without_repeats(unmet.iter().cloned());
    let first = unmet[..unmet.len().min(SHOWN)].join(";\n  ");
    match unmet.len().saturating_sub(SHOWN) {
        0 => first,
        more => format!("{first}; and {more} more"),
    }
}

fn times(count: u64) -> String {
    match count {
        1 => "once".to_owned(),
        _ => format!("{count} times"),
    }
}
