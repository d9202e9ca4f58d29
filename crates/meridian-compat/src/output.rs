//! Members of JSON output that were renamed or dropped, written beside the current ones.

use serde_json::{Value, json};

use crate::fault;

/// Adds `looked`, the old name of `checked`, to a verdict or to the result of a run.
pub fn add_to_verdict(document: &mut Value) {
    if let Some(checked) = document.get("checked").cloned() {
        document["looked"] = checked;
    }
}

/// Adds the old members to the document of `report.json`.
pub fn add_to_report(report: &mut Value) {
    let promises = report["promises"].as_array_mut().into_iter().flatten();
    promises.for_each(add_to_verdict);
    report["faults"] = faults(report).into();
}

/// One entry for each fault among a report's events, in the order in which they began.
fn faults(report: &Value) -> Vec<Value> {
    let mut faults: Vec<Value> = Vec::new();
    for event in report["events"].as_array().into_iter().flatten() {
        if event["type"] == "fault_began" {
            let label = fault::old_label_of_json(&event["fault"]);
            faults.push(json!({
                "id": event["id"],
                "kind": label.map_or_else(|| event["kind"].clone(), Value::from),
                "place": place(&event["site"], &report["regions"]),
                "began_ms": event["at_ms"],
                "ended_ms": null,
                "struck": null,
                "words": words(&event["fault"]),
            }));
        } else if event["type"] == "fault_ended" {
            let is_it = |it: &&mut Value| it["id"] == event["id"] && it["ended_ms"].is_null();
            if let Some(fault) = faults.iter_mut().rfind(is_it) {
                fault["ended_ms"] = event["at_ms"].clone();
                fault["struck"] = event["struck"].clone();
            }
        }
    }
    faults
}

fn place(site: &Value, regions: &Value) -> String {
    let region = |index: &Value| {
        regions
            .get(usize::try_from(index.as_u64()?).ok()?)?
            .as_str()
    };
    match (region(&site["link"][0]), region(&site["link"][1])) {
        (Some(from), Some(to)) => format!("{from} – {to}"),
        _ => {
            let one = region(&site["region"]).or(region(&site["around"]));
            one.unwrap_or("every region").to_owned()
        }
    }
}

/// A fault's JSON without its punctuation.
fn words(fault: &Value) -> String {
    let text = fault.to_string().replace([':', ','], " ");
    let text = text.replace(['{', '}', '"'], "");
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}
