//! Completes the calls that omit `as` or the region of a rotation, from the steps before them.

use std::collections::{BTreeMap, BTreeSet};

use crate::action::Action;
use crate::call::{Call, ImportType};
use crate::expectation::Expectation;
use crate::key_name::KeyName;
use crate::scenario::Scenario;

#[derive(Default)]
struct KnownKey {
    primary: String,
    materials: BTreeSet<u64>,
}

pub(crate) fn complete_calls(scenario: &mut Scenario) {
    let mut keys: BTreeMap<String, KnownKey> = BTreeMap::new();
    let mut aliases: BTreeMap<String, String> = BTreeMap::new();
    for key in &scenario.keys {
        let materials = key
            .materials
            .iter()
            .chain(&key.rotated_to)
            .copied()
            .collect();
        keys.insert(
            key.name().to_owned(),
            KnownKey {
                primary: key.region.to_string(),
                materials,
            },
        );
        aliases.extend(
            key.aliases
                .iter()
                .map(|it| (it.clone(), key.name().to_owned())),
        );
    }
    for step in &mut scenario.timeline {
        let Action::Call {
            region,
            call,
            expect,
            ..
        } = &mut step.action
        else {
            continue;
        };
        let name = KeyName::of(call.creates().or(call.key()).unwrap_or_default()).name;
        let name = aliases.get(name).map_or(name, String::as_str).to_owned();
        let key = keys.entry(name.clone()).or_default();
        let has_effect = !matches!(expect, Expectation::Error(_) | Expectation::Fails);
        match call {
            Call::Rotate { .. } if region.is_empty() => region.clone_from(&key.primary),
            Call::Import {
                material,
                import_type,
                ..
            } => {
                import_type.get_or_insert(match key.materials.contains(material) {
                    true => ImportType::Existing,
                    false => ImportType::New,
                });
                key.materials.extend(has_effect.then_some(*material));
            }
            Call::Create { .. } if has_effect => key.primary.clone_from(region),
            Call::Move { to, .. } if has_effect => key.primary.clone_from(to),
            Call::CreateAlias { alias, .. } if has_effect => {
                aliases.extend([(alias.clone(), name)])
            }
            _ => {}
        }
    }
}
