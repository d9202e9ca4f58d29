//! What clients get at the port of a crashed node that has a process to itself. The port stays open
//! for liveness probes and `meridian chaos heal`, and closes the connection of each KMS request.

use futures::future::BoxFuture;
use meridian_api::{CallError, KeySetStates, Kms, OutcomeSlot};
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{Caller, Request, Response, WATCH_KEY_SET};
use meridian_proto::v1::WatchKeySetRequest;

use crate::peers::request_site::RequestSite;

pub struct CrashedNode(pub RequestSite);

impl CrashedNode {
    fn explain(&self, operation: &str, outcome: &OutcomeSlot) {
        outcome.set(
            self.0
                .explain_unserved(operation, CallError::Reset.request_end()),
        );
    }
}

impl Kms for CrashedNode {
    fn call(
        &self,
        _: Caller,
        request: Request,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<Response, CallError>> {
        self.explain(request.operation().name(), &outcome);
        Box::pin(async { Err(CallError::Reset) })
    }

    fn query(
        &self,
        _: Caller,
        request: QueryRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<String, IamError>> {
        self.explain(request.action(), &outcome);
        Box::pin(async { Err(IamError::unavailable("the node is down")) })
    }

    fn watch_key_set(
        &self,
        _: Caller,
        _: WatchKeySetRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<KeySetStates, CallError>> {
        self.explain(WATCH_KEY_SET, &outcome);
        Box::pin(async { Err(CallError::Reset) })
    }
}
