//! A key set on the terminal: regions, materials by region, and what the next
//! rotation waits for.

use meridian_analysis::key::{KeyStatus, WatchedStatus};
use meridian_chaos::Profile;
use meridian_client::key_set::{
    IMPORTED, KeySet, PENDING_IMPORT_AND_ROTATION, material, pending, short,
};
use meridian_client::locate::Located;
use meridian_client::waits::Wait;
use meridian_kms::RotationBlocker;
use meridian_proto::v1::KeySetState;
use serde_json::{Value, json};

use crate::console::Console;
use crate::export::{key_set_state, minute, rotation_blocker};
use crate::table::Table;

/// Prints what the regions of the key told.
pub fn print(console: Console, key: &Located, set: &KeySet) {
    print_text(console, key, set, None);
    console.document(&document(key, set));
}

/// The same without the JSON document, and with a table of aliases.
pub fn print_text(console: Console, key: &Located, set: &KeySet, aliases: Option<Table>) {
    let names = key.region_names();
    console.say(headline(key));
    console.say("");
    console.table(&regions(&names, set));
    console.say("");
    if let Some(aliases) = aliases {
        console.table(&aliases);
        console.say("");
    }
    if set.material_ids(&names).is_empty() {
        console.say("the key has no key material yet");
    } else {
        console.table(&materials(&names, set));
    }
    console.say("");
    waits_for(key, set)
        .iter()
        .for_each(|line| console.say(line));
}

/// The same for programs: every region's whole state.
pub fn document(key: &Located, set: &KeySet) -> Value {
    let names = key.region_names();
    let watched = watched(key, set);
    let wait = |it: &Wait| json!({"what": it.what, "ends_in_ms": it.ends_in.as_millis(), "skip_command": it.skip_command()});
    let mut document = json!({
        "waits": waits(key, set).iter().map(wait).collect::<Vec<_>>(),
        "key_id": key.key_id,
        "origin": key.origin,
        "multi_region": key.multi_region,
        "primary_region": names[0],
        "status": watched.status,
        "rotation_blockers": watched.blockers.iter().map(rotation_blocker).collect::<Vec<_>>(),
        "regions": names.iter().filter_map(|name| set.at(name)).map(key_set_state).collect::<Vec<_>>(),
        "silent_regions": names.iter().filter(|name| set.at(name).is_none()).collect::<Vec<_>>(),
    });
    let clock = key.primary().clock();
    let (real_ms, skipped_ms) = (clock.real().as_millis(), clock.skipped().as_millis());
    if skipped_ms > 0 {
        document["time"] = json!({"real_ms": real_ms, "emulated_ms": real_ms + skipped_ms, "skipped_ms": skipped_ms});
    }
    document
}

fn headline(key: &Located) -> String {
    let kind = match (key.multi_region, key.origin.as_str()) {
        (true, "EXTERNAL") => "multi-Region, imported key material",
        (true, _) => "multi-Region",
        (false, "EXTERNAL") => "single-Region, imported key material",
        (false, _) => "single-Region",
    };
    format!("{}  ({kind})", key.key_id)
}

fn regions(names: &[String], set: &KeySet) -> Table {
    let replication = (names.len() > 1).then_some("REPLICATION");
    let mut table = Table::new(
        ["REGION", "ROLE", "KEY STATE"]
            .into_iter()
            .chain(replication),
    );
    let version = |state: &KeySetState| (state.epoch, state.version);
    let states = names.iter().filter_map(|name| set.at(name));
    let newest = states.map(version).max();
    for name in names {
        let Some(state) = set.at(name) else {
            table.row([name.as_str(), "?", "unreachable, or key not found"]);
            continue;
        };
        let sync = replication.map(|_| match Some(version(state)) == newest {
            true if pending(state)
                .is_some_and(|it| set.is_unacknowledged(name, &it.key_material_id)) =>
            {
                "import not acknowledged"
            }
            true => "in sync",
            false => "behind",
        });
        let cells = [name.as_str(), state.role.as_str(), state.key_state.as_str()];
        table.row(cells.into_iter().chain(sync));
    }
    table
}

