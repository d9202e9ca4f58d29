//! Binds and serves a port, for clients or for other nodes.

use std::net::SocketAddr;

use anyhow::Context as _;
use futures::future::BoxFuture;
use meridian_api::{Connections, Port};
use tokio::net::{TcpListener, TcpSocket};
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

/// Keeps the kernel from assigning a closed port to another program, while the result lives.
/// Connections are still refused.
pub fn reserve_port(address: &str) -> Option<TcpSocket> {
    let address: SocketAddr = address.parse().ok()?;
    let socket = match address {
        SocketAddr::V4(_) => TcpSocket::new_v4().ok()?,
        SocketAddr::V6(_) => TcpSocket::new_v6().ok()?,
    };
    socket.set_reuseaddr(true).ok()?;
    socket.bind(address).ok()?;
    // Only Linux lets the node bind the port again while this socket holds it.
    cfg!(target_os = "linux").then_some(socket)
}
