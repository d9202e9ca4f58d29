//! The rules for the `materials` of a seed file's key.

use std::cmp::Ordering;
use std::collections::BTreeSet;

use meridian_kms::{ON_DEMAND_ROTATIONS_MAX, SYMMETRIC_DEFAULT};

use crate::import::material_len;
use crate::key_version::VERSION_WITH_SHARED_KEYS;
use crate::seed::key::{SeededKey, SeededMaterial, SeededMaterialState};

pub(super) fn check_materials(key: &SeededKey, version: u32) -> Result<(), String> {
    let is_version_1 = version < VERSION_WITH_SHARED_KEYS;
    if is_version_1 && let Some(what) = key.materials.iter().find_map(added_in_version_4) {
        return Err(format!("{what} needs version {VERSION_WITH_SHARED_KEYS}"));
    }
    let (count, in_version_1) = (key.materials.len(), 1 + usize::from(key.is_external()));
    if key.spec() != SYMMETRIC_DEFAULT && count > 1 {
        return Err("too many `materials`; this kind of key can have 1".into());
    }
    if is_version_1 && count > in_version_1 {
        return Err(format!(
            "too many `materials`; this kind of key can have {in_version_1}, or more in version {VERSION_WITH_SHARED_KEYS}"
        ));
    }
    check_states(key)?;
    let (mut ids, mut numbers) = (BTreeSet::new(), BTreeSet::new());
    for (number, material) in key.numbered_materials() {
        let id = key.material_id(material).ok_or_else(|| match key.spec() {
            SYMMETRIC_DEFAULT => format!(
                "the key material must be {} bytes in base64",
                material_len(None, key.region.as_str())
            ),
            spec => format!("the key material is not a valid {spec} key in base64"),
        })?;
        if !ids.insert(id) && !is_version_1 {
            return Err("the same key material is listed twice".into());
        }
        if !numbers.insert(number) {
            return Err(format!(
                "two key materials have the number {number}; one with `bytes` is numbered by its position"
            ));
        }
        check_import(key, material)?;
    }
    let lacks_primary = |it: &SeededMaterial| !it.is_for(&key.region);
    if key.pending_material().is_some_and(lacks_primary) {
        return Err("`regions` of pending key material must include the primary region".into());
    }
    if is_version_1 && key.materials.iter().any(lacks_primary) {
        return Err(
            "in version 1, `regions` of key material must include the primary region".into(),
        );
    }
    Ok(())
}

fn added_in_version_4(material: &SeededMaterial) -> Option<&'static str> {
    let fields = [
        ("numbered key material", material.number.is_some()),
        ("`state`", material.state.is_some()),
        ("`description`", material.description.is_some()),
        ("`expires`", material.expires.is_some()),
        (
            "`expires_by_region`",
            !material.expires_by_region.is_empty(),
        ),
    ];
    fields
        .into_iter()
        .find_map(|(name, is_set)| is_set.then_some(name))
}

fn check_states(key: &SeededKey) -> Result<(), String> {
    if key.has_implied_states() && key.materials.len() > 2 {
        return Err("give the last key material a `state`: CURRENT or PENDING_ROTATION".into());
    }
    if key.pending_material().is_some() && !key.is_external() {
        return Err("pending key material requires `origin: EXTERNAL`".into());
    }
    let rotations = key.permanent_materials().len().saturating_sub(1);
    if key.is_external() && rotations > ON_DEMAND_ROTATIONS_MAX as usize {
        return Err(format!(
            "too many `materials`; AWS rotates an `EXTERNAL` key at most {ON_DEMAND_ROTATIONS_MAX} times"
        ));
    }
    for (index, material) in key.materials.iter().enumerate() {
        let by_position = match index.cmp(&rotations) {
            Ordering::Less => SeededMaterialState::NonCurrent,
            Ordering::Equal => SeededMaterialState::Current,
            Ordering::Greater => SeededMaterialState::PendingRotation,
        };
        if material.state.is_some_and(|it| it != by_position) {
            return Err("`materials` must be in this order: any NON_CURRENT, one CURRENT, at most one PENDING_ROTATION".into());
        }
    }
    Ok(())
}

fn check_import(key: &SeededKey, material: &SeededMaterial) -> Result<(), String> {
    for (field, is_set) in [
        ("regions", material.regions.is_some()),
        ("description", material.description.is_some()),
        ("expires", material.expires.is_some()),
        ("expires_by_region", !material.expires_by_region.is_empty()),
    ] {
        if is_set && !key.is_external() {
            return Err(format!(
                "`{field}` of key material requires `origin: EXTERNAL`"
            ));
        }
    }
    if material.description.is_some() && key.spec() != SYMMETRIC_DEFAULT {
        return Err("`description` of key material requires a symmetric encryption key".into());
    }
    let mut listed = material
        .regions
        .iter()
        .flatten()
        .chain(material.expires_by_region.keys());
    match listed.find(|it| key.regions().all(|own| own != *it)) {
        Some(region) => Err(format!(
            "the key material lists {region}, which is not a region of the key"
        )),
        None => Ok(()),
    }
}
