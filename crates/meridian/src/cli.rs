//! The command line as a whole: the list of commands, and the flags that all
//! client commands share. The flags of one command are in its own file.

use std::net::SocketAddr;

use clap::{Args, Parser, Subcommand, ValueEnum};
pub use meridian_harness::client::{DEFAULT_ENDPOINT, DEFAULT_REGIONS};

use crate::client::Cluster;
use crate::commands::{
    chaos, clock, completions, demo, env, health, hunt, judge, key, node, replay, reset, run,
    scenario, secrets, simulate, snapshot, status, test, up, verdict,
};

/// Reads where a front door shall listen: an address, or a port of this machine.
pub fn listen_address(text: &str) -> Result<SocketAddr, String> {
    match text.parse::<u16>() {
        Ok(port) => Ok(SocketAddr::from(([127, 0, 0, 1], port))),
        Err(_) => text
            .parse()
            .map_err(|_| "write it like 127.0.0.1:4599, or only the port".into()),
    }
}

/// Reads the ID of an AWS account.
pub fn account_id(text: &str) -> Result<meridian_kms::AccountId, String> {
    text.parse()
        .map_err(|_| "an account ID has 12 digits".into())
}

/// Reads a URL that begins with `http://`.
pub fn plain_url(text: &str) -> Result<http::Uri, String> {
    let url: Option<http::Uri> = text.parse().ok();
    let url = url.filter(|it| it.scheme_str() == Some("http") && it.path() == "/");
    url.ok_or_else(|| "write it like http://127.0.0.1:4566".into())
}

#[derive(Parser)]
#[command(
    name = "meridian",
    version,
    about = "A test cluster with several regions that speaks the AWS KMS API",
    long_about = "A test cluster with several regions that speaks the AWS KMS API.\n\nNew here? \
                  `meridian demo rotation` shows in a few seconds what it does, and `meridian up` \
                  starts a cluster to work with.",
    propagate_version = true
)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Subcommand)]
pub enum Command {
    /// Start a whole cluster in one process
    Up(up::UpArgs),
    /// Run the tests of an application in a cluster of their own, and say whether it survives
    Test(test::TestArgs),
    /// Find the faults that an application does not survive
    Hunt(hunt::HuntArgs),
    /// Start a program for which AWS KMS is a running cluster, whatever the program can be told
    Run(run::RunArgs),
    /// Print the environment variables that point a program at a cluster and away from your AWS
    /// account, as JSON
    Env(env::EnvArgs),
    /// Run one node of a cluster of many processes
    Node(node::NodeArgs),
    /// Create the key files that the nodes of a cluster share
    Secrets(secrets::SecretsArgs),
    /// Create, rotate, change and show keys, in all their regions at once
    Key(key::KeyArgs),
    /// Inject faults into a running cluster, and end them
    Chaos(chaos::ChaosArgs),
    /// Show how each region of a running cluster is
    Status(status::StatusArgs),
    /// Exit with 0 if a running cluster is ready for requests, and with 1 if it is not
    Health(health::HealthArgs),
    /// Show the time of a running cluster, or move it forward
    Clock(clock::ClockArgs),
    /// Return a running cluster to its seed: keys, principals, faults and clock
    Reset(reset::ResetArgs),
    /// Save a running cluster to a file that `up --from` and `test --from` start from
    Snapshot(snapshot::SnapshotArgs),
    /// Watch Meridian at work, with every step explained and checked
    Demo(demo::DemoArgs),
    /// Run thousands of small clusters with faults, in virtual time, and check every promise
    Simulate(simulate::SimulateArgs),
    /// Check and run scenarios: files with a timeline of faults and calls
    Scenario(scenario::ScenarioArgs),
    /// Replay a problem that others had with multi-Region keys in production
    Replay(replay::ReplayArgs),
    /// Check every promise in a recorded history
    Judge(judge::JudgeArgs),
    /// Check every promise on a running cluster that was started with `up --record FILE`
    Verdict(verdict::VerdictArgs),
    /// Print the script that completes commands and flags in a shell
    Completions(completions::CompletionsArgs),
}

