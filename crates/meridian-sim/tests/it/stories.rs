//! Every story between regions comes out as its file says. `UPDATE=1` writes what
//! the regions show into the files; the difference is what has to be read then.

use std::path::Path;

use meridian_scenario::ScenarioResult;
use meridian_scenario::record::Ending;
use meridian_sim::scenario::{RunOptions, perform};

fn play(text: &str) -> ScenarioResult {
    let scenario = meridian_scenario::read(text);
    let scenario = scenario.unwrap_or_else(|mistakes| panic!("{mistakes:#?}"));
    let performed = perform(&scenario, &RunOptions::default()).expect("it can be simulated");
    performed.outcome
}

/// The text of a story with what its regions have shown.
fn with_shown(text: &str, outcome: &ScenarioResult) -> String {
    let mut shown = outcome.steps.iter().filter_map(|step| match &step.ending {
        Ending::Shown(text) => Some(text),
        _ => None,
    });
    let mut lines = text.lines().peekable();
    let mut written = String::new();
    while let Some(line) = lines.next() {
        written += &format!("{line}\n");
        if line == "    text: |" {
            while lines.next_if(|it| it.starts_with("      ")).is_some() {}
            let shown = shown.next().into_iter().flat_map(|it| it.lines());
            written.extend(shown.map(|it| format!("      {it}\n")));
        }
    }
    written
}

#[test]
fn every_story_comes_out_as_it_says() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("stories");
    let mut wrong = Vec::new();
    for entry in folder.read_dir().expect("the stories are there") {
        let path = entry.expect("readable").path();
        let text = std::fs::read_to_string(&path).expect("readable");
        let mut outcome = play(&text);
        if std::env::var_os("UPDATE").is_some() {
            let text = with_shown(&text, &outcome);
            std::fs::write(&path, &text).expect("writable");
            outcome = play(&text);
        }
        assert!(path.ends_with(format!("{}.yaml", outcome.name)), "{path:?}");
        if !outcome.is_met() {
            wrong.push(format!("{}: {}", outcome.name, outcome.unmet.join("\n")));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
