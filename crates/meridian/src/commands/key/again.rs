//! `meridian key import --again`: puts material back wherever a region of the key lacks it.

use meridian_client::import::{Import, ImportType, is_unknown_material};
use meridian_client::key_set::{
    IMPORTED, KeySet, PENDING_IMPORT_AND_ROTATION, accepts_imports, short,
};
use meridian_client::locate::Located;
use meridian_client::material::MaterialBytes;
use meridian_client::watch::Watch;
use meridian_client::{Cluster, key_state};
use prost_types::Timestamp;

use super::conditions::WAITING_FOR_ACKNOWLEDGEMENTS;
use super::show::first_look;
use super::spread::Spread;
use crate::console::Console;
use crate::failure::advice;
use crate::report;

/// A material that regions know but do not hold.
struct Gap {
    key_material_id: String,
    /// Those regions, the primary first if it is one of them.
    regions: Vec<String>,
}

/// Imports each of the materials where it is missing, and nowhere else.
pub async fn run(
    cluster: &Cluster,
    console: Console,
    key: &Located,
    materials: &[MaterialBytes],
    valid_to: Option<Timestamp>,
) -> anyhow::Result<()> {
    let mut watch = first_look(cluster, key).await?;
    let regions = key.region_names();
    if watch
        .set()
        .at(&regions[0])
        .is_some_and(|it| it.materials.is_empty())
    {
        return Err(advice(
            format!("{} has no key material yet", key.key_id),
            "use --all-regions instead of --again",
        ));
    }
    let spread = Spread::steps(console, key);
    let mut filled = 0;
    // Regions that are down or behind do not delay the others: each gets its turn when it is back.
    let mut remaining = regions.clone();
    loop {
        let set = watch.set();
        // A replica that is still Creating may wait for a rotation, and that for another import.
        let (ready, later): (Vec<_>, Vec<_>) = remaining
            .iter()
            .cloned()
            .partition(|it| set.at(it).is_some_and(accepts_imports));
        let gaps: Vec<Gap> = [ready, later].iter().flat_map(|it| gaps(it, set)).collect();
        remaining.retain(|it| !knows_all_materials(it, &regions, set));
        fill_all(&spread, &gaps, materials, valid_to, &mut watch).await?;
        filled += gaps.len();
        let Some(next) = remaining.first() else {
            break;
        };
        // This fails if the region stays down.
        key_state::find(&cluster.region(next)?, &key.key_id).await?;
        let what = format!("waiting for replication to {}", remaining.join(", "));
        let one_more = |set: &KeySet| {
            remaining
                .iter()
                .any(|it| knows_all_materials(it, &regions, set))
        };
        spread.wait(&what, one_more, &mut watch).await?;
    }
    if filled == 0 {
        console.say("no key material is missing");
    }
    let is_done = |set: &KeySet| is_whole(&regions, set);
    spread
        .wait_unless_blocked(WAITING_FOR_ACKNOWLEDGEMENTS, is_done, &mut watch)
        .await?;
    console.say("");
    report::print(console, key, watch.with_faults().await);
    Ok(())
}

/// Whether the region is reachable, and knows the ID of every material that the primary has.
fn knows_all_materials(region: &str, regions: &[String], set: &KeySet) -> bool {
    let ids = set.material_ids(&regions[..1]);
    set.at(region).is_some() && ids.iter().all(|id| set.material(region, id).is_some())
}

async fn fill_all(
    spread: &Spread<'_>,
    gaps: &[Gap],
    materials: &[MaterialBytes],
    valid_to: Option<Timestamp>,
    watch: &mut Watch,
) -> anyhow::Result<()> {
    let mut unknown = Vec::new();
    for gap in gaps {
        if !fill(spread, gap, materials, valid_to, watch).await? {
            unknown.push(gap);
        }
    }
    if !unknown.is_empty() {
        let missing: Vec<String> = unknown.into_iter().map(Gap::describe).collect();
        return Err(advice(
            format!(
                "none of the files contains the key material {}",
                missing.join(", or ")
            ),
            "pass --material FILE for each saved key material of this key",
        ));
    }
    Ok(())
}

/// Whether no material is missing, and every region knows that.
fn is_whole(regions: &[String], set: &KeySet) -> bool {
    let mut materials = set.materials();
    regions.iter().all(|it| set.at(it).is_some())
        && gaps(regions, set).is_empty()
        && materials.all(|it| it.key_material_state != PENDING_IMPORT_AND_ROTATION)
}

fn gaps(regions: &[String], set: &KeySet) -> Vec<Gap> {
    let lacks = |region: &str, id: &str| {
        let material = set.material(region, id);
        let import_state = material.and_then(|it| it.import_state.as_deref());
        import_state.is_some_and(|state| state != IMPORTED)
    };
    let ids = set.material_ids(regions).into_iter();
    let gaps = ids.map(|id| Gap {
        regions: regions
            .iter()
            .filter(|it| lacks(it, &id))
            .cloned()
            .collect(),
        key_material_id: id,
    });
    gaps.filter(|gap| !gap.regions.is_empty()).collect()
}

/// Finds out which of the materials is missing, and imports it; false if none of them is.
async fn fill(
    spread: &Spread<'_>,
    gap: &Gap,
    materials: &[MaterialBytes],
    valid_to: Option<Timestamp>,
    watch: &mut Watch,
) -> anyhow::Result<bool> {
    let regions = spread.key.choose(&gap.regions)?;
    let (first, rest) = regions.split_first().expect("a gap is in a region");
    spread
        .wait_until(watch.cluster(), first, &accepts_imports)
        .await?;
    for material in materials {
        let import = Import {
            key_id: &spread.key.key_id,
            material,
            is_random: false,
            key_material_id: Some(&gap.key_material_id),
            valid_to,
            description: None,
        };
        match import.to_region(first, ImportType::Existing).await {
            Err(error) if is_unknown_material(&error) => {}
            imported => {
                spread.tell_imported(&imported?);
                let id = &gap.key_material_id;
                spread.import_rest(&import, id, rest, watch).await?;
                return Ok(true);
            }
        }
    }
    Ok(false)
}

impl Gap {
    fn describe(&self) -> String {
        let id = short(&self.key_material_id);
        format!("{id}, which is missing in {}", self.regions.join(" and "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use meridian_client::key_set::CURRENT;
    use meridian_client::test_support::state;

    #[test]
    fn a_region_whose_stream_is_being_reopened_is_waited_for() {
        let regions = ["us", "eu"].map(str::to_owned);
        let mut set = KeySet::default();
        set.learn("us", state(&[("m1", CURRENT, true)]));
        assert!(!is_whole(&regions, &set));
        set.learn("eu", state(&[("m1", CURRENT, true)]));
        assert!(is_whole(&regions, &set));
    }

    #[test]
    fn a_material_is_missing_where_a_region_knows_it_and_does_not_hold_it() {
        let regions = ["us", "eu", "ap", "sa"].map(str::to_owned);
        let mut set = KeySet::default();
        set.learn(
            "us",
            state(&[("m1", "NON_CURRENT", false), ("m2", CURRENT, true)]),
        );
        set.learn(
            "eu",
            state(&[("m1", "NON_CURRENT", false), ("m2", CURRENT, false)]),
        );
        set.learn("ap", state(&[("m1", CURRENT, true)]));
        let missing = gaps(&regions, &set);
        assert_eq!(
            Vec::from_iter(missing.iter().map(Gap::describe)),
            [
                "m1, which is missing in us and eu",
                "m2, which is missing in eu"
            ]
        );
    }
}
