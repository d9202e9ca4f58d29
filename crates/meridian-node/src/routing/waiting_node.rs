//! A node whose region is being seeded or reset. Requests to its port wait, like those to the region.

use std::sync::Arc;

use futures::future::BoxFuture;
use meridian_api::{CallError, KeySetStates, Kms, OutcomeSlot};
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{Caller, Region, Request, Response};
use meridian_proto::v1::WatchKeySetRequest;
use meridian_raft::NodeId;

use crate::routing::local_region::LocalRegion;
use crate::serving::kms::NodeKms;

/// The node itself if its region is ready. Otherwise, the one that has its ID once it is.
pub fn node_or_successor(region: Option<Arc<LocalRegion>>, kms: NodeKms) -> Arc<dyn Kms> {
    match region {
        Some(region) if region.if_ready(|| ()).is_none() => Arc::new(WaitingNode {
            region,
            id: kms.node().id,
        }),
        _ => Arc::new(kms),
    }
}

struct WaitingNode {
    region: Arc<LocalRegion>,
    id: NodeId,
}

impl WaitingNode {
    async fn node(&self) -> Result<NodeKms, CallError> {
        let node = self.region.when_ready(|| self.region.node(self.id)).await;
        node.ok_or(CallError::NoLeader)
    }
}

impl Kms for WaitingNode {
    fn call(
        &self,
        caller: Caller,
        request: Request,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<Response, CallError>> {
        Box::pin(async move { self.node().await?.call(caller, request, outcome).await })
    }

    fn query(
        &self,
        caller: Caller,
        request: QueryRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<String, IamError>> {
        Box::pin(async move {
            match self.node().await {
                Ok(kms) => kms.query(caller, request, outcome).await,
                Err(_) => Err(IamError::unavailable("the node is down")),
            }
        })
    }

    fn now_ms(&self) -> Option<i64> {
        self.region.now_ms()
    }

    fn state(&self) -> Option<Arc<Region>> {
        self.region.state()
    }

    fn watch_key_set(
        &self,
        caller: Caller,
        request: WatchKeySetRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<KeySetStates, CallError>> {
        Box::pin(async move {
            self.node()
                .await?
                .watch_key_set(caller, request, outcome)
                .await
        })
    }
}
