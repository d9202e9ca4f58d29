//! What clients get at the port of a crashed node that has a process to itself. The port stays open
//! for liveness probes and `meridian chaos heal`, and closes the connection of each KMS request.

use futures::future::BoxFuture;
use meridian_api::{CallError, KeySetStates, Kms};
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{Caller, Request, Response};
use meridian_proto::v1::WatchKeySetRequest;

pub struct CrashedNode;

impl Kms for CrashedNode {
    fn call(&self, _: Caller, _: Request) -> BoxFuture<'_, Result<Response, CallError>> {
        Box::pin(async { Err(CallError::Reset) })
    }

    fn query(&self, _: Caller, _: QueryRequest) -> BoxFuture<'_, Result<String, IamError>> {
        Box::pin(async { Err(IamError::unavailable("the node is down")) })
    }

    fn watch_key_set(
        &self,
        _: Caller,
        _: WatchKeySetRequest,
    ) -> BoxFuture<'_, Result<KeySetStates, CallError>> {
        Box::pin(async { Err(CallError::Reset) })
    }
}
