//! Runs two futures at once, without a runtime.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

/// The result of the future that ends first, or of `preferred` if both are ready. The other one is
/// dropped.
pub(crate) async fn race<T>(
    preferred: impl Future<Output = T>,
    other: impl Future<Output = T>,
) -> T {
    let (mut preferred, mut other) = (pin!(preferred), pin!(other));
    poll_fn(|cx| match preferred.as_mut().poll(cx) {
        Poll::Pending => other.as_mut().poll(cx),
        ready => ready,
    })
    .await
}
