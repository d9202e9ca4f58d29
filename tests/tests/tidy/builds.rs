//! What each Cargo command compiles. Cargo unifies the features of all packages that it builds.

use std::collections::BTreeSet;
use std::process::Command;

use crate::repository::{cargo, expect_none, read, root};

const TEST_FEATURES: [&str; 3] = ["planted-bugs", "test-support", "test-util"];

/// One line for each crate, with its features.
fn crates(options: &[&str]) -> BTreeSet<String> {
    let tree = cargo(&[&["tree", "--prefix=none", "--format={p} {f}"], options].concat());
    let lines = tree.lines().map(|line| line.trim_end_matches(" (*)"));
    lines.map(str::to_owned).collect()
}

fn test_features(options: &[&str]) -> Vec<&'static str> {
    let crates = crates(&[options, &["--edges=no-dev"]].concat());
    let words: BTreeSet<&str> = crates.iter().flat_map(|it| it.split([' ', ','])).collect();
    let features = TEST_FEATURES.into_iter();
    features.filter(|it| words.contains(it)).collect()
}

#[test]
fn cargo_test_reuses_the_build_of_cargo_run() {
    let for_run = crates(&["--edges=normal,no-proc-macro"]);
    assert!(for_run.iter().any(|it| it.starts_with("tokio ")));
    let for_tests = crates(&[]);
    let advice = |it| format!("the tests add a feature to {it}; add it to `shared-build` too");
    expect_none(for_run.difference(&for_tests).map(advice).collect());
}

/// `cargo install`, pip and deploy/packages/build select one package.
#[test]
fn installed_builds_and_benchmarks_have_no_test_features() {
    assert_eq!(test_features(&["--workspace"]), TEST_FEATURES);
    for package in ["meridian", "meridian-testing", "meridian-bench"] {
        let found = test_features(&["--package", package, "--all-features"]);
        assert!(found.is_empty(), "{package} has {found:?}");
    }
}

/// A plain `cargo build --release` has the feature, so this compiles its switch in every profile.
#[test]
fn only_the_dev_profile_has_planted_bugs() {
    let workspace = read("Cargo.toml");
    let profiles = &workspace[workspace.find("[profile.").unwrap()..];
    let package = "[package]\nname = 'meridian-kms'\nedition = '2024'\n[workspace]";
    let manifest = format!("{package}\n[features]\nplanted-bugs = []\n{profiles}");
    let switch = root().join("crates/meridian-kms/src/planted.rs");
    let main = r#"fn main() { print!("{}", planted::ENABLED); }"#;
    let program = format!("#[path = {switch:?}] mod planted; {main}");

    let project = tempfile::tempdir().unwrap();
    std::fs::create_dir(project.path().join("src")).unwrap();
    std::fs::write(project.path().join("Cargo.toml"), manifest).unwrap();
    std::fs::write(project.path().join("src/main.rs"), program).unwrap();
    for (profile, enabled) in [("dev", "true"), ("release", "false"), ("dist", "false")] {
        let output = Command::new(env!("CARGO"))
            .args(["run", "--features=planted-bugs", "--target-dir=target"])
            .args(["--profile", profile])
            .current_dir(&project)
            .output()
            .unwrap();
        assert_eq!(output.stdout, enabled.as_bytes(), "{profile}: {output:?}");
    }
}
