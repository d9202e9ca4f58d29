//! Merges the request logs of all processes of the cluster.

use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use futures::stream::{self, BoxStream};
use futures::{FutureExt as _, StreamExt as _};
use meridian_proto::node::v1::WatchRequestsRequest;
use meridian_proto::v1::RequestBatch;

use crate::admin::control::service::ControlService;
use crate::peers::directory::Directory;

/// The first batch waits this long for each other process.
const FIRST_BATCH_TIMEOUT: Duration = Duration::from_secs(1);
const RECONNECT_DELAY: Duration = Duration::from_millis(500);

/// The log of this process, and that of each node in another one.
fn sources(control: &ControlService) -> Vec<BoxStream<'static, RequestBatch>> {
    let mut sources = vec![control.request_log.clone().follow()];
    for region in control.directory.names() {
        let nodes = control.directory.nodes(&region).into_iter();
        let remote = nodes.filter(|node| !control.checks.regions.has(&region, node.id));
        sources.extend(remote.map(|it| follow_node(control.directory.clone(), it.peer_address)));
    }
    sources
}

/// One batch with what all processes retain, and then their new batches.
pub async fn follow(control: &ControlService) -> (RequestBatch, BoxStream<'static, RequestBatch>) {
    let mut sources = sources(control);
    let firsts = sources.iter_mut().map(|it| {
        let first = tokio::time::timeout(FIRST_BATCH_TIMEOUT, it.next());
        first.map(|it| it.ok().flatten().unwrap_or_default())
    });
    let firsts = join_all(firsts).await;
    let mut dropped: Vec<u64> = firsts.iter().map(|it| it.dropped).collect();
    let mut first = RequestBatch {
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
fn follow_node(directory: Arc<Directory>, address: String) -> BoxStream<'static, RequestBatch> {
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
        let decoded = messages.map(|it| serde_json::from_str::<RequestBatch>(&it.ok()?.json).ok());
        decoded
            .filter_map(ready)
            .chain(stream::iter([RequestBatch::default()]))
    });
    batches.boxed()
}
