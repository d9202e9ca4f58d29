//! Creates and rotates a multi-Region key with imported material.

use std::time::{Duration, Instant};

use meridian_crypto::{Entropy as _, OsEntropy, WrappingKeySpec};
use meridian_proto::v1::chaos_client::ChaosClient;
use meridian_proto::v1::*;
use meridian_scenario::call::ImportType;
use tonic::transport::Channel;

use crate::kms::{Region, Watch};

pub const REGIONS: [&str; 3] = ["us-east-1", "eu-west-1", "ap-southeast-2"];

/// A multi-Region key with imported material, primary first, and what each of
/// its regions shows.
pub struct KeySet {
    key_id: String,
    regions: Vec<(Region, Watch)>,
}

impl KeySet {
    pub async fn create(channel: Channel, wrapping_key: WrappingKeySpec) -> anyhow::Result<KeySet> {
        let mut primary = Region::new(channel.clone(), REGIONS[0]);
        primary.wrapping_key = wrapping_key;
        let request = CreateKeyRequest {
            origin: Some("EXTERNAL".to_owned()),
            multi_region: Some(true),
            ..Default::default()
        };
        let key_id = primary.create_key(request).await?;
        let material = fresh_material();
        primary.import(&key_id, &material, ImportType::New).await?;
        let watch = primary.watch(&key_id).await?;
        let mut regions = vec![(primary, watch)];
        for name in &REGIONS[1..] {
            let mut replica = Region::new(channel.clone(), name);
            replica.wrapping_key = wrapping_key;
            let request = ReplicateKeyRequest {
                key_id: Some(key_id.clone()),
                replica_region: Some((*name).to_owned()),
                ..Default::default()
            };
            regions[0].0.kms.replicate_key(request).await?;
            let mut watch = replica.watch(&key_id).await?;
            watch.until(|state| !state.materials.is_empty()).await?;
            replica
                .import(&key_id, &material, ImportType::Existing)
                .await?;
            watch.until(|state| state.key_state == "Enabled").await?;
            regions.push((replica, watch));
        }
        Ok(KeySet { key_id, regions })
    }

    /// How long one commit of the primary takes, through the same front door.
    pub async fn commit(&mut self) -> anyhow::Result<Duration> {
        let (primary, _) = &mut self.regions[0];
        let request = UpdateKeyDescriptionRequest {
            key_id: Some(self.key_id.clone()),
            description: Some("a commit".to_owned()),
        };
        let started = Instant::now();
        primary.kms.update_key_description(request).await?;
        Ok(started.elapsed())
    }

    /// Imports new material everywhere; gives the time that the last part took.
    pub async fn import_and_wait(&mut self) -> anyhow::Result<Duration> {
        let material = fresh_material();
        let [(primary, at_primary), replicas @ ..] = &mut self.regions[..] else {
            anyhow::bail!("a key set has a primary");
        };
        let id = primary
            .import(&self.key_id, &material, ImportType::New)
            .await?;
        let mut answered = Instant::now();
        for (replica, at_replica) in replicas {
            at_replica
                .until(|state| state_of(state, &id).is_some())
                .await?;
            replica
                .import(&self.key_id, &material, ImportType::Existing)
                .await?;
            answered = Instant::now();
            if replica.name != REGIONS[REGIONS.len() - 1] {
                let name = replica.name;
                at_primary.until(|state| holds(state, name, &id)).await?;
            }
        }
        at_primary
            .until(|state| state_of(state, &id) == Some("PENDING_ROTATION"))
            .await?;
        Ok(answered.elapsed())
    }

    /// Encrypts in the primary region.
    pub async fn encrypt(&mut self) -> anyhow::Result<EncryptResponse> {
        let request = EncryptRequest {
            key_id: Some(self.key_id.clone()),
            plaintext: Some("data".into()),
            ..Default::default()
        };
        Ok(self.regions[0].0.kms.encrypt(request).await?.into_inner())
    }

    pub async fn decrypt_everywhere(&mut self, encrypted: &EncryptResponse) -> anyhow::Result<()> {
        for (region, _) in &mut self.regions {
            let request = DecryptRequest {
                ciphertext_blob: encrypted.ciphertext_blob.clone(),
                ..Default::default()
            };
            region.kms.decrypt(request).await?;
        }
        Ok(())
    }

    /// Rotates to the imported material in all regions, and moves the time to where that ends.
    pub async fn rotate(&mut self, channel: Channel) -> anyhow::Result<()> {
        let (primary, _) = &mut self.regions[0];
        let request = RotateKeyOnDemandRequest {
            key_id: Some(self.key_id.clone()),
        };
        primary.kms.rotate_key_on_demand(request).await?;
        let request = AdvanceClockRequest {
            seconds: 3,
            keep_sessions: false,
            region: None,
        };
        ChaosClient::new(channel).advance_clock(request).await?;
        for (_, watch) in &mut self.regions {
            let rotated = |state: &KeySetState| {
                let newest = state.materials.last();
                let is_current = newest.is_some_and(|it| it.key_material_state == "CURRENT");
                is_current && state.rotation.is_none()
            };
            watch.until(rotated).await?;
        }
        Ok(())
    }
}

fn fresh_material() -> [u8; 32] {
    let mut material = [0; 32];
    OsEntropy.fill(&mut material);
    material
}

fn state_of<'a>(state: &'a KeySetState, material_id: &str) -> Option<&'a str> {
    let material = state
        .materials
        .iter()
        .find(|it| it.key_material_id == material_id)?;
    Some(&material.key_material_state)
}

/// Whether the primary has heard that another region holds a material.
fn holds(state: &KeySetState, region: &str, material_id: &str) -> bool {
    let member = state.members.iter().find(|member| member.region == region);
    member.is_some_and(|it| {
        it.held_key_material_ids
            .iter()
            .any(|held| held == material_id)
    })
}
