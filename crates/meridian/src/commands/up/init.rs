//! Runs the user's init scripts against the cluster.

use std::io::Read as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context as _, ensure};
use meridian_emulators::localstack::{InitScripts, ScriptState};
use meridian_harness::app::AppEnv;
use meridian_kms::AccountId;
use meridian_node::RunningCluster;
use tokio::process::Command;

use crate::commands::up::introduction::url;
use crate::commands::up::listen::reached;
use crate::console::Console;
use crate::failure::advice;

/// Scripts for LocalStack call this wrapper of the AWS CLI.
const AWSLOCAL: &str = "#!/bin/sh\nexec aws --endpoint-url \"$MERIDIAN_ENDPOINT\" \"$@\"\n";

/// What happens when a script fails.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum OnFailure {
    Stop,
    /// As in LocalStack, whose scripts often set up other services too.
    Continue,
}

/// Runs one script after the other. They cannot reach the user's AWS account.
pub async fn run_all(
    console: Console,
    scripts: &InitScripts,
    cluster: &RunningCluster,
    on_failure: OnFailure,
) -> anyhow::Result<()> {
    let list = scripts.list();
    if list.is_empty() {
        return Ok(());
    }
    let directory = tempfile::tempdir().context("creating a directory for the init scripts")?;
    let env = environment(cluster, directory.path())?;
    for (position, (path, _)) in list.iter().enumerate() {
        console.say(format!("running {}", path.display()));
        scripts.set_state(position, ScriptState::Running);
        match run_one(path, &env).await {
            Ok(()) => scripts.set_state(position, ScriptState::Successful),
            Err(error) => {
                let why = format!("the init script {} failed: {error:#}", path.display());
                if on_failure == OnFailure::Stop {
                    let hint = "init scripts run at every start; with --ephemeral, the cluster is \
                                always empty when they do";
                    return Err(advice(why, hint));
                }
                tracing::error!("{why}");
                scripts.set_state(position, ScriptState::Error);
            }
        }
    }
    Ok(())
}

fn environment(cluster: &RunningCluster, directory: &Path) -> anyhow::Result<AppEnv> {
    let mut env = AppEnv::isolated(&url(reached(cluster.front_door())), directory, None)?;
    let regions = cluster.regions().iter().map(|it| it.name.to_string());
    env.set_default_region(&regions.collect::<Vec<_>>());
    if !cluster.is_open() {
        // Only an access key of the seed works, which the user has to provide.
        env.set.remove("AWS_ACCESS_KEY_ID");
        env.set.remove("AWS_SECRET_ACCESS_KEY");
    } else if std::env::var("AWS_ACCESS_KEY_ID").is_ok_and(|it| it.parse::<AccountId>().is_ok()) {
        // It selects the application's account, and cannot be a real access key.
        env.set.remove("AWS_ACCESS_KEY_ID");
    }
    let awslocal = directory.join("awslocal");
    std::fs::write(&awslocal, AWSLOCAL)?;
    std::fs::set_permissions(&awslocal, std::fs::Permissions::from_mode(0o755))?;
    let path = std::env::var("PATH").unwrap_or_default();
    let path = format!("{}:{path}", directory.display());
    env.set.insert("PATH".into(), path);
    Ok(env)
}

async fn run_one(path: &Path, env: &AppEnv) -> anyhow::Result<()> {
    let path = std::path::absolute(path)?;
    let mut command = match interpreter(&path)? {
        None => Command::new(&path),
        Some(interpreter) => {
            let mut command = Command::new(interpreter);
            command.arg(&path);
            command
        }
    };
    for name in &env.unset {
        command.env_remove(name);
    }
    // Standard output may be read by a program, and standard input by --attached.
    command
        .envs(&env.set)
        .stdin(Stdio::null())
        .stdout(std::io::stderr());
    let mut script = meridian_harness::app::spawn(command.kill_on_drop(true))?;
    let status = script.wait().await?;
    ensure!(status.success(), "{status}");
    Ok(())
}

/// None if the file can be executed by itself. Mounted files often cannot.
fn interpreter(path: &Path) -> std::io::Result<Option<&'static str>> {
    let file = std::fs::File::open(path)?;
    let is_executable = file.metadata()?.permissions().mode() & 0o111 != 0;
    let mut head = Vec::new();
    file.take(64).read_to_end(&mut head)?;
    let head = String::from_utf8_lossy(&head);
    let shebang = head.lines().next().filter(|it| it.starts_with("#!"));
    Ok(match path.extension().and_then(|it| it.to_str()) {
        _ if is_executable && shebang.is_some() => None,
        Some("py") => Some("python3"),
        _ if shebang.is_some_and(|it| it.contains("bash")) => Some("bash"),
        Some("sh") => Some("sh"),
        _ if is_executable => None,
        _ => Some("sh"),
    })
}
