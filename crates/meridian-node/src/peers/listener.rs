//! Binds and serves a port, for clients or for other nodes.

use anyhow::Context as _;
use futures::future::BoxFuture;
use meridian_api::{Connections, Port};
use tokio::net::TcpListener;
use tokio::sync::watch;

/// Serves a port until it is told to stop.
pub fn serve(
    connections: Connections,
    port: Port,
    mut stop: watch::Receiver<bool>,
) -> BoxFuture<'static, ()> {
    let stopped = async move {
        // A closed channel means that whoever served it is gone.
        let _ = stop.wait_for(|stop| *stop).await;
    };
    meridian_api::serve(connections, port, Box::pin(stopped))
}

/// Binds an address, and says which one if that fails.
pub async fn bind(address: &str) -> anyhow::Result<TcpListener> {
    TcpListener::bind(address)
        .await
        .with_context(|| format!("listening on {address}"))
}
