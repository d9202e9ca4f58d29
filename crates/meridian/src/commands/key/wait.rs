//! `meridian key wait`: waits for a key state or a key material state.

use clap::builder::PossibleValuesParser;
use clap::{ArgGroup, Args};
use meridian_client::key_set::{KeySet, NON_CURRENT, material, short};
use meridian_client::locate::{Located, served_region};
use meridian_client::watch::Watch;
use meridian_client::{Cluster, key_state};
use meridian_kms::{KeyState, MaterialState};
use meridian_proto::v1::KeySetState;

use super::key_ref::KeyRef;
use super::new_material::id_prefix;
use super::show::wait_for_first_states;
use super::spread::Spread;
use super::timeout::TimeoutArgs;
use crate::console::Console;
use crate::report;

#[derive(Args)]
#[command(group = ArgGroup::new("condition").required(true).args(["state", "material_state"]))]
pub struct WaitArgs {
    #[command(flatten)]
    key: KeyRef,
    /// Key state to wait for
    #[arg(long, value_name = "STATE", ignore_case = true)]
    #[arg(value_parser = PossibleValuesParser::new(KeyState::ALL.map(KeyState::name)))]
    state: Option<String>,
    /// Key material state to wait for
    #[arg(long, value_name = "STATE", ignore_case = true)]
    #[arg(value_parser = PossibleValuesParser::new(MaterialState::ALL.map(MaterialState::name)))]
    material_state: Option<String>,
    /// Key material ID, or its prefix [default: the newest key material]
    #[arg(long, value_name = "ID", conflicts_with = "state", value_parser = id_prefix)]
    #[arg(required_if_eq("material_state", NON_CURRENT))]
    material_id: Option<String>,
    /// Wait only for these regions [default: every region of the key]
    #[arg(long, alias = "in", value_name = "REGION,...", value_delimiter = ',', value_parser = meridian_input::list::item)]
    region: Vec<String>,
    #[command(flatten)]
    pub wait: TimeoutArgs,
}

pub async fn run(cluster: &Cluster, console: Console, args: WaitArgs) -> anyhow::Result<()> {
    let mut key = args.key.locate(cluster).await?;
    add_future_replicas(cluster, &mut key, &args.region).await?;
    let regions = match args.region.is_empty() {
        true => key.region_names(),
        false => args.region.clone(),
    };
    let mut watch = Watch::open(cluster, &key.key_id, &key.regions);
    if args.state.is_none() && args.material_id.is_none() {
        // The primary knows the newest key material first, also if it is not waited for.
        wait_for_first_states(&key, &mut watch).await?;
    }
    let goal = match (&args.state, &args.material_id) {
        (Some(_), _) => "the key".to_owned(),
        (None, Some(id)) => format!("key material {}", short(id)),
        (None, None) => "the newest key material".to_owned(),
    };
    let state = args.state.as_ref().or(args.material_state.as_ref());
    let goal = format!("{goal} is {}", state.expect("clap requires a state"));
    let is_reached = |set: &KeySet, region: &str| {
        set.at(region)
            .is_some_and(|state| args.is_reached(state, &key, set))
    };
    let spread = Spread::steps(console, &key);
    spread
        .wait_in(&regions, &goal, is_reached, &mut watch)
        .await?;
    key_state::wait_until_visible(&key.choose(&regions)?, &key.key_id).await;
    console.say(format!("{goal} in {}", regions.join(", ")));
    if console.is_json() {
        wait_for_first_states(&key, &mut watch).await?;
        console.document(&report::document(&key, watch.with_faults().await));
    }
    Ok(())
}

/// Adds the named regions that have no replica key yet.
async fn add_future_replicas(
    cluster: &Cluster,
    key: &mut Located,
    names: &[String],
) -> anyhow::Result<()> {
    if !key.multi_region {
        return key.choose(names).map(drop);
    }
    let served = cluster.regions().await?;
    for name in names {
        if !key.region_names().contains(name) {
            key.regions
                .push(served_region(cluster, &served, name).await?);
        }
    }
    Ok(())
}

impl WaitArgs {
    fn is_reached(&self, state: &KeySetState, key: &Located, set: &KeySet) -> bool {
        let is = |wanted: &Option<String>, actual: &str| {
            wanted
                .as_ref()
                .is_some_and(|it| it.eq_ignore_ascii_case(actual))
        };
        let states = key.regions.iter().filter_map(|it| set.at(it.name()));
        let newest = states
            .max_by_key(|it| (it.epoch, it.version))
            .unwrap_or(state);
        let prefix = self.material_id.as_deref().unwrap_or_default();
        let mut ids = newest.materials.iter().map(|it| &it.key_material_id);
        let here = ids
            .rfind(|id| id.starts_with(prefix))
            .and_then(|id| material(state, id));
        is(&self.state, &state.key_state)
            || here.is_some_and(|it| is(&self.material_state, &it.key_material_state))
    }
}
