//! The metric that says when the certificates of a process expire.

use std::fmt;
use std::sync::Arc;

use meridian_tls::ServerTls;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, EncodeMetric as _};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use crate::peers::network::Network;

/// Asks at each scrape, so that it reports a renewed certificate.
pub struct CertificateMetrics {
    /// Has the node's certificate, unless all nodes are in one process.
    pub network: Arc<Network>,
    pub for_clients: Option<ServerTls>,
}

impl fmt::Debug for CertificateMetrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CertificateMetrics")
    }
}

impl Collector for CertificateMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let node = match &*self.network {
            Network::Tcp(tls, ..) => tls.expiry(),
            Network::Pipes(_) => Default::default(),
        };
        let for_clients = self.for_clients.as_ref().map(ServerTls::expiry);
        let for_clients = for_clients.unwrap_or_default();
        let name = "certificate_expiry_timestamp_seconds";
        let help = "When a certificate in use expires, as Unix time";
        let mut metric = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
        for (certificate, expiry) in [
            ("node", node.certificate),
            ("node_authority", node.authority),
            ("tls", for_clients.certificate),
            ("tls_authority", for_clients.authority),
        ] {
            if let Some(seconds) = expiry {
                let labels = [("certificate", certificate)];
                ConstGauge::new(seconds).encode(metric.encode_family(&labels)?)?;
            }
        }
        Ok(())
    }
}
