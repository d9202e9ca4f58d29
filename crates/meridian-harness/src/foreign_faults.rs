//! On a cluster that others use too, a run keeps their faults and their profile.

use anyhow::{Context as _, bail};
use meridian_chaos::Profile;
use meridian_client::Cluster;
use meridian_proto::v1::{ListFaultsRequest, RemoveFaultRequest, SetProfileRequest};
use meridian_scenario::{Action, Scenario};

/// The cluster's profile. Fails if a fault of the scenario would replace an active one.
pub(crate) async fn check(cluster: &Cluster, scenario: &Scenario) -> anyhow::Result<Profile> {
    let active = cluster.list_faults(ListFaultsRequest {}).await?.faults;
    if let Some(id) = fault_ids(scenario).find(|id| active.iter().any(|it| it.id == **id)) {
        bail!(
            "the cluster already has a fault with the ID {id:?}: rename the step, or end the fault with `meridian chaos heal`"
        );
    }
    Ok(active
        .iter()
        .find_map(|it| Profile::of_fault(&it.id))
        .unwrap_or(Profile::Instant))
}

/// Ends the scenario's faults, and sets the earlier profile.
pub(crate) async fn restore(
    cluster: &Cluster,
    scenario: &Scenario,
    profile: Profile,
) -> anyhow::Result<()> {
    let ids: Vec<String> = fault_ids(scenario).cloned().collect();
    let restored = async {
        for id in ids {
            cluster.remove_fault(RemoveFaultRequest { id }).await?;
        }
        cluster
            .set_profile(SetProfileRequest {
                name: profile.name().to_owned(),
            })
            .await
    };
    restored
        .await
        .map(drop)
        .context("the scenario's faults may still be active: run `meridian chaos heal`")
}

fn fault_ids(scenario: &Scenario) -> impl Iterator<Item = &String> {
    scenario
        .timeline
        .iter()
        .filter_map(|step| match &step.action {
            Action::Fault { fault, .. } => Some(&fault.id),
            _ => None,
        })
}
