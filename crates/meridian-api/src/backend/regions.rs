//! `Regions`: the part of a cluster that one port serves.

use std::sync::Arc;

use meridian_kms::RegionName;
use meridian_kms::iam::IssuedKey;

use crate::backend::cluster::Cluster;
use crate::backend::kms::Kms;

/// The regions that a port serves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Scope {
    /// All regions. Each request names its own.
    Cluster,
    /// One region, like an AWS endpoint. Requests for other regions are rejected.
    Region(String),
}

#[derive(Clone)]
pub(crate) struct Regions {
    pub(crate) cluster: Arc<dyn Cluster>,
    pub(crate) scope: Scope,
}

impl Regions {
    /// The region with this name, if this port serves it.
    pub(crate) fn get(&self, name: &str) -> Option<(RegionName, Arc<dyn Kms>)> {
        match &self.scope {
            Scope::Region(own) if own != name => None,
            Scope::Region(_) | Scope::Cluster => self.cluster.region(name),
        }
    }

    /// The region of a port with [`Scope::Region`].
    pub(crate) fn port_region(&self) -> Option<RegionName> {
        match &self.scope {
            Scope::Region(own) => own.parse().ok(),
            Scope::Cluster => None,
        }
    }

    pub(crate) fn names(&self) -> Vec<String> {
        match &self.scope {
            Scope::Region(own) => vec![own.clone()],
            Scope::Cluster => self.cluster.regions(),
        }
    }

    pub(crate) fn first(&self) -> Option<(RegionName, Arc<dyn Kms>)> {
        self.get(self.names().first()?)
    }

    /// The region of a port that serves exactly one.
    pub(crate) fn only(&self) -> Option<(RegionName, Arc<dyn Kms>)> {
        match self.names().as_slice() {
            [only] => self.get(only),
            _ => None,
        }
    }

    /// IAM runs in one region, whatever the port.
    pub(crate) fn for_iam(&self) -> Option<Arc<dyn Kms>> {
        self.cluster.home()
    }

    /// STS also answers requests for regions that the cluster lacks, as its global endpoint does.
    pub(crate) fn for_sts(&self, region: &str) -> Option<Arc<dyn Kms>> {
        match self.cluster.regions().iter().any(|it| it == region) {
            true => self.cluster.region(region).map(|(_, kms)| kms),
            false => self.cluster.home(),
        }
    }

    /// See [`Cluster::holder`].
    pub(crate) fn issued_key(
        &self,
        region: &str,
        access_key_id: &str,
        token: Option<&str>,
    ) -> Option<IssuedKey> {
        self.cluster.holder(region, access_key_id, token)
    }
}
