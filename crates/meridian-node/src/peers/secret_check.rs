//! Two nodes of one region compare their secrets before a connection carries anything else. A node
//! with another root key could store the region's data, but not decrypt it.
//!
//! Each side sends a hash of the secret's check value and of keying material that is exported from
//! this TLS session (RFC 8446, section 7.5), so it is worthless on any other connection.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fmt, io};

use meridian_raft::NodeId;
use sha2::{Digest as _, Sha256};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::Instant;

use crate::topology::node_name::NodeName;

/// The label for the TLS exporter.
pub const EXPORTER_LABEL: &[u8] = b"EXPERIMENTAL meridian secret check v1";

const GREETING: &[u8; 8] = b"secrets1";

/// Nodes that differ retry every second, so one that stays away for longer has stopped.
const MISMATCH_LASTS: Duration = Duration::from_secs(5);

/// In the order of the check values.
const SECRETS: [Secret; 2] = [Secret::RootKey, Secret::ClusterSecret];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Secret {
    RootKey,
    ClusterSecret,
}

impl Secret {
    /// The setting that names its file.
    pub fn setting(self) -> &'static str {
        match self {
            Secret::RootKey => "root_key_file",
            Secret::ClusterSecret => "cluster_secret_file",
        }
    }

    /// What to do about `node`, which has the wrong one.
    pub fn remedy(self, node: &str) -> String {
        format!(
            "stop {node}, set its {} to a copy of the file that the region was created with, empty \
             its data directory, and start it again",
            self.setting()
        )
    }
}

impl fmt::Display for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Secret::RootKey => "root key",
            Secret::ClusterSecret => "cluster secret",
        })
    }
}

/// The two ends of a connection send different hashes, so that neither can echo the other's.
#[derive(Clone, Copy)]
pub enum Side {
    Client,
    Server,
}

pub struct SecretCheck {
    node: NodeName,
    check_values: [[u8; 8]; 2],
    /// The last comparison with each node of the region, and the secret that differed.
    results: Mutex<BTreeMap<NodeId, (Instant, Option<Secret>)>>,
}

impl SecretCheck {
    /// For a node with these [check values](meridian_crypto::Vault::check_values).
    pub fn new(node: NodeName, check_values: [[u8; 8]; 2]) -> SecretCheck {
        SecretCheck {
            node,
            check_values,
            results: Mutex::default(),
        }
    }

    /// The node whose secrets these are.
    pub fn node(&self) -> &NodeName {
        &self.node
    }

    /// Does nothing if the peer is in another region, which has another root key.
    ///
    /// # Errors
    /// A secret differs, or the connection fails.
    pub async fn compare(
        &self,
        stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
        exported: &[u8; 32],
        side: Side,
        peer: &NodeName,
    ) -> io::Result<()> {
        if peer.region != self.node.region {
            return Ok(());
        }
        let hashes = |side: Side| {
            self.check_values.map(|value| {
                let hash = Sha256::new().chain_update(exported);
                let hash = hash.chain_update([side as u8]).chain_update(value);
                hash.finalize().to_vec()
            })
        };
        let message = [GREETING.to_vec(), hashes(side).concat()].concat();
        stream.write_all(&message).await?;
        stream.flush().await?;
        let mut greeting = [0; GREETING.len()];
        stream.read_exact(&mut greeting).await?;
        if greeting != *GREETING {
            let why = format!(
                "{peer} runs an older build: stop all nodes, then start them with the same one"
            );
            return Err(io::Error::new(io::ErrorKind::Unsupported, why));
        }
        let mut received = [0; 64];
        stream.read_exact(&mut received).await?;
        let expected = hashes(match side {
            Side::Client => Side::Server,
            Side::Server => Side::Client,
        });
        let mut compared = SECRETS.into_iter().zip(expected).zip(received.chunks(32));
        let differing = compared.find(|((_, expected), received)| expected != received);
        self.record(peer, differing.map(|((secret, _), _)| secret))
    }

    fn record(&self, peer: &NodeName, differing: Option<Secret>) -> io::Result<()> {
        let is_new = self.mismatch(peer.id) != differing;
        self.results().insert(peer.id, (Instant::now(), differing));
        let Some(secret) = differing else {
            return Ok(());
        };
        let why = format!(
            "{peer} has another {secret} than node {}: {}",
            self.node.id,
            secret.remedy("the node with the wrong one")
        );
        if is_new {
            tracing::error!("refused a connection: {why}");
        }
        Err(io::Error::new(io::ErrorKind::PermissionDenied, why))
    }

    /// The secret in which another node of the region differs.
    pub fn mismatch(&self, node: NodeId) -> Option<Secret> {
        let (at, differing) = *self.results().get(&node)?;
        differing.filter(|_| at.elapsed() < MISMATCH_LASTS)
    }

    /// Whether another node of the region had the same secrets when it last connected.
    pub fn matches(&self, node: NodeId) -> bool {
        matches!(self.results().get(&node), Some((_, None)))
    }

    fn results(&self) -> MutexGuard<'_, BTreeMap<NodeId, (Instant, Option<Secret>)>> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(name: &str, root: u8, cluster: u8) -> SecretCheck {
        SecretCheck::new(name.parse().unwrap(), [[root; 8], [cluster; 8]])
    }

    /// Whether each side accepts the connection.
    async fn connect(client: &SecretCheck, server: &SecretCheck) -> [bool; 2] {
        let (mut near, mut far) = tokio::io::duplex(1024);
        let (near, far) = tokio::join!(
            client.compare(&mut near, &[7; 32], Side::Client, server.node()),
            server.compare(&mut far, &[7; 32], Side::Server, client.node()),
        );
        [near.is_ok(), far.is_ok()]
    }

    #[tokio::test(start_paused = true)]
    async fn both_sides_refuse_a_connection_and_know_which_secret_differs() {
        let own = node("node-1.us-east-1", 1, 1);
        for (root, cluster, differing) in [
            (1, 1, None),
            (1, 2, Some(Secret::ClusterSecret)),
            (2, 1, Some(Secret::RootKey)),
        ] {
            let peer = node("node-2.us-east-1", root, cluster);
            assert_eq!(connect(&own, &peer).await, [differing.is_none(); 2]);
            assert_eq!([own.mismatch(2), peer.mismatch(1)], [differing; 2]);
        }
        tokio::time::advance(MISMATCH_LASTS).await;
        assert_eq!((own.mismatch(2), own.matches(2)), (None, false));
        let other_region = node("node-2.eu-west-1", 2, 1);
        assert_eq!(connect(&own, &other_region).await, [true; 2]);
    }

    #[tokio::test]
    async fn what_a_node_sends_is_of_no_use_as_a_reply_or_on_another_connection() {
        let (own, peer) = (
            node("node-1.us-east-1", 1, 1),
            node("node-2.us-east-1", 1, 1),
        );
        let mut recorded = tokio::io::join(tokio::io::empty(), Vec::new());
        let unanswered = peer.compare(&mut recorded, &[7; 32], Side::Server, own.node());
        unanswered.await.unwrap_err();
        let (_, sent) = recorded.into_inner();
        for (exported, side, is_accepted) in [
            ([7; 32], Side::Client, true),
            ([7; 32], Side::Server, false),
            ([8; 32], Side::Client, false),
        ] {
            let mut replayed = tokio::io::join(&sent[..], tokio::io::sink());
            let compared = own.compare(&mut replayed, &exported, side, peer.node());
            assert_eq!(compared.await.is_ok(), is_accepted);
        }
    }
}
