//! Joins the regions of each key, and leaves out what a cluster would refuse.

use std::collections::{BTreeMap, BTreeSet};

use meridian_crypto::KeySpec;
use meridian_iam::PolicyDocument;
use meridian_kms::{
    KeyRef, KeyState, Operation, RegionName, SYMMETRIC_DEFAULT, is_grant_principal,
};

use super::inventory::{Keys, RegionalKey};
use super::materials::{MaterialPlan, plan_materials};
use super::notes::Notes;
use crate::key_rules::{check_alias, check_spec_and_usage};
use crate::origin::Origin;

/// One entry of the seed file.
pub struct KeySet {
    pub key: KeyRef,
    pub spec: KeySpec,
    pub usage: Option<String>,
    pub origin: Origin,
    pub rotation_period_days: Option<i32>,
    /// The primary region is first.
    pub regions: Vec<(RegionName, Box<RegionalKey>)>,
    /// The regions that only other regions mention.
    pub undescribed: Vec<RegionName>,
    pub materials: Vec<MaterialPlan>,
}

pub fn join(keys: Keys, notes: &mut Notes) -> Vec<KeySet> {
    let mut sets = Vec::new();
    for (key, regions) in keys {
        match join_one(key, regions, notes) {
            Ok(set) => sets.push(set),
            Err(reason) => notes.skip("key", reason),
        }
    }
    sets
}

/// An error is the reason to skip the key, with its aliases and grants.
fn join_one(
    key: KeyRef,
    mut regions: BTreeMap<RegionName, Box<RegionalKey>>,
    notes: &mut Notes,
) -> Result<KeySet, &'static str> {
    let described = || regions.values().filter_map(|it| it.metadata.as_ref());
    let mut aliases = regions.values().flat_map(|it| &it.aliases);
    if described().any(|it| it.is_aws_managed) || aliases.any(|it| it.starts_with("alias/aws/")) {
        return Err("AWS managed; a cluster creates its own on first use");
    }
    let origin = described()
        .find_map(|it| it.origin.as_deref())
        .map(str::parse)
        .transpose();
    let origin: Origin = origin
        .map_err(|_| "in a custom key store")?
        .unwrap_or_default();
    let spec = described().find_map(|it| it.spec.as_deref());
    let usage = described().find_map(|it| it.usage.clone());
    let spec = KeySpec::from_name(spec.unwrap_or(SYMMETRIC_DEFAULT))
        .filter(|_| check_spec_and_usage(spec, usage.as_deref()).is_ok())
        .ok_or("unknown or unsupported key spec")?;
    if described().next().is_none() {
        notes.assume(
            "key",
            "only its ARN is known, so it is a symmetric AWS_KMS key; add its describe-key output",
        );
    }
    let primaries: BTreeSet<_> = described().filter_map(|it| it.primary.clone()).collect();
    let replicas = described().flat_map(|it| &it.replicas);
    let mentioned: BTreeSet<_> = replicas.chain(&primaries).collect();
    let undescribed: Vec<_> = mentioned
        .into_iter()
        .filter(|it| !regions.contains_key(*it))
        .cloned()
        .collect();
    for (region, here) in &mut regions {
        remove_invalid(region, here, notes);
    }
    for region in &undescribed {
        notes.assume(
            "primary or replica key",
            "not in the input, so it has the default policy and no aliases; import its region too",
        );
        regions.insert(region.clone(), Box::default());
    }
    if primaries.len() != 1 && regions.len() > 1 {
        notes.assume(
            "key",
            "no single primary region is known, so it is the first by name",
        );
    }
    let mut regions = Vec::from_iter(regions);
    regions.sort_by_key(|(region, _)| primaries.first() != Some(region));
    // A replica's copy of the setting may be older.
    let rotation = regions
        .iter()
        .find(|(_, it)| it.metadata.is_some() || it.rotation_period_days.is_some());
    Ok(KeySet {
        key,
        spec,
        usage,
        origin,
        rotation_period_days: rotation.and_then(|(_, it)| it.rotation_period_days),
        materials: plan_materials(&regions, origin, spec),
        regions,
        undescribed,
    })
}

fn remove_invalid(region: &RegionName, key: &mut RegionalKey, notes: &mut Notes) {
    if key.policy.is_none() {
        notes.assume(
            "key policy",
            "not in the input, so it is the default policy",
        );
    }
    let state = key.metadata.as_ref().and_then(|it| it.state);
    if matches!(state, Some(KeyState::Creating | KeyState::Updating)) {
        notes.assume("key", "Creating or Updating, so it starts as Enabled");
    }
    let mut keep = |is_valid: bool, kind, reason| {
        if !is_valid {
            notes.skip(kind, reason);
        }
        is_valid
    };
    key.policy.take_if(|it| {
        !keep(
            PolicyDocument::parse(it).is_ok(),
            "key policy",
            "Meridian cannot parse it, so the key has the default policy",
        )
    });
    key.tags.retain(|name, _| {
        keep(
            !name.to_ascii_lowercase().starts_with("aws:"),
            "tag",
            "the prefix aws: is reserved",
        )
    });
    key.aliases
        .retain(|it| keep(check_alias(it).is_ok(), "alias", "invalid name"));
    let mut seen = BTreeSet::new();
    key.grants.retain(|_, grant| {
        grant.operations.retain(|it| {
            let is_known = matches!(it.as_str(), "ReEncryptFrom" | "ReEncryptTo")
                || Operation::from_name(it).is_some();
            keep(is_known, "grant operation", "unknown name")
        });
        if !keep(!grant.operations.is_empty(), "grant", "no known operation") {
            return false;
        }
        let has_grantee =
            grant.grantee_service.is_some() || is_grant_principal(&grant.grantee, region);
        if !keep(
            has_grantee,
            "grant",
            "its grantee is deleted, or internal to AWS",
        ) {
            return false;
        }
        grant.retiring.take_if(|it| {
            !keep(
                is_grant_principal(it, region),
                "retiring principal",
                "deleted, or internal to AWS",
            )
        });
        keep(
            grant.mistake().is_none(),
            "grant",
            "for a service, without a source ARN or a retiring principal",
        ) && keep(
            seen.insert(grant.clone()),
            "grant",
            "identical to another grant of its key",
        )
    });
}
