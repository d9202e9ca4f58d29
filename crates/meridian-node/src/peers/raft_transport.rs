//! Raft messages between the nodes of a region: by a direct call if the other node is in the same
//! process, else over a [`RaftStream`] if one is open, else over gRPC.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use meridian_kms::RegionName;
use meridian_proto::node::v1::RaftMessage;
use meridian_raft::{HandleError, NodeId, Transport, TransportError};

use crate::peers::address::Address;
use crate::peers::directory::Directory;
use crate::peers::raft_stream::RaftStream;
use crate::topology::node_name::NodeName;

/// The value `off` sends every message over gRPC, for the benchmark `raft-stream`.
const STREAM_SWITCH: &str = "MERIDIAN_RAFT_STREAM";

/// The stream to each node, and the address that it leads to.
type Streams = HashMap<NodeId, (String, RaftStream)>;

/// Sends to peers of one region.
pub struct RaftTransport {
    region: RegionName,
    directory: Arc<Directory>,
    streams: Mutex<Streams>,
    opens_streams: bool,
}

impl RaftTransport {
    pub fn new(region: RegionName, directory: Arc<Directory>) -> RaftTransport {
        RaftTransport {
            region,
            directory,
            streams: Mutex::default(),
            opens_streams: std::env::var_os(STREAM_SWITCH).is_none_or(|it| it != "off"),
        }
    }

    async fn send(
        &self,
        target: NodeId,
        address: &str,
        message: RaftMessage,
        timeout: Duration,
    ) -> Result<Bytes, TransportError> {
        let answer = async {
            if let Some(group) = self.directory.local(address) {
                let handled = group.handle(message.kind, message.payload).await;
                return handled.map_err(from_handle_error);
            }
            let streamed = match self.streams().get(&target) {
                Some((to, stream)) if to == address => {
                    stream.send(message.kind, &message.payload, timeout)
                }
                _ => None,
            };
            if let Some(answer) = streamed
                && let Ok(answer) = answer.await
            {
                return Ok(answer);
            }
            // Raft allows for a message that arrives twice. The future is large and seldom needed.
            let mut client = self.directory.client_to(&self.region, target, address);
            let answer = Box::pin(client.raft(message)).await.map_err(from_status)?;
            if self.opens_streams {
                self.open_stream(target, address);
            }
            Ok(answer.into_inner().payload)
        };
        let answer = tokio::time::timeout(timeout, answer).await;
        answer.unwrap_or(Err(TransportError::Timeout))
    }

    /// Opens a stream to a node that has just answered, unless there is one.
    fn open_stream(&self, id: NodeId, address: &str) {
        let mut streams = self.streams();
        let is_current = |(to, stream): &(String, RaftStream)| to == address && !stream.has_ended();
        if self.directory.is_in_process() || streams.get(&id).is_some_and(is_current) {
            return;
        }
        let (network, region) = (self.directory.network(), self.region.clone());
        let (node, at) = (NodeName { region, id }, Address::new(address));
        let stream = RaftStream::open(async move { network.connect(&node, &at).await });
        streams.insert(id, (address.to_owned(), stream));
    }

    fn streams(&self) -> MutexGuard<'_, Streams> {
        self.streams.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Transport for RaftTransport {
    fn call(
        &self,
        target: NodeId,
        kind: u32,
        payload: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        Box::pin(async move {
            let unknown = || TransportError::Unreachable("not in the configuration".to_owned());
            let address = self.configured_address(target).ok_or_else(unknown)?;
            let message = RaftMessage { kind, payload };
            self.send(target, &address, message, timeout).await
        })
    }

    /// Another node at that address is noticed by its certificate.
    fn call_at<'a>(
        &'a self,
        target: NodeId,
        address: &'a str,
        kind: u32,
        payload: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<Bytes, TransportError>> {
        Box::pin(async move {
            let address = self.directory.reached_at(&self.region, target, address);
            let message = RaftMessage { kind, payload };
            self.send(target, &address, message, timeout).await
        })
    }

    fn configured_address(&self, node: NodeId) -> Option<String> {
        self.directory.address(&self.region, node)
    }
}

fn from_handle_error(error: HandleError) -> TransportError {
    match error {
        HandleError::Malformed(why) | HandleError::Failed(why) => TransportError::Refused(why),
        HandleError::Stopped => TransportError::Unreachable("the node is stopping".to_owned()),
    }
}

fn from_status(status: tonic::Status) -> TransportError {
    let why = status.message().to_owned();
    match status.code() {
        tonic::Code::InvalidArgument | tonic::Code::FailedPrecondition => {
            TransportError::Refused(why)
        }
        _ => TransportError::Unreachable(why),
    }
}
