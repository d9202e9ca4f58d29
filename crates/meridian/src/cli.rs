//! The list of commands. The flags of one command are in its own file, and shared flags in `args`.

use clap::{Parser, Subcommand};

use crate::args::OutputFormat;
use crate::commands::{
    chaos, clock, completions, demo, down, env, health, hunt, key, logs, member, node, proto,
    replay, reset, run, scenario, secrets, seed, simulate, snapshot, status, test, up, verdict,
};

#[derive(Parser)]
#[command(
    name = "meridian",
    version,
    about = "A local multi-Region AWS KMS for testing applications against lag and faults",
    propagate_version = true
)]
pub struct Cli {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Subcommand)]
pub enum Command {
    /// Start a local cluster
    ///
    /// The cluster runs in one process and serves the AWS KMS API for all regions at one endpoint.
    /// Open that endpoint in a browser for the web console. The command prints the `export` lines
    /// that point an AWS SDK, the AWS CLI or a gRPC client at it.
    Up(up::UpArgs),
    /// Stop a cluster that `up --detach` started
    ///
    /// Returns when the cluster has exited and its port is free. It also succeeds if no cluster is
    /// running, and fails if the port belongs to another process. The data directory is kept.
    Down(down::DownArgs),
    /// Show the requests that a cluster received, and why they failed
    ///
    /// The cluster keeps its most recent requests in memory. The log never contains plaintexts or
    /// key material. Times are in UTC, and `--output json` prints one request per line. If the
    /// cluster enforces authorization, you need the permission meridian:ReadHistory.
    Logs(logs::LogsArgs),
    /// Run your tests with replication lag and the faults you choose
    #[command(long_about = test::ABOUT)]
    Test(test::TestArgs),
    /// Search for faults that make your tests fail
    #[command(long_about = hunt::ABOUT)]
    Hunt(hunt::HuntArgs),
    /// Run a program with its KMS traffic redirected to a running cluster
    ///
    /// Sets the endpoint variables and test credentials. An HTTPS proxy also redirects programs
    /// that ignore those variables, and blocks other AWS hosts. Exits with the exit code of the
    /// program.
    Run(run::RunArgs),
    /// Print the `export` lines that point AWS and gRPC clients at a cluster
    ///
    /// Apply them with `eval "$(meridian env)"`. They use HTTP, and include test credentials unless
    /// AWS_ACCESS_KEY_ID is set.
    ///
    /// With --dir, it prints JSON for the client packages: the variables to `set` and to `unset`, so
    /// that a program uses the cluster and cannot use your AWS credentials. `real_aws` has the
    /// variables that keep your credentials and redirect only KMS.
    Env(env::EnvArgs),
    /// Run one node of a multi-process cluster
    Node(node::NodeArgs),
    /// List, add, move and remove the nodes of a running region
    ///
    /// Changes need a multi-process cluster, and the permission meridian:ChangeMembers if it
    /// enforces authorization. A change that would leave a region without a majority is refused.
    /// If a change is interrupted, run the same command again.
    Member(member::MemberArgs),
    /// Create the keys and certificates for a multi-process cluster
    Secrets(secrets::SecretsArgs),
    /// Create, rotate and inspect keys across regions
    Key(key::KeyArgs),
    /// Inject faults: outages, partitions, latency, throttling
    Chaos(chaos::ChaosArgs),
    /// Show the state of each region
    #[command(long_about = status::ABOUT)]
    Status(status::StatusArgs),
    /// Check whether a cluster is ready, for health checks
    ///
    /// Exits with 0 if every region is healthy, the seed file is loaded and the init scripts have
    /// finished, and with 1 otherwise. It needs no credentials. Use this command in CI to check
    /// that a cluster is ready; `meridian status` shows the details.
    Health(health::HealthArgs),
    /// Skip time, or show or advance the clock of a cluster
    Clock(clock::ClockArgs),
    /// Reset a cluster to its initial state
    ///
    /// Resets keys, principals, faults and the clock to what the seed file and the options of
    /// `meridian up` specify. A cluster with a data directory needs `up --allow-reset`. For the
    /// fault that resets connections, see `meridian chaos reset`.
    Reset(reset::ResetArgs),
    /// Save the state of a cluster to a file, or restore a node from one
    ///
    /// `meridian up --from FILE` and `meridian test --from FILE` start from a snapshot. For a
    /// multi-process cluster, `meridian snapshot restore` fills the data directory of each node.
    Snapshot(snapshot::SnapshotArgs),
    /// Create a seed file from your existing keys
    Seed(seed::SeedArgs),
    /// Run a short guided demo
    Demo(demo::DemoArgs),
    /// Test Meridian itself in a deterministic simulation
    ///
    /// Runs simulated clusters with random requests and faults, and checks the consistency
    /// guarantees. The same random seed always gives the same run. Your application is not
    /// involved: for that, use `meridian test` or `meridian hunt`. To simulate a scenario of your
    /// own, use `meridian scenario run FILE --simulate`.
    Simulate(simulate::SimulateArgs),
    /// Validate and run scenarios: YAML timelines of requests and faults
    Scenario(scenario::ScenarioArgs),
    /// Replay a known production incident
    ///
    /// Each replay is a built-in scenario that runs on a cluster of its own. In real time it can
    /// take several minutes; with --simulate it finishes at once.
    Replay(replay::ReplayArgs),
    /// Check Meridian's consistency guarantees, on a cluster or in a history file
    ///
    /// Without FILE, it checks a cluster that was started with `meridian up --record`. It waits until
    /// the regions are in sync, decrypts the recorded ciphertexts in every region, and checks the
    /// history.
    #[command(alias = "judge")]
    Verdict(verdict::VerdictArgs),
    /// Write the .proto files for gRPC, which `up` serves at 127.0.0.1:4599
    ///
    /// Generate a client from them, and connect it to $MERIDIAN_GRPC_TARGET. `up` and `env` print
    /// that variable, and `test` and `hunt` set it.
    Proto(proto::ProtoArgs),
    /// Print a shell completion script
    Completions(completions::CompletionsArgs),
}

