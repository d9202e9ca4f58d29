//! Creates the keys of a seed file before a scenario starts, with the requests of a real node.

use meridian_kms::{
    Change, Chosen, CommitResult, Inquiry, Plan, PlanAnswers, Request, Response, SeedStep,
};
use meridian_scenario::call::ImportType;
use meridian_scenario::seed::steps::{KeyCall, KeyStep};
use meridian_scenario::seed::{Expiry, SeededKey, SeededMaterial};
use meridian_scenario::{import, key_requests};

use crate::event::Origin;
use crate::group::{Group, Proposal};
use crate::world::World;
use crate::wrapping;

/// The node that leads each region before any fault.
const LEADER: usize = 0;

const INVALID_MATERIAL: &str = "invalid key material";

impl World {
    /// Returns once every node of the key's regions has all of it.
    pub(super) fn seed_key(&mut self, key: &SeededKey) -> Result<(), String> {
        let regions: Vec<usize> = key.regions().filter_map(|it| self.index_of(it)).collect();
        let given = key.materials.first().filter(|_| !key.is_external());
        let request = Request::CreateKey(key_requests::create_key(key));
        self.seed_request(regions[0], key, &request, given)?;
        for region in regions {
            let now = self.groups[region].clock(LEADER, self.now_ms);
            for step in key.steps(&self.names[region], now) {
                self.seed_step(region, key, step)?;
            }
            self.await_replication(key)?;
        }
        Ok(())
    }

    fn seed_step(
        &mut self,
        region: usize,
        key: &SeededKey,
        step: KeyStep<'_>,
    ) -> Result<(), String> {
        let change = match step {
            KeyStep::Import(material) => return self.seed_import(region, key, material, None),
            KeyStep::SetExpiry(material, expiry) => {
                return self.seed_import(region, key, material, Some(expiry));
            }
            KeyStep::Call(call @ KeyCall::RotateOnDemand(material)) => {
                self.seed_request(region, key, &key.request(call), Some(material))?;
                return self.await_replication(key);
            }
            KeyStep::Call(call) => {
                return self
                    .seed_request(region, key, &key.request(call), None)
                    .map(drop);
            }
            KeyStep::RotateAutomatically(material) => {
                let material = key.read(material).ok_or(INVALID_MATERIAL)?;
                let Group { vault, entropy, .. } = &mut self.groups[region];
                Change::Seeded(SeedStep::rotation(
                    key.reference(),
                    &material,
                    vault,
                    entropy,
                ))
            }
            KeyStep::Expire(material) => Change::MaterialExpires {
                key: key.reference(),
                material: key.material_id(material).ok_or(INVALID_MATERIAL)?,
            },
            KeyStep::Share => Change::KeyShared {
                key: key.reference(),
                consumers: key.consumers().unwrap_or_default(),
            },
        };
        self.commit_now(region, change);
        self.await_replication(key)
    }

    fn seed_import(
        &mut self,
        region: usize,
        key: &SeededKey,
        material: &SeededMaterial,
        expiry: Option<Expiry>,
    ) -> Result<(), String> {
        let bytes = material.decode().ok_or(INVALID_MATERIAL)?;
        let request = Request::GetParametersForImport(import::parameters_request(
            &key.id().to_string(),
            &bytes,
        ));
        let Response::GetParametersForImport(parameters) =
            self.seed_request(region, key, &request, None)?
        else {
            return Err("unexpected response to GetParametersForImport".into());
        };
        let import_type = match self.names[region] == key.region && expiry.is_none() {
            true => ImportType::New,
            false => ImportType::Existing,
        };
        let now = self.groups[region].clock(LEADER, self.now_ms);
        let request = import::import_request(
            key.import_request(material, import_type, expiry, now),
            parameters.import_token,
            wrapping::wrap_secret(&bytes),
        );
        self.seed_request(region, key, &Request::ImportKeyMaterial(request), None)
            .map(drop)
    }

    /// `material` takes the place of the material that KMS would generate.
    fn seed_request(
        &mut self,
        region: usize,
        key: &SeededKey,
        request: &Request,
        material: Option<&SeededMaterial>,
    ) -> Result<Response, String> {
        let what = format!("{} in {}", request.operation().name(), self.names[region]);
        let (reference, mut answers) = (key.reference(), PlanAnswers::default());
        loop {
            let chosen = Chosen {
                id: reference.id,
                material: material.and_then(|it| key.read(it)),
            };
            let plan = self.plan_as_operator(
                (region, LEADER),
                request,
                reference.account,
                chosen,
                &answers,
            );
            match plan.map_err(|error| format!("{what}: {error}"))? {
                Plan::Reply(response) => return Ok(response),
                Plan::Commit(change) => {
                    if let CommitResult::Answered(result) = self.commit_now(region, change) {
                        return result.map_err(|error| format!("{what}: {error}"));
                    }
                }
                Plan::Ask(Inquiry::Region(question)) if answers.region.is_none() => {
                    let other = self.index_of(&question.region).ok_or("unknown region")?;
                    answers.region = Some(self.groups[other].agreed().answer(&question));
                }
                Plan::Ask(_) => return Err(format!("{what} cannot be simulated")),
            }
        }
    }

    fn commit_now(&mut self, region: usize, change: Change) -> CommitResult {
        let group = &self.groups[region];
        let entry = group.entry(LEADER, self.now_ms, change);
        let result = group.agreed().clone().apply(&entry);
        let proposal = Proposal {
            id: self.new_id(),
            entry,
            origin: Origin::Operator,
            answered: false,
        };
        self.commit_one(region, proposal);
        result
    }

    fn await_replication(&mut self, key: &SeededKey) -> Result<(), String> {
        let reference = key.reference();
        let is_done = |group: &Group| {
            let state = group.agreed();
            state
                .key(&reference)
                .is_none_or(|key| key.shared.rotation.is_none())
                && state.feeds().values().all(|feed| feed.is_empty())
                && group.pending.is_empty()
                && group
                    .nodes
                    .iter()
                    .all(|node| node.applied == group.log.len())
        };
        while !self.groups.iter().all(is_done) {
            let (at_ms, event) = self.agenda.take().ok_or("the regions did not converge")?;
            self.now_ms = at_ms;
            self.happen(event);
        }
        Ok(())
    }
}
