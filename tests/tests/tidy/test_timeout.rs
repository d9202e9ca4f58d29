//! `cargo test` with this repository's configuration, on tests that pass, fail and hang.

use std::process::{Command, Output};

use crate::repository::root;

const TESTS: &str = "
    #[test] fn finishes() {}
    #[test] fn fails() { panic!() }
    #[test] fn hangs() { loop { std::thread::park() } }
";

fn cargo_test(timeout_s: &str, arguments: &[&str]) -> std::io::Result<Output> {
    let project = tempfile::tempdir()?;
    let manifest = "[package]\nname = 'sample'\n[lib]\npath = 'lib.rs'\n[workspace]";
    std::fs::write(project.path().join("Cargo.toml"), manifest)?;
    std::fs::write(project.path().join("lib.rs"), TESTS)?;
    Command::new(env!("CARGO"))
        .args(["test", "--lib", "--target-dir=target", "--config"])
        .arg(root().join(".cargo/config.toml"))
        .arg("--")
        .args(arguments)
        .env("TEST_TIMEOUT", timeout_s)
        .current_dir(&project)
        .output()
}

fn assert_names_the_hanging_test(output: &Output) {
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success());
    assert!(errors.contains("tests:\n    hangs\n"), "{errors}");
    assert!(!errors.contains("finishes"), "{errors}");
}

#[test]
fn the_exit_code_of_the_tests_is_kept() {
    for (test, code) in [("finishes", 0), ("fails", 101)] {
        let output = cargo_test("60", &[test]).unwrap();
        assert_eq!(output.status.code(), Some(code), "{output:?}");
    }
}

#[test]
fn a_hanging_test_fails_with_its_name() {
    let output = cargo_test("3", &["--test-threads=1", "--skip=fails"]);
    assert_names_the_hanging_test(&output.unwrap());
}

#[test]
#[ignore = "slow: with several threads, the harness names a test only after a minute"]
fn a_hanging_test_among_parallel_tests_fails_with_its_name() {
    let output = cargo_test("65", &["--test-threads=2", "--skip=fails"]);
    assert_names_the_hanging_test(&output.unwrap());
}
