//! Reads the request log of a cluster: `GET /requests`, and its Server-Sent Events.

use std::time::Duration;

use anyhow::{Context as _, anyhow};
use http::{Method, StatusCode};
use http_body_util::{BodyExt as _, Limited};
use meridian_harness::signing::Credentials;
use serde::Deserialize;
use serde_json::Value;
use tonic::body::Body;
use tonic::transport::Endpoint;
use tower::ServiceExt as _;

use crate::args::DEFAULT_REGIONS;
use crate::failure::advice;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// Pings notice a cluster that went away without closing the connection.
const PING_INTERVAL: Duration = Duration::from_secs(10);
/// Far more than the retained records of a large cluster.
const BATCH_BYTES_MAX: usize = 256 << 20;

/// Records stay JSON, so that `--output json` keeps members that a later release adds.
#[derive(Deserialize)]
pub struct Batch {
    pub requests: Vec<Value>,
    #[serde(default)]
    pub dropped: u64,
}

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

pub struct Source {
    url: String,
    endpoint: Endpoint,
    credentials: Option<Credentials>,
}

impl Source {
    pub fn new(url: &str) -> anyhow::Result<Source> {
        let endpoint = Endpoint::from_shared(url.to_owned())?
            .connect_timeout(PING_INTERVAL)
            .timeout(RESPONSE_TIMEOUT)
            .http2_keep_alive_interval(PING_INTERVAL)
            .keep_alive_while_idle(true);
        Ok(Source {
            url: url.to_owned(),
            endpoint,
            credentials: Credentials::from_environment(),
        })
    }

    pub async fn retained(&self) -> Result<Batch, Lost> {
        parse(&read_all(self.get("/requests").await?).await?)
    }

    pub async fn open(&self) -> Result<Stream, Lost> {
        Ok(Stream {
            body: self.get("/requests/stream").await?,
            events: Events::default(),
        })
    }

    async fn get(&self, path: &str) -> Result<Body, Lost> {
        let request = http::Request::get(path).body(Body::empty());
        let mut request = request.map_err(|error| Lost::ForGood(error.into()))?;
        if let Some(credentials) = &self.credentials {
            let (headers, region) = (request.headers_mut(), DEFAULT_REGIONS[0]);
            credentials.sign(headers, (Method::GET, path, &[]), &self.url, region);
        }
        let channel = self.endpoint.connect().await.map_err(Lost::connection)?;
        let response = channel.oneshot(request).await.map_err(Lost::connection)?;
        let (head, body) = response.into_parts();
        match head.status {
            status if status.is_success() => Ok(body),
            status if status.is_server_error() => Err(Lost::connection(status)),
            StatusCode::TOO_MANY_REQUESTS => Err(Lost::connection(head.status)),
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                let body: Value =
                    serde_json::from_slice(&read_all(body).await?).unwrap_or_default();
                let why =
                    meridian_escape::terminal(body["error"].as_str().unwrap_or("access denied"));
                Err(Lost::ForGood(advice(
                    format!("cannot read the request log: {why}"),
                    "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY to the access key of a user \
                     with the permission meridian:ReadHistory",
                )))
            }
            status => Err(Lost::ForGood(advice(
                format!("{} has no request log (HTTP {status})", self.url),
                "the cluster may run an earlier release",
            ))),
        }
    }
}

async fn read_all(body: Body) -> Result<Vec<u8>, Lost> {
    let collected = Limited::new(body, BATCH_BYTES_MAX).collect().await;
    Ok(collected.map_err(Lost::connection)?.to_bytes().into())
}

fn parse(json: &[u8]) -> Result<Batch, Lost> {
    let batch = serde_json::from_slice(json).context("parsing the request log");
    batch.map_err(Lost::ForGood)
}

pub struct Stream {
    body: Body,
    events: Events,
}

impl Stream {
    /// The first batch has all retained records.
    pub async fn next(&mut self) -> Result<Batch, Lost> {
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
