//! `Auditor`: where audit records are written.

use std::io;

/// Keeps the audit log of a process.
pub trait Auditor: Send + Sync {
    /// Checks that all earlier records are written.
    ///
    /// # Errors
    /// A record is still waiting, so that of a new request could not be written either.
    fn ready(&self) -> io::Result<()>;

    /// Writes the record of a request, before its response is sent.
    ///
    /// `region` is empty when the request did not get as far as naming one that
    /// exists; `record` is a CloudTrail record.
    ///
    /// # Errors
    /// It could not be written. It is kept, and written before anything else.
    fn write(&self, region: &str, record: &serde_json::Value) -> io::Result<()>;
}
