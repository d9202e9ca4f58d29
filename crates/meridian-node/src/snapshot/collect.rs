//! Saves a cluster of processes: reads a state of every region from one of its nodes.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use futures::StreamExt as _;
use futures::future::try_join_all;
use futures::stream::FuturesUnordered;
use meridian_kms::{Region, RegionName};
use meridian_proto::node::v1::backup_client::BackupClient;
use meridian_proto::node::v1::{OfferStatesRequest, ReadStateRequest, StateChunk};
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use crate::peers::directory::Directory;
use crate::snapshot::cut::{StateSeries, advance_until_consistent};
use crate::snapshot::file::decode_region;
use crate::snapshot::{SavedRegion, Snapshot};

/// Longer than a node waits for a leader, so that it can say so.
const OFFER_WITHIN: Duration = Duration::from_secs(10);

/// A node may stop while it is read. The next attempt finds another.
const ATTEMPTS: u32 = 3;

type Client = BackupClient<Channel>;

impl Snapshot {
    /// Consistent states of all regions, with every write that was acknowledged before this call.
    /// It has no secrets.
    ///
    /// # Errors
    /// A region has no leader or cannot be reached.
    pub(crate) async fn collect(
        directory: &Directory,
        is_enforced: bool,
    ) -> anyhow::Result<Snapshot> {
        let (names, mut attempt) = (directory.names(), 1);
        let regions = loop {
            let offers = try_join_all(names.iter().map(|it| first_offer(directory, it))).await?;
            match read_consistent(offers).await {
                Ok(regions) => break regions,
                Err(error) if attempt == ATTEMPTS => return Err(error),
                Err(error) => tracing::info!("saving the snapshot again: {error:#}"),
            }
            attempt += 1;
        };
        Ok(Snapshot {
            is_enforced,
            cluster_secret: None,
            regions,
            key_files: None,
        })
    }
}

/// Asks all nodes of a region at once, so that one which hangs delays nothing.
async fn first_offer(
    directory: &Directory,
    region: &RegionName,
) -> anyhow::Result<(Client, StateSeries)> {
    let ask = |address: String| async move {
        let offered = tokio::time::timeout(OFFER_WITHIN, offer(directory, region, &address)).await;
        offered.unwrap_or_else(|_| Err(Status::unavailable(format!("{address} did not answer"))))
    };
    let mut offers: FuturesUnordered<_> = directory.to_ask(region).into_iter().map(ask).collect();
    let mut causes = Vec::new();
    while let Some(offer) = offers.next().await {
        match offer {
            Ok(offer) => return Ok(offer),
            Err(status) => causes.push(status.message().to_owned()),
        }
    }
    Err(anyhow!(
        "cannot read {region} ({}): a snapshot needs a majority of the nodes of every region",
        causes.join("; ")
    ))
}

async fn offer(
    directory: &Directory,
    region: &RegionName,
    address: &str,
) -> Result<(Client, StateSeries), Status> {
    let mut client = BackupClient::new(directory.channel(address)?);
    let request = OfferStatesRequest {
        region: region.to_string(),
    };
    let mut states = client.offer_states(request).await?.into_inner();
    let first = states.message().await?;
    let series = StateSeries {
        region: region.clone(),
        current: first.ok_or_else(|| Status::unavailable(format!("{address} has stopped")))?,
        later: states.boxed(),
    };
    Ok((client, series))
}

async fn read_consistent(offers: Vec<(Client, StateSeries)>) -> anyhow::Result<Vec<SavedRegion>> {
    let (clients, mut all): (Vec<Client>, Vec<StateSeries>) = offers.into_iter().unzip();
    advance_until_consistent(&mut all).await?;
    for series in &all {
        let is_listed = |name: &&String| all.iter().any(|it| it.region.as_str() == *name);
        if let Some(missing) = series.current.depends_on.keys().find(|it| !is_listed(it)) {
            anyhow::bail!(
                "{} replicates with {missing}, which this node's configuration lacks: add \
                 [[regions.{missing}]] and restart the node",
                series.region
            );
        }
    }
    let reads = clients.into_iter().zip(all);
    try_join_all(reads.map(|(client, series)| async move {
        let region = series.region.clone();
        let read = read(client, series).await;
        read.with_context(|| format!("cannot read {region}"))
    }))
    .await
}

/// Reads the current state of a series.
async fn read(mut client: Client, series: StateSeries) -> anyhow::Result<SavedRegion> {
    let StateSeries { current, later, .. } = series;
    let (offer_id, number) = (current.offer_id, current.number);
    tracing::debug!(region = %series.region, number, "reading an offered state");
    let (&[root, cluster], []) = current.check_values.as_chunks() else {
        anyhow::bail!("the node sent invalid check values");
    };
    let chunks = client.read_state(ReadStateRequest { offer_id, number });
    let chunks = chunks.await.map_err(cause)?.into_inner();
    // The node can let go of the other states now.
    drop(later);
    Ok(SavedRegion {
        state: Arc::new(receive(chunks).await?),
        check_values: [root, cluster],
        root_key: None,
    })
}

async fn receive(mut chunks: Streaming<StateChunk>) -> anyhow::Result<Region> {
    let (mut bytes, mut total) = (Vec::new(), None);
    while let Some(chunk) = chunks.message().await.map_err(cause)? {
        bytes.extend_from_slice(&chunk.data);
        total = Some(chunk.total_bytes);
    }
    // Any prefix of the records could pass for a region.
    ensure!(total == Some(bytes.len() as u64), "the state is incomplete");
    tokio::task::spawn_blocking(move || decode_region(&bytes)).await?
}

fn cause(status: Status) -> anyhow::Error {
    anyhow!("{}", status.message())
}
