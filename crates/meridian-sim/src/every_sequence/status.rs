//! Follows the status of the key as a user would, until the key rotates. This checks the status, and
//! that no state is a dead end.

use std::hash::DefaultHasher;

use hashbrown::HashSet;
use meridian_analysis::key::watched_status;
use meridian_judge::client_guarantees::STATUS_IS_TRUE;
use meridian_kms::RotationBlocker;
use meridian_proto::v1;
use serde_json::json;

use super::client::MATERIALS;
use super::cluster::Cluster;
use super::expectations::{Failure, holds};
use super::judging::{CONVERGENCE, check_convergence};
use super::regions::Regions;
use super::step::{KEY, REGIONS, Request, Step, index, name};

/// No key needs more steps from its user.
const ROUNDS_MAX: usize = 40;

#[derive(Default)]
pub(super) struct StatusCheck {
    /// The fingerprints of the states from which the status leads to a rotation.
    verified: HashSet<u64>,
}

impl StatusCheck {
    pub fn check(&mut self, cluster: &Cluster, regions: &mut Regions) -> Result<(), Failure> {
        let mut user = User {
            cluster: cluster.regions_only(),
            regions,
            steps: Vec::new(),
        };
        let mut passed = Vec::new();
        loop {
            let fingerprint = user.cluster.fingerprint(user.regions, DefaultHasher::new());
            if self.verified.contains(&fingerprint) {
                break;
            }
            let is_stuck = passed.contains(&fingerprint) || passed.len() > ROUNDS_MAX;
            passed.push(fingerprint);
            match user.follow_status(is_stuck) {
                Ok(Progress::Done) => break,
                Ok(Progress::Continues) => {}
                Err(failure) => {
                    return Err(Failure {
                        further_steps: user.steps,
                        ..failure
                    });
                }
            }
        }
        self.verified.extend(passed);
        Ok(())
    }
}

enum Progress {
    Continues,
    Done,
}

struct User<'a> {
    cluster: Cluster,
    regions: &'a mut Regions,
    steps: Vec<Step>,
}

impl User<'_> {
    /// Does what the first blocker says, and waits until nothing is due.
    fn follow_status(&mut self, is_stuck: bool) -> Result<Progress, Failure> {
        // No region knows of a restore before it has heard from the others.
        if !self.cluster.restoring.is_empty() {
            return self.wait();
        }
        if self.cluster.due(self.regions).is_empty() {
            check_convergence(&self.cluster, self.regions)?;
        }
        let Some(blockers) = self.blockers() else {
            return Ok(Progress::Done);
        };
        let Some(blocker) = blockers.first() else {
            return self.rotate();
        };
        if *blocker == RotationBlocker::LimitReached.to_proto() {
            return Ok(Progress::Done);
        }
        if is_stuck {
            let what = format!(
                "following the status makes no progress: {}",
                blocker.sentence
            );
            let check = json!({"holds": {"key": KEY, "converged": true}});
            return Err(Failure::new(STATUS_IS_TRUE, what, [check]));
        }
        for region in blocker.regions.iter().map(|it| index(it)) {
            if let Some(request) = self.request(blocker, region) {
                self.send(request, region, &blocker.sentence)?;
            }
        }
        self.wait()
    }

    /// What `meridian key show` lists, unless the key has been deleted everywhere.
    fn blockers(&self) -> Option<Vec<v1::RotationBlocker>> {
        let regions = &*self.regions;
        let watch = |region| {
            regions
                .state(self.cluster.state(region))
                .region
                .key_set_state(&regions.client.key)
        };
        let states: Vec<_> = (0..regions.count).map(watch).collect();
        let states: Vec<_> = states.iter().filter(|it| !it.deleted).collect();
        (!states.is_empty())
            .then(|| watched_status(&states, &REGIONS.map(str::to_owned), true, &[]).blockers)
    }

    fn request(&self, blocker: &v1::RotationBlocker, region: u8) -> Option<Request> {
        let listed = self.cluster.view(region, self.regions).listed;
        Some(
            match (blocker.operation.as_deref()?, &blocker.key_material_id) {
                ("ImportKeyMaterial", Some(id)) => {
                    Request::ImportExisting(self.regions.client.number(id))
                }
                ("ImportKeyMaterial", None) => {
                    Request::ImportNew((1..MATERIALS).find(|it| !listed.contains(*it))?)
                }
                ("CancelKeyDeletion", _) => Request::CancelDeletion,
                ("EnableKey", _) => Request::Enable,
                ("PutKeyPolicy", _) => Request::PutPolicy(region),
                _ => return None,
            },
        )
    }

    fn rotate(&mut self) -> Result<Progress, Failure> {
        const STATUS: &str = "Nothing blocks the next rotation.";
        let mut all = 0..self.regions.count;
        let primary = all
            .clone()
            .find(|it| self.cluster.view(*it, self.regions).is_primary)
            .unwrap_or_default();
        let material = self.cluster.view(primary, self.regions).pending.first();
        self.send(Request::Rotate, primary, STATUS)?;
        self.wait()?;
        let current = |region| self.cluster.view(region, self.regions).current;
        let Some(behind) = all.find(|it| current(*it).is_some() && current(*it) != material) else {
            return Ok(Progress::Done);
        };
        let what = format!(
            "{} does not rotate, although the status said: {STATUS}",
            name(behind)
        );
        Err(Failure::new(
            STATUS_IS_TRUE,
            what,
            [holds(behind, json!({"current_material": material}))],
        ))
    }

    fn send(&mut self, request: Request, region: u8, status: &str) -> Result<(), Failure> {
        self.steps.push(request.at(region));
        self.cluster
            .take(request.at(region), self.regions)
            .ok_or_else(|| {
                let what = format!(
                    "{} refuses to {}, although the status said: {status}",
                    name(region),
                    request.words()
                );
                Failure::new(STATUS_IS_TRUE, what, [])
            })
    }

    fn wait(&mut self) -> Result<Progress, Failure> {
        let taken = self.steps.len();
        if self.cluster.settle(self.regions, &mut self.steps) {
            return Ok(Progress::Continues);
        }
        self.steps.truncate(taken);
        Err(Failure::new(
            CONVERGENCE,
            "the regions never stop sending messages".into(),
            [],
        ))
    }
}
