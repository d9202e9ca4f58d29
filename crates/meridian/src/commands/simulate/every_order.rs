//! `meridian simulate --every-order`: small stories in every order that there is.

use std::path::Path;
use std::time::Instant;

use meridian_sim::every_order::{Broken, Explored, explore, stories};
use serde_json::{Value, json};

use crate::activity;
use crate::commands::scenario;
use crate::console::{Console, bold, good};
use crate::verdict::title;

/// Plays the story in a file, or all that the program brings.
pub(super) fn run(file: Option<&Path>, console: Console) -> anyhow::Result<()> {
    let stories = match file {
        Some(file) => vec![scenario::files::read(file, &Default::default(), None)?.0],
        None => stories(),
    };
    let widest = stories.iter().map(|it| it.name.len()).max();
    let width = widest.unwrap_or_default();
    let (mut documents, mut broken) = (Vec::new(), None);
    for story in &stories {
        let (began, name) = (Instant::now(), &story.name);
        activity::set(format!("exploring every ordering of {name}"));
        let explored = explore(story).map_err(|what| anyhow::anyhow!("{name}: {what}"))?;
        let seconds = began.elapsed().as_secs_f64();
        console.say(format!(
            "{name:width$}  {} states, {} steps, depth {}, {seconds:.1} s",
            explored.states, explored.steps, explored.depth
        ));
        documents.push(document(name, &explored, seconds));
        if let Some(it) = explored.broken {
            broken = Some((name, it));
            break;
        }
    }
    console.document(&Value::from(documents));
    let Some((name, Broken { violation, path })) = broken else {
        console.say(good("no guarantee was violated in any ordering"));
        return Ok(());
    };
    console.say(bold("shortest sequence that violates a guarantee:"));
    for (number, step) in path.iter().enumerate() {
        console.say(format!("{:>4}  {step}", number + 1));
    }
    let (title, what) = (title(violation.promise), &violation.what);
    anyhow::bail!("{name} violates the guarantee \"{title}\": {what}")
}

fn document(name: &str, explored: &Explored, seconds: f64) -> Value {
    let violation = explored.broken.as_ref().map(|it| {
        json!({
            "promise": it.violation.promise,
            "what": it.violation.what,
            "path": it.path,
        })
    });
    json!({
        "story": name,
        "states": explored.states,
        "steps": explored.steps,
        "depth": explored.depth,
        "seconds": seconds,
        "violation": violation,
    })
}
