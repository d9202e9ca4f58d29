//! Prints the progress of a run.

use std::sync::Arc;

use meridian_harness::{Event, OnEvent};
use meridian_scenario::{CallEnd, Ending, StepRecord};

use crate::console::{Console, bad, bold, dim, good};

/// Prints each event. With the name of a scenario, it also prints where its cluster runs.
pub fn printer(console: Console, scenario: Option<&str>) -> OnEvent {
    let scenario = scenario.map(str::to_owned);
    Arc::new(move |event| match (event, &scenario) {
        (Event::ClusterStarted(url), Some(name)) => console.say(format!("{name} runs at {url}")),
        (Event::ClusterStarted(_), None) => {}
        (Event::StepEnded(step), _) => print_step(console, step),
        (Event::AwsHostRefused(host), _) => Console::beside_a_program().say(format!(
            "meridian: {host} is a real host of AWS, which Meridian does not serve; \
             --allow {host} lets the program reach it"
        )),
    })
}

/// Prints what a scenario says about a step that has ended.
pub fn print_step(console: Console, step: &StepRecord) {
    let Some(say) = &step.say else { return };
    if step.action.is_empty() {
        let mut lines = say.lines();
        console.say("");
        console.say(bold(lines.next().unwrap_or_default()));
        return lines.for_each(|line| console.say(format!("   {}", dim(line))));
    }
    let mark = match step.met {
        Some(false) => bad("✗"),
        _ => good("✓"),
    };
    console.say(format!("  {mark} {say}"));
    match &step.ending {
        Ending::Shown(text) => text
            .lines()
            .for_each(|line| console.say(format!("    {line}"))),
        Ending::Call(CallEnd::Error { message, .. }) => console.say(format!("    {message}")),
        _ => {}
    }
}
