//! Configuration of one node: flags over environment over file over default.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use meridian_input::document::Kind;
use meridian_input::file::{read_secret_text, read_text};
use meridian_input::limits::{CERTIFICATE_FILE, CONFIGURATION_FILE};
use meridian_kms::RegionName;
use meridian_raft::NodeId;
use meridian_tls::ServerTls;
use serde::{Deserialize, Deserializer, Serialize};

pub use crate::config::fsync::Fsync;
use crate::config::overrides::NodeOverrides;
use crate::config::toml_file::{self, check_address, expand_home};
use crate::config::xks::XksSettings;
use crate::secrets::key_files::refuse_public;
use crate::topology::addresses::{NodeAddress, RegionAddresses};
use crate::topology::limits::check_region_count;
use crate::topology::node_name::NodeName;

/// The folder of the Raft log and snapshot, in the data directory.
pub(crate) const RAFT_DIR: &str = "raft";

/// One node of the cluster, as every node's configuration lists it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Peer {
    /// The node's ID in its region, from 1.
    pub id: NodeId,
    /// `host:port` of its peer listener.
    #[serde(deserialize_with = "address")]
    pub address: String,
}

/// What a node shows to clients that want to be encrypted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TlsFiles {
    /// PEM file with the certificate, followed by those that lead to its authority.
    pub certificate_file: PathBuf,
    /// PEM file with the certificate's private key.
    pub key_file: PathBuf,
}

impl TlsFiles {
    /// Reads both, and again whenever one of them has changed.
    ///
    /// # Errors
    /// A file cannot be read, or is not what it has to be.
    pub fn read(&self) -> anyhow::Result<ServerTls> {
        let paths = vec![self.certificate_file.clone(), self.key_file.clone()];
        let files = self.clone();
        ServerTls::reloading(paths, move || files.read_once())
    }

    fn read_once(&self) -> anyhow::Result<ServerTls> {
        let read = |file: &Path| read_secret_text(file, CERTIFICATE_FILE);
        refuse_public(&self.key_file)?;
        let (certificate, key) = (read(&self.certificate_file)?, read(&self.key_file)?);
        ServerTls::with_certificate(certificate.as_bytes(), key.as_bytes()).with_context(|| {
            let (certificate, key) = (&self.certificate_file, &self.key_file);
            format!("using {} with {}", certificate.display(), key.display())
        })
    }
}

