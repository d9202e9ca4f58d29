//! Key states for unit tests.

use meridian_proto::v1::{KeySetMaterial, KeySetState};

use crate::key_set::{CURRENT, IMPORTED};

/// A key in one region with materials `(id, state, imported)`.
pub fn state(materials: &[(&str, &str, bool)]) -> KeySetState {
    let current = materials.iter().find(|(_, state, _)| *state == CURRENT);
    KeySetState {
        arn: format!("arn:aws:kms:us-east-1:000000000000:key/mrk-{:032}", 1),
        key_state: "Enabled".into(),
        role: "REPLICA".into(),
        primary_region: "us-east-1".into(),
        current_key_material_id: current.map(|(id, _, _)| (*id).to_owned()),
        materials: materials
            .iter()
            .map(|(id, state, imported)| KeySetMaterial {
                key_material_id: (*id).into(),
                key_material_state: (*state).into(),
                import_state: Some(
                    if *imported {
                        IMPORTED
                    } else {
                        "PENDING_IMPORT"
                    }
                    .into(),
                ),
                ..Default::default()
            })
            .collect(),
        ..Default::default()
    }
}
