//! `Cluster`: the regions that a process can call.

use std::sync::Arc;

use meridian_kms::RegionName;
use meridian_kms::iam::IssuedKey;

use crate::backend::kms::Kms;

/// The regions that can be called.
pub trait Cluster: Send + Sync + 'static {
    /// The region with this name, if the cluster has it.
    fn region(&self, name: &str) -> Option<(RegionName, Arc<dyn Kms>)>;

    /// The names of all regions.
    fn regions(&self) -> Vec<String>;

    /// The region that serves IAM, and STS for regions that the cluster lacks.
    fn home(&self) -> Option<Arc<dyn Kms>> {
        let (_, kms) = self.region(self.regions().first()?)?;
        Some(kms)
    }

    /// A request with this invocation ID is about to be authenticated.
    fn request_arrived(&self, _invocation: &str) {}

    /// How much time the clocks of clients may have skipped.
    fn client_skipped_ms(&self) -> i64 {
        0
    }

    /// Whether the races of requests are being recorded.
    fn finds_races(&self) -> bool {
        false
    }

    /// Whether a fault may apply to GetCallerIdentity in a region. If not, no region is asked.
    fn has_identity_fault(&self, _region: &str) -> bool {
        false
    }

    /// Looks up an access key that this cluster's IAM or STS issued, as a region knows it. `None`
    /// while that region is down or catching up.
    fn holder(
        &self,
        _region: &str,
        _access_key_id: &str,
        _token: Option<&str>,
    ) -> Option<IssuedKey> {
        None
    }
}
