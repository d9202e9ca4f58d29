//! Wrappers that apply faults to the messages between regions and between the nodes of a region.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use meridian_kms::{PreflightAnswer, PreflightQuestion, RegionName, Standing};
use meridian_raft::{NodeId, Transport, TransportError};
use meridian_serving::time_limits;

use crate::faults::active_faults::ActiveFaults;
use crate::faults::messages::{Delivery, MessageFailure};
use crate::peers::links::{LinkError, Links, PUSH_TIMEOUT};
use crate::time::pending_work::Dependencies;
use crate::topology::node_name::node_name;

/// Links between regions with the faults of this side injected.
pub struct FaultyLinks<L> {
    /// The sending region.
    pub from: RegionName,
    /// The sending node.
    pub node: NodeId,
    /// The real links.
    pub inner: Arc<L>,
    /// What is wrong with them.
    pub faults: ActiveFaults,
}

impl<L: Links> FaultyLinks<L> {
    fn through<T: Send + 'static>(
        &self,
        to: &RegionName,
        bytes: u64,
        timeout: impl FnOnce(Duration) -> Duration + Send + 'static,
        send: impl Fn(&L) -> BoxFuture<'static, Result<T, LinkError>> + Send + Sync + 'static,
    ) -> BoxFuture<'static, Result<T, LinkError>> {
        let (inner, faults) = (self.inner.clone(), self.faults.clone());
        let work = faults.clock.work().clone();
        let dependencies = Dependencies {
            node: Some((self.from.clone(), self.node)),
            peer: Some(to.clone()),
        };
        let send = move || {
            let guard = work.begin_with(dependencies.clone());
            send(&inner).inspect(|_| drop(guard)).boxed()
        };
        let (from, to, node) = (self.from.to_string(), to.to_string(), self.node);
        Box::pin(async move {
            faults.resumed(&from, node).await;
            let again = Delivery::AtLeastOnce;
            let way = (from.as_str(), to.as_str());
            let answer = faults.over(way, bytes, again, timeout, send);
            answer.await.map_err(|lost| match lost {
                MessageFailure::Failed(error) => error,
                MessageFailure::OnTheWay => LinkError(format!("timed out waiting for {to}")),
            })
        })
    }
}

impl<L: Links> Links for FaultyLinks<L> {
    fn push(
        &self,
        to: &RegionName,
        standing: Standing,
        facts: Vec<Vec<u8>>,
    ) -> BoxFuture<'static, Result<Standing, LinkError>> {
        let region = to.clone();
        // The injected delay does not count, so that a slow link is not taken for a dead one.
        let timeout = |injected| PUSH_TIMEOUT + injected;
        let bytes = facts.iter().map(|fact| fact.len() as u64).sum();
        self.through(to, bytes, timeout, move |links| {
            links.push(&region, standing, facts.clone())
        })
    }

    fn preflight(
        &self,
        question: &PreflightQuestion,
    ) -> BoxFuture<'static, Result<PreflightAnswer, LinkError>> {
        let asked = question.clone();
        self.through(
            &question.region,
            0,
            |_| time_limits::QUESTION,
            move |links| links.preflight(&asked),
        )
    }
}

/// Raft messages with the faults between the nodes injected.
pub struct FaultyTransport<T> {
    /// The sending node's region.
    pub region: RegionName,
    /// The sending node.
    pub node: NodeId,
    /// The real transport.
    pub inner: Arc<T>,
    /// What is wrong with it.
    pub faults: ActiveFaults,
}

impl<T: Transport> FaultyTransport<T> {
    fn send(
        &self,
        target: NodeId,
        address: Option<Arc<str>>,
        kind: u32,
        payload: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        let (inner, bytes) = (self.inner.clone(), payload.len() as u64);
        let send = move || -> BoxFuture<'static, Result<Bytes, TransportError>> {
            let (inner, address, payload) = (inner.clone(), address.clone(), payload.clone());
            Box::pin(async move {
                match &address {
                    Some(address) => inner.call_at(target, address, kind, payload, timeout).await,
                    None => inner.call(target, kind, payload, timeout).await,
                }
            })
        };
        Box::pin(async move {
            let from = node_name(&self.region, self.node);
            let to = node_name(&self.region, target);
            let again = Delivery::AtLeastOnce;
            let way = (from.as_str(), to.as_str());
            let answer = self.faults.over(way, bytes, again, |_| timeout, send);
            answer.await.map_err(|lost| match lost {
                MessageFailure::Failed(error) => error,
                MessageFailure::OnTheWay => TransportError::Timeout,
            })
        })
    }
}

impl<T: Transport> Transport for FaultyTransport<T> {
    fn call(
        &self,
        target: NodeId,
        kind: u32,
        payload: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        self.send(target, None, kind, payload, timeout)
    }

    fn call_at<'a>(
        &'a self,
        target: NodeId,
        address: &'a str,
        kind: u32,
        payload: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<Bytes, TransportError>> {
        self.send(target, Some(address.into()), kind, payload, timeout)
    }

    fn configured_address(&self, node: NodeId) -> Option<String> {
        self.inner.configured_address(node)
    }
}