/// Everything that one node has to know.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeConfig {
    /// The region that this node serves.
    pub region: RegionName,
    /// This node's ID in its region, from 1.
    pub node_id: NodeId,
    /// `host:port` for clients of this region: AWS JSON and gRPC.
    #[serde(deserialize_with = "address")]
    pub listen: String,
    /// Whether anybody may call who reaches the ports for clients. Without it they have to be on
    /// loopback, unless the seed file enforces authorization. Default: no.
    #[serde(default)]
    pub public: bool,
    /// `host:port` for the other nodes of the cluster.
    #[serde(deserialize_with = "address")]
    pub peer_listen: String,
    /// `host:port` of a front door for all regions; none by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[serde(deserialize_with = "optional_address")]
    pub front_door: Option<String>,
    /// Directory of the log and the snapshots; in memory when left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data_dir: Option<PathBuf>,
    /// File with the secret that all regions share.
    pub cluster_secret_file: PathBuf,
    /// File with the region's root key, the same for all of its nodes.
    pub root_key_file: PathBuf,
    /// PEM file that makes this node one of the cluster: its certificate, its private key, and the
    /// certificate of the nodes' authority. It may be replaced while the node runs. Default: the
    /// node issues its own certificate, under an authority derived from the cluster's secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_certificate_file: Option<PathBuf>,
    /// Whether this node is added to a region that exists, or replaces one that lost its disk. With
    /// an empty directory it does not found the region, and votes only after it has copied the
    /// others' data. Default: no.
    #[serde(default)]
    pub joins: bool,
    /// `meridian up` found no directory of this node's region.
    #[serde(skip)]
    pub is_new_region: bool,
    /// Whether faults may be injected and time may be moved. Default: no.
    #[serde(default)]
    pub allow_chaos: bool,
    /// File for CloudTrail records: of requests to this node's ports, and of what its region does
    /// by itself. None by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub audit_file: Option<PathBuf>,
    /// File for EventBridge events of the region; none by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub events_file: Option<PathBuf>,
    /// Directory for this node's part of the history, one file for each start. `meridian verdict`
    /// reads the parts of all nodes on the machine. None by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub record_dir: Option<PathBuf>,
    /// When a write counts as stored. Default: "durable".
    #[serde(default)]
    pub fsync: Fsync,
    /// A snapshot is made when the log has grown by this many bytes, or by as
    /// much as the last snapshot was long if that is more. Default: 4 MiB.
    #[serde(default = "compaction_bytes_default")]
    pub compaction_bytes: u64,
    /// Make a snapshot after this many entries, too. No limit by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compaction_entries: Option<u64>,
    /// Entries to keep behind a snapshot, for nodes that lag a little. Default: 4096.
    #[serde(default = "compaction_keep_entries_default")]
    pub compaction_keep_entries: u64,
    /// Seed file with accounts, principals and keys. The leader of each region creates that
    /// region's keys. None by default: any signature is accepted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seed_file: Option<PathBuf>,
    /// Refuse calls above AWS's request quotas, multiplied by this factor. Each process counts the
    /// calls to its own ports. No limit by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub throttle: Option<f64>,
    /// PEM file of the root certificate to trust in attestation documents of enclaves. None by
    /// default: every document is refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attestation_root_file: Option<PathBuf>,
    /// What to show to clients that want to be encrypted; others are served, too. None by default:
    /// no client can be encrypted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<TlsFiles>,
    /// Where the proxies of external key stores are. Default: there are none.
    #[serde(default, skip_serializing_if = "XksSettings::is_default")]
    pub xks: XksSettings,
    /// Every node of the cluster, by region, this one included. A region that exists has its members
    /// in its Raft log.
    pub regions: BTreeMap<RegionName, Vec<Peer>>,
}

fn address<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    let address = String::deserialize(deserializer)?.trim().to_owned();
    check_address(&address).map_err(serde::de::Error::custom)?;
    Ok(address)
}

fn optional_address<'de, D: Deserializer<'de>>(it: D) -> Result<Option<String>, D::Error> {
    address(it).map(Some)
}

/// See [`NodeConfig::compaction_bytes`].
pub fn compaction_bytes_default() -> u64 {
    4 * 1024 * 1024
}

/// See [`NodeConfig::compaction_keep_entries`].
pub fn compaction_keep_entries_default() -> u64 {
    4096
}

impl NodeConfig {
    /// The directory of the log and the snapshots.
    pub fn log_dir(&self) -> Option<PathBuf> {
        self.data_dir.as_ref().map(|it| it.join(RAFT_DIR))
    }

    /// Reads a file and lays flags and environment over it.
    ///
    /// # Errors
    /// A file that cannot be read, an unknown or malformed setting, or a node
    /// that the list of regions does not have.
    pub fn load(file: &Path, overrides: NodeOverrides) -> anyhow::Result<NodeConfig> {
        let text = read_text(file, CONFIGURATION_FILE)?;
        NodeConfig::parse(&text, overrides)
            .with_context(|| format!("in the configuration {}", file.display()))
    }

