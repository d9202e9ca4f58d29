//! Reads the keys that a service has used, in each of their regions.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use meridian_analysis::service::{KeyStates, ServiceRequest};
use meridian_client::Region;
use meridian_kms::KeyRef;
use meridian_proto::v1::KeySetState;

use crate::connection::Connection;

/// How long a region may take to restart after its outage.
const RESTART_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(super) async fn read(
    cluster: &Connection,
    requests: &[ServiceRequest],
) -> BTreeMap<KeyRef, KeyStates> {
    let served = requests.iter().filter(|it| it.has_served());
    let used: BTreeMap<_, _> = served
        .filter_map(|it| Some((it.key?, &it.region)))
        .collect();
    let deadline = Instant::now() + RESTART_TIMEOUT;
    let mut keys = BTreeMap::new();
    for (key, region) in used {
        let (mut states, mut unread) = (KeyStates::new(), vec![region.clone()]);
        while let Some(region) = unread.pop() {
            let state = state_in(cluster, &region, key, deadline).await;
            unread.extend(
                state
                    .iter()
                    .flat_map(|it| &it.members)
                    .map(|it| it.region.clone()),
            );
            states.insert(region, state.map_err(|it| format!("{it:#}")));
            unread.retain(|it| !states.contains_key(it));
        }
        keys.insert(key, states);
    }
    keys
}

async fn state_in(
    cluster: &Connection,
    region: &str,
    key: KeyRef,
    deadline: Instant,
) -> anyhow::Result<KeySetState> {
    let name = region.parse()?;
    let Some(local) = &cluster.local else {
        return remote_state(&cluster.client.region(region)?, key, deadline).await;
    };
    loop {
        match local
            .leader_state_of(&name)
            .filter(|it| it.key(&key).is_some())
        {
            Some(state) => return Ok(state.key_set_state(&key)),
            None => anyhow::ensure!(Instant::now() < deadline, "the region does not show it"),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Asks as the run's principal, and as the key's account if that is denied.
async fn remote_state(
    region: &Region,
    key: KeyRef,
    deadline: Instant,
) -> anyhow::Result<KeySetState> {
    let arn = key.arn(&region.name().parse()?);
    let (mut client, mut owner) = (
        region.clone(),
        Some(region.asked_by(&key.account.to_string())?),
    );
    let read = async {
        loop {
            match client.watch_key_set(&arn).await {
                Ok(mut states) => return states.message().await?.context("the stream ended"),
                Err(failed) if failed.is("AccessDeniedException") => {
                    client = owner.take().ok_or(failed)?
                }
                Err(failed) if failed.is_retryable() && Instant::now() < deadline => {
                    tokio::time::sleep(POLL_INTERVAL).await
                }
                Err(failed) => return Err(failed.into()),
            }
        }
    };
    tokio::time::timeout(RESTART_TIMEOUT, read)
        .await
        .context("the region does not respond")?
}
