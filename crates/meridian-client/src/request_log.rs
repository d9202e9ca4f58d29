//! Reads the request log of a cluster: `GET /requests`, and its Server-Sent Events.

use std::time::Duration;

use anyhow::{Context as _, anyhow};
use bytes::Bytes;
use http::StatusCode;
use http_body_util::{BodyExt as _, Limited};
use meridian_proto::control::{ControlOperation, LIST_REQUESTS, WATCH_REQUESTS};
use meridian_proto::v1::RequestBatch;
use tonic::body::Body;
use tonic::transport::Endpoint;

use crate::cluster::{CALL_TIMEOUT, Cluster};
use crate::control::ControlRequest;

/// Pings notice a cluster that went away without closing the connection.
const PING_INTERVAL: Duration = Duration::from_secs(10);
/// Far more than the retained records of a large cluster.
const BATCH_BYTES_MAX: usize = 256 << 20;

/// Why no more records come.
pub enum Lost {
    /// A new connection may succeed.
    Connection(String),
    ForGood(anyhow::Error),
}

impl Lost {
    pub fn into_error(self) -> anyhow::Error {
        match self {
            Lost::Connection(why) => anyhow!("cannot read the request log: {why}"),
            Lost::ForGood(error) => error,
        }
    }

    fn connection(error: impl ToString) -> Lost {
        Lost::Connection(error.to_string())
    }
}

/// The requests that the cluster has retained.
pub async fn retained(cluster: &Cluster) -> Result<RequestBatch, Lost> {
    parse(&read_all(open(cluster, LIST_REQUESTS).await?).await?)
}

/// The retained requests, and then the new ones.
pub async fn watch(cluster: &Cluster) -> Result<Stream, Lost> {
    Ok(Stream {
        body: open(cluster, WATCH_REQUESTS).await?,
        events: Events::default(),
    })
}

/// Sends the request on a new connection.
async fn open(cluster: &Cluster, operation: ControlOperation) -> Result<Body, Lost> {
    let address = Endpoint::clone(&cluster.address)
        .timeout(CALL_TIMEOUT)
        .http2_keep_alive_interval(PING_INTERVAL)
        .keep_alive_while_idle(true);
    let mut cluster = cluster.clone();
    cluster.channel = address.connect().await.map_err(Lost::connection)?;
    let request = ControlRequest::new(operation, &[]);
    let response = cluster.send(request.method, &request.path, Bytes::new());
    let (head, body) = response.await.map_err(Lost::connection)?.into_parts();
    match head.status {
        status if status.is_success() => Ok(body),
        status if status.is_server_error() => Err(Lost::connection(status)),
        StatusCode::TOO_MANY_REQUESTS => Err(Lost::connection(head.status)),
        status => {
            let error = request.error(&cluster, status, &read_all(body).await?);
            Err(Lost::ForGood(error.context("cannot read the request log")))
        }
    }
}

async fn read_all(body: Body) -> Result<Vec<u8>, Lost> {
    let collected = Limited::new(body, BATCH_BYTES_MAX).collect().await;
    Ok(collected.map_err(Lost::connection)?.to_bytes().into())
}

fn parse(json: &[u8]) -> Result<RequestBatch, Lost> {
    let batch = serde_json::from_slice(json).context("parsing the request log");
    batch.map_err(Lost::ForGood)
}

pub struct Stream {
    body: Body,
    events: Events,
}

impl Stream {
    /// The first batch has all retained records.
    pub async fn next(&mut self) -> Result<RequestBatch, Lost> {
        loop {
            if let Some(data) = self.events.pop() {
                return parse(&data);
            }
            if self.events.unread.len() + self.events.data.len() > BATCH_BYTES_MAX {
                return Err(Lost::ForGood(anyhow!("the request log is too large")));
            }
            let frame = self.body.frame().await;
            let frame = frame.ok_or_else(|| Lost::connection("the cluster closed it"))?;
            let frame = frame.map_err(|status| Lost::connection(status.message()))?;
            if let Some(bytes) = frame.data_ref() {
                self.events.unread.extend_from_slice(bytes);
            }
        }
    }
}

/// Splits a stream of Server-Sent Events into the data of each event.
#[derive(Default)]
struct Events {
    unread: Vec<u8>,
    /// So many bytes of `unread` have no line end. One line can have megabytes.
    searched: usize,
    data: Vec<u8>,
}

impl Events {
    fn pop(&mut self) -> Option<Vec<u8>> {
        while let Some(line) = self.line() {
            let line = line.trim_ascii_end();
            if let Some(data) = line.strip_prefix(b"data:") {
                self.data.extend_from_slice(data);
            } else if line.is_empty() && !self.data.is_empty() {
                return Some(std::mem::take(&mut self.data));
            }
        }
        None
    }

    fn line(&mut self) -> Option<Vec<u8>> {
        let start = std::mem::replace(&mut self.searched, self.unread.len());
        let end = start + self.unread[start..].iter().position(|it| *it == b'\n')?;
        self.searched = 0;
        Some(self.unread.drain(..=end).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_the_same_wherever_the_stream_is_split() {
        let stream = b": ping\n\nretry: 500\ndata: [1]\n\ndata:[2,\r\ndata:3]\r\n\r\ndata: [4";
        for size in 1..stream.len() {
            let (mut events, mut found) = (Events::default(), Vec::new());
            for chunk in stream.chunks(size) {
                events.unread.extend_from_slice(chunk);
                found.extend(std::iter::from_fn(|| events.pop()));
            }
            assert_eq!(found, [&b" [1]"[..], &b"[2,3]"[..]], "chunks of {size}");
        }
    }
}
