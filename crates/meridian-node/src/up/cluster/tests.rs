//! Tests that reach into the nodes of a running cluster.

use meridian_chaos::{At, Effect, Fault};
use meridian_judge::history::HistoryEvent;
use meridian_kms::identity::Account;
use meridian_kms::{
    AccountId, Change, PreflightAnswer, PreflightQuestion, Region, RegionName, Request, Standing,
};
use meridian_proto::v1::CreateKeyRequest;

use super::*;
use crate::background::feeder::{self, Feeder};
use crate::events::kept_event::KeptEvent;
use crate::peers::directory::Directory;
use crate::peers::links::{LinkError, Links};
use crate::serving::kms::NodeKms;
use crate::state::clock::{Clock, Reading};
use crate::state::raft_node::RaftNode;
use crate::state::view::View;
use crate::topology::addresses::RegionAddresses;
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

/// A region that acknowledges every push, and notes how many facts it had.
#[derive(Default)]
struct RecordingPeer(std::sync::Mutex<Vec<usize>>);

impl RecordingPeer {
    fn pushes(&self) -> Vec<usize> {
        self.0.lock().unwrap().clone()
    }
}

impl Links for RecordingPeer {
    fn push(
        &self,
        _: &RegionName,
        _: Standing,
        facts: Vec<Vec<u8>>,
    ) -> BoxFuture<'static, Result<Standing, LinkError>> {
        self.0.lock().unwrap().push(facts.len());
        Box::pin(async { Ok(Standing::default()) })
    }

    fn preflight(
        &self,
        _: &PreflightQuestion,
    ) -> BoxFuture<'static, Result<PreflightAnswer, LinkError>> {
        Box::pin(async { Err(LinkError("not part of this test".into())) })
    }
}

/// Runs a second feeder on the group of `node`, with its own clock and a peer that only it knows.
fn start_feeder(
    process: &Process,
    node: &RaftNode,
    peer: &RegionName,
    clock: Clock,
) -> (Arc<RecordingPeer>, JoinSet<()>) {
    let mut regions = node.directory.all().to_vec();
    regions.push(RegionAddresses {
        region: peer.clone(),
        address: None,
        nodes: Vec::new(),
    });
    let links = Arc::new(RecordingPeer::default());
    let feeder = Feeder {
        node: Arc::new(RaftNode::new(
            (*node.group).clone(),
            View::new(node.view.follow(), Default::default(), clock),
            Arc::new(Directory::new(regions, node.directory.network())),
            node.faults.clone(),
            Arc::default(),
        )),
        vault: Arc::new(process.secrets.vault(&node.region)),
        links: links.clone(),
    };
    let mut task = JoinSet::new();
    task.spawn(feeder::run(feeder));
    (links, task)
}

#[tokio::test]
async fn a_leader_elected_before_its_clock_check_retries_its_greeting_and_the_accounts() {
    let [us, eu] = ["us-east-1", "eu-west-1"].map(|it| it.parse::<RegionName>().unwrap());
    let options = UpOptions {
        nodes_per_region: 1,
        ..UpOptions::in_memory(vec![us.clone()])
    };
    let cluster = RunningCluster::start(options).await.unwrap();
    let process = &cluster.nodes.process;
    let kms = until("the region has a leader", || leader(process, &us)).await;
    let node = kms.node();

    // The peer has answered an earlier leader, so the state does not ask for another greeting.
    let (_, mut earlier) = start_feeder(process, node, &eu, node.view.clock().clone());
    let is_answered = || {
        let standing = node.view.applied().standing(&eu);
        (standing.at.step > 0 && !standing.is_unsure).then_some(())
    };
    until("the first greeting is committed", is_answered).await;
    earlier.shutdown().await;
    let account = Change::Account {
        id: AccountId::default(),
        account: Box::new(Account {
            version: 1,
            ..Account::default()
        }),
        others: Vec::new(),
    };
    assert!(node.propose(account).await.is_ok());

    let clock = Clock::new(us, node.id, node.faults.clone()).compared();
    let (peer, mut feeder) = start_feeder(process, node, &eu, clock.clone());
    let is_repeated = || peer.pushes().starts_with(&[0, 0]).then_some(());
    until("the greeting is repeated", is_repeated).await;
    clock.note_agreement(Some(Reading::take()));
    let has_account = || peer.pushes().contains(&1).then_some(());
    until("the peer gets the account", has_account).await;
    feeder.shutdown().await;
    cluster.stop().await;
}

#[tokio::test]
async fn kept_events_become_those_that_a_history_records() {
    let us: RegionName = "us-east-1".parse().unwrap();
    let options = UpOptions::in_memory(vec![us.clone()]);
    let cluster = RunningCluster::start(options).await.unwrap();
    cluster.wait_until_healthy(TIMEOUT).await.unwrap();
    let bystander = cluster.bystander();
    for _ in 0..2 {
        let request = Request::CreateKey(CreateKeyRequest::default());
        let created = bystander.call(&us, AccountId::default(), request).await;
        created.unwrap();
    }
    let with_keys = || {
        let state = leader(&cluster.nodes.process, &us)?.node().view.applied();
        (state.keys().len() == 2).then_some(state)
    };
    let full = until("the leader has both keys", with_keys).await;
    let empty = Region::new(us.clone());
    for (before, after) in [(&empty, &*full), (&*full, &empty)] {
        let kept = KeptEvent::of_keys(7, 1, (before, after), 2).unwrap();
        let kept: Vec<_> = kept.into_iter().map(KeptEvent::into_event).collect();
        let recorded = HistoryEvent::of_commit(7, 1, before, after);
        assert_eq!(recorded.len(), 2);
        assert_eq!(serde_json::json!(kept), serde_json::json!(recorded));
        assert!(KeptEvent::of_keys(7, 1, (before, after), 1).is_none());
    }
    cluster.stop().await;
}

#[tokio::test]
async fn the_end_of_a_crash_returns_when_the_nodes_run_again() {
    let region: RegionName = "us-east-1".parse().unwrap();
    let options = UpOptions::in_memory(vec![region.clone()]);
    let cluster = RunningCluster::start(options).await.unwrap();
    let chaos = cluster.chaos();
    let running = || chaos.regions.local(&region).unwrap().running().count();
    let crash = Fault::new("crash", At::Region(region.to_string()), Effect::Crash(()));
    let all = running();
    for clears_all in [false, true] {
        chaos.add(crash.to_proto(0)).await.unwrap();
        assert_eq!(running(), 0);
        match clears_all {
            true => drop(chaos.clear().await.unwrap()),
            false => drop(chaos.remove("crash").await.unwrap()),
        }
        assert_eq!(running(), all);
    }
    cluster.stop().await;
}
