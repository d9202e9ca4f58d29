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
    /// Secret access key of the test credentials [default: test]
    ///
    /// For Ansible, which masks the secret wherever it appears in a result. It is printed, so do not
    /// use a real one.
    #[arg(help_heading = "Application options")]
    #[arg(long, value_name = "TEXT", value_parser = test_secret, conflicts_with = "real_aws")]
    test_secret: Option<String>,
    /// Run as this IAM role, given by name or ARN
    ///
    /// The role comes from --seed-file or --from. Its permissions apply, and its trust policy is not
    /// checked.
    #[arg(help_heading = "Application options")]
    #[arg(long, value_name = "ROLE", conflicts_with_all = ["real_aws", "test_secret"])]
    role: Option<String>,
    /// Do not set AWS_REGION and AWS_DEFAULT_REGION
    ///
    /// For an application that prefers them to its own configuration, as Vault does.
    #[arg(help_heading = "Application options")]
    #[arg(long)]
    no_default_region: bool,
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

/// The AWS files have no quoting that all SDKs read.
fn test_secret(text: &str) -> Result<String, &'static str> {
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "/+=._-".contains(it);
    match !text.is_empty() && text.chars().all(is_allowed) {
        true => Ok(text.to_owned()),
        false => Err("expected letters, digits or /+=._-"),
    }
}

impl AppArgs {
    pub fn options(&self, cluster: &ClusterArgs) -> AppOptions {
        AppOptions {
            as_aws: self.as_aws,
            real_aws: self.real_aws,
            no_default_region: self.no_default_region,
            role: self.role.clone(),
            test_secret: self.test_secret.clone(),
            regions: cluster.region_names(),
            isolate_tests: self.isolate == Isolation::Test,
            ..AppOptions::default()
        }
    }
}
