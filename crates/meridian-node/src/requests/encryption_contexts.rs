//! Remembers the encryption context of recent ciphertexts, which do not contain it, so that a failed
//! Decrypt can be told which one was expected.

use std::collections::{BTreeMap, HashMap, VecDeque};

use meridian_api::RequestRecord;
use meridian_kms::ReasonKind;

const CIPHERTEXTS_MAX: usize = 5_000;

#[derive(Default)]
pub struct EncryptionContexts {
    /// By the hash of the ciphertext, as [`describe`] writes them.
    contexts: HashMap<u64, Box<str>>,
    oldest_first: VecDeque<u64>,
}

impl EncryptionContexts {
    /// Notes the ciphertext that a request has made, if it has made one.
    pub fn remember(&mut self, record: &RequestRecord) {
        let Some(hash) = record.output_hash else {
            return;
        };
        let context = match record.operation.as_str() {
            "ReEncrypt" => &record.destination_encryption_context,
            _ => &record.encryption_context,
        };
        self.contexts.insert(hash, describe(context).into());
        self.oldest_first.push_back(hash);
        if self.oldest_first.len() > CIPHERTEXTS_MAX
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.contexts.remove(&oldest);
        }
    }

    /// Puts both contexts into the reason of a request that may have sent the wrong one. A known
    /// ciphertext has not been modified, so the context is the only possible cause.
    pub fn explain(&self, record: &mut RequestRecord) {
        if let Some(explanation) = &mut record.explanation
            && explanation.kind == ReasonKind::EncryptionContext
            && let Some(expected) = record.input_hash.and_then(|it| self.contexts.get(&it))
        {
            explanation.text = format!(
                "The encryption context differs from the one used to encrypt: the ciphertext was \
                 made with {expected}, and this request sent {}.",
                describe(&record.encryption_context)
            );
        }
    }
}

fn describe(context: &BTreeMap<String, String>) -> String {
    match context.is_empty() {
        true => "no context".into(),
        false => serde_json::to_string(context).expect("a map of strings is JSON"),
    }
}
