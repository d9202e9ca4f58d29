//! Prints the progress of a run.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use meridian_escape::{shell, terminal};
use meridian_harness::{Control, Event, OnEvent};
use meridian_scenario::{Action, CallEnd, Ending, Scenario, Step, StepRecord, Trigger};

use crate::activity::{self, Activity};
use crate::console::{Console, bad, bold, counted, dim, good};
use crate::span;

/// Which steps of a scenario are printed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Steps {
    /// Those with a `say`.
    Narrated,
    All,
}

/// Prints each event. With a scenario, it also prints where its cluster runs, and leaves repeated
/// probes to [`print_repeated_probes`].
pub fn printer(console: Console, scenario: Option<&Scenario>, steps: Steps) -> OnEvent {
    let repeated: BTreeSet<String> = scenario
        .into_iter()
        .flat_map(repeated_probes)
        .map(|it| it.name.clone())
        .collect();
    let has_service = scenario.is_some_and(|it| it.service.is_some());
    let scenario = scenario.map(|it| it.name.clone());
    Arc::new(move |event| match (event, &scenario) {
        (Event::ClusterStarted(url), Some(name)) => console.say(format!("{name} runs at {url}")),
        // An application may write to the terminal next.
        (Event::ClusterStarted(_), None) => activity::suspended(|| {}),
        (Event::Warning(text), _) => warn_once(text),
        (Event::StepEnded(step), _) if repeated.contains(&step.step) => {}
        // A check mark at the start of an outage would suggest that the service has survived it.
        (Event::StepEnded(step), _) if has_service && step.ending == Ending::Done => {
            print_step(
                console,
                &StepRecord {
                    met: None,
                    ..step.clone()
                },
                steps,
            );
        }
        (Event::StepEnded(step), _) => print_step(console, step, steps),
        (Event::AwsHostRefused(host), _) => Console::beside_a_program().say(format!(
            "meridian: blocked a connection to the real AWS host {host}; \
             `meridian run --allow {}` permits it",
            shell(host)
        )),
    })
}

fn repeated_probes(scenario: &Scenario) -> impl Iterator<Item = &Step> {
    let steps = scenario.timeline.iter();
    steps.filter(|it| {
        matches!(
            (&it.action, &it.trigger),
            (Action::Probe(_), Trigger::Every { .. })
        )
    })
}

/// One line for each probe step with `every`.
pub fn print_repeated_probes(console: Console, scenario: &Scenario, records: &[StepRecord]) {
    for step in repeated_probes(scenario) {
        let own = records
            .iter()
            .filter(|it| it.step == step.name && it.ended_ms.is_some());
        let Some(first) = own.clone().next() else {
            continue;
        };
        let all: usize = own.clone().map(StepRecord::runs).sum();
        let met: usize = own
            .filter(|it| it.met == Some(true))
            .map(StepRecord::runs)
            .sum();
        let mark = if met == all { good("✓") } else { bad("✗") };
        let line = format!(
            "{}: {} → {met} of {all} as expected",
            step.name,
            step.say.as_ref().unwrap_or(&first.action)
        );
        console.say(format!("{:>8}  {mark} {}", start(first), terminal(&line)));
    }
}

/// A hunt runs the same command many times.
pub fn warn_once(text: &str) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let mut printed = PRINTED.lock().unwrap_or_else(PoisonError::into_inner);
    if printed.insert(text.to_owned()) {
        Console::beside_a_program().say(format!("{} {text}", bold("warning:")));
    }
}

/// Shows what a run is waiting for. While an application writes to the terminal, its own output
/// is the progress, and a line that is redrawn would erase part of it.
pub fn follow(control: &Control, has_application: bool) {
    let state = control.state.clone();
    activity::follow(move || {
        let progress = state.progress();
        if has_application && !is_outside_the_timeline(&progress.activity) {
            return None;
        }
        let left = state.time_to_next_step().filter(|it| it.as_secs() > 0);
        let what = match progress.steps_done {
            done if done >= progress.steps || is_outside_the_timeline(&progress.activity) => {
                progress.activity
            }
            done => format!("[{done}/{}] {}", progress.steps, progress.activity),
        };
        let detail = left.map(|left| format!("in {}", span::in_seconds(left)));
        Some(Activity { what, detail })
    });
}

fn is_outside_the_timeline(activity: &str) -> bool {
    let phases = ["starting ", "creating the keys", "checking the guarantees"];
    phases.iter().any(|phase| activity.starts_with(phase))
}

/// Prints a step that has ended.
pub fn print_step(console: Console, step: &StepRecord, steps: Steps) {
    let mark = match step.met {
        Some(false) => bad("✗"),
        Some(true) => good("✓"),
        None => dim("-"),
    };
    let Some(say) = &step.say else {
        if steps == Steps::All {
            console.say(format!(
                "{:>8}  {mark} {}",
                start(step),
                terminal(&summary(step))
            ));
            print_state(console, step, 12);
        }
        return;
    };
    if step.action.is_empty() {
        let mut lines = say.lines();
        console.say("");
        console.say(bold(lines.next().unwrap_or_default()));
        return lines.for_each(|line| console.say(format!("   {}", dim(line))));
    }
    console.say(format!("  {mark} {say}"));
    print_state(console, step, 4);
    if let Ending::Call(CallEnd::Error { message, .. }) | Ending::Failed(message) = &step.ending
        && !step.cause.contains(message)
    {
        console.say(format!("    {message}"));
    }
}

/// Prints what a `show` or a failed check found in each region, and how often the step was repeated.
fn print_state(console: Console, step: &StepRecord, indent: usize) {
    let print = |line: &str| console.say(format!("{:indent$}{line}", ""));
    if let Ending::Shown(text) = &step.ending {
        text.lines().for_each(print);
    }
    for (region, value) in &step.actual {
        print(&format!("{region}: {value}"));
    }
    step.cause.iter().for_each(|it| print(&terminal(it)));
    if let Some(repeats) = step.repeats {
        print(&format!(
            "{} had the same result",
            counted(repeats as usize, "later run")
        ));
    }
}

fn start(step: &StepRecord) -> String {
    let since = |ms: i64| Duration::from_millis(ms.max(0).unsigned_abs());
    let start = step.began_ms.map(|ms| span::in_seconds(since(ms)));
    start.unwrap_or_else(|| "never".into())
}

fn summary(step: &StepRecord) -> String {
    let line = format!("{}: {} → {}", step.step, step.action, step.ending.words());
    match (step.met, &step.expected, &step.ending) {
        (Some(false), Some(expected), _) => format!("{line} (expected {expected})"),
        (Some(true), _, Ending::Call(CallEnd::Error { .. })) => format!("{line}, as expected"),
        (_, _, Ending::Done | Ending::Held(true) | Ending::Shown(_)) => {
            format!("{}: {}", step.step, step.action)
        }
        _ => line,
    }
}
