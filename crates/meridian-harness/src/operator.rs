//! The changes that an operator makes to a key while an application runs. Each is complete in every
//! region before the application's next request.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use meridian_kms::{Key, KeyRef, KeyState, Operation, RegionName, Request, Response};
use meridian_node::CallInterceptor;
use meridian_proto::v1::ImportKeyMaterialRequest;
use meridian_scenario::import::{import_request, material_len, parameters_request, wrap};
use meridian_scenario::request::material_of_len;
use meridian_scenario::test_fault::OperatorAction;
use serde_json::{Value, json};

use crate::key_facts::{copies, first_expiry_ms};

const REPLICATION_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// A new replica goes to the first of these that lacks the key and is in its partition.
const REPLICA_REGIONS: [&str; 9] = [
    "us-east-1",
    "eu-west-1",
    "ap-southeast-2",
    "us-west-2",
    "sa-east-1",
    "us-gov-west-1",
    "us-gov-east-1",
    "cn-north-1",
    "cn-northwest-1",
];

/// Above the numbers that scenarios and seed files give their key material.
const FIRST_MATERIAL: u64 = 1 << 40;

pub(crate) struct Operator<'a> {
    pub cluster: &'a CallInterceptor,
    /// A region that has the key.
    pub region: RegionName,
    pub key: KeyRef,
}

