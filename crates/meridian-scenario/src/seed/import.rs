//! Converts Terraform state and saved output of the AWS CLI into a seed file.
//!
//! `terraform` and `aws_cli` fill an `Inventory` with the keys of each region, `key_set` joins the
//! regions of each key, and `writing` prints them. No field with key material is ever read.

mod access;
mod aws_cli;
mod documents;
mod inventory;
mod key_set;
mod materials;
mod notes;
mod terraform;
mod writing;

use std::collections::{BTreeMap, BTreeSet};

use meridian_crypto::Entropy;
use meridian_input::document::Error;
use meridian_input::limits::{KEYS, SEED_FILE};
use meridian_kms::{AccountId, KeyRef, RegionName};
use zeroize::Zeroizing;

use self::documents::Format;
use self::inventory::Inventory;
use crate::seed::{Seed, SeedError, read};

pub use access::{RestrictedKeys, restricted_keys};
pub use documents::conversion_hint;
pub use notes::Notes;

/// Collects the keys of several files.
#[derive(Default)]
pub struct Importer(Inventory);

/// The result of an import.
pub struct Imported {
    /// The seed file, with new key material.
    pub text: Zeroizing<String>,
    /// The same, as a cluster reads it.
    pub seed: Seed,
    /// The account with the most keys.
    pub account: AccountId,
    /// Regions of a key that only its other regions mention.
    pub undescribed: BTreeSet<(KeyRef, RegionName)>,
    pub notes: Notes,
}

impl Importer {
    /// Adds the text of one file.
    ///
    /// # Errors
    /// It has no supported format, or a field is invalid.
    pub fn add(&mut self, text: &str) -> Result<(), Error> {
        let mut cli = aws_cli::Reader::default();
        documents::for_each(text, |root| match Format::of(root) {
            Some(Format::Terraform) => terraform::read(root, &mut self.0),
            Some(Format::AwsCli) => cli.read(root, &mut self.0),
            Some(it @ Format::CloudFormation) => Err(Error::at(root.position, it.hint())),
            None => Err(Error::at(root.position, documents::EXPECTED)),
        })
    }

    /// Writes the seed file. It has no keys if everything was skipped.
    ///
    /// # Errors
    /// The keys contradict each other, or do not fit into one seed file.
    pub fn finish(self, entropy: &mut dyn Entropy) -> Result<Imported, SeedError> {
        let too_large = |limit: String| {
            SeedError::meaning(format!(
                "the seed file would exceed its limit of {limit}; import fewer files or regions"
            ))
        };
        let (keys, mut notes) = self.0.resolve();
        let sets = key_set::join(keys, &mut notes);
        if sets.len() > KEYS {
            return Err(too_large(format!("{KEYS} keys")));
        }
        let (mut counts, mut undescribed) = (BTreeMap::<_, usize>::new(), BTreeSet::new());
        for set in &sets {
            *counts.entry(set.key.account).or_default() += 1;
            undescribed.extend(set.undescribed.iter().map(|it| (set.key, it.clone())));
        }
        let most = counts.into_iter().rev().max_by_key(|(_, count)| *count);
        let account = most.map(|(account, _)| account).unwrap_or_default();
        let text = writing::seed_file(&sets, account, entropy);
        drop(sets);
        if text.len() as u64 > SEED_FILE.bytes {
            return Err(too_large(SEED_FILE.to_string()));
        }
        let seed = read(&text).map_err(|it| {
            SeedError::meaning(format!("the resulting seed file would be invalid: {it}"))
        })?;
        Ok(Imported {
            text,
            seed,
            account,
            undescribed,
            notes,
        })
    }
}
