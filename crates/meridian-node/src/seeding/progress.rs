//! The keys of a seed, on their way into the regions: the leader of each region puts there what
//! the region has to have.
//!
//! What comes from another region is waited for, and a region records what it has. So a seed can
//! be applied at every start, and it does not matter how many leaders a region has meanwhile.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::Context as _;
use meridian_kms::RegionName;
use meridian_scenario::seed::Seed;
use tokio::sync::watch;

use crate::background::leadership::until_leading;
use crate::seeding::{key_seeder, region_seeder};
use crate::serving::kms::NodeKms;

/// Pause before the leader tries again.
const RETRY: Duration = Duration::from_millis(200);

/// The seed of a process, and how far its regions are.
pub struct Seeding {
    /// Forgotten, with its secrets, once every region of the process has its keys.
    seed: Mutex<Option<Arc<Seed>>>,
    keys: usize,
    regions: watch::Sender<BTreeMap<RegionName, Progress>>,
}

/// How far a region is.
#[derive(Clone, Debug, PartialEq)]
enum Progress {
    /// Keys are missing; why the last attempt failed, if there was one.
    Waits(String),
    /// It has its keys.
    Done,
    /// It has a key with other properties, or refuses one.
    Refuses(String),
    /// The same for a replica.
    RefusesReplica(String),
}

/// How seeding has ended, or `None` while it goes on. A replica that differs from the seed usually
/// does because its primary key does, so its error waits for the other regions. The message then
/// does not depend on which region is faster.
fn outcome(regions: &BTreeMap<RegionName, Progress>) -> Option<Result<(), String>> {
    let (mut is_waiting, mut replica_error) = (false, None);
    for progress in regions.values() {
        match progress {
            Progress::Refuses(why) => return Some(Err(why.clone())),
            Progress::RefusesReplica(why) => replica_error = replica_error.or(Some(why)),
            Progress::Waits(_) => is_waiting = true,
            Progress::Done => {}
        }
    }
    (!is_waiting).then(|| replica_error.cloned().map_or(Ok(()), Err))
}

impl Seeding {
    /// For the regions that the process has nodes of.
    pub fn new(seed: Option<Seed>, regions: impl Iterator<Item = RegionName>) -> Arc<Seeding> {
        let seed = seed.filter(|seed| !seed.keys.is_empty());
        let begins = match seed {
            Some(_) => Progress::Waits(String::new()),
            None => Progress::Done,
        };
        let regions = regions.map(|region| (region, begins.clone())).collect();
        Arc::new(Seeding {
            keys: seed.as_ref().map_or(0, |seed| seed.keys.len()),
            seed: Mutex::new(seed.map(Arc::new)),
            regions: watch::Sender::new(regions),
        })
    }

    /// Does a region have its keys? One that is founded later begins without any.
    pub fn is_done(&self, region: &RegionName) -> bool {
        let regions = self.regions.borrow();
        regions.get(region).is_none_or(|it| *it == Progress::Done)
    }

    /// Waits until all regions have their keys; says how many the seed has.
    ///
    /// # Errors
    /// A key exists with other properties, which are named, or a region refuses it.
    pub async fn done(&self) -> anyhow::Result<usize> {
        let mut regions = self.regions.subscribe();
        loop {
            let ended = outcome(&regions.borrow_and_update());
            if let Some(ended) = ended {
                return ended.map(|()| self.keys).map_err(anyhow::Error::msg);
            }
            regions.changed().await.context("the cluster has stopped")?;
        }
    }

    /// Runs at every node until its region has its keys, or the node stops.
    pub async fn run(self: Arc<Seeding>, kms: NodeKms) {
        let region = &kms.node().region;
        let mut status = kms.node().watch_status();
        while until_leading(&mut status).await && !self.is_done(region) {
            let Some(seed) = self.seed() else { return };
            let ended = region_seeder::put_all(&seed, &kms).await;
            drop(seed);
            let Err(error) = ended else {
                tracing::info!(%region, "the keys of the seed file are ready");
                return self.ended(region, Progress::Done);
            };
            let why = format!("{error:#}");
            self.ended(
                region,
                match key_seeder::is_temporary(&error) {
                    true => Progress::Waits(why),
                    false if region_seeder::is_about_replica(&error) => {
                        Progress::RefusesReplica(why)
                    }
                    false => Progress::Refuses(why),
                },
            );
            tokio::time::sleep(RETRY).await;
        }
    }

    /// The regions are about to start without their keys.
    pub fn begin_again(&self, seed: Arc<Seed>) {
        *self.seed.lock().unwrap_or_else(PoisonError::into_inner) = Some(seed);
        self.regions.send_modify(|regions| {
            for progress in regions.values_mut() {
                *progress = Progress::Waits(String::new());
            }
        });
    }

    /// The seed, while some region lacks its keys.
    pub fn seed(&self) -> Option<Arc<Seed>> {
        let seed = self.seed.lock().unwrap_or_else(PoisonError::into_inner);
        seed.clone()
    }

    fn ended(&self, region: &RegionName, progress: Progress) {
        let is_news = self.regions.send_if_modified(|regions| {
            let before = regions.insert(region.clone(), progress.clone());
            before.as_ref() != Some(&progress)
        });
        match progress {
            Progress::Waits(why) if is_news => {
                tracing::info!(%region, why, "waiting for the keys of the seed file");
            }
            Progress::Refuses(why) | Progress::RefusesReplica(why) if is_news => {
                tracing::warn!(%region, why, "cannot create the keys of the seed file");
            }
            _ => {}
        }
        let regions = self.regions.borrow();
        if regions.values().all(|it| *it == Progress::Done) {
            *self.seed.lock().unwrap_or_else(PoisonError::into_inner) = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outcome_of(eu: Progress, us: Progress) -> Option<Result<(), String>> {
        let names = ["eu-west-1", "us-east-1"].map(|it| it.parse().unwrap());
        outcome(&names.into_iter().zip([eu, us]).collect())
    }

    #[test]
    fn an_error_of_a_replica_is_reported_only_if_no_primary_key_has_one() {
        let waits = || Progress::Waits(String::new());
        let replica = || Progress::RefusesReplica("replica".into());
        let primary = || Progress::Refuses("primary".into());
        let error = |why: &str| Some(Err(why.to_owned()));
        assert_eq!(outcome_of(replica(), waits()), None);
        assert_eq!(outcome_of(replica(), primary()), error("primary"));
        assert_eq!(outcome_of(replica(), Progress::Done), error("replica"));
        assert_eq!(outcome_of(waits(), primary()), error("primary"));
        assert_eq!(outcome_of(Progress::Done, Progress::Done), Some(Ok(())));
    }
}
