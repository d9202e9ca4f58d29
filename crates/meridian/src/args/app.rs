//! The flags that `test` and `hunt` share for the application.

use clap::{Args, ValueEnum};
use meridian_harness::app::AppOptions;

use crate::args::cluster::ClusterArgs;

#[derive(Args)]
pub struct AppArgs {
    /// Intercept the real KMS, STS and IAM hosts with an HTTPS proxy
    ///
    /// For an application that ignores AWS_ENDPOINT_URL_KMS. Other AWS hosts are blocked.
    #[arg(help_heading = "Application options")]
    #[arg(long)]
    as_aws: bool,
    /// Keep your real AWS credentials and configuration
    ///
    /// Only KMS requests go to the cluster. All other requests reach your AWS account.
    #[arg(help_heading = "Application options")]
    #[arg(long)]
    real_aws: bool,
    /// When to reset the cluster
    #[arg(help_heading = "Application options")]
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

impl AppArgs {
    pub fn options(&self, cluster: &ClusterArgs) -> AppOptions {
        AppOptions {
            as_aws: self.as_aws,
            real_aws: self.real_aws,
            regions: cluster.region_names(),
            isolate_tests: self.isolate == Isolation::Test,
            ..AppOptions::default()
        }
    }
}
