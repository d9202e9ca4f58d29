//! What clients can hold before anybody knows who they are.

use std::net::SocketAddr;
use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use http::Version;
use hyper_util::rt::{TokioExecutor, TokioIo};
use meridian_api::ConnectionLimiter;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::aws_json::signed;
use crate::cluster::{answer, cluster};
use crate::ports::{send, serve_for};

const PATIENCE: Duration = Duration::from_secs(60);

const HEAD: &str = "POST / HTTP/1.1\r\nHost: kms\r\nContent-Type: application/x-amz-json-1.1\r\n\
                    X-Amz-Target: TrentService.ListKeys\r\nContent-Length: 2\r\n";

async fn with_room_for(clients: usize) -> (SocketAddr, ConnectionLimiter) {
    let (port, limiter) = (
        cluster(&["eu-west-1"], answer).front(),
        ConnectionLimiter::new(clients),
    );
    let (address, _) = serve_for(limiter.clone(), port, std::future::pending()).await;
    (address, limiter)
}

async fn begin(address: SocketAddr, text: &str) -> TcpStream {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(text.as_bytes()).await.unwrap();
    stream
}

/// What comes next; nothing if the connection was closed.
async fn next(stream: &mut TcpStream) -> String {
    let mut bytes = Vec::with_capacity(4096);
    let read = timeout(PATIENCE, stream.read_buf(&mut bytes)).await;
    read.unwrap().unwrap();
    String::from_utf8(bytes).unwrap()
}

async fn is_served(address: SocketAddr) -> bool {
    let asked = send(
        address,
        Version::HTTP_11,
        signed("eu-west-1", "ListKeys", "{}"),
    );
    timeout(PATIENCE, asked).await.unwrap().status() == 200
}

fn dropped(limiter: &ConnectionLimiter, why: &str) -> u64 {
    limiter.dropped().iter().find(|it| it.0 == why).unwrap().1
}

#[tokio::test]
async fn idle_clients_make_room_for_one_that_asks() {
    let (address, limiter) = with_room_for(8).await;
    let mut idle = Vec::new();
    for _ in 0..8 {
        idle.push(begin(address, "").await);
    }
    assert!(is_served(address).await);
    assert!(dropped(&limiter, "idle") > 0);
}

#[tokio::test]
async fn a_begun_request_has_a_time_limit_and_an_idle_connection_has_none() {
    let (address, limiter) = with_room_for(100).await;
    let mut in_head = begin(address, HEAD).await;
    let mut in_body = begin(address, &format!("{HEAD}\r\n{{")).await;
    let whole = format!("{HEAD}\r\n{{}}");
    let mut idle = begin(address, &whole).await;
    assert!(next(&mut idle).await.contains("MissingAuthenticationToken"));

    tokio::time::pause();
    tokio::time::sleep(Duration::from_secs(3600)).await;
    tokio::time::resume();

    assert_eq!(next(&mut in_head).await, "");
    assert!(next(&mut in_body).await.contains("RequestTimeoutException"));
    assert_eq!(
        (dropped(&limiter, "slow"), limiter.unfinished_bytes()),
        (2, 0)
    );
    idle.write_all(whole.as_bytes()).await.unwrap();
    assert!(next(&mut idle).await.contains("MissingAuthenticationToken"));
}

#[tokio::test]
async fn small_bodies_without_an_end_add_up_and_lock_nobody_out() {
    let (address, limiter) = with_room_for(100).await;
    let io = TokioIo::new(TcpStream::connect(address).await.unwrap());
    let handshake = hyper::client::conn::http2::handshake(TokioExecutor::new(), io);
    let (mut sender, connection) = handshake.await.unwrap();
    tokio::spawn(connection);
    let part = Bytes::from(vec![b' '; 60_000]);
    let begun = (0..1000).map(|_| {
        let body = stream::iter([std::io::Result::Ok(part.clone())]).chain(stream::pending());
        let mut request = signed("eu-west-1", "ListKeys", Body::from_stream(body));
        *request.uri_mut() = format!("http://{address}/").parse().unwrap();
        sender.send_request(request)
    });
    let mut begun: stream::FuturesUnordered<_> = begun.collect();

    assert_eq!(begun.next().await.unwrap().unwrap().status(), 408);
    assert!(dropped(&limiter, "no_room") > 0);
    assert!(limiter.unfinished_bytes() <= 64 << 20);
    assert!(is_served(address).await);
}

#[tokio::test]
async fn a_body_in_tiny_parts_counts_for_the_buffers_that_they_hold() {
    let (address, limiter) = with_room_for(100).await;
    let head = HEAD.replace("Content-Length: 2", "Transfer-Encoding: chunked");
    let parts = "1\r\n \r\n".repeat(8200);
    let mut stranger = begin(address, &format!("{head}\r\n{parts}")).await;
    assert!(
        next(&mut stranger)
            .await
            .contains("RequestTimeoutException")
    );
    assert_eq!(dropped(&limiter, "no_room"), 1);
}
