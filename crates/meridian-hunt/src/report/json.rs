//! The result of a hunt as JSON. `docs/reference/results.md` lists the members.

use serde_json::{Value, json};

use super::{Report, Status};
use crate::finding::Severity;

impl Report {
    pub fn json(&self, fail_on: Severity) -> Value {
        let with = |severity| {
            self.findings
                .iter()
                .filter(|it| it.severity == severity)
                .collect::<Vec<_>>()
        };
        let sites = self.coverage().into_iter().map(|(site, kinds)| {
            json!({
                "name": site.to_string(),
                "operation": site.operation,
                "file": site.frame.as_ref().map(|it| &it.file),
                "line": site.frame.as_ref().map(|it| it.line),
                "kinds": kinds,
            })
        });
        let (verdict, extent) = self.summary();
        let mut document = json!({
            "status": self.status(),
            "survives": self.status() == Status::Survived,
            "complete": self.is_complete(),
            "summary": format!("{verdict}: {extent}"),
            "findings": with(Severity::Error),
            "warnings": with(Severity::Warning),
            "unconfirmed": self.unconfirmed,
            "gaps": self.gaps(),
            "notes": self.notes,
            "failing_tests": self.failing_tests,
            "kinds": self.kinds(),
            "races": self.races(),
            "sites": sites.collect::<Vec<_>>(),
            "cases": self.cases(fail_on),
            "not_tried": self.not_tried_names(),
            "merged": self.merged(),
            "tests": self.tests,
            "runs": self.runs,
            "seconds": self.took.as_secs_f64(),
            "calm_seconds": self.fault_free_took.as_secs_f64(),
        });
        remove_internal_fields(&mut document);
        document
    }
}

/// Findings and races have such fields only for a saved hunt.
fn remove_internal_fields(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|name, _| !name.starts_with("internal_"));
            fields.values_mut().for_each(remove_internal_fields);
        }
        Value::Array(items) => items.iter_mut().for_each(remove_internal_fields),
        _ => {}
    }
}