    /// The same from the file's text.
    pub fn parse(text: &str, overrides: NodeOverrides) -> anyhow::Result<NodeConfig> {
        let mut root = toml_file::parse(text)?;
        let overrides = toml_file::parse(&toml::to_string(&overrides)?)?;
        let overridden: Vec<String> = overrides
            .entries()
            .iter()
            .map(|it| it.name.clone())
            .collect();
        // Laid over the text, so that what a flag sets may be missing there.
        if let (Kind::Map(settings), Kind::Map(overrides)) = (&mut root.kind, overrides.kind) {
            settings.retain(|it| !overridden.contains(&it.name));
            settings.extend(overrides);
        }
        let mut config = root
            .read::<NodeConfig>()
            .map_err(|error| match error.field() {
                Some(field) if overridden.iter().any(|it| it == field) => {
                    anyhow::anyhow!("{} (set by a flag or a variable)", error.what())
                }
                _ => error.into(),
            })?;
        let home = std::env::home_dir();
        for path in config.paths() {
            expand_home(path, home.as_deref())?;
        }
        config.check()?;
        Ok(config)
    }

    fn paths(&mut self) -> impl Iterator<Item = &mut PathBuf> {
        let optional = [
            &mut self.data_dir,
            &mut self.node_certificate_file,
            &mut self.audit_file,
            &mut self.events_file,
            &mut self.record_dir,
            &mut self.seed_file,
            &mut self.attestation_root_file,
            &mut self.xks.ca_file,
        ];
        let tls = self.tls.iter_mut();
        let tls = tls.flat_map(|it| [&mut it.certificate_file, &mut it.key_file]);
        let required = [&mut self.cluster_secret_file, &mut self.root_key_file];
        optional.into_iter().flatten().chain(tls).chain(required)
    }

    /// A port for clients that other machines can reach, if there is one.
    pub(crate) fn reachable_port(&self) -> Option<&str> {
        let is_loopback = |address: &str| match address.parse::<SocketAddr>() {
            Ok(address) => address.ip().is_loopback(),
            Err(_) => address.starts_with("localhost:"),
        };
        let ports = [Some(&self.listen), self.front_door.as_ref()];
        let ports = ports.into_iter().flatten().map(String::as_str);
        ports.into_iter().find(|address| !is_loopback(address))
    }

    /// The node that this is for.
    pub(crate) fn name(&self) -> NodeName {
        NodeName {
            region: self.region.clone(),
            id: self.node_id,
        }
    }

    /// Where all nodes of the cluster are.
    pub(crate) fn addresses(&self) -> Vec<RegionAddresses> {
        let address = |peer: &Peer| NodeAddress {
            id: peer.id,
            peer_address: peer.address.clone(),
        };
        let regions = self.regions.iter().map(|(region, peers)| RegionAddresses {
            region: region.clone(),
            address: None,
            nodes: peers.iter().map(address).collect(),
        });
        regions.collect()
    }

