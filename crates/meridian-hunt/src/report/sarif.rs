//! The findings of a hunt as SARIF 2.1.0, which code scanning services show at their lines.

use std::collections::BTreeMap;

use meridian_escape::url_path;
use serde_json::{Value, json};

use super::Report;
use crate::finding::Finding;

impl Report {
    pub fn sarif(&self) -> Value {
        let rule = |it: &Finding| {
            let help = format!("{} See Meridian's {}", it.advice, it.link);
            let name = it.rule.name();
            (
                name,
                json!({"id": name, "shortDescription": {"text": it.advice}, "help": {"text": help}}),
            )
        };
        let rules: BTreeMap<&str, Value> = self.findings.iter().map(rule).collect();
        let (verdict, extent) = self.summary();
        json!({
            "version": "2.1.0",
            "runs": [{
                "tool": {"driver": {
                    "name": "meridian hunt",
                    "version": env!("CARGO_PKG_VERSION"),
                    "rules": rules.into_values().collect::<Vec<_>>(),
                }},
                "invocations": [{
                    "executionSuccessful": true,
                    "toolExecutionNotifications": [{"level": "note", "message": {"text": format!("{verdict}: {extent}")}}],
                }],
                "results": self.findings.iter().map(result).collect::<Vec<_>>(),
            }],
        })
    }
}

fn result(finding: &Finding) -> Value {
    let details = finding
        .details()
        .into_iter()
        .map(|(label, text)| format!("\n{label}: {text}"));
    // GitHub drops a result without a location, so the scenario stands in for an unknown line.
    let (file, line) = match &finding.location {
        Some(it) => (it.file.clone(), it.line.max(1)),
        None => (finding.scenario.display().to_string(), 1),
    };
    let scheme = if file.starts_with('/') { "file://" } else { "" };
    let mut result = json!({
        "ruleId": finding.rule.name(),
        "level": finding.severity,
        "message": {"text": plain_text(&(finding.title() + &details.collect::<String>()))},
        "locations": [{"physicalLocation": {
            "artifactLocation": {"uri": format!("{scheme}{}", url_path(&file))},
            "region": {"startLine": line},
        }}],
        "partialFingerprints": {"meridianFinding/v1": finding.id},
    });
    if finding.accepted {
        result["suppressions"] = json!([{"kind": "external", "justification": "in the baseline"}]);
    }
    result
}

/// In a SARIF message, `[text](target)` is a link unless its brackets are escaped.
fn plain_text(text: &str) -> String {
    meridian_escape::terminal_lines(text).replace("](", "\\](")
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_test_name_is_no_link() {
        assert_eq!(super::plain_text("a[1] b[c](d)"), r"a[1] b[c\](d)");
    }
}