impl Command {
    /// What its user wants to read; text unless the command can do otherwise.
    pub fn output(&self) -> OutputFormat {
        match self {
            Self::Key(args) => args.client.output,
            Self::Chaos(args) => args.client.output,
            Self::Status(args) => args.client.output,
            Self::Member(args) => args.client.output,
            Self::Clock(args) => args.client.output,
            Self::Reset(args) => args.client.output,
            Self::Snapshot(args) => args.client.output,
            Self::Logs(args) => args.client.output,
            Self::Up(args) => args.output,
            Self::Down(args) => args.output,
            Self::Simulate(args) => args.output,
            Self::Scenario(args) => args.output(),
            Self::Replay(args) => args.how.output,
            Self::Verdict(args) => args.client.output,
            Self::Test(args) => args.output,
            Self::Hunt(args) => args.output,
            Self::Env(args) if args.directory.is_some() => OutputFormat::Json,
            Self::Env(_)
            | Self::Proto(_)
            | Self::Run(_)
            | Self::Node(_)
            | Self::Secrets(_)
            | Self::Seed(_)
            | Self::Demo(_)
            | Self::Health(_)
            | Self::Completions(_) => OutputFormat::Table,
        }
    }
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
            "meridian key show k --endpoint http://y:2 --endpoint http://x:1",
            "meridian key show k --endpoint http://x:1 --account 1 --account 1",
            "meridian key show k --endpoint http://x:1 --output table --output json",
        ] {
            let cli = Cli::try_parse_from(line.split(' ')).unwrap();
            let Command::Key(args) = cli.command else {
                panic!("{line} is a key command")
            };
            assert_eq!(args.client.endpoint, "http://x:1", "{line}");
        }
    }

    #[test]
    fn a_renamed_flag_keeps_its_released_name() {
        for (line, names) in [
            ("key rotate k --X random", ["material", "new-material"]),
            ("key show k --X eu-west-1", ["lookup-region", "from"]),
            ("up --X", ["fixed-regions", "only"]),
            ("up --X f", ["audit-file", "audit"]),
            ("up --X f", ["events-file", "events"]),
            ("verdict --X 1s", ["timeout", "wait"]),
            ("X f --report d -v --output json", ["verdict", "judge"]),
            ("env --endpoint e --X d", ["dir", "directory"]),
            ("chaos hold-material a --X 0", ["material-id", "material"]),
        ] {
            for name in names {
                let line = format!("meridian {}", line.replace('X', name));
                assert!(Cli::try_parse_from(line.split(' ')).is_ok(), "{line}");
            }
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
