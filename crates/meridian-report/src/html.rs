//! A run as one page of HTML, whose policy keeps it off the network, and as a JSON file. The events
//! are serialized one at a time, and once for both.

use std::io::{self, Write};

use base64::prelude::{BASE64_STANDARD, Engine as _};
use meridian_analysis::{Run, events, summary};
use meridian_judge::history::HistoryEvent;
use serde_json::{Map, Value, json};

use crate::document::{Document, hash};
use crate::pack::Packer;
use crate::page::{PREFIX, modules};

/// A run as one page of HTML.
pub fn html(run: &Run<'_>) -> String {
    let page = write_json_and_html(run, |_| {}, &mut io::sink());
    page.expect("a sink takes everything")
}

/// Writes the document of [`json()`](meridian_analysis::json()) to `file`, and returns the page of [`html()`].
///
/// `amend` can add members to the file. The document that it gets has only the events about faults.
///
/// # Errors
/// What `file` says.
pub fn write_json_and_html(
    run: &Run<'_>,
    amend: fn(&mut Value),
    file: &mut dyn Write,
) -> io::Result<String> {
    let mut packer = Packer::default();
    let summary = summary(run);
    packer.push(left_open(&summary.to_string()));
    packer.push(",\"events\":[");
    let amended = serde_json::to_string_pretty(&amended(run, summary, amend))?;
    write!(file, "{},\n  \"events\": [", left_open(&amended))?;
    drop(amended);
    let mut separator = "";
    for event in events(run) {
        let event = serde_json::to_string(&event)?;
        write!(file, "{separator}\n    {event}")?;
        packer.push(separator);
        packer.push(&event);
        separator = ",";
    }
    file.write_all(b"\n  ]\n}\n")?;
    packer.push("]}");
    Ok(page(&packer.finish()))
}

fn amended(run: &Run<'_>, mut summary: Value, amend: fn(&mut Value)) -> Value {
    let faults = run.history.seen.iter().filter(|it| {
        matches!(
            it,
            HistoryEvent::FaultBegan { .. } | HistoryEvent::FaultEnded { .. }
        )
    });
    summary["events"] = faults.map(|event| json!(event)).collect();
    amend(&mut summary);
    if let Some(members) = summary.as_object_mut() {
        members.remove("events");
    }
    summary
}

/// The text of an object without its closing brace, so that a member can follow.
fn left_open(object: &str) -> &str {
    object.strip_suffix('}').unwrap_or(object).trim_end()
}

/// An import map that contains the modules themselves, so that a report is a single file.
fn import_map() -> Value {
    let entry = |(name, text): (&str, &str)| {
        // Stack traces then name the file instead of its data URL.
        let encoded = BASE64_STANDARD.encode(format!("{text}//# sourceURL={name}\n"));
        let url = format!("data:text/javascript;base64,{encoded}");
        (format!("{PREFIX}{name}"), Value::from(url))
    };
    let needed = modules().filter(|(name, _)| !name.starts_with("live/"));
    json!({"imports": needed.map(entry).collect::<Map<_, _>>()})
}

fn page(data: &str) -> String {
    // It must not end the element that it is in.
    let data = data.replace('<', "\\u003c");
    // Imported modules inherit the nonce, so the policy need not allow `data:` URLs in general. The
    // data cannot contain its own hash, and the same run always gives the same file.
    let nonce = hash(&data);
    let document = Document::new(&["report"]);
    let policy = document.policy(&format!("'nonce-{nonce}'"));
    let imports = import_map();
    document.html(
        &format!(r#"<meta http-equiv="Content-Security-Policy" content="{policy}">"#),
        "report.json has the same content.",
        &format!(
            r#"<script type="application/json" id="data">{data}</script>
<script type="importmap" nonce="{nonce}">{imports}</script>
<script type="module" nonce="{nonce}">import "{PREFIX}main.js";</script>"#
        ),
    )
}
