//! Applies one entry of a seed file, at the leader of a region. Each step adds only what is missing.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, bail, ensure};
use meridian_api::CallError;
use meridian_crypto::KeySpec;
use meridian_kms::{
    AccountId, AliasRef, Change, Chosen, Grant, Key, KeyRef, Region, RegionName, Request, Response,
};
use meridian_proto::v1::{
    CreateAliasRequest, EnableKeyRotationRequest, ImportKeyMaterialRequest,
    RotateKeyOnDemandRequest,
};
use meridian_scenario::call::ImportType;
use meridian_scenario::seed::{SeededKey, SeededMaterial};
use meridian_scenario::{import, key_requests};
use meridian_serving::Views as _;
use tokio::sync::Mutex;

use crate::seeding::seed_check;
use crate::serving::kms::NodeKms;
use crate::serving::operator;

/// How long a replica may take to hear of its key and its materials.
const REPLICATED_WITHIN: Duration = Duration::from_secs(30);

/// Whether another attempt may succeed.
pub fn is_temporary(error: &anyhow::Error) -> bool {
    let call_failed = error.downcast_ref::<CallError>();
    call_failed.is_some_and(CallError::may_be_repeated)
}

/// One key on its way.
pub struct KeySeeder<'a> {
    pub kms: &'a NodeKms,
    pub key: &'a SeededKey,
    pub account: AccountId,
    /// Whether the region's records show that the entry is new or edited. An existing key then has
    /// to match it. Otherwise such a key is from an interrupted attempt or from a release without
    /// records, and keeps what clients have changed.
    pub file_has_changed: bool,
    /// Held while an RSA key is created. That blocks the thread, and many in a row would keep Raft
    /// from its heartbeats.
    pub long_plan: &'a Mutex<()>,
}

