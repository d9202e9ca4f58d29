//! Counts how an application uses each key.

use std::collections::{BTreeMap, BTreeSet};

use meridian_judge::history::Invoked;
use meridian_kms::{KeyRef, KmsArn, Operation};

use crate::application::at_risk::MAKES_CIPHERTEXT;
use crate::application::requests::Target;

/// What Encrypt takes at most.
pub(super) const PLAINTEXT_MAX: usize = 4096;

#[derive(Default)]
pub(in crate::application) struct Usage {
    keys: BTreeMap<KeyRef, KeyUsage>,
    /// The first request for each pair of a called region and a region in an ARN, with the latter.
    pub(super) arn_regions: Vec<(Target, String)>,
    known_pairs: BTreeSet<(usize, String)>,
}

#[derive(Default)]
pub(super) struct KeyUsage {
    /// What the application itself calls the key.
    name: Option<String>,
    /// Of the ciphertexts, those without an encryption context.
    pub(super) context: Share,
    /// Of the calls of Decrypt, those without a `KeyId`.
    pub(super) named_in_decrypt: Share,
    /// Calls of Encrypt with the longest plaintext that it takes.
    pub(super) full_plaintexts: usize,
    pub(super) regions: BTreeMap<usize, RegionUsage>,
}

#[derive(Default)]
pub(super) struct RegionUsage {
    pub(super) uses: usize,
    pub(super) uses_after_describe: usize,
    last_was_describe: bool,
}

/// How many of some requests lack something.
#[derive(Clone, Copy, Default)]
pub(super) struct Share {
    pub(super) lacking: usize,
    pub(super) all: usize,
}

impl Share {
    pub(super) fn is_mixed(self) -> bool {
        0 < self.lacking && self.lacking < self.all
    }

    fn count(&mut self, has_it: bool) {
        self.lacking += usize::from(!has_it);
        self.all += 1;
    }
}

impl Usage {
    /// Takes the first call of a request.
    pub(in crate::application) fn see(&mut self, call: &Invoked) {
        let (region, operation) = (call.region, call.operation);
        let name = call.manner.as_ref().and_then(|it| it.key_name.as_deref());
        if let Some(arn) = name.and_then(|name| KmsArn::parse(name).ok())
            && self.known_pairs.insert((region, arn.region.to_string()))
        {
            let target = Target { region, operation };
            self.arn_regions.push((target, arn.region.to_string()));
        }
        if let Some(key) = call.key {
            self.keys.entry(key).or_default().see(call);
        }
    }

    /// The first key of which this is true, with its name.
    pub(super) fn first(&self, is_it: impl Fn(&KeyUsage) -> bool) -> Option<(String, &KeyUsage)> {
        let (key, usage) = self.keys.iter().find(|(_, usage)| is_it(usage))?;
        let name = usage.name.clone().unwrap_or_else(|| key.id.to_string());
        Some((name, usage))
    }
}

impl KeyUsage {
    fn see(&mut self, call: &Invoked) {
        let here = self.regions.entry(call.region).or_default();
        if call.operation.is_use() {
            here.uses += 1;
            here.uses_after_describe += usize::from(here.last_was_describe);
        }
        here.last_was_describe = call.operation == Operation::DescribeKey;
        let Some(manner) = &call.manner else { return };
        if self.name.is_none() {
            self.name.clone_from(&manner.key_name);
        }
        if MAKES_CIPHERTEXT.contains(&call.operation) {
            self.context.count(manner.has_context);
        } else if call.operation == Operation::Decrypt {
            self.named_in_decrypt.count(manner.key_name.is_some());
        }
        self.full_plaintexts += usize::from(manner.plaintext_length == Some(PLAINTEXT_MAX));
    }
}
