//! Applies one entry of a seed file, at the leader of a region. Each step adds only what is missing.

mod materials;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use meridian_api::CallError;
use meridian_kms::{
    AccountId, AliasRef, Change, Chosen, Grant, Key, KeyRef, Region, RegionName, Request, Timestamp,
};
use meridian_proto::v1::GetParametersForImportResponse;
use meridian_scenario::key::KeyGrant;
use meridian_scenario::key_requests;
use meridian_scenario::seed::SeededKey;
use meridian_scenario::seed::steps::{KeyCall, KeyStep};
use meridian_serving::Views as _;
use tokio::sync::{Mutex, OnceCell};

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
    /// Shared by the key's imports, because each response takes a new RSA key.
    pub import_parameters: OnceCell<GetParametersForImportResponse>,
}

impl KeySeeder<'_> {
    pub async fn put(&self) -> anyhow::Result<()> {
        let existed = self.found().is_some();
        if !existed && !self.create_or_await().await? {
            self.warn("it was deleted");
            return Ok(());
        }
        // Other key material must be refused before the key is rotated to it.
        if let Some(found) = self
            .found()
            .filter(|_| existed && !self.key.has_implied_states())
        {
            seed_check::check_immutable(self.key, &found, self.region(), self.kms.vault())?;
        }
        for step in self.key.steps(self.region(), self.now()) {
            self.unless_changed(self.run(step, existed).await)?;
        }
        let found = self.until(|_| true).await?;
        seed_check::check_immutable(self.key, &found, self.region(), self.kms.vault())?;
        self.keep_difference(seed_check::check_mutable(self.key, &found, self.region()))
    }

    async fn run(&self, step: KeyStep<'_>, existed: bool) -> anyhow::Result<()> {
        let call = match step {
            KeyStep::Import(material) => return self.import(material).await,
            KeyStep::SetExpiry(material, expiry) => return self.set_expiry(material, expiry).await,
            KeyStep::Expire(material) => return self.expire(material).await,
            KeyStep::RotateAutomatically(material) => {
                return self.rotate_automatically(material).await;
            }
            KeyStep::Share => return self.share().await,
            KeyStep::Call(call) => call,
        };
        let (key, region) = (self.until(|_| true).await?, self.region());
        let (is_needed, what) = match call {
            KeyCall::RotateOnDemand(material) => return self.rotate_on_demand(material).await,
            KeyCall::EnableRotation => (
                key.shared.automatic.is_none(),
                "enabling its rotation".into(),
            ),
            KeyCall::Replicate(to) => (
                self.needs_replica(&key, to, existed).await?,
                format!("replicating it to {to}"),
            ),
            KeyCall::Grant(grant) if grant.name.is_empty() => (
                self.needs_grant(&key, grant)?,
                format!("creating the grant for {}", grant.grantee()),
            ),
            KeyCall::Grant(grant) => (
                self.needs_grant(&key, grant)?,
                format!("creating the grant {}", grant.name),
            ),
            KeyCall::Alias(name) => (
                self.needs_alias(&key, name)?,
                format!("creating {name} in {region}"),
            ),
            KeyCall::Disable => (key.enabled, format!("disabling it in {region}")),
            KeyCall::DeleteMaterial(material) => (
                self.held_id(&key, material)?.is_some(),
                format!("deleting key material in {region}"),
            ),
            KeyCall::ScheduleDeletion => (
                key.deletion.is_none(),
                format!("scheduling its deletion in {region}"),
            ),
        };
        if is_needed {
            let request = self.key.request(call);
            operator::call(self.kms, self.account, request, &|| None)
                .await
                .context(what)?;
        }
        Ok(())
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
                    .aliases_in(self.region())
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

    fn now(&self) -> Timestamp {
        let node = self.kms.node();
        node.now(&node.view.newest())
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

    async fn needs_replica(
        &self,
        key: &Key,
        replica: &RegionName,
        existed: bool,
    ) -> anyhow::Result<bool> {
        if key.shared.is_in(replica) {
            return Ok(false);
        }
        let stays_deleted = existed
            && !self.file_has_changed
            && self.kms.node().directory.names().contains(replica)
            && operator::ask(self.kms, replica, key.key).await?.was_deleted;
        Ok(!stays_deleted)
    }

    fn needs_grant(&self, key: &Key, grant: &KeyGrant) -> anyhow::Result<bool> {
        let (name, region) = (&grant.name, self.region());
        if key
            .grants
            .values()
            .any(|it| seed_check::is_same_grant(grant, it))
        {
            return Ok(false);
        }
        // As on AWS, several grants can have one name.
        let listed = self.key.grants_in(region);
        let conflicts = |found: &Grant| {
            found.name.as_ref() == Some(name)
                && !listed.iter().any(|it| seed_check::is_same_grant(it, found))
        };
        if !key.grants.values().any(conflicts) {
            return Ok(true);
        }
        let conflict =
            anyhow!("the grant {name} already exists in {region} with different properties");
        self.keep_difference(Err(conflict)).map(|()| false)
    }

    fn needs_alias(&self, key: &Key, name: &str) -> anyhow::Result<bool> {
        if key.aliases.iter().any(|alias| alias.as_str() == name) {
            return Ok(false);
        }
        match self.check_alias_is_free(name) {
            Ok(()) => Ok(true),
            taken => self.keep_difference(taken).map(|()| false),
        }
    }

    /// Shares it as AWS RAM does.
    async fn share(&self) -> anyhow::Result<()> {
        let consumers = self.key.consumers().context("accounts were checked")?;
        let found = self.until(|_| true).await?;
        if !found.consumers.is_empty() {
            return Ok(());
        }
        let change = Change::KeyShared {
            key: self.reference(),
            consumers,
        };
        Ok(operator::commit(self.kms, change).await?)
    }
}
