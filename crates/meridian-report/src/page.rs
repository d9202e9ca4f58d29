//! The files of the page. A report holds those that draw, and the console has all.

macro_rules! files {
    ($($name:literal)*) => {
        &[$(($name, include_str!(concat!("../page/", $name)))),*]
    };
}

/// Every file with its text. What only a running cluster needs is in `live/`.
const FILES: &[(&str, &str)] = files!(
    "application.js"
    "call_rows.js"
    "calls.js"
    "changes.js"
    "cluster_state.js"
    "copy_button.js"
    "copying.js"
    "cursor.js"
    "dom.js"
    "effects.js"
    "event_list.js"
    "faults.js"
    "find.js"
    "gestures.js"
    "happenings.js"
    "headline.js"
    "key_view.js"
    "keys.js"
    "lanes.js"
    "look.js"
    "main.js"
    "map.js"
    "map_layout.js"
    "map_shapes.js"
    "material.js"
    "operations.js"
    "page.css"
    "picture.js"
    "promises.js"
    "prose.js"
    "refusals.js"
    "samples.js"
    "scene.js"
    "sections.js"
    "shortcuts.js"
    "shown_time.js"
    "time.js"
    "timeline.js"
    "words.js"
    "writing.js"
    "live/acting.js"
    "live/actions.js"
    "live/active_faults.js"
    "live/cluster.js"
    "live/console_page.js"
    "live/events.js"
    "live/fault_maker.js"
    "live/frames.js"
    "live/gallery.js"
    "live/headline.js"
    "live/icon.svg"
    "live/importing.js"
    "live/key_actions.js"
    "live/live.css"
    "live/main.js"
    "live/map.js"
    "live/menu.js"
    "live/new_key.js"
    "live/nodes.js"
    "live/performing.js"
    "live/present.js"
    "live/pulling.js"
    "live/recording.js"
    "live/scenario_text.js"
    "live/signing.js"
    "live/signing_in.js"
    "live/start.js"
    "live/steps.js"
);

pub fn file(name: &str) -> &'static str {
    let found = FILES.iter().find(|(known, _)| *known == name);
    let (_, text) = found.unwrap_or_else(|| panic!("{name} is not among the files"));
    text
}
