//! Binds the names, IDs, aliases and materials of a seed file's keys.

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_crypto::Vault;
use meridian_kms::KeyRef;
use zeroize::Zeroizing;

use super::Bindings;
use crate::key_name::KeyName;
use crate::key_version::VERSION_WITH_SHARED_KEYS;
use crate::seed::{Seed, SeededKey};

/// A seed, with the positions of its keys.
pub(super) struct SeededKeys {
    seed: Arc<Seed>,
    by_reference: BTreeMap<KeyRef, usize>,
    /// Keys in different regions or accounts can have the same alias.
    by_alias: BTreeMap<String, Vec<usize>>,
    /// In older scenarios, an alias without an ARN is in the caller's own account.
    aliases_cross_accounts: bool,
}

impl SeededKeys {
    /// Prefers a key in this region, and then one of the default account.
    pub(super) fn alias(&self, alias: KeyName<'_>, region: &str) -> Option<KeyRef> {
        let keys = self
            .by_alias
            .get(alias.name)?
            .iter()
            .map(|index| &self.seed.keys[*index]);
        let own = (!self.aliases_cross_accounts).then_some(self.seed.default_account);
        let account = alias.account.or(own);
        let keys = keys.filter(|key| account.is_none() || account == key.owner());
        let rank = |key: &&SeededKey| {
            let here = key.regions().find(|it| it.as_str() == region);
            let is_elsewhere =
                here.is_none_or(|it| key.aliases_in(it).iter().all(|it| it != alias.name));
            (is_elsewhere, key.owner() != Some(self.seed.default_account))
        };
        keys.min_by_key(rank).map(SeededKey::reference)
    }
}

impl Bindings {
    /// Lets steps name the keys of this seed.
    pub fn add_seed(&mut self, seed: Arc<Seed>, scenario_version: u32) {
        let mut by_reference = BTreeMap::new();
        let mut by_alias = BTreeMap::<_, Vec<_>>::new();
        for (index, key) in seed.keys.iter().enumerate() {
            let reference = key.reference();
            self.add_key(key.name.as_deref(), reference);
            self.set_spec(reference, key.spec(), key.region.as_str());
            self.owners.insert(reference.account);
            by_reference.insert(reference, index);
            for alias in key.all_aliases() {
                by_alias.entry(alias.clone()).or_default().push(index);
            }
            for (number, given) in key.numbered_materials() {
                if let Some(material) = key.read(given) {
                    self.add_material(
                        reference,
                        Vault::seeded_material_id(&reference.id, &material),
                        number,
                    );
                }
            }
        }
        self.seeded = Some(Arc::new(SeededKeys {
            seed,
            by_reference,
            by_alias,
            aliases_cross_accounts: scenario_version >= VERSION_WITH_SHARED_KEYS,
        }));
    }

    /// The bytes that the seed file gives for this material of a key.
    pub fn seeded_material(&self, key: &str, number: u64) -> Option<Zeroizing<Vec<u8>>> {
        let seeded = self.seeded.as_ref()?;
        let key = &seeded.seed.keys[*seeded.by_reference.get(&self.key(key)?)?];
        let (_, given) = key.numbered_materials().find(|(it, _)| *it == number)?;
        given.decode()
    }
}
