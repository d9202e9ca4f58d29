//! What a run reports to its caller while it runs.

use std::sync::Arc;

use meridian_scenario::StepRecord;

/// Progress of a run.
pub enum Event<'a> {
    /// The shared cluster is ready at this endpoint.
    ClusterStarted(&'a str),
    /// Something that the user must know before the command starts.
    Warning(&'a str),
    StepEnded(&'a StepRecord),
    /// The proxy refused a connection to this host of AWS.
    AwsHostRefused(&'a str),
}

pub type OnEvent = Arc<dyn Fn(Event<'_>) + Send + Sync>;
