//! A key or one of its materials into several regions, with a progress line for each.

use meridian_analysis::key::is_restoring;
use meridian_client::import::{Import, ImportProgress, ImportType, Imported, is_unknown_material};
use meridian_client::key_set::{KeySet, accepts_imports, pending, short};
use meridian_client::locate::Located;
use meridian_client::watch::{RegionChange, Watch, WatchUpdate};
use meridian_client::{CallFailed, Region, key_writes};
use serde_json::json;

use crate::console::{Console, bad, good};
use crate::{activity, report};

/// Which key, and how much of what happens to it is shown.
pub struct Spread<'a> {
    pub console: Console,
    pub key: &'a Located,
    /// Show every change of every region, not only the steps.
    pub show_changes: bool,
}

impl<'a> Spread<'a> {
    /// Shows the steps, and not each change.
    pub fn steps(console: Console, key: &'a Located) -> Self {
        Self {
            console,
            key,
            show_changes: false,
        }
    }

    /// Has the primary create replicas in these regions.
    ///
    /// # Errors
    /// If it refuses one; those after it have not been tried.
    pub async fn replicate(&self, replicas: &[Region]) -> Result<(), CallFailed> {
        for replica in replicas {
            key_writes::replicate(self.key, replica.name()).await?;
            self.step(replica.name(), "creating the replica key");
        }
        Ok(())
    }

    /// Imports into the regions, of which the primary is the first if it is
    /// among them, and gives the material's id.
    ///
    /// # Errors
    /// If any of the regions refuses; the others have been tried.
    pub async fn import(
        &self,
        import: &Import<'_>,
        regions: &[Region],
        watch: &mut Watch,
    ) -> anyhow::Result<String> {
        let primary = self.key.primary();
        let (first, rest) = regions.split_first().expect("a command names a region");
        let state = self
            .wait_until(watch.cluster(), first, &accepts_imports)
            .await?;
        activity::set(format!("importing the key material into {}", first.name()));
        let imported = if first.name() == primary.name() {
            import.to_primary(primary, &state, watch.set()).await
        } else {
            self.import_into_replica(import, first, watch).await
        }?;
        self.tell_imported(&imported);
        let id = imported.key_material_id;
        self.import_rest(import, &id, rest, watch).await?;
        Ok(id)
    }

    /// Imports bytes whose ID is unknown. They may be the primary's pending material, which the
    /// replica rejects until it has received the ID.
    async fn import_into_replica(
        &self,
        import: &Import<'_>,
        replica: &Region,
        watch: &mut Watch,
    ) -> anyhow::Result<Imported> {
        let is_in_sync = |set: &KeySet| {
            let pending = set.at(self.key.primary().name()).and_then(pending);
            pending.is_none_or(|it| set.can_import(replica.name(), &it.key_material_id))
        };
        let what = format!("waiting for replication to {}", replica.name());
        self.wait_unless_blocked(&what, is_in_sync, watch).await?;
        // Older material can be reimported during a partition.
        match import.to_replica(replica).await {
            Err(error) if is_unknown_material(&error) && !is_in_sync(watch.set()) => {
                self.wait(&what, is_in_sync, watch).await?;
                import.to_replica(replica).await
            }
            result => result,
        }
    }

    /// Imports into replica regions as they hear of the material.
    ///
    /// # Errors
    /// If any of the regions refuses; the others have been tried.
    pub async fn import_rest(
        &self,
        import: &Import<'_>,
        id: &str,
        replicas: &[Region],
        watch: &mut Watch,
    ) -> anyhow::Result<()> {
        let tell = |progress: ImportProgress<'_>| self.tell(&progress, id);
        activity::set("importing the key material into the replica keys");
        let mut refusals = import.to_replicas(id, replicas, watch, tell).await?;
        if refusals.is_empty() {
            return Ok(());
        }
        let count = refusals.len();
        let (region, error) = refusals.swap_remove(0);
        Err(error.context(match count {
            1 => format!("the import of {} failed in {region}", short(id)),
            _ => format!(
                "the import of {} failed in {region} and {} more",
                short(id),
                count - 1
            ),
        }))
    }

    /// Shows a change of a region, if changes are wanted.
    pub fn show(&self, seen: &WatchUpdate<'_>) {
        if let WatchUpdate::Change(change) = seen
            && self.show_changes
        {
            self.show_change(change);
        }
    }

    fn show_change(&self, change: &RegionChange) {
        for difference in &change.differences {
            let region = self.label(&change.region);
            self.console.say(format!("  {region}  {difference}"));
            self.console
                .event(&json!({"region": change.region, "change": difference}));
        }
    }

    /// Says what happened in a region.
    pub fn step(&self, region: &str, what: &str) {
        self.console.say(format!("{}  {what}", self.label(region)));
    }

    fn tell(&self, progress: &ImportProgress<'_>, id: &str) {
        match progress {
            ImportProgress::Imported(imported) => self.tell_imported(imported),
            ImportProgress::Refused(region, error) => {
                let region = self.label(region);
                self.console
                    .say(format!("{region}  {} {error:#}", bad("failed:")));
            }
            ImportProgress::Waiting(regions, set) => {
                let (regions, id) = (regions.join(", "), short(id));
                let what = format!("waiting for replication to {regions} before importing {id}");
                self.tell_waiting(&what, set);
            }
            ImportProgress::HistoryEvent(seen) => self.show(seen),
        }
    }

    /// Says what the command waits for, and why, in the sentences of `key show`.
    pub fn tell_waiting(&self, what: &str, set: &KeySet) {
        activity::set(what);
        self.console.say(what);
        let primary = set.at(self.key.primary().name());
        let reasons = match primary.is_some_and(|it| it.rotation.is_some() || is_restoring(it)) {
            true => report::waits_for(self.key, set),
            false => [
                report::status(self.key, set).sentences,
                report::wait_sentences(self.key, set),
            ]
            .concat(),
        };
        for line in reasons
            .into_iter()
            .chain(report::how_to_heal(self.key, set))
        {
            self.console.say(format!("  {line}"));
        }
        self.console
            .say("  Ctrl-C or --timeout stops waiting, and prints how to resume.");
    }

    /// Says that a region has imported the material.
    pub fn tell_imported(&self, imported: &Imported) {
        let how = match imported.import_type {
            ImportType::New => " (new key material)",
            ImportType::Existing => "",
        };
        let id = short(&imported.key_material_id);
        self.step(&imported.region, &format!("{} {id}{how}", good("imported")));
        if imported.is_second_try {
            let note = "the first try used the other ImportType, so `meridian logs` shows one \
                        failed ImportKeyMaterial; that is expected";
            self.step(&imported.region, note);
        }
    }

    /// The region's name in a column as wide as the longest one.
    fn label(&self, region: &str) -> String {
        let names = self.key.regions.iter().map(Region::name);
        let width = names.map(str::len).max().unwrap_or_default();
        format!("{region:width$}")
    }
}
