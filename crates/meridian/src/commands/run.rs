//! `meridian run -- PROGRAM`: starts a program for which AWS KMS is a running cluster.

mod role;

use std::ffi::OsString;
use std::process::ExitStatus;

use anyhow::Context;
use clap::Args;
use meridian_client::Cluster;
use meridian_harness::app::aws_proxy::AwsProxy;
use meridian_harness::app::launchers::Launchers;
use meridian_harness::app::{AppEnv, Exit, env_var, spawn};
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};

use self::role::Role;
use crate::activity;
use crate::args::DEFAULT_ENDPOINT;
use crate::console::Console;
use crate::failure::EndWith;
use crate::progress::{Steps, printer, warn_once};

const CREDENTIALS: [&str; 3] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
];

#[derive(Args)]
pub struct RunArgs {
    /// Cluster endpoint
    #[arg(long, env = "MERIDIAN_ENDPOINT", value_name = "URL", default_value = DEFAULT_ENDPOINT)]
    endpoint: String,
    /// Let the program reach this real AWS host and its subdomains; repeatable
    #[arg(long, value_name = "HOST")]
    allow: Vec<String>,
    /// Run as this IAM role of the cluster, given by name or ARN
    ///
    /// Its permissions apply, and its trust policy is not checked. With enforced authorization, you
    /// need the permission meridian:CreateRoleSession.
    #[arg(long, value_name = "ROLE", conflicts_with = "allow")]
    role: Option<String>,
    /// The program with its arguments, after `--`
    #[arg(last = true, required = true, value_name = "PROGRAM")]
    command: Vec<OsString>,
}

pub async fn run(args: RunArgs) -> anyhow::Result<()> {
    let cluster = Cluster::connect_to(&args.endpoint, None).await?;
    let console = Console::beside_a_program();
    let proxy = AwsProxy::start(
        &args.endpoint,
        &args.allow,
        printer(console, None, Steps::Narrated),
    )
    .await?;
    let mut regions = cluster.regions().await?.into_iter();
    let region = env_var(&["AWS_REGION", "AWS_DEFAULT_REGION"]);
    let region = region.or_else(|| regions.next().map(|it| it.name().to_owned()));
    let region = region.context("the cluster has no region")?;
    let role = match &args.role {
        Some(name) => Some(Role::assume(&cluster, &args.endpoint, name).await?),
        None => None,
    };
    let mut env = match &role {
        Some(role) => role.env.clone(),
        None => AppEnv::with_test_credentials(&args.endpoint),
    };
    let _plugins = meridian_harness::install_python_plugins(&mut env)?;
    for name in ["AWS_REGION", "AWS_DEFAULT_REGION"] {
        env.set.insert(name.to_owned(), region.clone());
    }
    env.set.extend(proxy.variables());
    let launchers = Launchers::of(&args.command);
    launchers.warnings().iter().for_each(|it| warn_once(it));
    let prepared = launchers.pass_through(&args.command, &mut env)?;
    let (program, arguments) = prepared
        .words
        .split_first()
        .context("the command is empty")?;
    let mut command = Command::new(program);
    command.args(arguments);
    // A cluster may know its users, and a host of AWS that is allowed does.
    let has_credentials = role.is_none() && std::env::var_os(CREDENTIALS[0]).is_some();
    let needs_own = !args.allow.is_empty();
    let is_own = |name: &str| match name {
        "AWS_PROFILE" | "AWS_REGION" | "AWS_DEFAULT_REGION" => needs_own,
        "AWS_USE_FIPS_ENDPOINT" | "AWS_USE_DUALSTACK_ENDPOINT" => needs_own,
        _ => (needs_own || has_credentials) && CREDENTIALS.contains(&name),
    };
    for name in ["AWS_SESSION_TOKEN", "AWS_PROFILE"]
        .into_iter()
        .chain(env.unset)
        .filter(|name| !is_own(name))
    {
        command.env_remove(name);
    }
    let variables = env.set.into_iter();
    command.envs(variables.filter(|(name, _)| !is_own(name)));
    activity::clear();
    let ended = wait(&mut spawn(&mut command)?).await?;
    if let Some(role) = &role
        && let Some(warning) = role.warning(&cluster).await
    {
        warn_once(&warning);
    }
    match Exit::Status(ended).code() {
        0 => Ok(()),
        code => Err(EndWith(code).into()),
    }
}

/// Waits for the program, and passes SIGTERM and SIGHUP on. Ctrl-C reaches it by itself.
async fn wait(child: &mut Child) -> anyhow::Result<ExitStatus> {
    let mut terminate = signal(SignalKind::terminate()).context("listening for SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("listening for Ctrl-C")?;
    // The program has been started, so under `nohup` it ignores the signal too.
    let mut hangup = signal(SignalKind::hangup()).context("listening for SIGHUP")?;
    let id = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?));
    loop {
        let received = tokio::select! {
            status = child.wait() => return Ok(status?),
            _ = interrupt.recv() => continue,
            _ = terminate.recv() => Signal::TERM,
            _ = hangup.recv() => Signal::HUP,
        };
        if let Some(id) = id {
            // An error says that it has just ended.
            let _ = kill_process(id, received);
        }
    }
}
