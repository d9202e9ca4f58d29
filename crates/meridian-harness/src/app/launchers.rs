//! Launchers start the tests, and some filter their environment. That removes both the redirection
//! and the protection of the user's account. This passes the variables through where a launcher has
//! a way, and warns of the others.

mod makefile;
mod scan;
mod terraform;
mod test_caches;
mod tox;

use std::ffi::OsString;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use anyhow::Context;
use meridian_analysis::Gaps;
use meridian_escape::shell;
use tempfile::NamedTempFile;

use crate::app::env::AppEnv;
use crate::app::launchers::scan::Invocation;
use crate::app::project_file;
pub use terraform::{TerraformSnapshot, TerraformStates};

/// The variable with the path of the script that makes Gradle run its tests, and load any plugin.
pub(crate) const GRADLE_INIT_SCRIPT: &str = "MERIDIAN_GRADLE_INIT_SCRIPT";

/// The launchers that a command runs, as far as its words and the project's scripts show.
pub struct Launchers(Vec<Invocation>);

/// Keep it until the command has ended.
pub struct PreparedCommand {
    pub words: Vec<OsString>,
    _files: [NamedTempFile; 2],
}

/// The test runners in a command that cannot report themselves, because no plugin loads in them.
pub(crate) fn runners_without_plugin(command: &[OsString]) -> Vec<String> {
    let name = |it: scan::Invocation| {
        let has = |word: &str| it.has(|it| it == word);
        match it.program.as_str() {
            "bun" if has("run") => None,
            "bun" | "deno" | "dotnet" | "mix" | "sbt" | "swift" if has("test") => {
                Some(format!("{} test", it.program))
            }
            "cargo" if has("nextest") => Some("cargo nextest".to_owned()),
            "ctest" | "phpunit" | "rspec" => Some(it.program.clone()),
            _ => None,
        }
    };
    scan::invocations(command)
        .into_iter()
        .filter_map(name)
        .collect()
}

impl Launchers {
    pub fn of(command: &[OsString]) -> Launchers {
        Launchers(scan::invocations(command))
    }

    /// Makes launchers pass on what `env` sets, and turns off their caches of test results. It does so
    /// even if none was found, because a script can hide one.
    ///
    /// # Errors
    /// A temporary file cannot be written.
    pub fn pass_through(
        &self,
        command: &[OsString],
        env: &mut AppEnv,
    ) -> anyhow::Result<PreparedCommand> {
        test_caches::turn_off(&self.0, env);
        let init_script = temporary_file(".gradle", test_caches::GRADLE_SCRIPT)?;
        if !env.set.contains_key(GRADLE_INIT_SCRIPT) {
            env.insert(GRADLE_INIT_SCRIPT, &init_script.path().to_string_lossy());
        }
        // Each launcher makes its own PATH.
        let names: Vec<String> = env.set.keys().filter(|it| *it != "PATH").cloned().collect();
        tox::pass_through(&names, self.named("tox"), env);
        env.insert("TURBO_ENV_MODE", "loose");

        let file = temporary_file(".bazelrc", &bazel_options(&names))?;
        let bazelrc = file.path().to_string_lossy();
        env.insert("MERIDIAN_BAZELRC", &bazelrc);
        let mut words = command.to_vec();
        if self.0.first().is_some_and(is_direct_bazel) {
            words.insert(1, format!("--bazelrc={bazelrc}").into());
        }
        if let Some(script) = env.set.get(GRADLE_INIT_SCRIPT)
            && let Some(index) = words.iter().position(|it| self.is_gradle(Path::new(it)))
        {
            words.insert(index + 1, format!("--init-script={script}").into());
        }
        Ok(PreparedCommand {
            words,
            _files: [file, init_script],
        })
    }

    /// One for each launcher that removes the variables despite [`Launchers::pass_through`].
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings: Vec<String> = Vec::new();
        for invocation in &self.0 {
            let Some(remedy) = remedy(invocation) else {
                continue;
            };
            let warning = format!(
                "{} does not pass Meridian's variables on. Tests that it starts would use real AWS, \
                 with any credentials that they find: {remedy}",
                invocation.name_and_place()
            );
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
        warnings
    }

    /// One for each launcher that may reuse test results despite [`Launchers::pass_through`].
    pub fn gaps(&self) -> Gaps {
        let mut gaps = Gaps::default();
        for it in &self.0 {
            if let Some(remedy) = test_caches::remedy(it) {
                let launcher = it.name_and_place();
                gaps.add(
                    format!("{launcher} may reuse cached results instead of running the tests"),
                    remedy,
                );
            }
        }
        gaps
    }

    /// Why a command may succeed without running a test.
    pub(crate) fn cache_hint(&self) -> Option<String> {
        self.gaps()
            .first()
            .map(|it| format!("{}: {}", it.what, it.remedy))
    }

    pub fn terraform_states(&self) -> TerraformStates {
        TerraformStates::of(&self.0)
    }

    pub(crate) fn runs_ansible(&self) -> bool {
        self.0
            .iter()
            .any(|it| it.program.starts_with("ansible") || it.program == "molecule")
    }

