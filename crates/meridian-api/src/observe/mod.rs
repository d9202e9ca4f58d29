//! Reports each request to the metrics, the request log and the audit log.

pub(crate) mod observation;
pub(crate) mod observer;
pub(crate) mod request_record;
pub(crate) mod stream_observation;
