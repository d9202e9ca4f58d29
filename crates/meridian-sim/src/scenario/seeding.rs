//! Creates the keys of a seed file before a scenario starts, with the requests of a real node.

use meridian_crypto::KeySpec;
use meridian_kms::{Change, Chosen, CommitResult, Inquiry, Plan, PlanAnswers, Request, Response};
use meridian_proto::v1::{
    CreateAliasRequest, EnableKeyRotationRequest, ImportKeyMaterialRequest,
    RotateKeyOnDemandRequest,
};
use meridian_scenario::call::ImportType;
use meridian_scenario::seed::{SeededKey, SeededMaterial};
use meridian_scenario::{import, key_requests};

use crate::event::Origin;
use crate::group::{Group, Proposal};
use crate::world::World;
use crate::wrapping;

/// The node that leads each region before any fault.
const LEADER: usize = 0;

impl World {
    /// Returns once every node of the key's regions has all of it.
    pub(super) fn seed_key(&mut self, key: &SeededKey) -> Result<(), String> {
        let regions: Vec<usize> = key.regions().filter_map(|it| self.index_of(it)).collect();
        let (id, primary) = (key.id(), regions[0]);
        let given = key.materials.first().filter(|_| !key.is_external());
        self.seed_request(
            primary,
            key,
            &Request::CreateKey(key_requests::create_key(key)),
            given,
        )?;
        self.seed_imports(primary, key, ImportType::New)?;
        self.seed_rotations(primary, key)?;
        for (replica, region) in key.replicas.iter().zip(&regions[1..]) {
            let request = Request::ReplicateKey(key_requests::replicate_key(key, id, replica));
            self.seed_request(primary, key, &request, None)?;
            self.await_replication(key)?;
            self.seed_imports(*region, key, ImportType::Existing)?;
        }
        for grant in &key.grants {
            let request = Request::CreateGrant(key_requests::create_grant(id, grant));
            self.seed_request(primary, key, &request, None)?;
        }
        for region in regions {
            for alias in &key.aliases {
                let request = Request::CreateAlias(CreateAliasRequest {
                    alias_name: Some(alias.clone()),
                    target_key_id: Some(id.to_string()),
                });
                self.seed_request(region, key, &request, None)?;
            }
            if let Some(consumers) = key.consumers().filter(|it| !it.is_empty()) {
                let key = key.reference();
                self.commit_now(region, Change::KeyShared { key, consumers });
            }
        }
        self.await_replication(key)
    }

    fn seed_imports(
        &mut self,
        region: usize,
        key: &SeededKey,
        import_type: ImportType,
    ) -> Result<(), String> {
        let (name, key_id) = (self.names[region].clone(), key.id().to_string());
        let is_symmetric = key.spec() == KeySpec::SymmetricDefault.name();
        for material in key
            .materials
            .iter()
            .filter(|it| key.is_external() && it.is_for(&name))
        {
            let bytes = material.decode().ok_or("invalid key material")?;
            let request =
                Request::GetParametersForImport(import::parameters_request(&key_id, &bytes));
            let Response::GetParametersForImport(parameters) =
                self.seed_request(region, key, &request, None)?
            else {
                return Err("unexpected response to GetParametersForImport".into());
            };
            let request = ImportKeyMaterialRequest {
                key_id: Some(key_id.clone()),
                import_type: is_symmetric.then(|| import_type.name().into()),
                ..Default::default()
            };
            let request = import::import_request(
                request,
                parameters.import_token,
                wrapping::wrap_secret(&bytes),
            );
            self.seed_request(region, key, &Request::ImportKeyMaterial(request), None)?;
        }
        Ok(())
    }

    fn seed_rotations(&mut self, region: usize, key: &SeededKey) -> Result<(), String> {
        let key_id = Some(key.id().to_string());
        for material in &key.rotated_to {
            let key_id = key_id.clone();
            let request = Request::RotateKeyOnDemand(RotateKeyOnDemandRequest { key_id });
            self.seed_request(region, key, &request, Some(material))?;
            self.await_replication(key)?;
        }
        if key.rotates_automatically {
            let request = Request::EnableKeyRotation(EnableKeyRotationRequest {
                key_id,
                ..Default::default()
            });
            self.seed_request(region, key, &request, None)?;
        }
        Ok(())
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
