//! Importing one material into all regions of a key set, in the right order.

use futures::StreamExt;
use futures::stream::FuturesOrdered;
use meridian_proto::v1::{ImportKeyMaterialRequest, KeySetMaterial, KeySetState};
pub use meridian_scenario::call::ImportType;
use meridian_scenario::import;
use prost_types::Timestamp;

use crate::call_failed::CallFailed;
use crate::key_set::{IMPORTED, KeySet, pending};
use crate::material::MaterialBytes;
use crate::region::Region;
use crate::watch::{Watch, WatchUpdate};
use crate::{key_state, retry};

/// One material on its way to the regions of one key.
pub struct Import<'a> {
    pub key_id: &'a str,
    pub material: &'a MaterialBytes,
    /// The bytes were just generated, so the key cannot have them.
    pub is_random: bool,
    /// Which material of the key it has to be; any when left out.
    pub key_material_id: Option<&'a str>,
    /// When the regions forget the bytes; never when left out.
    pub valid_to: Option<Timestamp>,
    /// Free text that the regions share.
    pub description: Option<String>,
}

/// The end of one region's import.
pub struct Imported {
    pub region: String,
    pub import_type: ImportType,
    pub key_material_id: String,
    /// The region first rejected the other import type.
    pub is_second_try: bool,
}

