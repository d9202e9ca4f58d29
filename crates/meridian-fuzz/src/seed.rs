//! A seed file. What is read can be used without another check: its people, its
//! policies and its materials. A mistake of the format is told in a few words
//! and shows no secret; the secrets of the corpus all have [`SECRET`] in them.

use meridian_emulators::local_kms::{Placement, read_any_seed};
use meridian_iam::PolicyDocument;
use meridian_scenario::seed::SeedError;

/// What no message may show.
const SECRET: &str = "S3CR3T";
/// Words of a message and the name of a field.
const MESSAGE_CHARS_MAX: usize = 500;

pub(crate) fn run(bytes: &[u8]) -> Option<()> {
    let text = std::str::from_utf8(bytes).ok()?;
    let placement = Placement {
        account: Default::default(),
        region: &"us-east-1".parse().expect("it is a region"),
    };
    let seed = match read_any_seed(text, &placement) {
        Ok(seed) => seed,
        Err(error) => {
            check(text, &error);
            return None;
        }
    };
    assert!(seed.directory().is_ok(), "it was checked");
    for key in &seed.keys {
        for material in &key.materials {
            assert!(material.decode().is_some(), "it was checked");
        }
        let policy = key.policy_text();
        assert!(policy.is_none_or(|it| PolicyDocument::parse(&it).is_ok()));
    }
    Some(())
}

fn check(text: &str, error: &SeedError) {
    let message = error.to_string();
    assert!(!message.is_empty());
    if let SeedError::Shape { line, what, .. } = error {
        assert!(*line <= text.len() as u64 + 1, "line {line} of {text:?}");
        // A field has the name that the file gives it.
        if !what.contains("unknown field") {
            assert!(!message.contains(SECRET), "{message}");
            assert!(message.chars().count() < MESSAGE_CHARS_MAX, "{message}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_corpus_has_the_golden_seed_and_mistakes() {
        let golden = include_str!("../../meridian-scenario/tests/golden/seed_v1.yaml");
        let golden = golden.replace("-secret", &format!("-{SECRET}"));
        let json = r#"{"version":1,"accounts":[{"id":"111122223333","root":{"access_keys":
            [{"id":"AKIDEXAMPLE","secret":"S3CR3T"}]}}]}"#;
        let mapped = golden.replacen(&format!("root-{SECRET}"), &format!("[{SECRET}]"), 1);
        let newer = golden.replacen("version: 1", "version: 2", 1);
        let aliases = "a: &a [x, x, x, x]\nb: &b [*a, *a, *a, *a]\nc: [*b, *b, *b, *b]\n";
        let local_kms = format!(
            "Keys:\n  Symmetric:\n    Aes:\n    - Metadata: {{KeyId: {id}}}\n      \
             BackingKeys: [{}]\nAliases:\n- {{AliasName: alias/a, TargetKeyId: {id}}}\n",
            "ab".repeat(32),
            id = "00000000-0000-4000-8000-00000000002a",
        );
        let not_hex = local_kms.replacen("ababab", SECRET, 1);
        crate::corpus::holds(
            "seed",
            &[
                ("golden", golden.into()),
                ("json", json.into()),
                ("refused_secret_list", mapped.into()),
                ("local_kms", local_kms.into()),
                ("refused_local_kms_not_hex", not_hex.into()),
                ("refused_version", newer.into()),
                ("refused_aliases", aliases.into()),
            ],
        );
    }
}
