//! Has every region decrypt what any region can have encrypted by now (R2).

use std::collections::BTreeSet;

use meridian_crypto::MaterialId;
use meridian_judge::history::{HistoryEvent, Returned};
use meridian_kms::{Request, Response};
use meridian_proto::v1::EncryptRequest;

use super::leaders::{Leaders, NODE};
use crate::known_keys::KnownKeys;

const TEXT: &str = "a secret";

/// A ciphertext under each material, and who has decrypted it.
#[derive(Default)]
pub(super) struct Ciphertexts {
    made: KnownKeys,
    decrypted: BTreeSet<(usize, MaterialId)>,
}

impl Leaders {
    /// These leaders try what they have not tried before. Gives what the judge sees of it.
    pub(super) fn try_ciphertexts(&mut self, leaders: &[usize]) -> Vec<HistoryEvent> {
        let mut used = BTreeSet::new();
        for leader in leaders {
            self.encrypt(*leader);
            let keys = self.leader(*leader).region.keys().values();
            let permanent = keys.flat_map(|key| key.shared.permanent());
            used.extend(permanent.map(|material| material.id));
        }
        let mut seen = Vec::new();
        for made in 0..self.ciphertexts.made.ciphertexts.len() {
            let material = self.ciphertexts.made.ciphertexts[made].material;
            for leader in leaders.iter().filter(|_| used.contains(&material)) {
                if self.ciphertexts.decrypted.insert((*leader, material)) {
                    seen.extend(self.decrypt(*leader, made));
                }
            }
        }
        seen
    }

    /// Encrypts under every key whose current material has no ciphertext yet.
    fn encrypt(&mut self, leader: usize) {
        let leader = self.leader(leader).clone();
        for key in leader.region.keys().values() {
            let made = &self.ciphertexts.made.ciphertexts;
            let is_new = |id| made.iter().all(|it| it.material != id);
            if !key.shared.current().is_some_and(|it| is_new(it.id)) {
                continue;
            }
            let request = Request::Encrypt(EncryptRequest {
                key_id: Some(key.key.id.to_string()),
                plaintext: Some(TEXT.into()),
                ..Default::default()
            });
            let place = self.works_with(&leader);
            if let Ok(Response::Encrypt(response)) = self.world.answer_now(place, NODE, &request)
                && let Some(blob) = response.ciphertext_blob
            {
                let made = &mut self.ciphertexts.made;
                made.encrypted(key.key, Some(TEXT.as_bytes()), blob, false);
            }
        }
    }

    fn decrypt(&mut self, leader: usize, made: usize) -> [HistoryEvent; 2] {
        let planned = self.ciphertexts.made.decrypt(made);
        let leader = self.leader(leader).clone();
        let place = self.works_with(&leader);
        let (at_ms, call) = (self.world.now_ms, self.world.new_id());
        let invoked = self.invoked(call, place, &planned);
        let ended = match self.world.answer_now(place, NODE, &planned.request) {
            Ok(response) => HistoryEvent::Ok(Returned {
                at_ms,
                call,
                ..Returned::of(&response, |text| String::from_utf8(text.to_vec()).ok())
            }),
            Err(error) => HistoryEvent::Fail {
                at_ms,
                call,
                code: error.code.name().to_owned(),
                by_fault: false,
                sound: true,
            },
        };
        [invoked, ended]
    }
}
