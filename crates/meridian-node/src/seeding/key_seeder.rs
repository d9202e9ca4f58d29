//! A key of a seed, put into a region by the node that leads there.
//!
//! A key that is there already is left as it is if it is what the seed says; otherwise nothing
//! goes on.
//!
//! Each step of a key waits for a Raft commit. Keys do not depend on each other, so many are under
//! way at once, and their steps share commits and disk flushes.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use futures::StreamExt as _;
use futures::stream::FuturesOrdered;
use meridian_api::CallError;
use meridian_crypto::KeySpec;
use meridian_kms::{
    AccountId, Change, Chosen, Grant, Key, KeyId, KeyRef, Region, RegionName, Request, Response,
};
use meridian_proto::v1::{
    CreateAliasRequest, EnableKeyRotationRequest, ImportKeyMaterialRequest,
    RotateKeyOnDemandRequest,
};
use meridian_scenario::call::ImportType;
use meridian_scenario::import;
use meridian_scenario::seed::{Seed, SeededKey, SeededMaterial};
use meridian_serving::{NotCommitted, Views as _};
use tokio::sync::Mutex;

use crate::seeding::{seed_check, seed_requests};
use crate::serving::kms::NodeKms;
use crate::serving::operator;

/// How long a replica may take to hear of its key and its materials.
const REPLICATED_WITHIN: Duration = Duration::from_secs(30);

/// How many keys are under way at once.
const KEYS_AT_ONCE: usize = 256;

/// Puts every key where it is missing in the region of a node that leads.
///
/// # Errors
/// A key exists with other properties, which are named, or the region refuses it; or another region
/// has not told of a key in time, or the node does not lead any more. Of several errors, it is
/// that of the first key.
pub async fn put_all(seed: &Seed, kms: &NodeKms) -> anyhow::Result<()> {
    let region = &kms.node().region;
    if !kms.node().barrier().await {
        return Err(CallError::NoLeader.into());
    }
    // The region's own keys first, which wait for nobody.
    let (own, mut replicas) = seed
        .keys
        .iter()
        .partition::<Vec<_>, _>(|key| key.region == *region);
    replicas.retain(|key| key.replicas.contains(region));
    let mut keys = own.into_iter().chain(replicas);
    let long_plan = Mutex::new(());
    let mut under_way = FuturesOrdered::new();
    let error = loop {
        for key in keys.by_ref().take(KEYS_AT_ONCE - under_way.len()) {
            under_way.push_back(put_one(key, kms, &long_plan));
        }
        match under_way.next().await {
            None => return Ok(()),
            Some(Ok(())) => {}
            Some(Err(error)) => break error,
        }
    };
    if is_temporary(&error) {
        // The next attempt would repeat an abandoned proposal, and be refused if both commit.
        while under_way.next().await.is_some() {}
    }
    Err(error)
}

/// Whether another attempt of [`put_all`] may succeed.
pub fn is_temporary(error: &anyhow::Error) -> bool {
    let call_failed = error.downcast_ref::<CallError>();
    call_failed.is_some_and(CallError::may_be_repeated)
}

/// Whether an error of [`put_all`] is about a replica of another region's key.
pub fn is_about_replica(error: &anyhow::Error) -> bool {
    let key = error.downcast_ref::<FailedKey>();
    key.is_some_and(|it| it.is_replica)
}

/// The context of an error.
#[derive(Debug)]
struct FailedKey {
    id: KeyId,
    is_replica: bool,
}

impl fmt::Display for FailedKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seeding key {}", self.id)
    }
}

async fn put_one(key: &SeededKey, kms: &NodeKms, long_plan: &Mutex<()>) -> anyhow::Result<()> {
    let account: AccountId = key.account.parse().context("an account was checked")?;
    let putting = KeySeeder {
        kms,
        key,
        account,
        long_plan,
    };
    let put = putting.put().await;
    put.with_context(|| FailedKey {
        id: key.id,
        is_replica: key.region != kms.node().region,
    })
}

/// One key on its way.
struct KeySeeder<'a> {
    kms: &'a NodeKms,
    key: &'a SeededKey,
    account: AccountId,
    /// Held while an RSA key is created. That blocks the thread, and many in a row would keep Raft
    /// from its heartbeats.
    long_plan: &'a Mutex<()>,
}

