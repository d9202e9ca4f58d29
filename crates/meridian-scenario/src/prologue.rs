//! The prologue: the calls that make the keys to begin with, one after the
//! other, each once the view shows what it needs.

use std::sync::Arc;

use crate::call::{Call, ImportType, InitialRequest};
use crate::condition::Condition;
use crate::key::InitialKey;
use crate::scenario::Scenario;

/// One call of the prologue.
#[derive(Clone, Debug)]
pub(crate) struct Setup {
    /// What must hold first.
    pub(crate) needs: Option<Condition>,
    /// The region that is called.
    pub(crate) region: String,
    /// The call.
    pub(crate) call: Call,
}

/// The calls, and what must hold when all are done.
pub(crate) fn of(scenario: &Scenario) -> (Vec<Setup>, Vec<Condition>) {
    let setups = scenario.keys.iter().flat_map(of_key).collect();
    let settled = scenario.keys.iter().map(settled).collect();
    (setups, settled)
}

fn members(key: &InitialKey) -> Vec<String> {
    key.regions().map(ToString::to_string).collect()
}

fn settled(key: &InitialKey) -> Condition {
    Condition {
        converged: Some(true),
        current_material: key.materials.last().copied(),
        ..Condition::of(key.name(), &members(key))
    }
}

fn of_key(key: &InitialKey) -> Vec<Setup> {
    let home = || key.region.to_string();
    let at = |region: &str, needs, call| Setup {
        needs,
        region: region.to_owned(),
        call,
    };
    let name = || key.name().to_owned();
    let definition = Arc::new(key.clone());
    let initial = |request| at(&home(), None, Call::Initial(definition.clone(), request));
    let replicas: Vec<String> = key.replicas.iter().map(ToString::to_string).collect();
    let mut setups = vec![initial(InitialRequest::Create)];
    let mut materials = key.materials.iter().copied();
    if let Some(first) = materials.next() {
        setups.push(import(key, &home(), first, ImportType::New, None));
    }
    for (region, replica) in key.replicas.iter().zip(&replicas) {
        setups.push(initial(InitialRequest::Replicate(region.clone())));
        if let Some(first) = key.materials.first() {
            let there = Condition {
                material: Some(*first),
                ..Condition::of(key.name(), std::slice::from_ref(replica))
            };
            setups.push(import(
                key,
                replica,
                *first,
                ImportType::Existing,
                Some(there),
            ));
        }
    }
    for next in materials {
        let heard = |region: &String| Condition {
            material: Some(next),
            ..Condition::of(key.name(), std::slice::from_ref(region))
        };
        let agreed = Condition {
            converged: Some(true),
            ..Condition::of(key.name(), &members(key))
        };
        setups.push(import(key, &home(), next, ImportType::New, Some(agreed)));
        for replica in &replicas {
            let heard = Some(heard(replica));
            setups.push(import(key, replica, next, ImportType::Existing, heard));
        }
        let ready = Condition {
            material: Some(next),
            material_state: Some("PENDING_ROTATION".into()),
            ..Condition::of(key.name(), &[home()])
        };
        setups.push(at(&home(), Some(ready), Call::Rotate { key: name() }));
    }
    for region in members(key) {
        setups.extend(key.aliases.iter().map(|alias| {
            let there = Condition::of(key.name(), std::slice::from_ref(&region));
            let (alias, key) = (alias.clone(), name());
            at(&region, Some(there), Call::CreateAlias { alias, key })
        }));
    }
    setups.extend(
        (0..key.grants.len())
            .map(InitialRequest::Grant)
            .map(initial),
    );
    setups
}

fn import(
    key: &InitialKey,
    region: &str,
    material: u64,
    import_type: ImportType,
    needs: Option<Condition>,
) -> Setup {
    Setup {
        needs,
        region: region.to_owned(),
        call: Call::Import {
            key: key.name().to_owned(),
            material,
            import_type: Some(import_type),
            expires_after: None,
        },
    }
}
