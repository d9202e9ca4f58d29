//! `RegionHealth`: what gRPC's health service asks the node.

use futures::future::BoxFuture;
use meridian_kms::RegionName;

pub trait RegionHealth: Send + Sync {
    /// Whether a region of the port serves requests now.
    fn is_serving<'a>(&'a self, region: &'a RegionName) -> BoxFuture<'a, bool>;
}

impl<F: Fn(&RegionName) -> bool + Send + Sync> RegionHealth for F {
    fn is_serving<'a>(&'a self, region: &'a RegionName) -> BoxFuture<'a, bool> {
        Box::pin(std::future::ready(self(region)))
    }
}
