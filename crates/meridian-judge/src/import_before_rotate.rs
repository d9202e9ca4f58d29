//! R1: a region encrypts under a new material only after every region of the key has imported it
//! and has prepared for the rotation.

use std::collections::BTreeSet;

use meridian_crypto::MaterialId;
use meridian_kms::KeyRef;
use meridian_kms::Version;

use crate::history::HistoryEvent;
use crate::key_snapshot::KeySnapshot;
use crate::verdict::{CheckResult, Promise, PromiseContext};

/// A material as one registration in one key.
type Registered = (KeyRef, MaterialId, Version);

/// Which region held which material, and which materials may encrypt.
#[derive(Clone, Default)]
pub struct ImportBeforeRotate {
    held: BTreeSet<(usize, Registered)>,
    /// Where a material was ready to decrypt.
    ready: BTreeSet<(usize, Registered)>,
    may_encrypt: BTreeSet<(KeyRef, MaterialId)>,
}

impl Promise for ImportBeforeRotate {
    fn name(&self) -> &'static str {
        "R1 import before rotate"
    }

    fn see(
        &mut self,
        seen: &HistoryEvent,
        last: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        let HistoryEvent::Saw { region, key, .. } = seen else {
            return Ok(());
        };
        // Most changes of a key leave its materials as they are.
        let is_known = last.is_some_and(|last| {
            (&last.materials, rotating_to(last), last.external)
                == (&key.materials, rotating_to(key), key.external)
        });
        if !is_known {
            self.remember(*region, key);
        }
        self.accept(*region, last, key, context)?;
        self.switch(*region, last, key, context)
    }

    fn restored(&mut self, seen: &HistoryEvent, context: &mut PromiseContext<'_>) {
        let HistoryEvent::Saw { region, key, .. } = seen else {
            return;
        };
        self.remember(*region, key);
        for material in &key.materials {
            if material.state.is_permanent() {
                self.may_encrypt.insert((key.key, material.id));
            }
            // A replica may have deleted a material since it reported it.
            let holders = key.reported.iter();
            let holders = holders.filter(|(_, held)| held.contains(&material.id));
            let registered = (key.key, material.id, material.registered);
            let holders = holders.filter_map(|(name, _)| context.place(name));
            self.held.extend(holders.map(|holder| (holder, registered)));
        }
    }

    fn outlives_put_back(&mut self, _: usize) -> bool {
        true
    }
}

impl ImportBeforeRotate {
    fn remember(&mut self, region: usize, key: &KeySnapshot) {
        let rotating_to = rotating_to(key);
        for material in &key.materials {
            let registered = (key.key, material.id, material.registered);
            if material.held {
                self.held.insert((region, registered));
            }
            let known = material.state.is_permanent() || rotating_to == Some(material.id);
            if known && (material.held || key.external) {
                self.ready.insert((region, registered));
            }
        }
    }

    fn accept(
        &self,
        region: usize,
        last: Option<&KeySnapshot>,
        key: &KeySnapshot,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        let Some((Some(material), members)) = &key.rotation else {
            return Ok(());
        };
        let was_accepted = last.and_then(rotating_to) == Some(*material);
        if !key.author || was_accepted || !key.external {
            return Ok(());
        }
        context.checked("R1 import before rotate");
        context.checked("R1, at accept");
        let members = members.keys().map(|name| context.place(name));
        for member in members.chain([Some(region)]) {
            if !self.saw(&self.held, member, key, material) {
                let name = member.map(|member| context.name(member).to_string());
                return Err(format!(
                    "{} started a rotation to key material {material}, which {} never imported",
                    context.name(region),
                    name.unwrap_or_default()
                )
                .into());
            }
        }
        Ok(())
    }

    fn switch(
        &mut self,
        region: usize,
        last: Option<&KeySnapshot>,
        key: &KeySnapshot,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        let Some(current) = key.current() else {
            return Ok(());
        };
        if self.may_encrypt.contains(&(key.key, current.id)) {
            return Ok(());
        }
        let here = context.name(region).clone();
        if !key.author {
            return Err(format!(
                "{here} switched to key material {} before the primary key did",
                current.id
            )
            .into());
        }
        let first = key.materials.first().is_some_and(|it| it.id == current.id);
        if !first || current.rotated {
            context.checked("R1 import before rotate");
            context.checked("R1, at switch");
            let running = last.and_then(|last| last.rotation.as_ref());
            let members = match running {
                Some((material, members)) if *material == Some(current.id) => members,
                Some(_) | None => &key.replicas,
            };
            for (name, joined) in members {
                let member = context.place(name);
                let still = key.replicas.get(name) == Some(joined);
                if still && !self.saw(&self.ready, member, key, &current.id) {
                    let id = current.id;
                    return Err(format!(
                        "{here} switched to key material {id} before {name} had prepared for it"
                    )
                    .into());
                }
            }
        }
        self.may_encrypt.insert((key.key, current.id));
        Ok(())
    }

    fn saw(
        &self,
        seen: &BTreeSet<(usize, Registered)>,
        region: Option<usize>,
        key: &KeySnapshot,
        id: &MaterialId,
    ) -> bool {
        let Some((region, material)) = region.zip(key.material(id)) else {
            return false;
        };
        seen.contains(&(region, (key.key, *id, material.registered)))
    }
}

/// The material that a rotation under way leads to.
fn rotating_to(key: &KeySnapshot) -> Option<MaterialId> {
    key.rotation.as_ref().and_then(|(material, _)| *material)
}
