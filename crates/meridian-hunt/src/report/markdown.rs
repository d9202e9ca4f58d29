//! The result of a hunt as Markdown, for a pull request or the summary of a CI job.

use meridian_escape::{markdown, markdown_code, markdown_code_block};

use super::{Cell, Report};
use crate::finding::Severity;

impl Report {
    pub fn markdown(&self, command: &str) -> String {
        let (verdict, extent) = self.summary();
        let mut text = format!(
            "### Hunt of {}\n\n**{verdict}**: {extent}\n",
            markdown_code(command)
        );
        for gap in self.gaps().iter() {
            text += &format!(
                "\n- {}. Fix: {}\n",
                markdown(&gap.what),
                markdown(&gap.remedy)
            );
        }
        for note in &self.notes {
            text += &format!("\n{}\n", markdown(note));
        }
        let groups = self.groups();
        for group in groups.iter().filter(|it| !it[0].is_giving_up()) {
            let finding = group[0];
            let severity = if finding.severity == Severity::Error {
                "Error"
            } else {
                "Warning"
            };
            text += &format!(
                "\n#### {severity} {}: {}\n\n",
                finding.id,
                markdown(&finding.title())
            );
            let members = group[1..].iter().map(|it| ("also", it.as_group_member()));
            for (label, value) in finding.details().into_iter().chain(members) {
                text += &match label {
                    "advice" => format!("- {label}: {value}\n"),
                    // A code span would turn a line break of the command into a space.
                    "again" if value.contains('\n') => {
                        format!("- {label}:\n\n{}", markdown_code_block(&value))
                    }
                    _ => format!("- {label}: {}\n", markdown_code(&value)),
                };
            }
        }
        let mut giving_up = groups
            .iter()
            .flatten()
            .filter(|it| it.is_giving_up())
            .peekable();
        if let Some(first) = giving_up.peek() {
            text += &format!(
                "\n#### Warnings: calls that give up\n\n{}\n\n",
                first.full_advice()
            );
        }
        text.extend(giving_up.map(|it| format!("- {}: {}\n", it.id, markdown_code(&it.call()))));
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
                markdown(&site.to_string()),
                cells.join(" | ")
            );
        }
        text
    }
}
