//! Chooses one state of each region, so that none depends on a change that another lacks.
//!
//! States that are merely recent do not suffice. A replica could be ahead of its primary, or a
//! region could have dropped a change from its feed that the receiver's state does not have yet.
//! Every state says how far it depends on each other region. So a region that is behind is moved
//! on through its later states, until none is. This ends, because the states of one real instant
//! are consistent, and no region is moved further than needed.

use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use meridian_kms::RegionName;
use meridian_proto::node::v1::{OfferedState, RegionPosition};
use tokio::time::{Instant, timeout_at};
use tonic::Status;

/// The states that are needed exist already. Only a node that lags has yet to reach them.
const CONSISTENT_WITHIN: Duration = Duration::from_secs(5);

/// The states of one region, oldest first.
pub struct StateSeries {
    pub region: RegionName,
    pub current: OfferedState,
    pub later: BoxStream<'static, Result<OfferedState, Status>>,
}

/// Moves regions on until their current states are consistent.
///
/// # Errors
/// A region does not offer a state that another depends on.
pub async fn advance_until_consistent(all: &mut [StateSeries]) -> anyhow::Result<()> {
    let deadline = Instant::now() + CONSISTENT_WITHIN;
    while let Some((behind, ahead)) = find_behind(all) {
        let next = timeout_at(deadline, all[behind].later.next()).await;
        let (region, ahead) = (&all[behind].region, &all[ahead].region);
        all[behind].current = match next {
            Ok(Some(Ok(state))) => state,
            Ok(Some(Err(status))) => anyhow::bail!("cannot read {region}: {}", status.message()),
            Ok(None) => anyhow::bail!("cannot read {region}: its node has stopped"),
            Err(_) => anyhow::bail!(
                "{ahead} depends on changes that {region} lacks: if {region} was restored from a \
                 backup, try again when it can reach the other regions"
            ),
        };
    }
    Ok(())
}

/// A region, and another that depends on a later state of it.
fn find_behind(all: &[StateSeries]) -> Option<(usize, usize)> {
    let order = |it: RegionPosition| (it.incarnation, it.step);
    all.iter().enumerate().find_map(|(behind, series)| {
        let position = order(series.current.position.unwrap_or_default());
        let needs_later = |other: &StateSeries| {
            let needed = other.current.depends_on.get(series.region.as_str());
            needed.is_some_and(|needed| order(*needed) > position)
        };
        Some((behind, all.iter().position(needs_later)?))
    })
}

#[cfg(test)]
mod tests {
    use futures::stream;

    use super::*;

    const REGIONS: [&str; 3] = ["us-east-1", "eu-west-1", "ap-southeast-2"];

    /// Each state has a step for each region: its own, and those that it depends on.
    fn series(own: usize, states: &[[u64; 3]]) -> StateSeries {
        let position = |step| RegionPosition {
            incarnation: 0,
            step,
        };
        let state = |steps: &[u64; 3]| OfferedState {
            position: Some(position(steps[own])),
            depends_on: (0..3)
                .filter(|other| *other != own)
                .map(|other| (REGIONS[other].to_owned(), position(steps[other])))
                .collect(),
            ..OfferedState::default()
        };
        let mut states: Vec<OfferedState> = states.iter().map(state).collect();
        StateSeries {
            region: REGIONS[own].parse().unwrap(),
            current: states.remove(0),
            later: stream::iter(states)
                .map(Ok)
                .chain(stream::pending())
                .boxed(),
        }
    }

    fn steps(all: &[StateSeries]) -> Vec<u64> {
        let positions = all.iter().map(|it| it.current.position.unwrap());
        positions.map(|it| it.step).collect()
    }

    #[tokio::test]
    async fn regions_move_on_as_far_as_others_depend_on_them_and_no_further() {
        let mut all = [
            series(0, &[[1, 0, 0], [2, 0, 0], [3, 1, 0], [4, 9, 9]]),
            // Its third state is needed, which in turn needs a later one of the first region.
            series(1, &[[1, 1, 0], [1, 2, 0], [3, 3, 0], [4, 4, 9]]),
            series(2, &[[1, 3, 7], [4, 4, 8]]),
        ];
        advance_until_consistent(&mut all).await.unwrap();
        assert_eq!(steps(&all), [3, 3, 7]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_restored_region_is_consistent_only_once_it_has_noticed() {
        let mut all = [series(0, &[[5, 0, 0]]), series(1, &[[9, 1, 0]])];
        let error = advance_until_consistent(&mut all).await.unwrap_err();
        let expected = "eu-west-1 depends on changes that us-east-1 lacks";
        assert!(error.to_string().starts_with(expected), "{error}");
        all[0].current.position.as_mut().unwrap().incarnation = 1;
        advance_until_consistent(&mut all).await.unwrap();
    }
}