impl Import<'_> {
    /// Imports into one region and gives the material's id.
    ///
    /// # Errors
    /// Whatever AWS's two calls may answer.
    pub async fn to_region(
        &self,
        region: &Region,
        import_type: ImportType,
    ) -> anyhow::Result<Imported> {
        let key_material_id = match self.send(region, import_type).await {
            // The clock can be advanced between the two requests.
            Err(error) if has_code(&error, "ExpiredImportTokenException") => {
                self.send(region, import_type).await
            }
            result => result,
        }?;
        Ok(Imported {
            region: region.name().to_owned(),
            import_type,
            key_material_id,
            is_second_try: false,
        })
    }

    /// GetParametersForImport and ImportKeyMaterial. Returns the material's ID.
    async fn send(&self, region: &Region, import_type: ImportType) -> anyhow::Result<String> {
        let material = self.material.as_bytes();
        let request = import::parameters_request(self.key_id, material);
        let get_parameters =
            async |it: &Region| it.get_parameters_for_import(request.clone()).await;
        let parameters = key_state::read(region, self.key_id, get_parameters).await?;
        let wrapped = import::wrap(&parameters, material)?;
        let request = ImportKeyMaterialRequest {
            key_id: Some(self.key_id.to_owned()),
            valid_to: self.valid_to,
            import_type: Some(import_type.name().to_owned()),
            key_material_id: self.key_material_id.map(str::to_owned),
            key_material_description: self.description.clone(),
            ..Default::default()
        };
        let request = import::import_request(request, parameters.import_token, wrapped);
        let spec = key_state::describe(region, self.key_id).await?.key_spec;
        Ok(match spec.as_deref() {
            Some("SYMMETRIC_DEFAULT") => {
                self.import_symmetric(region, request, import_type).await?
            }
            _ => self.import_only_material(region, request).await?,
        })
    }

    /// An HMAC key has one material for life. KMS takes no import type for it, and returns no ID.
    async fn import_only_material(
        &self,
        region: &Region,
        mut request: ImportKeyMaterialRequest,
    ) -> Result<String, CallFailed> {
        (request.import_type, request.key_material_id) = (None, None);
        retry::idempotent(region, async |it| {
            it.import_key_material(request.clone()).await
        })
        .await?;
        let state = key_state::get(region, self.key_id).await?;
        Ok(state.current_key_material_id.unwrap_or_default())
    }

    async fn import_symmetric(
        &self,
        region: &Region,
        request: ImportKeyMaterialRequest,
        import_type: ImportType,
    ) -> Result<String, CallFailed> {
        // After a lost response, the key may have the new material already. A reimport finds out,
        // because only the region can tell whether the pending material has these bytes.
        let is_reimport = matches!(import_type, ImportType::Existing);
        let material_ids = async || {
            let materials = key_state::get(region, self.key_id)
                .await?
                .materials
                .into_iter();
            Ok::<Vec<String>, CallFailed>(materials.map(|it| it.key_material_id).collect())
        };
        let before = match is_reimport {
            true => Vec::new(),
            false => material_ids().await?,
        };
        let reimport = ImportKeyMaterialRequest {
            import_type: Some(ImportType::Existing.name().to_owned()),
            ..request.clone()
        };
        let send = async |it: &Region| it.import_key_material(request.clone()).await;
        let find_result = async || {
            if is_reimport || material_ids().await? == before {
                return Ok(None);
            }
            let send = async |it: &Region| it.import_key_material(reimport.clone()).await;
            match retry::idempotent(region, send).await {
                Err(failed) if failed.is("IncorrectKeyMaterialException") => Ok(None),
                response => response.map(Some),
            }
        };
        let response = retry::at_most_once(region, send, find_result).await?;
        Ok(response.key_material_id.unwrap_or_default())
    }

    /// Imports into the primary: as existing material if the key has it
    /// already, otherwise as new.
    ///
    /// # Errors
    /// As [`to_region`](Self::to_region).
    pub async fn to_primary(
        &self,
        primary: &Region,
        state: &KeySetState,
        set: &KeySet,
    ) -> anyhow::Result<Imported> {
        if self.is_random || state.materials.is_empty() {
            return self.to_region(primary, ImportType::New).await;
        }
        // Only the cluster can compute the ID of these bytes. A wrong guess is a failed request
        // in its logs, so the likelier import type goes first.
        let is_missing = |it: &KeySetMaterial| it.import_state.as_deref() != Some(IMPORTED);
        let (first, second) = match pending(state).is_some() || set.materials().any(is_missing) {
            true => (ImportType::Existing, ImportType::New),
            false => (ImportType::New, ImportType::Existing),
        };
        match self.to_region(primary, first).await {
            // Both wrong guesses get the same error code.
            Err(error) if is_unknown_material(&error) => {}
            other => return other,
        }
        Ok(Imported {
            is_second_try: true,
            ..self.to_region(primary, second).await?
        })
    }

    /// Imports into one replica, which must have heard of the material.
    ///
    /// # Errors
    /// As [`to_region`](Self::to_region).
    pub async fn to_replica(&self, replica: &Region) -> anyhow::Result<Imported> {
        self.for_replicas()
            .to_region(replica, ImportType::Existing)
            .await
    }

    /// The same material without what only the primary may be told.
    fn for_replicas(&self) -> Import<'_> {
        Import {
            description: None,
            valid_to: self.valid_to,
            ..*self
        }
    }

    /// Imports into each of the replica regions as soon as it has heard of the
    /// material. Regions that refuse do not hold up the others; what they said
    /// is given back.
    ///
    /// # Errors
    /// If the streams cannot be had.
    pub async fn to_replicas(
        &self,
        key_material_id: &str,
        replicas: &[Region],
        watch: &mut Watch,
        mut tell: impl FnMut(ImportProgress<'_>),
    ) -> Result<Vec<(String, anyhow::Error)>, CallFailed> {
        let mut waiting: Vec<&Region> = replicas.iter().collect();
        let mut refusals = Vec::new();
        loop {
            let (ready, rest) = split_ready(waiting, key_material_id, watch.set());
            let imports = ready
                .into_iter()
                .map(async |it| (it, self.to_replica(it).await));
            let mut imports: FuturesOrdered<_> = imports.collect();
            while let Some((region, result)) = imports.next().await {
                match result {
                    Ok(imported) => tell(ImportProgress::Imported(&imported)),
                    Err(error) => {
                        tell(ImportProgress::Refused(region.name(), &error));
                        refusals.push((region.name().to_owned(), error));
                    }
                }
            }
            waiting = rest;
            if waiting.is_empty() {
                return Ok(refusals);
            }
            let names: Vec<&str> = waiting.iter().map(|region| region.name()).collect();
            watch.cluster().report_progress(format!(
                "waiting until {} can import the key material",
                names.join(", ")
            ));
            let one_more = |set: &KeySet| {
                names
                    .iter()
                    .any(|name| set.can_import(name, key_material_id))
            };
            watch
                .until(one_more, |seen| match seen {
                    WatchUpdate::Change(change) => {
                        tell(ImportProgress::HistoryEvent(WatchUpdate::Change(change)))
                    }
                    WatchUpdate::Quiet(set) => tell(ImportProgress::Waiting(&names, set)),
                })
                .await?;
        }
    }
}

/// What happens while material goes to the replicas.
pub enum ImportProgress<'a> {
    Imported(&'a Imported),
    Refused(&'a str, &'a anyhow::Error),
    /// These regions have not heard of the material for a while.
    Waiting(&'a [&'a str], &'a KeySet),
    HistoryEvent(WatchUpdate<'a>),
}

/// The regions that can import the material now, and the others.
fn split_ready<'a>(
    waiting: Vec<&'a Region>,
    key_material_id: &str,
    set: &KeySet,
) -> (Vec<&'a Region>, Vec<&'a Region>) {
    waiting
        .into_iter()
        .partition(|region| set.can_import(region.name(), key_material_id))
}

/// Whether the region refused because the bytes are not a material of the key.
pub fn is_unknown_material(error: &anyhow::Error) -> bool {
    has_code(error, "IncorrectKeyMaterialException")
}

pub fn has_code(error: &anyhow::Error, code: &str) -> bool {
    error
        .downcast_ref::<CallFailed>()
        .is_some_and(|failed| failed.is(code))
}
