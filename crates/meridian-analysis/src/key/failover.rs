//! What would keep an application from using a key in another of its regions.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::{KeyState, RegionName};
use serde_json::Value;

use super::status::obstacles;
use super::{KeyByRegion, is_multi_region, is_pending_deletion, list, primary, short};

/// Who may use a key in one region.
pub struct RegionAccess {
    /// The key policy as JSON, if it is known.
    pub policy: Option<String>,
    /// Each grantee, with the grant's operations and constraints as JSON.
    pub grants: Vec<(String, String)>,
}

/// One sentence for each risk. A region that `access` lacks is not compared. A key that is disabled
/// or pending deletion everywhere has none.
pub fn failover_risks(
    key: &KeyByRegion,
    access: &BTreeMap<RegionName, RegionAccess>,
) -> Vec<String> {
    let is_retired = key
        .values()
        .all(|it| it.state == KeyState::Disabled || is_pending_deletion(it));
    let Some((home, primary)) = primary(key).filter(|_| !is_retired) else {
        return Vec::new();
    };
    let mut risks = obstacles(key);
    if !is_multi_region(primary) {
        risks.push("It is a single-Region key, which cannot have a replica.".into());
    } else if primary.replicas.is_empty() {
        risks.push("The multi-Region key has no replica.".into());
    }
    let (known, unknown): (Vec<_>, Vec<_>) = key.keys().partition(|it| access.contains_key(*it));
    if !unknown.is_empty() {
        risks.push(format!(
            "Nothing is known about the key in {}.",
            list(&unknown)
        ));
    }
    for alias in BTreeSet::from_iter(key.values().flat_map(|it| &it.aliases)) {
        let lacking: Vec<_> = known
            .iter()
            .filter(|it| !key[**it].aliases.contains(alias))
            .collect();
        if !lacking.is_empty() {
            risks.push(format!(
                "{alias} does not point to the key in {}.",
                list(&lacking)
            ));
        }
    }
    if let Some(first) = access.get_key_value(home).or(access.first_key_value()) {
        for other in access.iter().filter(|(it, _)| *it != first.0) {
            risks.extend(policy_risk(first, other));
            risks.extend(missing_grants(first, other));
            risks.extend(missing_grants(other, first));
        }
    }
    let mut expiring = BTreeMap::<_, Vec<_>>::new();
    for (region, here) in key {
        for material in here.materials.iter().filter(|it| it.held) {
            if let Some(time) = material.expires {
                expiring
                    .entry((time, material.id))
                    .or_default()
                    .push(region);
            }
        }
    }
    risks.extend(expiring.iter().map(|((time, id), regions)| {
        let time = time.whole_seconds().to_proto();
        format!(
            "Key material {} expires in {} at {time}.",
            short(id),
            list(regions)
        )
    }));
    risks
}

type InRegion<'a> = (&'a RegionName, &'a RegionAccess);

fn policy_risk((here, own): InRegion<'_>, (there, other): InRegion<'_>) -> Option<String> {
    let (own, other) = (own.policy.as_ref()?, canonical(other.policy.as_ref()?));
    if canonical(&swap_regions(own, here, there)) == other {
        None
    } else if canonical(own) == other {
        Some(format!(
            "{here} and {there} have the same key policy, but part of it names only one of them."
        ))
    } else {
        Some(format!(
            "The key policies of {here} and {there} differ in more than the region's name."
        ))
    }
}

fn missing_grants((here, own): InRegion<'_>, (there, other): InRegion<'_>) -> BTreeSet<String> {
    let others: BTreeSet<_> = other
        .grants
        .iter()
        .map(|(grantee, terms)| (grantee.clone(), canonical(terms)))
        .collect();
    let swap = |text: &str| swap_regions(text, here, there);
    let missing = own.grants.iter().filter(|(grantee, terms)| {
        !others.contains(&(grantee.clone(), canonical(terms)))
            && !others.contains(&(swap(grantee), canonical(&swap(terms))))
    });
    missing
        .map(|(grantee, _)| format!("A grant for {grantee} in {here} is missing in {there}."))
        .collect()
}

fn swap_regions(text: &str, one: &RegionName, other: &RegionName) -> String {
    let parts = text
        .split(one.as_str())
        .map(|it| it.replace(other.as_str(), one.as_str()));
    parts.collect::<Vec<_>>().join(other.as_str())
}

/// The same text for JSON that differs only in layout, order, labels, or lists of one item.
fn canonical(json: &str) -> String {
    fn write(value: &Value) -> String {
        let parts: BTreeSet<String> = match value {
            Value::Array(items) => items.iter().map(write).collect(),
            Value::Object(fields) => {
                let has_label = fields.contains_key("Statement") || fields.contains_key("Effect");
                let fields = fields
                    .iter()
                    .filter(|(name, _)| !(has_label && matches!(name.as_str(), "Id" | "Sid")));
                fields
                    .map(|(name, it)| format!("{name:?}:({})", write(it)))
                    .collect()
            }
            scalar => return scalar.to_string(),
        };
        let text = Vec::from_iter(parts).join(",");
        if value.is_object() {
            format!("{{{text}}}")
        } else {
            text
        }
    }
    serde_json::from_str(json).map_or_else(|_| json.into(), |it| write(&it))
}