impl KeySeeder<'_> {
    async fn put(&self) -> anyhow::Result<()> {
        let is_primary = *self.region() == self.key.region;
        if is_primary && self.found().is_none() {
            self.create().await?;
        }
        for material in self.imported() {
            self.import(material).await?;
        }
        if is_primary {
            self.rotate().await?;
            self.replicate().await?;
            self.grant().await?;
        }
        self.name().await?;
        self.share().await?;
        let found = self.until(|_| true).await?;
        let vault = self.kms.vault();
        seed_check::check(self.key, &found, self.region(), vault)
    }

    fn region(&self) -> &RegionName {
        &self.kms.node().region
    }

    fn reference(&self) -> KeyRef {
        KeyRef {
            account: self.account,
            id: self.key.id,
        }
    }

    /// The key as the region has agreed on it.
    fn found(&self) -> Option<Arc<Key>> {
        let view = self.kms.node().view.newest();
        view.key(&self.reference()).cloned()
    }

    /// Waits for the key to become so.
    async fn until(&self, so: impl Fn(&Key) -> bool) -> anyhow::Result<Arc<Key>> {
        let reference = self.reference();
        let mut views = self.kms.node().view.follow();
        let is_there = |view: &Arc<Region>| view.key(&reference).is_some_and(|it| so(it));
        let heard = tokio::time::timeout(REPLICATED_WITHIN, views.wait_for(is_there)).await;
        let found = match heard {
            Ok(Ok(view)) => view.key(&reference).cloned(),
            // The node has stopped, or the other region has not told of it.
            Ok(Err(_)) | Err(_) => None,
        };
        let late = CallError::Timeout { definite: true };
        found.ok_or_else(|| {
            anyhow::Error::new(late).context("timed out waiting for the key to replicate")
        })
    }

    async fn create(&self) -> anyhow::Result<()> {
        let key = self.key;
        let given = key.materials.first().filter(|_| key.origin == "AWS_KMS");
        let chosen = || {
            Some(Chosen {
                id: key.id,
                material: given.and_then(|given| key.read(given)),
            })
        };
        let request = Request::CreateKey(seed_requests::create_key(key));
        let _alone = match request.takes_long() {
            true => Some(self.long_plan.lock().await),
            false => None,
        };
        operator::call(self.kms, self.account, request, &chosen).await?;
        Ok(())
    }

    /// Material that comes to this region by import.
    fn imported(&self) -> impl Iterator<Item = &SeededMaterial> {
        let external = self.key.origin == "EXTERNAL";
        let materials = self.key.materials.iter();
        materials.filter(move |it| external && it.is_for(self.region()))
    }

    async fn import(&self, material: &SeededMaterial) -> anyhow::Result<()> {
        let bytes = material.decode().context("material was checked")?;
        let key_id = self.key.id.to_string();
        let read = self.key.read(material).context("material was checked")?;
        let vault = self.kms.vault();
        let ids = vault.possible_material_ids(&self.key.id, &read);
        let knows = |key: &Key| key.shared.materials.iter().any(|it| ids.contains(&it.id));
        let is_primary = *self.region() == self.key.region;
        let key = self.until(|key| is_primary || knows(key)).await?;
        if ids.iter().any(|id| key.sealed(id).is_some()) {
            return Ok(());
        }
        // Keys that are not symmetric have one material for life.
        let is_symmetric = key.shared.spec == KeySpec::SymmetricDefault;
        let import_type = is_symmetric.then(|| match knows(&key) {
            true => ImportType::Existing,
            false => ImportType::New,
        });
        let what = || format!("importing its key material in {}", self.region());
        let request = import::parameters_request(&key_id, &bytes);
        let parameters = self.call(Request::GetParametersForImport(request), what);
        let Response::GetParametersForImport(parameters) = parameters.await? else {
            bail!("unexpected response to GetParametersForImport");
        };
        let wrapped = import::wrap(&parameters, &bytes)?;
        let request = ImportKeyMaterialRequest {
            key_id: Some(key_id),
            import_type: import_type.map(|it| it.name().to_owned()),
            ..Default::default()
        };
        let request = import::import_request(request, parameters.import_token, wrapped);
        let request = Request::ImportKeyMaterial(request);
        let chosen = || {
            Some(Chosen {
                id: self.key.id,
                material: None,
            })
        };
        let imported = operator::call(self.kms, self.account, request, &chosen).await;
        imported.with_context(what)?;
        Ok(())
    }

    async fn rotate(&self) -> anyhow::Result<()> {
        let (id, vault) = (self.key.id, self.kms.vault());
        let key_id = Some(id.to_string());
        for material in &self.key.rotated_to {
            let key = self.until(|it| it.shared.rotation.is_none()).await?;
            let read = self.key.read(material).context("material was checked")?;
            let ids = vault.possible_material_ids(&id, &read);
            if ids.iter().any(|it| key.shared.material(it).is_some()) {
                continue;
            }
            let request = Request::RotateKeyOnDemand(RotateKeyOnDemandRequest {
                key_id: key_id.clone(),
            });
            let chosen = || {
                let material = self.key.read(material);
                Some(Chosen { id, material })
            };
            let rotated = operator::call(self.kms, self.account, request, &chosen).await;
            rotated.context("rotating it")?;
            self.until(|it| it.shared.rotation.is_none()).await?;
        }
        let is_disabled = || self.found().is_some_and(|it| it.shared.automatic.is_none());
        if self.key.rotates_automatically && is_disabled() {
            let request = Request::EnableKeyRotation(EnableKeyRotationRequest {
                key_id,
                ..Default::default()
            });
            self.call(request, || "enabling its rotation".into())
                .await?;
        }
        Ok(())
    }

    async fn replicate(&self) -> anyhow::Result<()> {
        for replica in &self.key.replicas {
            let key = self.found().context("the key was there")?;
            if key.shared.primary != *replica && !key.shared.replicas.contains_key(replica) {
                let request = seed_requests::replicate_key(self.key, replica);
                let what = || format!("replicating it to {replica}");
                self.call(Request::ReplicateKey(request), what).await?;
            }
        }
        Ok(())
    }

    async fn grant(&self) -> anyhow::Result<()> {
        for grant in &self.key.grants {
            let (name, region) = (&grant.name, self.region());
            let key = self.found().context("the key was there")?;
            let named = |it: &&Grant| it.name.as_deref() == Some(name);
            match key.grants.values().find(named) {
                Some(found) => ensure!(
                    seed_check::is_same_grant(grant, found),
                    "the grant {name} already exists in {region} with different properties"
                ),
                None => {
                    let request = seed_requests::create_grant(self.key, grant);
                    let what = || format!("creating the grant {name}");
                    self.call(Request::CreateGrant(request), what).await?;
                }
            }
        }
        Ok(())
    }

    async fn name(&self) -> anyhow::Result<()> {
        let key = self.until(|_| true).await?;
        for name in &self.key.aliases {
            if !key.aliases.iter().any(|alias| alias.as_str() == name) {
                let request = CreateAliasRequest {
                    alias_name: Some(name.to_owned()),
                    target_key_id: Some(self.key.id.to_string()),
                };
                let what = || format!("creating {name} in {}", self.region());
                self.call(Request::CreateAlias(request), what).await?;
            }
        }
        Ok(())
    }

    /// Shares it as AWS RAM does.
    async fn share(&self) -> anyhow::Result<()> {
        let consumers = self.key.consumers().context("accounts were checked")?;
        let found = self.until(|_| true).await?;
        if consumers.is_empty() || !found.consumers.is_empty() {
            return Ok(());
        }
        let change = Change::KeyShared {
            key: self.reference(),
            consumers,
        };
        let shared = self.kms.node().propose(change).await;
        shared.map_err(|error| match error {
            NotCommitted::NotLeader => CallError::NoLeader,
            NotCommitted::Unknown(_) => CallError::Timeout { definite: false },
        })?;
        Ok(())
    }

    async fn call(
        &self,
        request: Request,
        what: impl FnOnce() -> String,
    ) -> anyhow::Result<Response> {
        let answer = operator::call(self.kms, self.account, request, &|| None).await;
        answer.with_context(what)
    }
}
