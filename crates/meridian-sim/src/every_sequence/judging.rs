//! Shows the judge of histories what the search reaches, for the guarantees about internal state.

use meridian_judge::Judge;
use meridian_judge::history::HistoryEvent;
use meridian_kms::{Fact, Region};

use super::cluster::Cluster;
use super::expectations::Failure;
use super::regions::Regions;
use super::step::{Event, Step};
use crate::every_order::PROMISES;
use crate::wrapping::has_canary;

pub(super) const CONVERGENCE: &str = "R7 convergence";

fn judge_from(cluster: &Cluster, regions: &Regions) -> Judge {
    let mut judge = Judge::new(regions.client.world.names.clone());
    judge.look_only_at(&PROMISES.map(str::to_owned));
    let keys = (0..regions.count).flat_map(|region| {
        let state = &regions.state(cluster.state(region)).region;
        HistoryEvent::of_commit(0, region.into(), &Region::new(state.name().clone()), state)
    });
    let keys: Vec<_> = keys.collect();
    judge.see(&HistoryEvent::Restored {
        at_ms: 0,
        keys: keys.len(),
    });
    keys.iter().for_each(|it| judge.see(it));
    judge
}

fn result(judge: &Judge) -> Result<(), Failure> {
    judge.violation().map_or(Ok(()), |it| {
        Err(Failure::new(it.promise, it.what.clone(), []))
    })
}

/// For a cluster in which nothing is due.
pub(super) fn check_convergence(cluster: &Cluster, regions: &Regions) -> Result<(), Failure> {
    let mut judge = judge_from(cluster, regions);
    judge.see(&HistoryEvent::Healed {
        at_ms: 0,
        due: Vec::new(),
    });
    result(&judge)
}

/// Judges the history of these steps.
pub(super) fn check_path(
    mut cluster: Cluster,
    path: &[Step],
    regions: &mut Regions,
) -> Result<(), Failure> {
    let mut judge = judge_from(&cluster, regions);
    for step in path {
        if let Some(message) = cluster
            .delivered_by(*step, regions)
            .map(|it| regions.message(it))
        {
            for bytes in &message.facts {
                let fact = Fact::decode(bytes).expect("a region has written it");
                judge.told(
                    0,
                    message.from.into(),
                    message.to.into(),
                    &fact,
                    has_canary(bytes),
                );
            }
        }
        let before = cluster.clone();
        cluster.take(*step, regions);
        for region in 0..regions.count {
            let [old, new] = [&before, &cluster].map(|it| &regions.state(it.state(region)).region);
            match *step == Event::Restore.at(region) {
                true => judge.put_back(0, region.into(), new),
                false => judge.observe(0, region.into(), old, new),
            }
        }
    }
    result(&judge)
}
