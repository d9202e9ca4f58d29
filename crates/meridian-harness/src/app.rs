//! The application under test: its environment, its process, and the proxy for AWS's own hosts.

pub mod aws_proxy;
pub mod launchers;
pub mod trust;

mod aws_config;
mod capture;
pub(crate) mod env;
pub(crate) mod env_var;
pub(crate) mod isolate;
pub(crate) mod moto;
mod process;
pub mod project_file;
mod resource_limits;

use std::sync::Arc;
use std::time::Duration;

use crate::skip_waits::SkipWaits;
use crate::test_runner::Plugins;

pub(crate) use capture::OutputTail;
pub use env::{AppEnv, grpc_target};
pub use env_var::env_var;
pub use process::{Exit, Output, run_shell};
pub(crate) use process::{run_process, unread_input_warning};
pub use resource_limits::{original_limits, spawn};

/// How the application is run.
#[derive(Clone, Default)]
pub struct AppOptions {
    /// Answer for AWS's own hosts through an HTTPS proxy.
    pub as_aws: bool,
    /// Keep the user's AWS credentials and configuration.
    pub real_aws: bool,
    /// The name or the ARN of the role that the application runs as.
    pub role: Option<String>,
    /// The regions that the user has asked for, if any. The default region is one of them.
    pub regions: Vec<String>,
    /// Leave the variables for the default region as the user has them.
    pub no_default_region: bool,
    /// Reset the cluster between the tests of a pytest run.
    pub isolate_tests: bool,
    /// The secret access key of the test credentials, if it is not `test`.
    pub test_secret: Option<String>,
    /// Keep the key of every request, for a `SeedDraft`.
    pub records_keys: bool,
    /// A run without any call may pass.
    pub allow_no_calls: bool,
    pub skip_waits: SkipWaits,
    pub output: Output,
    /// A service's output is otherwise only captured.
    pub shows_service_output: bool,
    /// Keeps the end of the output in the result. The command then writes to pipes, not to a
    /// terminal.
    pub capture_output: bool,
    /// Records a trace with these plugins. A scenario that names tests installs its own otherwise.
    pub plugins: Option<Arc<Plugins>>,
    /// The trace gets the races of the run.
    pub finds_races: bool,
    /// With plugins: ends the command if no test starts or ends, and no test fault affects a call,
    /// for this long.
    pub stall_limit: Option<Duration>,
}
