//! Prints the progress of a run.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use meridian_escape::{shell, terminal};
use meridian_harness::{Control, Event, OnEvent};
use meridian_scenario::{CallEnd, Ending, StepRecord};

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

/// Prints each event. With the name of a scenario, it also prints where its cluster runs.
pub fn printer(console: Console, scenario: Option<&str>, steps: Steps) -> OnEvent {
    let scenario = scenario.map(str::to_owned);
    Arc::new(move |event| match (event, &scenario) {
        (Event::ClusterStarted(url), Some(name)) => console.say(format!("{name} runs at {url}")),
        // An application may write to the terminal next.
        (Event::ClusterStarted(_), None) => activity::suspended(|| {}),
        (Event::Warning(text), _) => warn_once(text),
        (Event::StepEnded(step), _) => print_step(console, step, steps),
        (Event::AwsHostRefused(host), _) => Console::beside_a_program().say(format!(
            "meridian: blocked a connection to the real AWS host {host}; \
             `meridian run --allow {}` permits it",
            shell(host)
        )),
    })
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
    if let Ending::Call(CallEnd::Error { message, .. }) | Ending::Failed(message) = &step.ending {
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
