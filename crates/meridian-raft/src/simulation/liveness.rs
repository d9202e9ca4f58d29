//! Liveness while faults last. After random faults, only a majority and the links inside it are
//! healed. All other faults stay, and that majority has to serve reads and writes.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use tokio::time::sleep;

use super::chronicle::{note, now_ms};
use super::cluster::Cluster;
use super::faults::{a_while, both_ways, strike_once};
use super::history::Outcome;
use super::judge::{check, count};
use super::run::{conclude, converge};
use super::server::Ask;
use super::{client, dice};
use crate::{NodeId, Quiescence};

const LIMIT_MS: u64 = 10_000;

/// With the network's own 1 to 3 ms, a round trip takes at least the supported 500 ms.
const SUPPORTED_LATENCY_MS: u64 = 250;

pub(super) async fn lasting_faults() {
    let (cluster, nodes) = start().await;
    let awake = cluster.quiescence.get().map(Quiescence::keep_awake);
    let has_load = Cell::new(!dice::one_in(3));
    let run = async {
        for _ in 0..dice::between(1, 2 * nodes.len() as u64) {
            add_lasting_fault(&cluster, &nodes);
            match dice::between(0, 3) {
                0 => strike_once(Arc::clone(&cluster)).await,
                1 => sleep(a_while()).await,
                _ => {}
            }
        }
        let mut majority = nodes.clone();
        while majority.len() > nodes.len() / 2 + 1 {
            majority.remove(dice::below(majority.len()));
        }
        heal(&cluster, &majority);
        // A leader outside the majority may reach only one of its nodes. Serving once is not
        // enough, because the other nodes keep trying to lead.
        for round in 1..=3 {
            check_serving(&cluster, &majority, round).await;
            sleep(a_while()).await;
        }
        has_load.set(false);
    };
    futures::join!(run, client::run(Arc::clone(&cluster), 1, || has_load.get()));
    heal(&cluster, &nodes);
    drop(awake);
    conclude(&cluster).await;
}

/// Every link is as slow as a group supports. Each node serves, and so does the group after a
/// failover and after a restart.
pub(super) async fn slow_links() {
    let (cluster, nodes) = start().await;
    let awake = cluster.quiescence.get().map(Quiescence::keep_awake);
    set_latency(&cluster, &both_ways(&nodes, &nodes), SUPPORTED_LATENCY_MS);
    let leader = cluster.leader().expect("it has converged");
    let term = leader.group.status().term;
    for node in &nodes {
        check_serving(&cluster, &[*node], 1).await;
    }
    let status = leader.group.status();
    check("slow links keep the leader", status.term == term, || {
        format!("{status:?}")
    });
    cluster.kill(leader.node, false);
    check_serving(&cluster, &nodes, 2).await;
    for node in &nodes {
        cluster.kill(*node, false);
        cluster.start(*node);
    }
    check_serving(&cluster, &nodes, 3).await;
    heal(&cluster, &nodes);
    drop(awake);
    conclude(&cluster).await;
}

/// A group of three or five nodes that all vote. Half of the groups have stopped their timers.
async fn start() -> (Arc<Cluster>, Vec<NodeId>) {
    let nodes: Vec<NodeId> = (1..=dice::pick(&[3, 5])).collect();
    let cluster = Cluster::new(nodes.iter().copied().collect(), None);
    if dice::one_in(2) {
        cluster.quiescence.get_or_init(Quiescence::default);
    }
    nodes.iter().for_each(|node| cluster.start(*node));
    converge(&cluster, 0).await;
    sleep(Duration::from_secs(2) + a_while()).await;
    if cluster
        .quiescence
        .get()
        .is_some_and(Quiescence::is_quiescent)
    {
        count("idle group");
    }
    (cluster, nodes)
}

fn add_lasting_fault(cluster: &Arc<Cluster>, nodes: &[NodeId]) {
    let leader = cluster.leader().filter(|_| dice::one_in(2));
    let node = leader.map_or_else(|| dice::pick(nodes), |it| it.node);
    let mut peers = nodes.to_vec();
    peers.retain(|it| *it != node && !dice::one_in(3));
    let mut ways = both_ways(&[node], &peers);
    let fault = match dice::between(0, 7) {
        0..=2 => {
            let is_incoming = !dice::one_in(3);
            ways.retain(|(_, to)| (*to == node) == is_incoming);
            cluster.network.cut(&ways);
            "lasting one-way cut"
        }
        3 => {
            cluster.network.cut(&ways);
            "lasting cut"
        }
        4 | 5 => {
            let latency_ms = dice::pick(&[60, 200, 400, 2000]);
            set_latency(cluster, &ways, dice::between(latency_ms / 2, latency_ms));
            "lasting slow link"
        }
        6 => {
            cluster.disk(node).set_full(true);
            "lasting full disk"
        }
        _ => {
            cluster.kill(node, dice::one_in(2));
            "lasting crash"
        }
    };
    count(fault);
    note!("{fault}: node {node}, {ways:?}");
}

fn set_latency(cluster: &Cluster, ways: &[(NodeId, NodeId)], latency_ms: u64) {
    note!("latency of {latency_ms} ms");
    let slow = ways.iter().map(|way| (*way, latency_ms));
    cluster.network.weather().latency_ms.extend(slow);
}

/// Heals these nodes, and the links between them.
fn heal(cluster: &Arc<Cluster>, nodes: &[NodeId]) {
    note!("healing {nodes:?}");
    cluster.network.heal(&both_ways(nodes, nodes));
    for node in nodes {
        cluster.disk(*node).set_full(false);
        cluster.start(*node);
    }
}

/// One of the nodes has to serve a write and a read in time.
async fn check_serving(cluster: &Arc<Cluster>, nodes: &[NodeId], round: u64) {
    let deadline_ms = now_ms() + LIMIT_MS;
    let [has_written, has_read] = [(); 2].map(|()| Cell::new(false));
    let retry = async |node: NodeId, is_write: bool| {
        let is_done = if is_write { &has_written } else { &has_read };
        let (client, key, mut calls) = (100 * round + node, 0, 0);
        while !is_done.get() && now_ms() < deadline_ms {
            calls += 1;
            let (number, ballast) = (client::unique(client, calls), 0);
            let ask = match is_write {
                true => Ask::Append {
                    key,
                    number,
                    ballast,
                },
                false => Ask::Read { key },
            };
            let outcome = client::call_at(cluster, Some(node), client, ask).await;
            if matches!(outcome, Outcome::Appended | Outcome::List(_)) && now_ms() <= deadline_ms {
                is_done.set(true);
            }
        }
    };
    join_all(
        nodes
            .iter()
            .flat_map(|node| [retry(*node, true), retry(*node, false)]),
    )
    .await;
    let (has_written, has_read) = (has_written.get(), has_read.get());
    let what = || format!("nodes {nodes:?}, round {round}: wrote {has_written}, read {has_read}");
    check("a majority serves", has_written && has_read, what);
}
