//! Ends a gRPC call at the deadline in its `grpc-timeout`, also for a client without a timer.

use std::time::Duration;

use axum::response::Response;
use futures::FutureExt as _;
use futures::future::BoxFuture;

use crate::error::call_error::{CallError, grpc_status};
use crate::protocol::early_end::end_when;

pub(super) async fn enforce(timeout: Duration, response: BoxFuture<'static, Response>) -> Response {
    let exceeded = |()| grpc_status(&CallError::DeadlineExceeded);
    let mut deadline = tokio::time::sleep(timeout).map(exceeded).boxed();
    tokio::select! {
        biased;
        response = response => end_when(response, deadline),
        status = &mut deadline => status.into_http(),
    }
}
