//! `ConnectionCloser`: lets a request close its connection, for the fault `reset`.

use std::sync::Arc;

use tokio::sync::Notify;

/// In HTTP/2, a handler that fails ends only its own stream. A request for a stream has this as an
/// extension.
#[derive(Clone, Default)]
pub(crate) struct ConnectionCloser(Arc<Notify>);

impl ConnectionCloser {
    /// Closes the connection at once, with all requests on it.
    pub(crate) fn close(&self) {
        self.0.notify_one();
    }

    pub(crate) async fn requested(&self) {
        self.0.notified().await;
    }
}
