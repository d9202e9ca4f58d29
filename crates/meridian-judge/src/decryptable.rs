//! R2: every region whose key is usable and has the material can decrypt every ciphertext.

use std::collections::BTreeMap;

use meridian_crypto::MaterialId;
use meridian_kms::{KeyRef, Operation};

use crate::history::{HistoryEvent, Invoked};
use crate::key_snapshot::KeySnapshot;
use crate::verdict::{CheckResult, Promise, PromiseContext};

#[derive(Clone, Default)]
pub struct Decryptable {
    /// Materials that a region has prepared for and not switched to.
    prepared: BTreeMap<(usize, KeyRef), MaterialId>,
    /// A region came back in an earlier state. Until there was time to agree, it may have forgotten a
    /// material, or a replica that it has to tell of one.
    was_put_back: bool,
}

/// A key that is not here, is not usable or lacks its material here; or a call
/// that never reached the key, or not as it is.
const ALLOWED: [&str; 11] = [
    "AccessDeniedException",
    "DependencyTimeoutException",
    "DisabledException",
    "InternalError",
    "KMSInternalException",
    "KMSInvalidStateException",
    "KeyUnavailableException",
    "NoLeader",
    "NotFoundException",
    "ThrottlingException",
    "Unreachable",
];

impl Promise for Decryptable {
    fn name(&self) -> &'static str {
        "R2 decryptable everywhere"
    }

    fn see(
        &mut self,
        seen: &HistoryEvent,
        _: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        match seen {
            HistoryEvent::Ok(returned) => {
                let Some((call, (text, material))) = decryption(returned.call, context) else {
                    return Ok(());
                };
                context.checked(self.name());
                let prepared = call
                    .key
                    .and_then(|key| self.prepared.get(&(call.region, key)));
                if prepared == Some(material) {
                    context.checked("R2, before this region has switched");
                }
                // The response for a key in a custom key store names no material.
                let is_other_material = returned.material.is_some_and(|it| it != *material);
                if returned.text.as_ref() != Some(text) || is_other_material {
                    return Err(format!(
                        "{} decrypted the ciphertext of {text:?} to {:?}, or reported the wrong \
                         key material",
                        context.name(call.region),
                        returned.text
                    )
                    .into());
                }
            }
            HistoryEvent::Fail {
                call,
                code,
                by_fault,
                ..
            } => {
                let Some((call, (text, _))) = decryption(*call, context) else {
                    return Ok(());
                };
                // An older view may not know of the material yet.
                let excused = *by_fault || call.as_of_ms.is_some() || self.was_put_back;
                if !excused && !ALLOWED.contains(&code.as_str()) {
                    let name = context.name(call.region);
                    return Err(format!(
                        "{name} failed to decrypt the ciphertext of {text:?}: {code}"
                    )
                    .into());
                }
            }
            HistoryEvent::Saw { region, key, .. } => {
                let place = (*region, key.key);
                match &key.rotation {
                    Some((Some(material), _)) => self.prepared.insert(place, *material),
                    Some((None, _)) | None => self.prepared.remove(&place),
                };
            }
            HistoryEvent::Healed { .. } => self.was_put_back = false,
            _ => {}
        }
        Ok(())
    }

    fn outlives_put_back(&mut self, region: usize) -> bool {
        self.prepared.retain(|(it, _), _| *it != region);
        self.was_put_back = true;
        true
    }
}

/// A call of Decrypt, and what its ciphertext is known to hold.
fn decryption<'a>(
    call: u64,
    context: &PromiseContext<'a>,
) -> Option<(&'a Invoked, &'a (String, MaterialId))> {
    let call = context.call(call, &[Operation::Decrypt])?;
    Some((call, call.ciphertext.as_ref()?))
}
