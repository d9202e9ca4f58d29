//! Faults on the leader of a region that has stopped its timers.

use meridian_chaos::{At, Effect, Fault};
use meridian_kms::{Change, RegionName};

use super::*;
use crate::serving::kms::NodeKms;
use crate::topology::node_name::node_name;

const TIMEOUT: Duration = Duration::from_secs(60);

async fn until<T>(what: &str, found: impl Fn() -> Option<T>) -> T {
    let polling = async {
        loop {
            match found() {
                Some(found) => return found,
                None => tokio::time::sleep(Duration::from_millis(5)).await,
            }
        }
    };
    let found = tokio::time::timeout(TIMEOUT, polling).await;
    found.unwrap_or_else(|_| panic!("timed out until {what}"))
}

fn leader(process: &Process, region: &RegionName) -> Option<NodeKms> {
    let picked = process.regions.local(region)?.pick();
    picked.filter(|kms| kms.node().is_leader())
}

async fn fail_over(process: &Process, region: &RegionName, effect: Effect) {
    let quiescence = process.quiescence.of(region);
    let quiescent = || quiescence.is_quiescent().then_some(());
    until(&format!("{region} is quiescent"), quiescent).await;

    let old = leader(process, region).unwrap().node().id;
    let fault = Fault::new(region.as_str(), At::Node(node_name(region, old)), effect);
    process.faults.change(|set| set.add(fault));
    let other = || leader(process, region).filter(|kms| kms.node().id != old);
    let new = until(&format!("{region} has another leader"), other).await;
    let change = Change::KeysUsed { uses: Vec::new() };
    assert!(new.node().propose(change).await.is_ok(), "{region}");
    assert!(!quiescence.is_quiescent(), "{region}");

    process.faults.change(|set| set.remove(region.as_str()));
    until(&format!("{region} is quiescent again"), quiescent).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_quiescent_region_replaces_a_leader_that_is_paused_cut_off_or_crashed() {
    let names = ["us-east-1", "eu-west-1", "ap-southeast-2"];
    let regions: Vec<RegionName> = names.map(|it| it.parse().unwrap()).into();
    let options = UpOptions::in_memory(regions.clone());
    let cluster = RunningCluster::start(options).await.unwrap();
    let effects = [Effect::Pause(()), Effect::Cut(()), Effect::Crash(())];
    let process = &cluster.nodes.process;
    let cases = regions.iter().zip(effects);
    futures::future::join_all(cases.map(|(region, effect)| fail_over(process, region, effect)))
        .await;
    cluster.stop().await;
}
