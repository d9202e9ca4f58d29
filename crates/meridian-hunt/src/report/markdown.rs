//! The result of a hunt as Markdown, for a pull request or the summary of a CI job.

use super::{Cell, Report};
use crate::finding::{Finding, Severity};

impl Report {
    pub fn markdown(&self, command: &str) -> String {
        let (verdict, extent) = self.summary();
        let mut text = format!("### Hunt of {}\n\n**{verdict}**: {extent}\n", code(command));
        for note in &self.notes {
            text += &format!("\n{}\n", escape(note));
        }
        let mut findings: Vec<&Finding> = self.findings.iter().filter(|it| !it.accepted).collect();
        findings.sort_by_key(|it| std::cmp::Reverse(it.severity));
        for finding in findings.iter().filter(|it| !it.is_giving_up()) {
            let severity = if finding.severity == Severity::Error {
                "Error"
            } else {
                "Warning"
            };
            text += &format!(
                "\n#### {severity} {}: {}\n\n",
                finding.id,
                escape(&finding.title())
            );
            for (label, value) in finding.details() {
                let value = if label == "advice" {
                    value
                } else {
                    code(&value)
                };
                text += &format!("- {label}: {value}\n");
            }
        }
        let mut giving_up = findings.iter().filter(|it| it.is_giving_up()).peekable();
        if let Some(first) = giving_up.peek() {
            text += &format!(
                "\n#### Warnings: calls that give up\n\n{} See {}\n\n",
                first.advice, first.link
            );
        }
        text.extend(giving_up.map(|it| format!("- {}: {}\n", it.id, code(&it.call()))));
        text + &self.table() + "\n"
    }

    /// Call sites against kinds of fault. A cell is empty where the kind does not apply.
    fn table(&self) -> String {
        let kinds: Vec<_> = self
            .kinds()
            .into_iter()
            .filter(|it| it.planned > 0)
            .map(|it| it.kind)
            .collect();
        if kinds.is_empty() {
            return String::new();
        }
        let names: Vec<&str> = kinds.iter().map(|it| it.name()).collect();
        let mut text = format!(
            "\n| call site | {} |\n|---|{}\n",
            names.join(" | "),
            "---|".repeat(kinds.len())
        );
        for (site, cells) in self.coverage() {
            let cell = |kind| match cells.get(kind) {
                Some(Cell::Survives) => "survives",
                Some(Cell::Warning) => "warning",
                Some(Cell::NotTried) => "not tried",
                Some(Cell::Fails) => "**fails**",
                None => "",
            };
            let cells: Vec<&str> = kinds.iter().map(cell).collect();
            text += &format!(
                "| {} | {} |\n",
                escape(&site.to_string()),
                cells.join(" | ")
            );
        }
        text
    }
}

/// A code span that no backtick in the text can end.
fn code(text: &str) -> String {
    let longest = text
        .split(|it| it != '`')
        .map(str::len)
        .max()
        .unwrap_or_default();
    let (fence, pad) = ("`".repeat(longest + 1), if longest > 0 { " " } else { "" });
    format!("{fence}{pad}{}{pad}{fence}", text.replace('\n', " "))
}

fn escape(text: &str) -> String {
    let escaped = |it: char| {
        "\\`*_[]<>|"
            .contains(it)
            .then_some('\\')
            .into_iter()
            .chain([it])
    };
    text.replace('\n', " ").chars().flat_map(escaped).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_of_the_user_cannot_become_markup() {
        assert_eq!(code("a `` b"), "``` a `` b ```");
        assert_eq!(escape("<b>|_x_"), r"\<b\>\|\_x\_");
    }
}