    /// Whether this word of the command starts Gradle, and is not a target of make, for example.
    fn is_gradle(&self, word: &Path) -> bool {
        ["gradle", "gradlew"]
            .into_iter()
            .any(|name| word.ends_with(name) && self.named(name).any(|it| !it.is_in_script))
    }

    fn named(&self, program: &str) -> impl Iterator<Item = &Invocation> {
        self.0.iter().filter(move |it| it.program == program)
    }
}

/// Anybody may read it, since `sudo -u` can start the launcher.
fn temporary_file(suffix: &str, text: &str) -> anyhow::Result<NamedTempFile> {
    let file = NamedTempFile::with_suffix(suffix).context("creating a temporary file")?;
    std::fs::write(&file, text)
        .and_then(|()| std::fs::set_permissions(&file, Permissions::from_mode(0o644)))
        .with_context(|| format!("writing {}", file.path().display()))?;
    Ok(file)
}

fn is_direct_bazel(it: &Invocation) -> bool {
    it.is_command && matches!(it.program.as_str(), "bazel" | "bazelisk")
}

fn bazel_options(names: &[String]) -> String {
    let variables: Vec<_> = names.iter().map(|it| format!("--test_env={it}")).collect();
    // The sandbox has a /tmp of its own, without the AWS files and the plugins.
    format!(
        "test {} --cache_test_results=no --sandbox_add_mount_pair=/tmp --sandbox_writable_path={}\n",
        variables.join(" "),
        shell(std::env::temp_dir())
    )
}

/// What to change, if this invocation removes the variables.
fn remedy(it: &Invocation) -> Option<&'static str> {
    if it.has(|word| word.contains("AWS_ENDPOINT_URL") || word.contains("MERIDIAN_BAZELRC")) {
        return None;
    }
    let has = |words: &[&str]| it.has(|word| words.contains(&word));
    let (removes, remedy) = match it.program.as_str() {
        "sudo" => (
            !it.has_option('E', "--preserve-env"),
            "use `sudo -E`, or put `sudo` before `meridian`",
        ),
        "doas" | "pkexec" => (true, "put it before `meridian`"),
        "su" | "runuser" => (has(&["-", "-l", "--login"]), "put it before `meridian`"),
        "nix-shell" => (has(&["--pure"]), "run `meridian` inside it"),
        "aws-vault" => (has(&["exec"]), "leave it out"),
        "env" => (
            it.has_option('i', "--ignore-environment"),
            "remove its option -i",
        ),
        "docker" | "podman" | "nerdctl" | "finch" | "docker-compose" | "podman-compose" => {
            let is_detached = has(&["-d", "--detach", "--wait", "-itd", "-dit", "-dp"]);
            let remedy = match it.program.ends_with("compose") || has(&["compose", "exec"]) {
                true => {
                    "give the container the host's network, and the variables AWS_ENDPOINT_URL, \
                         AWS_ENDPOINT_URL_KMS, AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN, \
                         AWS_REGION and AWS_DEFAULT_REGION"
                }
                false => {
                    "add `--network host -e AWS_ENDPOINT_URL -e AWS_ENDPOINT_URL_KMS -e AWS_ACCESS_KEY_ID \
                          -e AWS_SECRET_ACCESS_KEY -e AWS_SESSION_TOKEN -e AWS_REGION -e AWS_DEFAULT_REGION`"
                }
            };
            (
                has(&["run", "exec", "up"]) && !is_detached && !has(&["--env-host"]),
                remedy,
            )
        }
        "bazel" | "bazelisk" if has(&["--ignore_all_rc_files"]) => {
            (true, "remove --ignore_all_rc_files")
        }
        "bazel" | "bazelisk" => (
            has(&["test", "coverage"]) && !is_direct_bazel(it),
            "add `--bazelrc=\"${MERIDIAN_BAZELRC:-/dev/null}\"` before `test`",
        ),
        "turbo" => (
            has(&["--env-mode=strict"]) || (has(&["--env-mode"]) && has(&["strict"])),
            "remove --env-mode",
        ),
        "pants" => (
            has(&["test"]),
            "add `AWS_*` and `MERIDIAN_*` to `extra_env_vars` in `[test]`",
        ),
        "hatch" => (
            hatch_filters_variables(&it.directory),
            "let `env-include` and `env-exclude` keep `AWS_*`, `MERIDIAN_*` and `PYTHONPATH`",
        ),
        _ => return None,
    };
    removes.then_some(remedy)
}

fn hatch_filters_variables(directory: &Path) -> bool {
    ["hatch.toml", "pyproject.toml"].iter().any(|name| {
        let text = project_file::read(&directory.join(name));
        let lists = |setting| {
            text.split(setting)
                .skip(1)
                .filter_map(|it| it.split(']').next())
        };
        lists("env-include").any(|it| !it.contains("AWS_*") && !it.contains("AWS*"))
            || lists("env-exclude").any(|it| it.contains("AWS"))
    })
}
