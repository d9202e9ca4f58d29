//! The flags that `test` and `hunt` share: the cluster, and how the application is run.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, ValueEnum};
use meridian_harness::app::AppOptions;
use meridian_harness::{ClusterOptions, Target};
use meridian_kms::{AccountId, RegionName};

use crate::args::{account_id, listen_address, plain_url};
use crate::commands::up::DEFAULT_DATA_DIR;
use crate::flags::Item;
use crate::shell::CommandLine;
use crate::web_console::EmbeddedConsole;

#[derive(Args)]
pub struct ClusterArgs {
    /// Load accounts, users and keys from this seed file
    #[arg(help_heading = "Cluster options")]
    #[arg(long, alias = "keys", value_name = "FILE")]
    seed_file: Option<PathBuf>,
    /// Restore a snapshot from `meridian snapshot save`
    #[arg(help_heading = "Cluster options")]
    #[arg(long, value_name = "FILE")]
    from: Option<PathBuf>,
    /// Key files for a snapshot without secrets [default: ./meridian-data/secrets]
    #[arg(help_heading = "Cluster options")]
    #[arg(long, value_name = "DIR", requires = "from")]
    secrets_dir: Option<PathBuf>,
    /// Initial regions [default: us-east-1,eu-west-1,ap-southeast-2]
    ///
    /// Any other AWS region starts at its first request.
    #[arg(help_heading = "Cluster options")]
    #[arg(long, value_name = "REGION,...", value_delimiter = ',', value_parser = Item(str::parse::<RegionName>))]
    pub regions: Vec<RegionName>,
    /// Address or port, if your application has a fixed endpoint [default: a free port]
    #[arg(help_heading = "Cluster options")]
    #[arg(long, value_name = "ADDR", value_parser = listen_address)]
    pub listen: Option<SocketAddr>,
    /// Allow unauthenticated access from other hosts, such as containers
    #[arg(help_heading = "Cluster options")]
    #[arg(long, requires = "listen")]
    public: bool,
    /// Forward requests for other AWS services to this URL, instead of rejecting them
    #[arg(help_heading = "Cluster options")]
    #[arg(long, value_name = "URL", value_parser = plain_url)]
    others: Option<http::Uri>,
    /// Account for access key IDs that are not account IDs [default: 000000000000]
    ///
    /// moto uses 123456789012.
    #[arg(help_heading = "Cluster options")]
    #[arg(long, value_name = "ID", value_parser = account_id)]
    default_account: Option<AccountId>,
    /// Intercept the real KMS, STS and IAM hosts with an HTTPS proxy
    ///
    /// For an application that ignores AWS_ENDPOINT_URL_KMS. Other AWS hosts are blocked.
    #[arg(help_heading = "Cluster options")]
    #[arg(long)]
    as_aws: bool,
    /// Keep your real AWS credentials and configuration
    ///
    /// Only KMS requests go to the cluster. All other requests reach your AWS account.
    #[arg(help_heading = "Cluster options")]
    #[arg(long)]
    real_aws: bool,
    /// When to reset the cluster
    #[arg(help_heading = "Cluster options")]
    #[arg(long, value_enum, value_name = "SCOPE", default_value_t = Isolation::Run)]
    isolate: Isolation,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Isolation {
    /// Never: tests without the `meridian` fixture share one cluster
    Run,
    /// Between the tests of a pytest run
    Test,
}

impl ClusterArgs {
    pub fn target(&self) -> Target {
        let beside_data = || PathBuf::from(DEFAULT_DATA_DIR).join("secrets");
        Target::New(Box::new(ClusterOptions {
            seed_file: self.seed_file.clone(),
            from: self.from.clone(),
            secrets_dir: self.secrets_dir.clone().unwrap_or_else(beside_data),
            listen: self.listen,
            public: self.public,
            others: self.others.clone(),
            default_account: self.default_account.unwrap_or_default(),
            console: Some(&EmbeddedConsole),
            ..ClusterOptions::default()
        }))
    }

    pub fn app_options(&self) -> AppOptions {
        AppOptions {
            as_aws: self.as_aws,
            real_aws: self.real_aws,
            regions: self.regions.iter().map(ToString::to_string).collect(),
            isolate_tests: self.isolate == Isolation::Test,
            ..AppOptions::default()
        }
    }

    /// Adds the flags that were given to the line that repeats a run.
    pub fn add_to(&self, line: &mut CommandLine) {
        let regions: Vec<&str> = self.regions.iter().map(RegionName::as_str).collect();
        line.option("--seed-file", self.seed_file.as_ref());
        line.option("--from", self.from.as_ref());
        line.option("--secrets-dir", self.secrets_dir.as_ref());
        line.option(
            "--regions",
            (!regions.is_empty()).then(|| regions.join(",")),
        );
        line.option("--listen", self.listen.map(|it| it.to_string()));
        line.switch("--public", self.public);
        line.option("--others", self.others.as_ref().map(ToString::to_string));
        let account = self.default_account.map(|it| it.to_string());
        line.option("--default-account", account);
        line.switch("--as-aws", self.as_aws);
        line.switch("--real-aws", self.real_aws);
        line.option(
            "--isolate",
            (self.isolate == Isolation::Test).then_some("test"),
        );
    }
}