impl Operator<'_> {
    /// # Errors
    /// The key is not in a state for it.
    pub async fn run(&self, action: OperatorAction) -> anyhow::Result<()> {
        let copies = self.copies();
        let (primary, key) = copies.first().context("the key does not exist")?;
        let id = self.key.id.to_string();
        let number = FIRST_MATERIAL + key.shared.materials.len() as u64;
        match action {
            OperatorAction::LeavePending => self.import(primary, number, "NEW_KEY_MATERIAL").await,
            OperatorAction::RotateImported => {
                self.import(primary, number, "NEW_KEY_MATERIAL").await?;
                for (region, _) in &copies[1..] {
                    self.import(region, number, "EXISTING_KEY_MATERIAL").await?;
                }
                self.write(primary, Operation::RotateKeyOnDemand, json!({"KeyId": id}))
                    .await
            }
            OperatorAction::MovePrimary => {
                let (to, _) = copies.get(1).context("the key has no replica")?;
                let body = json!({"KeyId": id, "PrimaryRegion": to});
                self.write(primary, Operation::UpdatePrimaryRegion, body)
                    .await
            }
            OperatorAction::AddReplica => {
                let mut regions = REPLICA_REGIONS.iter().filter_map(|it| it.parse().ok());
                let is_free = |it: &RegionName| {
                    it.partition() == primary.partition() && copies.iter().all(|copy| copy.0 != *it)
                };
                let to = regions.find(is_free).context("no region is left")?;
                self.cluster
                    .start_region(&to)
                    .await
                    .map_err(|it| anyhow!("{it}"))?;
                self.replicate(primary, &to, key).await
            }
            OperatorAction::MoveAliases => self.move_aliases(&copies).await,
            OperatorAction::AwaitExpiry => {
                let first = copies.iter().map(|it| first_expiry_ms(&it.1)).min();
                let first = first
                    .filter(|it| *it < i64::MAX)
                    .context("no key material expires")?;
                let now = self
                    .cluster
                    .state_of(primary)
                    .context("the primary region is down")?
                    .now();
                Ok(self
                    .cluster
                    .advance_clock((first - now.0).unsigned_abs() / 1_000 + 1)
                    .await?)
            }
        }
    }

    /// Gives up after a timeout, since a fault may keep the regions apart.
    pub async fn wait_for_replication(&self) {
        let is_done = |(name, key): &(RegionName, Arc<Key>)| {
            let state = self.cluster.leader_state_of(name);
            state.is_some_and(|it| it.behind_with(&self.key).next().is_none())
                && !matches!(key.state(name), KeyState::Creating | KeyState::Updating)
        };
        let replicated = async {
            while !self.copies().iter().all(is_done) {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        let _ = tokio::time::timeout(REPLICATION_TIMEOUT, replicated).await;
    }

    fn copies(&self) -> Vec<(RegionName, Arc<Key>)> {
        let state = self.cluster.leader_state_of(&self.region);
        let key = state.as_ref().and_then(|it| it.key(&self.key));
        key.map(|it| copies(self.cluster, it)).unwrap_or_default()
    }

    async fn move_aliases(&self, copies: &[(RegionName, Arc<Key>)]) -> anyhow::Result<()> {
        let (primary, old) = &copies[0];
        let mut body = attributes(old);
        body["MultiRegion"] = json!(old.shared.multi_region);
        body["KeySpec"] = json!(old.shared.spec.name());
        body["KeyUsage"] = json!(old.shared.usage.name());
        let Response::CreateKey(created) = self
            .call(primary, request(Operation::CreateKey, &body)?)
            .await?
        else {
            bail!("CreateKey got the response of another operation");
        };
        let id = created
            .key_metadata
            .and_then(|it| it.key_id)
            .unwrap_or_default();
        let key = KeyRef {
            id: id.parse().ok().context("the new key has no ID")?,
            ..self.key
        };
        let new = Operator {
            cluster: self.cluster,
            region: primary.clone(),
            key,
        };
        for (region, old) in copies {
            if region != primary {
                new.replicate(primary, region, old).await?;
            }
            for alias in old.aliases.iter() {
                let body = json!({"AliasName": alias.as_str(), "TargetKeyId": id});
                new.write(region, Operation::UpdateAlias, body).await?;
            }
        }
        Ok(())
    }

    async fn replicate(
        &self,
        primary: &RegionName,
        to: &RegionName,
        like: &Key,
    ) -> anyhow::Result<()> {
        let mut body = attributes(like);
        (body["KeyId"], body["ReplicaRegion"]) = (json!(self.key.id.to_string()), json!(to));
        self.write(primary, Operation::ReplicateKey, body).await
    }

    async fn import(
        &self,
        region: &RegionName,
        number: u64,
        import_type: &str,
    ) -> anyhow::Result<()> {
        let id = self.key.id.to_string();
        let bytes = material_of_len(number, material_len(None, region.as_str()));
        let asked = Request::GetParametersForImport(parameters_request(&id, &bytes[..]));
        let Response::GetParametersForImport(parameters) = self.call(region, asked).await? else {
            bail!("GetParametersForImport got the response of another operation");
        };
        let wrapped = wrap(&parameters, &bytes[..])?;
        let request = ImportKeyMaterialRequest {
            key_id: Some(id),
            import_type: Some(import_type.to_owned()),
            ..ImportKeyMaterialRequest::default()
        };
        let request = import_request(request, parameters.import_token, wrapped);
        self.call(region, Request::ImportKeyMaterial(request))
            .await
            .map(drop)
    }

    async fn write(
        &self,
        region: &RegionName,
        operation: Operation,
        body: Value,
    ) -> anyhow::Result<()> {
        self.call(region, request(operation, &body)?)
            .await
            .map(drop)
    }

    async fn call(&self, region: &RegionName, request: Request) -> anyhow::Result<Response> {
        let response = self.cluster.call(region, self.key.account, request).await;
        self.wait_for_replication().await;
        response.map_err(|it| anyhow!("{it}"))
    }
}

/// What a careful operator copies to a new key, so that the application keeps its access.
fn attributes(key: &Key) -> Value {
    let tags: Vec<_> = key
        .tags
        .iter()
        .map(|(key, value)| json!({"TagKey": key, "TagValue": value}))
        .collect();
    json!({"Policy": key.policy.text(), "Tags": tags, "BypassPolicyLockoutSafetyCheck": true})
}

fn request(operation: Operation, body: &Value) -> anyhow::Result<Request> {
    Ok(Request::decode_json(
        operation,
        &serde_json::from_str(&body.to_string())?,
    )?)
}