/// A row per material and a column per region. The state is the one that the
/// first region sees, the primary; a region that sees another one says so in
/// its cell.
pub fn materials(names: &[String], set: &KeySet) -> Table {
    let headings = ["MATERIAL", "STATE"].into_iter().map(str::to_owned);
    let mut table = Table::new(headings.chain(names.iter().cloned()));
    for id in set.material_ids(names) {
        let mut seen = names.iter().filter_map(|name| set.material(name, &id));
        let state = seen
            .next()
            .map_or("", |material| &material.key_material_state);
        let mut row = vec![short(&id).to_owned(), state.to_owned()];
        row.extend(names.iter().map(|name| match set.at(name) {
            Some(seen) if set.is_unacknowledged(name, &id) => {
                format!("{}, not acknowledged", cell(seen, &id, state))
            }
            Some(seen) => cell(seen, &id, state),
            None => "?".to_owned(),
        }));
        table.row(row);
    }
    table
}

fn cell(seen: &KeySetState, id: &str, state: &str) -> String {
    let Some(material) = material(seen, id) else {
        return "not replicated".to_owned();
    };
    let mut words = match material.import_state.as_deref() {
        None => "present".to_owned(),
        Some(IMPORTED) => "imported".to_owned(),
        Some("EXPIRED") => "expired".to_owned(),
        Some(_) => "missing".to_owned(),
    };
    if let (Some(IMPORTED), Some(valid_to)) = (material.import_state.as_deref(), &material.valid_to)
    {
        words.push_str(&format!(" until {}", minute(valid_to)));
    }
    if material.key_material_state != state {
        words.push_str(&format!(", still {}", material.key_material_state));
    }
    words
}

/// What the key waits for and why.
pub fn status(key: &Located, set: &KeySet) -> KeyStatus {
    watched(key, set).status
}

fn watched(key: &Located, set: &KeySet) -> WatchedStatus {
    set.status(&key.region_names(), key.origin == "EXTERNAL")
}

/// The sentences of the status, and then the next step of a rotation.
pub fn waits_for(key: &Located, set: &KeySet) -> Vec<String> {
    let WatchedStatus {
        mut sentences,
        blockers,
        ..
    } = watched(key, set);
    let only_lags = blockers
        .iter()
        .all(|it| it.reason == RotationBlocker::REPLICATION);
    if let Some(primary) = set.at(key.primary().name())
        && (blockers.is_empty()
            || only_lags && pending(primary).is_some() && primary.rotation_blockers.is_empty())
    {
        sentences.push(unblocked(primary, unchecked_faults(set)));
    }
    sentences.extend(wait_sentences(key, set));
    sentences
}

/// When each wait ends, and how to skip it.
pub fn wait_sentences(key: &Located, set: &KeySet) -> Vec<String> {
    waits(key, set).iter().map(Wait::to_string).collect()
}

fn waits(key: &Located, set: &KeySet) -> Vec<Wait> {
    let faults = is_blocked(key, set)
        .then_some(&set.faults)
        .into_iter()
        .flatten();
    set.waits
        .iter()
        .cloned()
        .chain(faults.filter_map(Wait::of_fault))
        .collect()
}

fn is_blocked(key: &Located, set: &KeySet) -> bool {
    let is_silent = key.regions.iter().any(|it| set.at(it.name()).is_none());
    is_silent || !status(key, set).undelivered.is_empty()
}

/// How to end a fault that keeps a region of the key from the others.
pub fn how_to_heal(key: &Located, set: &KeySet) -> Option<String> {
    let text = match set
        .faults
        .iter()
        .all(|it| Profile::of_fault(&it.id).is_some())
    {
        true => "The profile delays replication; --skip-waits skips that.",
        false => "`meridian chaos heal` ends the injected faults.",
    };
    (is_blocked(key, set) && !set.faults.is_empty()).then(|| text.to_owned())
}

/// The command for the regions that lack the pending key material. `name` is the key in it.
pub fn how_to_import(key: &Located, set: &KeySet, name: &str) -> Option<String> {
    let mut materials = set.at(key.primary().name())?.materials.iter();
    let pending = materials.find(|it| it.key_material_state == PENDING_IMPORT_AND_ROTATION)?;
    let lacks = |region: &String| {
        let material = set.material(region, &pending.key_material_id);
        material.is_none_or(|it| it.import_state.as_deref() != Some(IMPORTED))
    };
    let mut regions = key.region_names();
    regions.retain(lacks);
    (!regions.is_empty()).then(|| {
        format!(
            "Imported key material is not replicated, so import it yourself: `meridian key import \
             {name} --material FILE --region {}`.",
            regions.join(",")
        )
    })
}

