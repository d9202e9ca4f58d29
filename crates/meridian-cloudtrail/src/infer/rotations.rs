//! The fault that makes a rotation last until the record that shows its end.

use meridian_kms::RegionName;
use meridian_scenario::writing::flow;
use serde_json::json;

use super::{Builder, CALL_MS};

impl Builder<'_> {
    /// Keeps all regions on the old material during the key's next rotation.
    pub(super) fn hold_rotation(&mut self, key: usize, primary: &RegionName) {
        self.settle(key);
        let id = format!("rotation-{}", self.steps.len());
        let keys = json!({"region": primary.as_str(), "key_id": self.keys[key].name});
        let fault = json!({"id": id, "keys": keys, "stretch": {"phase": "PREPARE"}});
        self.push(format!("fault: {}", flow(&fault)), CALL_MS, None);
        self.held_rotations.insert(key, id);
    }

    pub(super) fn release_rotation(&mut self, key: usize) {
        if let Some(id) = self.held_rotations.remove(&key) {
            self.push(format!("heal: {id}"), CALL_MS, None);
        }
    }
}