impl Command {
    /// What its user wants to read; text unless the command can do otherwise.
    pub fn output(&self) -> OutputFormat {
        match self {
            Self::Key(args) => args.client.output,
            Self::Chaos(args) => args.client.output,
            Self::Status(args) => args.client.output,
            Self::Clock(args) => args.client.output,
            Self::Reset(args) => args.client.output,
            Self::Snapshot(args) => args.client.output,
            Self::Up(args) => args.output,
            Self::Simulate(args) => args.output,
            Self::Scenario(args) => args.output(),
            Self::Replay(args) => args.how.output,
            Self::Judge(args) => args.output,
            Self::Verdict(args) => args.client.output,
            Self::Test(args) => args.output,
            Self::Hunt(args) => args.output,
            Self::Env(_) => OutputFormat::Json,
            Self::Run(_)
            | Self::Node(_)
            | Self::Secrets(_)
            | Self::Demo(_)
            | Self::Health(_)
            | Self::Completions(_) => OutputFormat::Table,
        }
    }
}

/// The flags of every client command.
#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "Common options")]
pub struct ClientArgs {
    /// Front door of the cluster
    #[arg(
        long,
        global = true,
        env = "MERIDIAN_ENDPOINT",
        value_name = "URL",
        default_value = DEFAULT_ENDPOINT
    )]
    pub endpoint: String,
    /// Act as this account, a number of 12 digits [default: the cluster's default account]
    #[arg(long, global = true, env = "MERIDIAN_ACCOUNT", value_name = "ID")]
    pub account: Option<String>,
    /// Format of standard output
    #[arg(long, global = true, value_enum, default_value_t = OutputFormat::Table)]
    pub output: OutputFormat,
}

impl ClientArgs {
    /// # Errors
    /// The URL or the account is invalid, or nothing answers.
    pub async fn connect(&self) -> anyhow::Result<Cluster> {
        Cluster::connect_to(&self.endpoint, self.account.as_deref()).await
    }
}

/// Who reads the answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum OutputFormat {
    /// Text and tables
    Table,
    /// One JSON document
    Json,
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn the_command_line_is_well_formed() {
        Cli::command().debug_assert();
    }

    #[test]
    fn shared_flags_may_come_before_or_after_the_subcommand() {
        for line in [
            "meridian key --endpoint http://x:1 show k",
            "meridian key show k --endpoint http://x:1",
        ] {
            let cli = Cli::try_parse_from(line.split(' ')).unwrap();
            let Command::Key(args) = cli.command else {
                panic!("{line} is a key command")
            };
            assert_eq!(args.client.endpoint, "http://x:1", "{line}");
        }
    }

    #[test]
    fn a_port_alone_is_one_of_this_machine() {
        let listen = |text| listen_address(text).map(|address| address.to_string());
        assert_eq!(listen("4599").as_deref(), Ok("127.0.0.1:4599"));
        assert_eq!(listen("0.0.0.0:80").as_deref(), Ok("0.0.0.0:80"));
        assert_eq!(listen("[::1]:80").as_deref(), Ok("[::1]:80"));
        for wrong in ["", "localhost", "70000", "127.0.0.1"] {
            assert!(listen(wrong).unwrap_err().contains("4599"), "{wrong}");
        }
    }

    #[test]
    fn an_import_says_where_to() {
        let parse = |line: &str| Cli::try_parse_from(line.split(' ')).map(|_| ());
        assert!(parse("meridian key import k --random").is_err());
        assert!(parse("meridian key import k --all-regions").is_err());
        assert!(parse("meridian key import k --random --all-regions --region eu-west-1").is_err());
        assert!(parse("meridian key import k --random --all-regions").is_ok());
        assert!(parse("meridian key import k --material f --region eu-west-1").is_ok());
        assert!(parse("meridian key import k --material f --material g --again").is_ok());
        assert!(parse("meridian key import k --again").is_ok());
        assert!(parse("meridian key import k --random --again").is_err());
        assert!(parse("meridian key import k --random --material f --all-regions").is_err());
        assert!(parse("meridian key import k --material f --again --all-regions").is_err());
    }
}
