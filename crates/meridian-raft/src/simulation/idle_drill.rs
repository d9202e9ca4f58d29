//! A run in which every fault hits a quiescent group, whose heartbeats and election timers are off.
//! The group has to notice each one without a client's help, and become quiescent again.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::administration::transfer;
use super::cluster::Cluster;
use super::faults::{a_while, strike_once};
use super::history::Outcome;
use super::judge::check;
use super::outages::{lose_disk, power_cut, stop};
use super::run::conclude;
use super::server::Ask;
use super::{chronicle, client, dice};
use crate::Quiescence;

const RANDOM_FAULTS: u64 = 12;

/// The shortest election timeout.
const FAILOVER_MIN: Duration = Duration::from_millis(600);

/// The leader's lease and an election timeout, with time for a split vote.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(5);

/// A lost piece of a snapshot alone takes 20 seconds.
const QUIESCENCE_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) async fn drill() {
    let cluster = Cluster::new((1..=dice::pick(&[3, 5])).collect(), None);
    let quiescence = cluster.quiescence.get_or_init(Quiescence::default);
    for node in &cluster.founders {
        cluster.start(*node);
    }
    until_idle(quiescence).await;
    kill_leader(&cluster).await;
    until_idle(quiescence).await;
    write_without_election(&cluster).await;
    for number in 1..=RANDOM_FAULTS {
        until_idle(quiescence).await;
        let until_ms = chronicle::now_ms() + dice::pick(&[0, 1_500]);
        let load = client::run(Arc::clone(&cluster), number, || {
            chronicle::now_ms() < until_ms
        });
        futures::join!(random_fault(&cluster, quiescence), load);
    }
    until_idle(quiescence).await;
    conclude(&cluster).await;
}

async fn kill_leader(cluster: &Arc<Cluster>) {
    let old = cluster.leader().expect("a quiescent group has one").node;
    cluster.kill(old, dice::one_in(2));
    // The followers' timers start now, although their last heartbeat was long ago.
    sleep(FAILOVER_MIN).await;
    let what = || format!("a new leader within {FAILOVER_MIN:?}");
    check("no early election", cluster.leader().is_none(), what);
    let has_leader = || cluster.leader().is_some();
    check_within("failover from quiescence", FAILOVER_TIMEOUT, has_leader).await;
    cluster.start(old);
}

/// The followers' election timeouts have passed while their timers were off.
async fn write_without_election(cluster: &Arc<Cluster>) {
    let term = || cluster.leader().map(|it| it.group.status().term);
    let before = term();
    let write = Ask::Append {
        key: 0,
        number: client::unique(0, 1),
        ballast: 0,
    };
    let outcome = client::call(cluster, 0, write).await;
    sleep(FAILOVER_TIMEOUT).await;
    let is_kept = outcome == Outcome::Appended && term() == before;
    let what = || format!("{outcome:?}; the term was {before:?}, and is {:?}", term());
    check("a write keeps the leader", is_kept, what);
}

async fn random_fault(cluster: &Arc<Cluster>, quiescence: &Quiescence) {
    match dice::between(0, 7) {
        0 => stop(cluster).await,
        1 => lose_disk(cluster).await,
        2 => power_cut(cluster).await,
        3 => transfer(cluster).await,
        _ => {
            // As for an injected fault on a real node: the group cannot notice a broken link.
            let _awake = quiescence.keep_awake();
            strike_once(Arc::clone(cluster)).await;
        }
    }
}

/// Returns some time after the timers have stopped, often after the leader's lease has expired.
async fn until_idle(quiescence: &Quiescence) {
    check_within("quiescence", QUIESCENCE_TIMEOUT, || {
        quiescence.is_quiescent()
    })
    .await;
    sleep(a_while()).await;
}

async fn check_within(guarantee: &'static str, limit: Duration, condition: impl Fn() -> bool) {
    let polling = async {
        while !condition() {
            sleep(Duration::from_millis(50)).await;
        }
    };
    let is_met = timeout(limit, polling).await.is_ok();
    check(guarantee, is_met, || format!("not within {limit:?}"));
}
