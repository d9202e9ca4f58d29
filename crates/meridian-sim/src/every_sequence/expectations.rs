//! What clients may expect after the requests that they have sent. It is checked against responses
//! only, and knows nothing of versions, reports or registrations.

use meridian_judge::client_guarantees::{
    DECRYPTS, IMPORT_STAYS, RESTORE_IS_LOCAL, RESTORE_KEEPS_POLICY, ROTATION_ENDS,
    SWITCH_NEEDS_MATERIAL,
};
use serde_json::{Value, json};

use super::bit_set::BitSet;
use super::client::View;
use super::cluster::Cluster;
use super::regions::Regions;
use super::step::{Event, KEY, REGIONS, Request, Step, name};

/// A violated guarantee.
pub(super) struct Failure {
    pub guarantee: &'static str,
    pub what: String,
    /// Steps that the check itself took before it failed.
    pub further_steps: Vec<Step>,
    /// Steps of a scenario that fail because of it. None if the judge of every scenario notices it.
    pub checks: Vec<Value>,
}

impl Failure {
    pub fn new(guarantee: &'static str, what: String, checks: impl Into<Vec<Value>>) -> Failure {
        Failure {
            guarantee,
            what,
            further_steps: Vec::new(),
            checks: checks.into(),
        }
    }
}

/// The step of a scenario that checks a condition in one region.
pub(super) fn holds(region: u8, mut condition: Value) -> Value {
    condition["key"] = KEY.into();
    condition["in"] = json!([name(region)]);
    json!({"holds": condition})
}

fn encrypt(region: u8, expect: &str) -> Value {
    json!({"region": name(region), "call": {"encrypt": {"key": KEY, "as": "text"}}, "expect": expect})
}

#[derive(Clone, Copy, Default, Hash)]
pub(super) struct Expectations {
    /// By region: the materials whose import has to stay.
    imported: [BitSet; REGIONS.len()],
    /// Pending materials that were deleted at the primary, and not imported there again.
    deleted: BitSet,
    /// Materials for which a rotation was accepted.
    accepted: BitSet,
    /// By region: the materials that a rotation need not wait for.
    excused: [BitSet; REGIONS.len()],
    /// Materials of which a client may have a ciphertext.
    encrypted: BitSet,
    /// The regions that were ever restored.
    restored: BitSet,
    /// RotateKeyOnDemand has succeeded, and the current material is still the same.
    awaits_rotation: bool,
}

impl Expectations {
    /// Learns of a step, and checks the cluster after it.
    pub fn check(
        &mut self,
        step: Step,
        (before, after): (&Cluster, &Cluster),
        regions: &mut Regions,
    ) -> Result<(), Failure> {
        self.learn(step, before, after, regions);
        for region in 0..regions.count {
            let (old, new) = (before.view(region, regions), after.view(region, regions));
            self.encrypted = self.encrypted.or(new.encrypts_with.into_iter().collect());
            self.accepted = self.accepted.or(new
                .rotating_to
                .into_iter()
                .filter(|_| new.is_primary)
                .collect());
            if old.is_primary
                && new.is_primary
                && old.current != new.current
                && step.event != Event::Restore
            {
                self.check_switch(region, (old, new), after, regions)?;
            }
            if !step.event.is_operation() {
                self.check_still_usable(region, (old, new))?;
            }
            if new.encrypts_with.is_some() && new.policy != region {
                let what = format!(
                    "the key is enabled in {} with the key policy of {}",
                    name(region),
                    name(new.policy)
                );
                return Err(Failure::new(
                    RESTORE_KEEPS_POLICY,
                    what,
                    [encrypt(region, "fails")],
                ));
            }
            // A replica can briefly miss a material that the primary has deleted and imported again.
            self.check_imports(region, new.listed.without(new.imported))?;
        }
        self.check_ciphertexts(after, regions)
    }

    /// Checks a cluster in which nothing is due.
    pub fn check_at_rest(&self, cluster: &Cluster, regions: &Regions) -> Result<(), Failure> {
        for region in 0..regions.count {
            let view = cluster.view(region, regions);
            self.check_imports(
                region,
                self.imported[usize::from(region)].without(view.imported),
            )?;
            if view.is_primary && !view.is_rotating && self.awaits_rotation {
                let what = "RotateKeyOnDemand succeeded, but no rotation has ended or is running";
                let check = holds(
                    region,
                    json!({"material": view.current, "material_state": "NON_CURRENT"}),
                );
                return Err(Failure::new(ROTATION_ENDS, what.into(), [check]));
            }
        }
        Ok(())
    }

