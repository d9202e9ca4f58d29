//! Ends a stream at a deadline in emulated time. `meridian-api` enforces the one in real time.

use futures::future::BoxFuture;
use futures::stream::{StreamExt as _, iter, try_unfold};
use meridian_api::{CallError, KeySetStates};

pub(super) async fn with_deadline(
    opening: BoxFuture<'_, Result<KeySetStates, CallError>>,
    deadline: Option<BoxFuture<'static, ()>>,
) -> Result<KeySetStates, CallError> {
    let Some(mut deadline) = deadline else {
        return opening.await;
    };
    let states = tokio::select! {
        biased;
        // A retry policy would repeat a stream that fails to open, since its own timer runs on.
        () = &mut deadline => return Ok(iter([Err(CallError::DeadlineExceeded)]).boxed()),
        states = opening => states?,
    };
    let limited = try_unfold(
        (states, deadline),
        |(mut states, mut deadline)| async move {
            tokio::select! {
                biased;
                () = &mut deadline => Err(CallError::DeadlineExceeded),
                state = states.next() => Ok(state.transpose()?.map(|it| (it, (states, deadline)))),
            }
        },
    );
    Ok(limited.boxed())
}
