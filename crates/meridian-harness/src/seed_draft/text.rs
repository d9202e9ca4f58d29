//! Writes a draft as a seed file.

use anyhow::ensure;
use meridian_kms::{Operation, RegionName};
use serde_json::json;
use zeroize::Zeroizing;

use super::{DraftKey, SeedDraft};

impl SeedDraft {
    /// The seed file `base` with the draft's keys. Its comments and layout stay.
    ///
    /// # Errors
    /// `base` is not a Meridian seed file in YAML's block style.
    pub fn text(&self, base: &str) -> anyhow::Result<Zeroizing<String>> {
        let lines: Vec<&str> = base.lines().collect();
        let content = |line| str::split(line, '#').next().unwrap_or_default().trim_end();
        let keys = lines.iter().position(|it| it.starts_with("keys:"));
        ensure!(
            lines.iter().any(|it| it.starts_with("version:"))
                && keys.is_none_or(|it| ["keys:", "keys: []"].contains(&content(lines[it]))),
            "keys can be added only to a YAML seed file that has `version:` and `keys:` on lines of their own"
        );
        let (before, after) =
            keys.map_or((&lines[..], &[][..]), |it| (&lines[..it], &lines[it + 1..]));
        let first_item = after.iter().map(|it| content(it)).find(|it| !it.is_empty());
        let indent = first_item.and_then(|it| it.split_once('-')).map(|it| it.0);
        let indent = indent.filter(|it| it.trim().is_empty()).unwrap_or("  ");
        let added = self.keys.iter().flat_map(DraftKey::lines);
        let added: Vec<_> = added.map(|it| format!("{indent}{it}")).collect();
        let added: Vec<_> = added.iter().map(String::as_str).collect();
        Ok(Zeroizing::new(match added.is_empty() {
            true => base.to_owned(),
            false => [before, &["keys:"], &added, after, &[""]]
                .concat()
                .join("\n"),
        }))
    }

    /// The keys whose spec is only a guess.
    pub fn guessed_specs(&self) -> impl Iterator<Item = &str> {
        self.keys
            .iter()
            .filter(|it| it.spec_comment().is_some())
            .map(|it| it.name.as_str())
    }
}

impl DraftKey {
    fn lines(&self) -> Vec<String> {
        let mut lines = vec![
            format!("- id: {}", self.id()),
            format!("  account: \"{}\"", self.account),
            format!("  region: {}", self.regions[0]),
        ];
        let replicas: Vec<_> = self.replicas().iter().map(RegionName::as_str).collect();
        if !replicas.is_empty() {
            lines.push(format!("  replicas: [{}]", replicas.join(", ")));
        }
        if self.given_id().is_none() {
            lines.push(format!("  aliases: [{}]", json!(self.name)));
        }
        let kind = self.kind();
        if !kind.is_symmetric() {
            lines.extend(self.spec_comment().map(|it| format!("  # {it}")));
            lines.push(format!("  spec: {}", kind.spec));
            lines.push(format!("  usage: {}", kind.usage.name()));
        }
        if self.was_asked(Operation::GetParametersForImport) {
            lines.push("  origin: EXTERNAL".to_owned());
        }
        if self.callers.len() > 1 {
            let root = |account| format!("arn:{}:iam::{account}:root", self.regions[0].partition());
            let principals: Vec<_> = self.callers.iter().map(root).collect();
            let allow = json!({"Effect": "Allow", "Principal": {"AWS": principals}, "Action": "kms:*", "Resource": "*"});
            lines.push(format!(
                "  policy: {}",
                json!({"Version": "2012-10-17", "Statement": [allow]})
            ));
        }
        lines
    }

    fn spec_comment(&self) -> Option<String> {
        let kind = self.kind();
        if self.kinds.is_empty() && !kind.is_symmetric() {
            return Some("The requests show only that the key is asymmetric.".to_owned());
        }
        let others: Vec<_> = kind.other_specs().collect();
        (!others.is_empty()).then(|| format!("The requests also fit {}.", others.join(" and ")))
    }
}
