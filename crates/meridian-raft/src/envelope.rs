//! Every request and response between nodes names its sender's group, and is rejected in another.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::identity::Identity;
use crate::record::{corrupt, decode};
use crate::{GroupId, NodeId, Transport, TransportError};

/// It follows the payload, which then need not be copied. The last byte is its length.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Envelope {
    pub(crate) sender: NodeId,
    /// `None` while the sender has no data.
    pub(crate) group: Option<GroupId>,
    /// The number of voters in that group.
    pub(crate) voters: usize,
}

impl Envelope {
    pub(crate) fn wrap(self, payload: Bytes) -> Bytes {
        let start = payload.len();
        let message = postcard::to_extend(&self, Vec::from(payload));
        let mut message = message.expect("plain data can be encoded");
        message.push(u8::try_from(message.len() - start).expect("it has four numbers"));
        message.into()
    }

    pub(crate) fn split(message: &Bytes) -> io::Result<(Envelope, Bytes)> {
        let missing = || corrupt("the message does not name its Raft group");
        let (length, rest) = message.split_last().ok_or_else(missing)?;
        let start = rest.len().checked_sub(usize::from(*length));
        let start = start.ok_or_else(missing)?;
        Ok((decode(&rest[start..])?, message.slice(..start)))
    }
}

/// The caller's side. The receiver's is in `inbox.rs`.
pub(crate) struct EnvelopeTransport {
    pub(crate) inner: Arc<dyn Transport>,
    pub(crate) identity: Arc<Identity>,
}

impl EnvelopeTransport {
    fn check(&self, response: &Bytes) -> Result<Bytes, TransportError> {
        let split = Envelope::split(response);
        let (envelope, payload) = split.map_err(|it| TransportError::Refused(it.to_string()))?;
        match self.identity.accepts(envelope) {
            true => Ok(payload),
            false => Err(TransportError::OtherGroup),
        }
    }
}

impl Transport for EnvelopeTransport {
    fn call(
        &self,
        target: NodeId,
        kind: u32,
        payload: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        let request = self.identity.envelope().wrap(payload);
        let response = self.inner.call(target, kind, request, timeout);
        Box::pin(async move { self.check(&response.await?) })
    }

    fn call_at<'a>(
        &'a self,
        target: NodeId,
        address: &'a str,
        kind: u32,
        payload: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<Bytes, TransportError>> {
        let request = self.identity.envelope().wrap(payload);
        let response = self.inner.call_at(target, address, kind, request, timeout);
        Box::pin(async move { self.check(&response.await?) })
    }

    fn configured_address(&self, node: NodeId) -> Option<String> {
        self.inner.configured_address(node)
    }
}
