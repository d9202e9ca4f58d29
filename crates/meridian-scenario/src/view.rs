//! What predicates look at: every region's own view of every key. A driver
//! makes it from what regions have agreed on, or from the stream of
//! `WatchKeySet`; both tell the same.

use std::collections::{BTreeMap, BTreeSet};

use meridian_proto::v1::KeySetState;

/// Keys by what the scenario calls them, each by region. A region that has not
/// heard of a key, or has deleted it, is not there.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct View {
    /// The keys.
    pub keys: BTreeMap<String, BTreeMap<String, KeyView>>,
    /// The aliases, IDs and ARNs that no step defines, and that have never named a key.
    pub unknown: BTreeSet<String>,
}

/// One region's view of one key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyView {
    pub key_id: String,
    /// The regions of the primary and its replicas.
    pub members: Vec<String>,
    /// The key's state: `Enabled`, `PendingImport`, …
    pub key_state: String,
    /// `PRIMARY`, `REPLICA` or `SINGLE`.
    pub role: String,
    /// The region of the primary.
    pub primary: String,
    /// Epoch and version of the shared properties.
    pub version: (u64, u64),
    /// The current material by number; nothing for generated material, and
    /// before the first import.
    pub current: Option<u64>,
    /// All materials, the oldest first.
    pub materials: Vec<MaterialView>,
    /// A rotation is under way.
    pub rotating: bool,
    /// A change of primary is under way.
    pub moving: bool,
    /// The scenario names the key by an alias that only other regions have.
    pub lacks_alias: bool,
}

/// One region's view of one material.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MaterialView {
    /// Its number; nothing for generated material.
    pub number: Option<u64>,
    /// `CURRENT`, `NON_CURRENT`, `PENDING_ROTATION`, …
    pub state: String,
    /// Whether this region holds its bytes, as it does of generated material.
    pub imported: bool,
}

impl KeyView {
    /// From what `WatchKeySet` tells; `number` knows the numbers of material
    /// IDs. Nothing if the key is gone.
    pub fn of(state: &KeySetState, number: impl Fn(&str) -> Option<u64>) -> Option<KeyView> {
        if state.deleted {
            return None;
        }
        let materials = state.materials.iter().map(|material| {
            let import_state = material.import_state.as_deref();
            MaterialView {
                number: number(&material.key_material_id),
                state: material.key_material_state.clone(),
                imported: import_state.is_none_or(|it| it == "IMPORTED"),
            }
        });
        Some(KeyView {
            key_id: state.key_id.clone(),
            members: state.members.iter().map(|it| it.region.clone()).collect(),
            key_state: state.key_state.clone(),
            role: state.role.clone(),
            primary: state.primary_region.clone(),
            version: (state.epoch, state.version),
            current: state.current_key_material_id.as_deref().and_then(&number),
            materials: materials.collect(),
            rotating: state.rotation.is_some(),
            moving: state.handing_over_to.is_some(),
            lacks_alias: false,
        })
    }

    /// What it says of a material.
    pub fn material(&self, number: u64) -> Option<&MaterialView> {
        self.materials.iter().find(|it| it.number == Some(number))
    }
}

impl View {
    /// What these regions know of a key, for people: a line for each region, with
    /// its materials and whether it holds their bytes.
    pub fn show(&self, key: &str, regions: &[String]) -> String {
        let everywhere = self.keys.get(key);
        let mut text = String::new();
        let others = everywhere
            .into_iter()
            .flat_map(BTreeMap::keys)
            .filter(|it| !regions.contains(it));
        for region in regions.iter().chain(others) {
            let Some(key) = everywhere.and_then(|it| it.get(region)) else {
                text += &format!("{region}: no key\n");
                continue;
            };
            let (role, state) = (key.role.to_lowercase(), &key.key_state);
            let rotating = if key.rotating { ", rotating" } else { "" };
            text += &format!("{region}: {role}, {state}{rotating}");
            for material in &key.materials {
                let (state, number) = (&material.state, material.number);
                let name = number.map_or("generated".into(), |number| format!("M{number}"));
                let here = if material.imported { "here" } else { "missing" };
                text += &format!("; {name} {state} {here}");
            }
            text += "\n";
        }
        text
    }
}
