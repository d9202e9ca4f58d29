//! R4: in each epoch, exactly one region may change the shared properties of a key.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::KeyRef;

use crate::history::HistoryEvent;
use crate::key_snapshot::KeySnapshot;
use crate::verdict::{CheckResult, Promise, PromiseContext};

/// Who authored which epoch.
#[derive(Clone, Default)]
pub struct OnePrimary {
    authors: BTreeMap<(KeyRef, u64), usize>,
    restored: BTreeSet<usize>,
    /// Keys whose role a restored region has handed over a second time. R7 requires that they end up
    /// with one primary.
    handed_over_twice: BTreeSet<KeyRef>,
}

impl Promise for OnePrimary {
    fn name(&self) -> &'static str {
        "R4 one primary"
    }

    fn see(
        &mut self,
        seen: &HistoryEvent,
        _: Option<&KeySnapshot>,
        context: &mut PromiseContext<'_>,
    ) -> CheckResult {
        let HistoryEvent::Saw { region, key, .. } = seen else {
            return Ok(());
        };
        if !key.author || self.handed_over_twice.contains(&key.key) {
            return Ok(());
        }
        context.checked(self.name());
        let epoch = key.version.epoch;
        let successor = key
            .handing_over_to
            .as_ref()
            .and_then(|it| context.place(it));
        if let Some(successor) =
            successor.filter(|it| it != region && self.restored.contains(region))
            && self
                .authors
                .get(&(key.key, epoch + 1))
                .is_some_and(|it| *it != successor)
        {
            self.handed_over_twice.insert(key.key);
        }
        let author = *self.authors.entry((key.key, epoch)).or_insert(*region);
        if author == *region {
            return Ok(());
        }
        Err(format!(
            "{} and {} are both the primary region of key {} in epoch {epoch}",
            context.name(author),
            context.name(*region),
            key.key
        )
        .into())
    }

    fn outlives_put_back(&mut self, region: usize) -> bool {
        // It has stopped being the primary of any epoch that its backup does not have.
        self.authors.retain(|_, author| *author != region);
        self.restored.insert(region);
        true
    }
}