impl KeySeeder<'_> {
    pub async fn put(&self) -> anyhow::Result<()> {
        let is_primary = *self.region() == self.key.region;
        let existed = self.found().is_some();
        if !existed && !self.create_or_await().await? {
            self.warn("it was deleted");
            return Ok(());
        }
        for material in self.imported() {
            self.unless_changed(self.import(material).await)?;
        }
        if is_primary {
            self.unless_changed(self.rotate().await)?;
            self.unless_changed(self.replicate(existed).await)?;
            self.unless_changed(self.grant().await)?;
        }
        self.unless_changed(self.name().await)?;
        self.share().await?;
        let found = self.until(|_| true).await?;
        seed_check::check_immutable(self.key, &found, self.region(), self.kms.vault())?;
        self.keep_difference(seed_check::check_mutable(self.key, &found, self.region()))
    }

    /// Creates the primary key, or waits for the replica. False if the key stays deleted.
    async fn create_or_await(&self) -> anyhow::Result<bool> {
        let keeps_deletion = !self.file_has_changed;
        if keeps_deletion && self.kms.node().view.newest().has_deleted(&self.reference()) {
            return Ok(false);
        }
        if *self.region() == self.key.region {
            // Once the key exists, a taken alias looks like one that a client has moved.
            if keeps_deletion {
                self.key
                    .aliases
                    .iter()
                    .try_for_each(|it| self.check_alias_is_free(it))?;
            }
            return self.create().await.map(|()| true);
        }
        let Err(timeout) = self.until(|_| true).await else {
            return Ok(true);
        };
        // This region may have lost its data, including the record of a replica that it deleted.
        let answer = operator::ask(self.kms, &self.key.region, self.reference()).await;
        match answer.ok().and_then(|it| it.seeded_regions) {
            Some(regions) if keeps_deletion && !regions.contains(self.region()) => Ok(false),
            _ => Err(timeout),
        }
    }

    /// A failed comparison is an error only if the file has changed.
    fn keep_difference(&self, compared: anyhow::Result<()>) -> anyhow::Result<()> {
        match compared {
            Err(difference) if !self.file_has_changed => {
                self.warn(&format!("{difference:#}"));
                Ok(())
            }
            compared => compared,
        }
    }

    /// A step that is refused because a client has changed the key's state is such a difference.
    fn unless_changed(&self, step: anyhow::Result<()>) -> anyhow::Result<()> {
        let is_changed =
            |it: Arc<Key>| seed_check::has_changed_state(self.key, &it, self.kms.vault());
        match &step {
            Err(error) if !is_temporary(error) && self.found().is_some_and(is_changed) => {
                self.keep_difference(step)
            }
            _ => step,
        }
    }

    fn warn(&self, why: &str) {
        let (region, key) = (self.region(), self.key.id());
        tracing::warn!(%region, %key, why, "keeping a change to a key of the seed file");
    }

    fn check_alias_is_free(&self, name: &str) -> anyhow::Result<()> {
        let alias = name.parse().map(|name| AliasRef {
            account: self.account,
            name,
        });
        let region = self.kms.node().view.newest();
        ensure!(
            !alias.is_ok_and(|it| region.aliases().contains_key(&it)),
            "creating {name} in {}: AlreadyExistsException: the alias belongs to another key",
            self.region()
        );
        Ok(())
    }

    fn region(&self) -> &RegionName {
        &self.kms.node().region
    }

    fn reference(&self) -> KeyRef {
        KeyRef {
            account: self.account,
            id: self.key.id(),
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
        let given = key.materials.first().filter(|_| !key.is_external());
        let chosen = || {
            Some(Chosen {
                id: key.id(),
                material: given.and_then(|given| key.read(given)),
            })
        };
        let request = Request::CreateKey(key_requests::create_key(key));
        let _alone = match request.takes_long() {
            true => Some(self.long_plan.lock().await),
            false => None,
        };
        operator::call(self.kms, self.account, request, &chosen).await?;
        Ok(())
    }

    /// Material that comes to this region by import.
    fn imported(&self) -> impl Iterator<Item = &SeededMaterial> {
        let external = self.key.is_external();
        let materials = self.key.materials.iter();
        materials.filter(move |it| external && it.is_for(self.region()))
    }

    async fn import(&self, material: &SeededMaterial) -> anyhow::Result<()> {
        let bytes = material.decode().context("material was checked")?;
        let key_id = self.key.id().to_string();
        let read = self.key.read(material).context("material was checked")?;
        let vault = self.kms.vault();
        let ids = vault.possible_material_ids(&self.key.id(), &read);
        let knows = |key: &Key| key.shared.materials.iter().any(|it| ids.contains(&it.id));
        let is_primary = *self.region() == self.key.region;
        let key = match self.until(|key| is_primary || knows(key)).await {
            Ok(key) => key,
            Err(timeout) => {
                // If the primary region has finished, a client has deleted this pending material.
                let answer = operator::ask(self.kms, &self.key.region, self.reference()).await?;
                return match answer.seeded_regions {
                    Some(_) => self.keep_difference(Err(timeout)),
                    None => Err(timeout),
                };
            }
        };
        if ids.iter().any(|id| key.sealed(id).is_some()) {
            return Ok(());
        }
        if is_primary && knows(&key) && !self.file_has_changed {
            self.warn("its imported key material was deleted or has expired");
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
                id: self.key.id(),
                material: None,
            })
        };
        let imported = operator::call(self.kms, self.account, request, &chosen).await;
        imported.with_context(what)?;
        Ok(())
    }

    async fn rotate(&self) -> anyhow::Result<()> {
        let (id, vault) = (self.key.id(), self.kms.vault());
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

    async fn replicate(&self, existed: bool) -> anyhow::Result<()> {
        for replica in &self.key.replicas {
            let key = self.found().context("the key was there")?;
            if key.shared.primary != *replica && !key.shared.replicas.contains_key(replica) {
                if existed
                    && !self.file_has_changed
                    && self.kms.node().directory.names().contains(replica)
                    && operator::ask(self.kms, replica, key.key).await?.was_deleted
                {
                    continue;
                }
                let request = key_requests::replicate_key(self.key, self.key.id(), replica);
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
                Some(found) if seed_check::is_same_grant(grant, found) => {}
                Some(_) => self.keep_difference(Err(anyhow!(
                    "the grant {name} already exists in {region} with different properties"
                )))?,
                None => {
                    let request = key_requests::create_grant(self.key.id(), grant);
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
                if let Err(taken) = self.check_alias_is_free(name) {
                    self.keep_difference(Err(taken))?;
                    continue;
                }
                let request = CreateAliasRequest {
                    alias_name: Some(name.to_owned()),
                    target_key_id: Some(self.key.id().to_string()),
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
        Ok(operator::commit(self.kms, change).await?)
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
