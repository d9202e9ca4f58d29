//! Two copies of a set's shared properties that went apart when a region was put back to an earlier
//! state and went on from there.

use crate::key_set::{MaterialState, Origin, RegisteredMaterial, SharedProperties};
use crate::rules::Rules;

impl SharedProperties {
    /// The newer of the two, with the members and the permanent materials that only the other one
    /// has: somewhere there may be a ciphertext under each of them.
    pub(crate) fn reunite(self, other: SharedProperties, rules: Rules) -> SharedProperties {
        let (mut newer, mut older) = match self.version >= other.version {
            true => (self, other),
            false => (other, self),
        };
        if newer.is_before(&older) {
            std::mem::swap(&mut newer.materials, &mut older.materials);
            std::mem::swap(&mut newer.rotation, &mut older.rotation);
        }
        if newer.origin == Origin::External && rules >= Rules::V5 {
            newer.resume_rotation(&mut older);
        }
        // Whoever has accepted a rotation may have ended it, too.
        let rotated_to = older.rotation.and_then(|rotation| rotation.material);
        for material in older.materials {
            let was_current = material.state.is_permanent();
            let known = newer.materials.iter_mut().find(|it| it.id == material.id);
            match known {
                // Regions forget the bytes of an earlier registration.
                Some(known) if known.state.is_permanent() || !was_current => {
                    known.registered = known.registered.max(material.registered);
                }
                Some(_) => newer.keep(material),
                None if was_current || rotated_to == Some(material.id) => newer.keep(material),
                None => {}
            }
        }
        for (region, joined) in older.replicas {
            let known = newer.replicas.get_or_insert_with(region, || joined);
            *known = joined.max(*known);
        }
        for (region, digest) in older.policies {
            newer.policies.get_or_insert_with(region, || digest);
        }
        newer.on_demand_rotations = newer.on_demand_rotations.max(older.on_demand_rotations);
        let pending = newer.pending().map(|material| material.id);
        if let Some(rotation) = &newer.rotation
            && rotation.material.is_some()
            && rotation.material != pending
        {
            newer.rotation = None;
        }
        newer
    }

    /// Takes the rotation out of an older copy, and continues it unless this copy has seen it. Its
    /// imported material stays pending, in which state it decrypts. Permanent material would make
    /// the key unusable in every region that lacks it.
    fn resume_rotation(&mut self, older: &mut SharedProperties) {
        let rotation = older.rotation.take();
        let target = rotation
            .as_ref()
            .and_then(|it| older.material(&it.material?));
        if let Some(target) = target
            && older.on_demand_rotations > self.on_demand_rotations
            && self.permanent().all(|it| it.id != target.id)
        {
            self.abandon_pending();
            self.materials.push(target.clone());
            self.rotation = rotation;
        }
    }

    /// Whether another copy has rotated from the material that is current in this one.
    fn is_before(&self, other: &SharedProperties) -> bool {
        let there = self.current().and_then(|it| other.material(&it.id));
        there.is_some_and(|it| it.state == MaterialState::NonCurrent)
    }

    /// Keeps a material of another copy, under which there may be ciphertexts.
    fn keep(&mut self, material: RegisteredMaterial) {
        self.materials.retain(|it| it.id != material.id);
        let current = self.materials.iter();
        let current = current.take_while(|it| it.state == MaterialState::NonCurrent);
        self.materials.insert(
            current.count(),
            RegisteredMaterial {
                state: MaterialState::NonCurrent,
                ..material
            },
        );
    }
}

#[cfg(test)]
mod tests {
    use crate::fixture::TestRegion;
    use crate::key_set::{MaterialState, SharedProperties};
    use crate::rules::Rules;

    fn materials(shared: &SharedProperties) -> Vec<(String, MaterialState)> {
        let each = shared.materials.iter();
        each.map(|it| (it.id.to_string(), it.state)).collect()
    }

    #[test]
    fn whichever_copy_has_rotated_further_says_what_is_current_and_nothing_is_lost() {
        let mut us = TestRegion::new("us-east-1");
        us.rotation_takes_ms = 0;
        let key = us.create_multi_region();
        let reference = us.reference(&key);
        let shared = |us: &TestRegion| us.region.key(&reference).unwrap().shared.clone();
        let before = shared(&us);
        let earlier = us.region.clone();
        us.rotate_to_the_end(&key);
        let one = shared(&us);
        assert_eq!(before.clone().reunite(one.clone(), Rules::V5), one);
        assert_eq!(one.clone().reunite(before, Rules::V5), one);

        us.region = earlier.clone();
        us.shadow = earlier;
        us.rotate_to_the_end(&key);
        us.enable_rotation(&key, None).unwrap();
        let other = shared(&us);
        let current = |it: &SharedProperties| it.current().unwrap().id.to_string();
        let both = one.clone().reunite(other.clone(), Rules::V5);
        let wanted = [
            (materials(&one)[0].0.clone(), MaterialState::NonCurrent),
            (current(&one), MaterialState::NonCurrent),
            (current(&other), MaterialState::Current),
        ];
        assert_eq!(materials(&both), wanted);
        assert_eq!(other.reunite(one, Rules::V5), both);
    }
}
