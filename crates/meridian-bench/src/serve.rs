//! The baseline servers and the test application: this binary with a subcommand. A server prints
//! its endpoint, and ends when its standard input does.

use axum::Router;
use clap::Subcommand;
use meridian_api::ConnectionLimiter;
use tokio::net::TcpListener;

use crate::{application, floor, null};

#[derive(Subcommand)]
pub enum Serve {
    /// Serve handlers that do nothing
    #[command(name = "serve-null", hide = true)]
    Null,
    /// Serve an Encrypt that checks nothing
    #[command(name = "serve-floor", hide = true)]
    Floor,
    /// Call Encrypt, as an application under `meridian test`
    #[command(name = "call-encrypt", hide = true)]
    Application {
        calls: u64,
        /// With a disabled key
        #[arg(long)]
        refused: bool,
    },
    /// Change keys and use them, as an application under `meridian test`
    #[command(name = "write-and-read", hide = true)]
    WriteAndRead { rounds: u64, keys: u64 },
}

impl Serve {
    /// Serves until standard input ends.
    ///
    /// # Errors
    /// The server does not start.
    pub async fn run(self) -> anyhow::Result<()> {
        match self {
            Serve::Null => serve(null::router()).await,
            Serve::Floor => serve(floor::router()).await,
            Serve::Application { calls, refused } => application::encrypt(calls, refused).await,
            Serve::WriteAndRead { rounds, keys } => application::write_and_read(rounds, keys).await,
        }
    }
}

async fn serve(router: Router) -> anyhow::Result<()> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let endpoint = format!("http://{}", listener.local_addr()?);
    println!("{}", serde_json::json!({ "endpoint": endpoint }));
    let clients = meridian_api::accept_clients(listener, ConnectionLimiter::new(10_000), None);
    meridian_api::serve(clients, router.into(), Box::pin(end_of_input())).await;
    Ok(())
}

async fn end_of_input() {
    let read_all = || std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
    // An input that cannot be read has ended too.
    drop(tokio::task::spawn_blocking(read_all).await);
}
