//! `GET /requests` and `GET /requests/stream`: the request logs of all processes of the cluster.

use std::convert::Infallible;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, Uri, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use futures::future::join_all;
use futures::stream::{self, BoxStream};
use futures::{FutureExt as _, StreamExt as _};
use meridian_proto::node::v1::WatchRequestsRequest;

use crate::http::host_check::reject_foreign_host;
use crate::peers::directory::Directory;
use crate::requests::log::{Batch, RequestLog};
use crate::routing::all_regions::AllRegions;

const STREAM: &str = "/requests/stream";

/// The first batch waits this long for each other process.
const FIRST_BATCH_TIMEOUT: Duration = Duration::from_secs(1);
const RECONNECT_DELAY: Duration = Duration::from_millis(500);

#[derive(Clone)]
pub struct RequestRoutes {
    pub log: Arc<RequestLog>,
    pub directory: Arc<Directory>,
    pub regions: Arc<AllRegions>,
    /// Callers are not authenticated.
    pub is_open: bool,
}

impl RequestRoutes {
    pub fn router(self) -> Router {
        let routes = Router::new().route("/requests", get(respond));
        routes.route(STREAM, get(respond)).with_state(self)
    }

    /// The log of this process, and that of each node in another one.
    fn sources(&self) -> Vec<BoxStream<'static, Batch>> {
        let mut sources = vec![self.log.clone().follow()];
        for region in self.directory.names() {
            let nodes = self.directory.nodes(&region).into_iter();
            let remote = nodes.filter(|node| !self.regions.has(&region, node.id));
            sources.extend(remote.map(|it| follow_node(self.directory.clone(), it.peer_address)));
        }
        sources
    }
}

async fn respond(State(routes): State<RequestRoutes>, uri: Uri, headers: HeaderMap) -> Response {
    if let Some(rejection) = reject_foreign_host(&headers).filter(|_| routes.is_open) {
        return rejection;
    }
    let (first, later) = merge(routes.sources()).await;
    let no_store = [(header::CACHE_CONTROL, "no-store")];
    if uri.path() != STREAM {
        return (no_store, Json(first)).into_response();
    }
    let events = stream::iter([first]).chain(later).map(|batch| {
        let json = serde_json::to_string(&batch).expect("a batch is JSON");
        Ok::<String, Infallible>(format!("data: {json}\n\n"))
    });
    let content_type = [(header::CONTENT_TYPE, "text/event-stream")];
    (no_store, content_type, Body::from_stream(events)).into_response()
}

/// One batch with what all sources retain, and then their new batches.
async fn merge(mut sources: Vec<BoxStream<'static, Batch>>) -> (Batch, BoxStream<'static, Batch>) {
    let firsts = sources.iter_mut().map(|it| {
        let first = tokio::time::timeout(FIRST_BATCH_TIMEOUT, it.next());
        first.map(|it| it.ok().flatten().unwrap_or_default())
    });
    let firsts = join_all(firsts).await;
    let mut dropped: Vec<u64> = firsts.iter().map(|it| it.dropped).collect();
    let mut first = Batch {
        requests: firsts.into_iter().flat_map(|it| it.requests).collect(),
        dropped: dropped.iter().sum(),
    };
    first.requests.sort_by_key(|it| it.time_ms);
    let numbered = sources.into_iter().enumerate();
    let numbered = numbered.map(|(index, source)| source.map(move |batch| (index, batch)));
    let later = stream::select_all(numbered).filter_map(move |(index, mut batch)| {
        dropped[index] = dropped[index].max(batch.dropped);
        batch.dropped = dropped.iter().sum();
        ready((!batch.requests.is_empty()).then_some(batch))
    });
    (first, later.boxed())
}

/// The log of another node, across its restarts. An empty batch follows each lost connection, so
/// that the first batch does not wait for a node that is down.
fn follow_node(directory: Arc<Directory>, address: String) -> BoxStream<'static, Batch> {
    let connections = stream::iter(0_u64..).then(move |attempt| {
        let client = directory.client(&address);
        async move {
            if attempt > 0 {
                tokio::time::sleep(RECONNECT_DELAY).await;
            }
            let mut client = client.ok()?;
            let messages = client.watch_requests(WatchRequestsRequest {}).await.ok()?;
            Some(messages.into_inner())
        }
    });
    let batches = connections.flat_map(|messages| {
        let messages = stream::iter(messages).flatten();
        let messages = messages.take_while(|it| ready(it.is_ok()));
        let decoded = messages.map(|it| serde_json::from_str::<Batch>(&it.ok()?.json).ok());
        decoded
            .filter_map(ready)
            .chain(stream::iter([Batch::default()]))
    });
    batches.boxed()
}