/// The faults whose effect on a rotation the status does not know.
fn unchecked_faults(set: &KeySet) -> Option<&'static str> {
    if !set.knows_faults {
        return Some("Injected faults");
    }
    let on_nodes = set.faults.iter().filter(|it| it.is_on_single_nodes());
    let mut regions = on_nodes.filter_map(|it| it.region());
    regions
        .any(|it| set.at(it).is_some())
        .then_some("The active faults on single nodes")
}

fn unblocked(primary: &KeySetState, unchecked: Option<&str>) -> String {
    match (pending(primary), unchecked) {
        (_, Some(faults)) => format!(
            "No region reports anything that blocks the next rotation. {faults} were not checked."
        ),
        (Some(ready), None) => format!(
            "`meridian key rotate {}` rotates to {}.",
            primary.key_id,
            short(&ready.key_material_id)
        ),
        (None, None) => "Nothing blocks the next rotation.".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use meridian_client::key_set::{CURRENT, PENDING_ROTATION};
    use meridian_client::test_support::state;

    fn names() -> Vec<String> {
        ["us", "eu", "ap"].map(str::to_owned).to_vec()
    }

    #[test]
    fn the_table_shows_material_by_region() {
        let mut set = KeySet::default();
        set.learn(
            "us",
            state(&[
                ("m1", CURRENT, true),
                ("m2", PENDING_IMPORT_AND_ROTATION, true),
            ]),
        );
        set.learn(
            "eu",
            state(&[
                ("m1", CURRENT, true),
                ("m2", PENDING_IMPORT_AND_ROTATION, false),
            ]),
        );
        set.learn("ap", state(&[("m1", CURRENT, true)]));
        assert_eq!(
            materials(&names(), &set).lines(),
            [
                "MATERIAL  STATE                                     us        eu        ap",
                "m1        CURRENT                                   imported  imported  imported",
                "m2        PENDING_MULTI_REGION_IMPORT_AND_ROTATION  imported  missing   not replicated",
            ]
        );
    }

    #[test]
    fn a_region_that_is_behind_says_what_it_sees() {
        let mut set = KeySet::default();
        set.learn("us", state(&[("m1", "NON_CURRENT", true)]));
        set.learn("eu", state(&[("m1", CURRENT, true)]));
        let lines = materials(&names(), &set).lines();
        assert_eq!(
            lines[1],
            "m1        NON_CURRENT  imported  imported, still CURRENT  ?"
        );
    }

    #[test]
    fn a_region_with_an_older_version_is_behind() {
        let mut set = KeySet::default();
        for (region, epoch, version) in [("us", 2, 1), ("eu", 2, 1), ("ap", 1, 9)] {
            let mut state = state(&[]);
            (state.epoch, state.version) = (epoch, version);
            set.learn(region, state);
        }
        assert_eq!(
            regions(&names(), &set).lines(),
            [
                "REGION  ROLE     KEY STATE  REPLICATION",
                "us      REPLICA  Enabled    in sync",
                "eu      REPLICA  Enabled    in sync",
                "ap      REPLICA  Enabled    behind",
            ]
        );
    }

    #[test]
    fn nothing_is_claimed_about_faults_that_the_cluster_did_not_list() {
        let primary = state(&[("m1", CURRENT, true)]);
        assert!(
            unblocked(&primary, unchecked_faults(&KeySet::default()))
                .ends_with("faults were not checked.")
        );
    }

    #[test]
    fn a_pending_material_that_all_hold_can_be_rotated_to() {
        let mut primary = state(&[("m1", CURRENT, true), ("m2", PENDING_ROTATION, true)]);
        primary.key_id = "mrk-1".into();
        assert_eq!(
            unblocked(&primary, None),
            "`meridian key rotate mrk-1` rotates to m2."
        );
    }
}
