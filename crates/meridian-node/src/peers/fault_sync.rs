//! Keeps the active faults the same in all processes of a cluster.
//!
//! A process sends the whole set after each change, and one that was down fetches it. The newest
//! version wins, so a peer that is behind cannot undo a change.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use futures::stream::FuturesUnordered;
use futures::{Stream, StreamExt as _};
use meridian_proto::node::v1::{GetFaultsRequest, SetFaultsRequest};
use tokio::time::{sleep, timeout};

use crate::faults::active_faults::ActiveFaults;
use crate::peers::directory::Directory;

/// How long a caller waits for the other processes.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// How long an attempt to send a change may go on in the background.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);

const RETRY_PAUSE: Duration = Duration::from_millis(500);

#[derive(Clone)]
pub struct FaultSync {
    pub directory: Arc<Directory>,
    pub faults: ActiveFaults,
    /// The peer addresses of the other processes.
    pub peers: Vec<String>,
}

impl FaultSync {
    /// Sends the current set, and waits for the first attempt at each peer. Retries go on in the
    /// background, even if the new faults crash the caller's node.
    pub async fn send(self) {
        if self.peers.is_empty() {
            return;
        }
        let version = self.faults.versioned().version;
        let attempts = self.peers.iter().map(|peer| {
            let (sync, peer) = (self.clone(), peer.clone());
            tokio::spawn(async move {
                if sync.send_to(&peer, version).await == Delivery::Retry {
                    tracing::info!(peer, "a node did not receive the new faults; retrying");
                    tokio::spawn(sync.retry(peer, version));
                }
            })
        });
        let _ = timeout(RESPONSE_TIMEOUT, join_all(attempts)).await;
    }

    async fn retry(self, peer: String, version: i64) {
        loop {
            sleep(RETRY_PAUSE).await;
            if self.send_to(&peer, version).await == Delivery::Done {
                return;
            }
        }
    }

    async fn send_to(&self, peer: &str, version: i64) -> Delivery {
        let set = self.faults.versioned();
        let (true, Ok(mut client)) = (set.version == version, self.directory.client(peer)) else {
            // A later change has its own delivery, or the node is no longer a member.
            return Delivery::Done;
        };
        let request = client.set_faults(set);
        match timeout(ATTEMPT_TIMEOUT, request).await {
            Ok(Ok(_)) => Delivery::Done,
            // The node takes no faults.
            Ok(Err(status)) if status.code() == tonic::Code::PermissionDenied => Delivery::Done,
            _ => Delivery::Retry,
        }
    }

    /// Asks all peers, and keeps the newest set.
    pub async fn fetch_all(&self) {
        self.fetch().count().await;
    }

    /// Waits only for the first peer that responds, so that one which hangs delays no start.
    pub async fn fetch_first(&self) {
        self.fetch().any(|it| async move { it.is_some() }).await;
    }

    fn fetch(&self) -> impl Stream<Item = Option<()>> {
        let requests = FuturesUnordered::new();
        for peer in &self.peers {
            requests.push(self.fetch_from(peer));
        }
        requests
    }

    async fn fetch_from(&self, peer: &str) -> Option<()> {
        let mut client = self.directory.client(peer).ok()?;
        let response = timeout(RESPONSE_TIMEOUT, client.get_faults(GetFaultsRequest {})).await;
        let response = response.ok()?.ok()?.into_inner();
        let set = SetFaultsRequest {
            faults: response.faults,
            version: response.version,
            skipped_ms: response.skipped_ms,
        };
        self.faults.replace_if_newer(set).ok()
    }
}

#[derive(PartialEq)]
enum Delivery {
    Done,
    Retry,
}
