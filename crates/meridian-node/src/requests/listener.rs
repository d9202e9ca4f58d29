//! Shows the harness every request of a process. The request log only samples them, and the history
//! has only those that reach a region.

use meridian_api::RequestRecord;

pub trait RequestListener: Send + Sync {
    /// A request to KMS, STS or IAM has ended.
    fn finished(&self, request: &RequestRecord);

    /// A request for another AWS service has arrived. An unsigned one names no service.
    fn other_service(&self, service: Option<&str>);
}
