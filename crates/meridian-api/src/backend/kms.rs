//! `Kms`: one region, in this process or another.

use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use meridian_kms::iam::{IamError, QueryRequest};
use meridian_kms::{Caller, Region, Request, Response};
use meridian_proto::v1::{KeySetState, WatchKeySetRequest};

use crate::backend::outcome_slot::OutcomeSlot;
use crate::error::call_error::CallError;

/// The states of a watched key. The stream ends after an error, or when the key is deleted.
pub type KeySetStates = BoxStream<'static, Result<KeySetState, CallError>>;

/// One region, ready to be called. It explains each request in an [`OutcomeSlot`].
pub trait Kms: Send + Sync + 'static {
    /// Executes a request whose constraints are already checked.
    ///
    /// Dropping the future does not undo the request.
    ///
    /// # Errors
    /// AWS's error, or one of the cluster, such as a missing leader.
    fn call(
        &self,
        caller: Caller,
        request: Request,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<Response, CallError>>;

    /// Explains and records a request that fails before it reaches a node, such as an invalid one.
    fn rejected(&self, _: &Caller, _: &Request, _: &CallError, _: &OutcomeSlot) {}

    /// The region's time in milliseconds since the Unix epoch; none if the region is elsewhere.
    fn now_ms(&self) -> Option<i64> {
        None
    }

    /// The region's applied state, for logs and quotas; none if the region is elsewhere or down.
    fn state(&self) -> Option<Arc<Region>> {
        None
    }

    /// Executes a request to IAM or STS, and returns the members of the response in XML.
    ///
    /// # Errors
    /// AWS's error.
    fn query(
        &self,
        _caller: Caller,
        _request: QueryRequest,
        _outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<String, IamError>> {
        async { Err(IamError::unavailable("IAM is not served here")) }.boxed()
    }

    /// Opens a stream of a key's state as this region sees it: at once, and after every change.
    ///
    /// # Errors
    /// As for DescribeKey.
    fn watch_key_set(
        &self,
        caller: Caller,
        request: WatchKeySetRequest,
        outcome: OutcomeSlot,
    ) -> BoxFuture<'_, Result<KeySetStates, CallError>>;
}
