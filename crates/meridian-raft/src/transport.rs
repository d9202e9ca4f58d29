//! How bytes reach the other nodes of the group.

use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;

use crate::NodeId;

/// Carries one message of the group to a peer and brings back its answer. The other side hands
/// `kind` and `payload` to [`Node::handle`](crate::Node::handle) and returns what that returns.
///
/// A message may be lost, delayed or delivered twice; it must not be altered. Payloads are about
/// 1 MiB at most, beside single entries larger than that.
pub trait Transport: Send + Sync + 'static {
    /// Sends one message and waits for the answer, `timeout` at most.
    fn call(
        &self,
        target: NodeId,
        kind: u32,
        payload: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>>;

    /// The same to the address that the group has for `target`, instead of the configured one. The
    /// receiver must refuse a message that is meant for another node: addresses get reused, and a
    /// node that answered for two would count twice.
    fn call_at<'a>(
        &'a self,
        target: NodeId,
        _address: &'a str,
        kind: u32,
        payload: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<Bytes, TransportError>> {
        self.call(target, kind, payload, timeout)
    }

    /// Where [`call`](Transport::call) sends messages for `node`. A change of members writes this
    /// into the log for each member that has no address there yet.
    fn configured_address(&self, _node: NodeId) -> Option<String> {
        None
    }
}

/// Why a message got no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TransportError {
    /// The peer cannot be reached: retries back off.
    #[error("unreachable: {0}")]
    Unreachable(String),
    /// No answer in time; the peer may or may not have got the message.
    #[error("timed out")]
    Timeout,
    /// The peer answered that it failed to handle the message.
    #[error("rejected by the peer: {0}")]
    Refused(String),
    /// The peer has another [`GroupId`](crate::GroupId).
    #[error("it belongs to another Raft group")]
    OtherGroup,
}
