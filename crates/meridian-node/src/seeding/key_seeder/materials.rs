//! The steps that import, rotate and expire key material.

use anyhow::{Context as _, bail};
use meridian_crypto::{MaterialId, OsEntropy};
use meridian_kms::{Change, Chosen, Key, MaterialState, Request, Response, SeedStep};
use meridian_scenario::call::ImportType;
use meridian_scenario::import;
use meridian_scenario::seed::steps::KeyCall;
use meridian_scenario::seed::{Expiry, SeededMaterial};

use super::KeySeeder;
use crate::serving::operator;

impl KeySeeder<'_> {
    fn possible_ids(&self, material: &SeededMaterial) -> anyhow::Result<[MaterialId; 2]> {
        let read = self.key.read(material).context("material was checked")?;
        Ok(self
            .kms
            .vault()
            .possible_material_ids(&self.key.id(), &read))
    }

    /// The material's ID, if this region has its bytes.
    pub(super) fn held_id(
        &self,
        key: &Key,
        material: &SeededMaterial,
    ) -> anyhow::Result<Option<MaterialId>> {
        Ok(self
            .possible_ids(material)?
            .into_iter()
            .find(|it| key.sealed(it).is_some()))
    }

    pub(super) async fn import(&self, material: &SeededMaterial) -> anyhow::Result<()> {
        let ids = self.possible_ids(material)?;
        let knows = |key: &Key| state_of(key, &ids).is_some();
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
        let stays_missing = key.deletion.is_some() && !material.is_for(self.region());
        if stays_missing || ids.iter().any(|id| key.sealed(id).is_some()) {
            return Ok(());
        }
        if is_primary && knows(&key) && !self.file_has_changed {
            self.warn("its imported key material was deleted or has expired");
            return Ok(());
        }
        let import_type = match knows(&key) {
            true => ImportType::Existing,
            false => ImportType::New,
        };
        self.send_import(material, import_type, None).await
    }

    pub(super) async fn set_expiry(
        &self,
        material: &SeededMaterial,
        expiry: Expiry,
    ) -> anyhow::Result<()> {
        let key = self.until(|_| true).await?;
        if key.deletion.is_some() || self.held_id(&key, material)?.is_none() {
            return Ok(());
        }
        self.send_import(material, ImportType::Existing, Some(expiry))
            .await
    }

    pub(super) async fn expire(&self, material: &SeededMaterial) -> anyhow::Result<()> {
        let (found, region) = (self.until(|_| true).await?, self.region());
        if let Some(Expiry::At(_)) = material.expiry_in(region) {
            tracing::warn!(%region, key = %found.key.id, "key material of the seed file has expired");
        }
        if let Some(material) = self.held_id(&found, material)? {
            let key = found.key;
            operator::commit(self.kms, Change::MaterialExpires { key, material }).await?;
        }
        Ok(())
    }

    async fn send_import(
        &self,
        material: &SeededMaterial,
        import_type: ImportType,
        expiry: Option<Expiry>,
    ) -> anyhow::Result<()> {
        let (id, bytes) = (
            self.key.id(),
            material.decode().context("material was checked")?,
        );
        let what = || format!("importing its key material in {}", self.region());
        let request =
            Request::GetParametersForImport(import::parameters_request(&id.to_string(), &bytes));
        let get_parameters = || async {
            match operator::call(self.kms, self.account, request, &|| None).await? {
                Response::GetParametersForImport(parameters) => Ok(parameters),
                _ => bail!("unexpected response to GetParametersForImport"),
            }
        };
        let parameters = self
            .import_parameters
            .get_or_try_init(get_parameters)
            .await
            .with_context(what)?;
        let request = Request::ImportKeyMaterial(import::import_request(
            self.key
                .import_request(material, import_type, expiry, self.now()),
            parameters.import_token.clone(),
            import::wrap(parameters, &bytes)?,
        ));
        let chosen = || Some(Chosen { id, material: None });
        operator::call(self.kms, self.account, request, &chosen)
            .await
            .with_context(what)?;
        Ok(())
    }

    pub(super) async fn rotate_on_demand(&self, material: &SeededMaterial) -> anyhow::Result<()> {
        let ids = self.possible_ids(material)?;
        // The key of an edited entry has replicas already, which have to import first.
        let is_for_all = self.key.regions().all(|it| material.is_for(it));
        let awaits_replicas = |key: &Key| {
            is_for_all
                && key
                    .shared
                    .replicas
                    .keys()
                    .all(|it| self.key.replicas.contains(it))
                && state_of(key, &ids) == Some(MaterialState::PendingMultiRegionImportAndRotation)
        };
        let key = self
            .until(|it| it.shared.rotation.is_none() && !awaits_replicas(it))
            .await?;
        if state_of(&key, &ids).is_some_and(MaterialState::is_permanent) {
            return Ok(());
        }
        let request = self.key.request(KeyCall::RotateOnDemand(material));
        let chosen = || {
            Some(Chosen {
                id: self.key.id(),
                material: self.key.read(material),
            })
        };
        operator::call(self.kms, self.account, request, &chosen)
            .await
            .context("rotating it")?;
        self.until(|it| it.shared.rotation.is_none())
            .await
            .map(drop)
    }

    pub(super) async fn rotate_automatically(
        &self,
        material: &SeededMaterial,
    ) -> anyhow::Result<()> {
        let key = self.until(|it| it.shared.rotation.is_none()).await?;
        if state_of(&key, &self.possible_ids(material)?).is_some() {
            return Ok(());
        }
        let material = self.key.read(material).context("material was checked")?;
        let step = SeedStep::rotation(key.key, &material, self.kms.vault(), &mut OsEntropy);
        operator::commit(self.kms, Change::Seeded(step)).await?;
        self.until(|it| it.shared.rotation.is_none())
            .await
            .map(drop)
    }
}

fn state_of(key: &Key, ids: &[MaterialId]) -> Option<MaterialState> {
    ids.iter()
        .find_map(|id| key.shared.material(id))
        .map(|it| it.state)
}