    fn learn(
        &mut self,
        Step { region, event }: Step,
        before: &Cluster,
        after: &Cluster,
        regions: &Regions,
    ) {
        let (here, view) = (usize::from(region), before.view(region, regions));
        match event {
            Event::Request(Request::ImportNew(material) | Request::ImportExisting(material)) => {
                if view.is_primary {
                    self.deleted.remove(material);
                }
                let is_permanent = view.listed.without(view.pending).contains(material);
                let overlaps_restore = before.restoring.contains(region)
                    || !before.restoring.is_empty() && !is_permanent;
                if !self.deleted.contains(material) && !overlaps_restore {
                    self.imported[here].insert(material);
                }
            }
            Event::Request(Request::DeleteMaterial(material))
                if view.is_primary && view.pending.contains(material) =>
            {
                self.deleted.insert(material);
                self.awaits_rotation = false;
                self.encrypted.remove(material);
                self.imported.iter_mut().for_each(|it| it.remove(material));
                // A restore can bring its rotation back.
                if before.restoring.is_empty() && before.backups.iter().all(Option::is_none) {
                    self.accepted.remove(material);
                    self.excused.iter_mut().for_each(|it| it.remove(material));
                }
            }
            Event::Request(Request::DeleteMaterial(material)) | Event::Expire(material) => {
                self.imported[here].remove(material);
                if view.pending.contains(material) && self.accepted.contains(material) {
                    self.excused[here].insert(material);
                }
            }
            Event::Request(Request::Rotate) => self.awaits_rotation = before.restoring.is_empty(),
            Event::Request(Request::Replicate(to)) => {
                self.excused[usize::from(to)] = self.accepted.and(view.pending)
            }
            Event::DeletionWindowEnds => self.imported[here] = BitSet::default(),
            Event::Restore => {
                self.restored.insert(region);
                self.awaits_rotation = false;
                let mut remembered = BitSet::default();
                for other in 0..regions.count {
                    let (view, imported) = (
                        after.view(other, regions),
                        &mut self.imported[usize::from(other)],
                    );
                    *imported = imported.and(view.imported).without(view.pending);
                    remembered = remembered.or(view.listed);
                }
                self.encrypted = self.encrypted.and(remembered);
            }
            _ => {}
        }
    }

    fn check_imports(&self, region: u8, missing: BitSet) -> Result<(), Failure> {
        let Some(lost) = self.imported[usize::from(region)].and(missing).first() else {
            return Ok(());
        };
        let what = format!("{} has lost M{lost}, whose import succeeded", name(region));
        Err(Failure::new(
            IMPORT_STAYS,
            what,
            [holds(region, json!({"material": lost, "imported": true}))],
        ))
    }

    fn check_switch(
        &mut self,
        primary: u8,
        (old, new): (View, View),
        cluster: &Cluster,
        regions: &Regions,
    ) -> Result<(), Failure> {
        self.awaits_rotation = false;
        let material = new.current.expect("a key keeps its current material");
        for region in (0..regions.count).filter(|it| *it != primary) {
            let (view, excused) = (
                cluster.view(region, regions),
                &mut self.excused[usize::from(region)],
            );
            // The primary cannot know yet what a restore or the key's deletion has removed there.
            let is_lost = view.state.is_some()
                && !view.imported.contains(material)
                && !cluster.restoring.contains(region);
            if !old.replicas.contains(region) {
                if !cluster.restoring.is_empty() {
                    excused.insert(material);
                }
            } else if (is_lost || old.lacking.contains(region)) && !excused.contains(material) {
                let what = format!(
                    "the key has switched to M{material}, which {} lacks",
                    name(region)
                );
                return Err(Failure::new(
                    SWITCH_NEEDS_MATERIAL,
                    what,
                    [holds(primary, json!({"current_material": old.current}))],
                ));
            }
        }
        Ok(())
    }

    /// For a step that no client has taken.
    fn check_still_usable(&self, region: u8, (old, new): (View, View)) -> Result<(), Failure> {
        let missing = new.listed.without(new.pending).without(new.imported);
        // A key without replicas rotates to expired material, as recorded on AWS.
        let expired = if new.is_primary {
            new.expired
        } else {
            BitSet::default()
        };
        let is_excused = !missing.is_empty()
            && missing
                .without(self.excused[usize::from(region)])
                .without(expired)
                .is_empty();
        if old.encrypts_with.is_none()
            || new.encrypts_with.is_some()
            || is_excused
            || self.restored.contains(region)
        {
            return Ok(());
        }
        let guarantee = if self.restored.is_empty() {
            DECRYPTS
        } else {
            RESTORE_IS_LOCAL
        };
        let state = new.key_state().map_or("deleted", |it| it.name());
        let what = format!(
            "the key has become unusable in {}: it is {state}",
            name(region)
        );
        Err(Failure::new(guarantee, what, [encrypt(region, "ok")]))
    }

    fn check_ciphertexts(&self, cluster: &Cluster, regions: &mut Regions) -> Result<(), Failure> {
        for region in (0..regions.count).filter(|it| !self.restored.contains(*it)) {
            let view = cluster.view(region, regions);
            let excused = self.excused[usize::from(region)].without(view.imported);
            let mut materials = self
                .encrypted
                .without(excused)
                .iter()
                .filter(|_| view.encrypts_with.is_some());
            if let Some(material) =
                materials.find(|it| !regions.decrypts(cluster.state(region), *it))
            {
                let what = format!(
                    "{} cannot decrypt a ciphertext of M{material}",
                    name(region)
                );
                let source = (0..regions.count)
                    .find(|it| cluster.view(*it, regions).encrypts_with == Some(material));
                let checks = match source {
                    Some(source) => vec![
                        encrypt(source, "ok"),
                        json!({"region": name(region), "call": {"decrypt": {"ciphertext": "text"}}}),
                    ],
                    None => vec![holds(
                        region,
                        json!({"material": material, "imported": true}),
                    )],
                };
                return Err(Failure::new(DECRYPTS, what, checks));
            }
        }
        Ok(())
    }
}
