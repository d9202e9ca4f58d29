//! `meridian simulate --every-sequence`: the model checker for the rotation of imported material.

use std::path::Path;
use std::time::Instant;

use anyhow::Context as _;
use clap::Args;
use meridian_sim::every_sequence::{Bound, explore};
use serde_json::json;

use crate::activity;
use crate::console::{Console, bold, counted, good};
use crate::flags::whole;
use crate::verdict::title;

/// Each further operation takes about ten times the time and the memory.
const OPERATIONS_MAX: u8 = 8;

#[derive(Args)]
pub struct SequenceArgs {
    /// Explore every sequence of N operations on a key with imported material (model checking)
    ///
    /// The operations include imports, deletions, rotations and restores in any region, with every
    /// order, loss and repetition of the messages between them. Start with 3: each further operation
    /// takes about ten times as long.
    #[arg(long, value_name = "N", value_parser = whole(0..=OPERATIONS_MAX))]
    #[arg(conflicts_with_all = ["seed", "seeds", "first_seed", "operations", "report", "jobs", "every_order"])]
    every_sequence: Option<u8>,
    /// With --every-sequence, use three regions instead of two
    #[arg(long, requires = "every_sequence")]
    three_regions: bool,
    /// With --every-sequence, let the regions get in sync after at most N operations [default: no limit]
    #[arg(long, value_name = "N", requires = "every_sequence")]
    #[arg(value_parser = whole(1..=OPERATIONS_MAX))]
    overlap: Option<u8>,
}

impl SequenceArgs {
    pub fn bound(&self) -> Option<Bound> {
        let operations = self.every_sequence?;
        Some(Bound {
            overlap: self.overlap.map_or(operations, |it| it.min(operations)),
            ..Bound::new(2 + u8::from(self.three_regions), operations)
        })
    }
}

pub fn run(bound: Bound, scenario: Option<&Path>, console: Console) -> anyhow::Result<()> {
    let began = Instant::now();
    let explored = explore(bound, |operations, states| {
        let unit = format!("operations, {states} states");
        activity::count(
            "exploring",
            operations.into(),
            bound.operations.into(),
            &unit,
        );
    });
    let seconds = began.elapsed().as_secs_f64();
    console.say(format!(
        "{} in {} regions, up to {} overlapping: {} states, {} steps, {seconds:.1} s",
        counted(usize::from(bound.operations), "operation"),
        bound.regions,
        bound.overlap,
        explored.states,
        explored.steps
    ));
    let violations = explored.counterexamples.iter().map(|it| {
        json!({"promise": it.guarantee, "what": it.what, "setup": it.setup, "path": it.path, "scenario": it.scenario})
    });
    console.document(&json!({
        "regions": bound.regions,
        "operations": bound.operations,
        "overlap": bound.overlap,
        "states": explored.states,
        "steps": explored.steps,
        "seconds": seconds,
        "violations": violations.collect::<Vec<_>>(),
    }));
    let Some(first) = explored.counterexamples.first() else {
        console.say(good("no guarantee was violated within this bound"));
        return Ok(());
    };
    for found in &explored.counterexamples {
        console.say(bold(&format!("{}: {}", title(found.guarantee), found.what)));
        for step in &found.setup {
            console.say(format!("first  {step}"));
        }
        for (number, step) in found.path.iter().enumerate() {
            console.say(format!("{:>5}  {step}", number + 1));
        }
    }
    match scenario {
        Some(file) => {
            let name = file.display();
            std::fs::write(file, &first.scenario).with_context(|| format!("writing {name}"))?;
            console.say(format!(
                "play the first with `meridian scenario run {name} --simulate`"
            ));
        }
        None => {
            console.say(bold(
                "the first as a file for `meridian scenario run FILE --simulate`:",
            ));
            first.scenario.lines().for_each(|line| console.say(line));
        }
    }
    anyhow::bail!(
        "the guarantee \"{}\" is violated: {}",
        title(first.guarantee),
        first.what
    )
}