    fn check(&self) -> anyhow::Result<()> {
        check_region_count(self.regions.len())?;
        let Some(nodes) = self.regions.get(&self.region) else {
            anyhow::bail!("the section [[regions.{}]] is missing", self.region);
        };
        anyhow::ensure!(
            nodes.iter().any(|peer| peer.id == self.node_id),
            "node {} is missing from [[regions.{}]]",
            self.node_id,
            self.region
        );
        let mut addresses = BTreeMap::new();
        for (region, nodes) in &self.regions {
            // An address stands for its node: it says which certificate to expect there.
            for peer in nodes {
                let node = format!("node {} in [[regions.{region}]]", peer.id);
                if let Some(other) = addresses.insert(&peer.address, node.clone()) {
                    anyhow::bail!("{other} and {node} have the same address, {}", peer.address);
                }
            }
            let mut ids: Vec<NodeId> = nodes.iter().map(|peer| peer.id).collect();
            ids.sort_unstable();
            ids.dedup();
            anyhow::ensure!(
                ids.len() == nodes.len(),
                "two nodes of {region} have the same ID"
            );
            anyhow::ensure!(!ids.contains(&0), "node IDs of {region} must start at 1");
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: &str = r#"
        region = "us-east-1"
        node_id = 1
        listen = "127.0.0.1:4601"
        peer_listen = "127.0.0.1:4701"
        cluster_secret_file = "secrets/cluster.key"
        root_key_file = "secrets/us-east-1.key"
        node_certificate_file = "secrets/us-east-1-node-1.pem"

        [[regions.us-east-1]]
        id = 1
        address = "127.0.0.1:4701"
    "#;

    #[test]
    fn a_flag_wins_over_the_file_and_the_file_over_the_default() {
        let overrides = NodeOverrides {
            listen: Some("127.0.0.1:9".into()),
            ..Default::default()
        };
        let config = NodeConfig::parse(FILE, overrides).unwrap();
        assert_eq!(config.listen, "127.0.0.1:9");
        assert_eq!(config.peer_listen, "127.0.0.1:4701");
        assert!(!config.allow_chaos);
        assert_eq!(config.fsync, Fsync::Durable);
    }

    #[test]
    fn two_nodes_cannot_have_one_address() {
        let text = format!("{FILE}\n[[regions.eu-west-1]]\nid = 2\naddress = \"127.0.0.1:4701\"");
        let error = NodeConfig::parse(&text, NodeOverrides::default()).unwrap_err();
        let both = "node 2 in [[regions.eu-west-1]] and node 1 in [[regions.us-east-1]]";
        assert!(format!("{error:#}").contains(both), "{error:#}");
    }

    #[test]
    fn an_unknown_setting_is_an_error_that_names_it() {
        let text = format!("colour = \"blue\"\n{FILE}");
        let error = NodeConfig::parse(&text, NodeOverrides::default()).unwrap_err();
        assert!(format!("{error:#}").contains("colour"), "{error:#}");
    }

    #[test]
    fn a_wrong_value_is_named_with_its_line_and_what_is_accepted() {
        for (right, wrong, expected) in [
            (
                "address = \"127.0.0.1:4701",
                "address = \"db",
                "line 12, column 9: `address`",
            ),
            (
                "\"127.0.0.1:4601\"",
                "4601",
                "`listen`: \"4601\" is not an address",
            ),
            (
                "node_id = 1",
                "node_id = -1",
                "line 3, column 9: `node_id`: expected a whole",
            ),
            ("node_id = 1\n", "node_id = 1\r", "LF or CRLF"),
            ("node_id = 1", "node_id = 1\nnode_id = 2", "set twice"),
            ("node_id = 1", "node-id = 1", "write `node_id`"),
            (
                "node_id = 1",
                "node_id = 1\nfsync = 'no'",
                "`durable` or `process-crash`",
            ),
            ("node_id = 1", "node_id =\u{a0}1", "no-break space"),
        ] {
            let error = NodeConfig::parse(&FILE.replace(right, wrong), NodeOverrides::default());
            let error = error.unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
        let overrides = NodeOverrides {
            front_door: Some("http://localhost:1".into()),
            ..Default::default()
        };
        let error = NodeConfig::parse(FILE, overrides).unwrap_err().to_string();
        assert!(
            error.starts_with("`front_door`") && error.contains("flag"),
            "{error}"
        );
    }

    #[test]
    fn a_tilde_is_the_home_directory() {
        let text = format!("data_dir = '~/kms'\nthrottle = 0.5\n{FILE}");
        let config = NodeConfig::parse(&text, NodeOverrides::default()).unwrap();
        assert_eq!(
            config.data_dir,
            std::env::home_dir().map(|it| it.join("kms"))
        );
        assert_eq!(config.throttle, Some(0.5));
        assert!(expand_home(&mut "~/kms".into(), None).is_err());
    }

    #[test]
    fn a_node_must_be_on_the_list() {
        let overrides = NodeOverrides {
            node_id: Some(2),
            ..Default::default()
        };
        let error = NodeConfig::parse(FILE, overrides).unwrap_err();
        assert!(format!("{error:#}").contains("node 2"), "{error:#}");
    }
}
