//! One region grows from one node to five and shrinks to one, and a node moves, by the commands of
//! `meridian member`, while clients work and nodes get `SIGKILL` during and between the changes.
//!
//! No running node's configuration is edited. The second region's lists only the first node of the
//! changing one, which is removed, so it must learn the members to keep replicating.
//!
//! `MERIDIAN_MEMBER_ROUNDS` asks for the long form: so many rounds under full load, in which the
//! leader moves too, and a node drawn at random is killed after every change.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use meridian_proto::v1::CreateKeyRequest;
use meridian_tests::{Client, Entrances, LocalCluster, NodeName, REGIONS, eventually};
use rand::seq::IteratorRandom;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use crate::kill::ledger::Ledger;
use crate::kill::load::{Regions, done_before};
use crate::kill::{Clients, FULL_LOAD, judged, number, seed, under_load, verdict};

const CHANGING: &str = REGIONS[0];
const OTHER: &str = REGIONS[1];
const IDS: [u64; 5] = [1, 2, 3, 4, 5];

/// How long any one step may take.
const WITHIN: Duration = Duration::from_secs(60);
/// How long a killed node stays down if nothing is acknowledged without it.
const DOWN_MAX: Duration = Duration::from_millis(300);
/// A removal or a move takes about this long, if nothing interrupts it.
const CHANGE_MS: u64 = 40;

/// For the short form, which runs beside other tests: each import costs an RSA key.
const LIGHT_LOAD: Clients = Clients {
    count: 2,
    pause_ms: 20,
};

/// Logs are short, so that new nodes start from a snapshot.
const SETTINGS: [(&str, &str); 3] = [
    ("MERIDIAN_COMPACTION_ENTRIES", "50"),
    ("MERIDIAN_COMPACTION_KEEP_ENTRIES", "10"),
    ("MERIDIAN_RECORD_DIR", judged::RECORD_DIR),
];

#[tokio::test]
async fn what_was_acknowledged_survives_changes_of_members() {
    let (rounds, seed) = (number("MERIDIAN_MEMBER_ROUNDS"), seed());
    let founders = [CHANGING, OTHER].map(|region| NodeName { region, id: 1 });
    let cluster = LocalCluster::new(&SETTINGS).launch(founders).await;
    let ledger = Ledger::default();
    let mut drill = Drill {
        cluster: &cluster,
        ledger: &ledger,
        voters: BTreeSet::from([1]),
        rng: ChaCha8Rng::seed_from_u64(seed),
        is_long: rounds.is_some(),
        interrupted: 0,
    };
    drill.settle().await;
    let changes = async {
        for _ in 0..rounds.unwrap_or(1) {
            drill.round().await;
        }
    };
    let clients = rounds.map_or(LIGHT_LOAD, |_| FULL_LOAD);
    under_load(
        regions(&cluster, &IDS.into()),
        clients,
        &ledger,
        seed,
        changes,
    )
    .await;
    println!("{} kills came while a command ran", drill.interrupted);
    assert!(drill.interrupted > 0, "every kill came too late");
    let regions = regions(&cluster, &drill.voters);
    verdict::check(&regions, &ledger.close()).await;
    judged::check(cluster.directory()).await;
}

fn regions(cluster: &LocalCluster, ids: &BTreeSet<u64>) -> Regions {
    let entrances = |region, ids: &BTreeSet<u64>| {
        let nodes = ids
            .iter()
            .map(|&id| cluster.client_of(NodeName { region, id }));
        let endpoint = Client::new(region, &cluster.front_door(OTHER));
        (region, Entrances::new(nodes.chain([endpoint]).collect()))
    };
    Regions::from([entrances(CHANGING, ids), entrances(OTHER, &[1].into())])
}

fn node(id: u64) -> NodeName {
    let region = CHANGING;
    NodeName { region, id }
}

#[derive(Clone, Copy, Debug)]
enum Victim {
    Leader,
    Follower,
    /// The node that is added, moved or removed.
    Subject,
}

struct Drill<'a> {
    cluster: &'a LocalCluster,
    ledger: &'a Ledger,
    /// Who the voters have to be. All of them run between two changes.
    voters: BTreeSet<u64>,
    rng: ChaCha8Rng,
    is_long: bool,
    /// Kills that came before their command had succeeded.
    interrupted: usize,
}

impl Drill<'_> {
    /// From one node to five, and back to another one.
    async fn round(&mut self) {
        let first = *self.voters.first().expect("a region has a node");
        let victims = [
            Victim::Subject,
            Victim::Leader,
            Victim::Follower,
            Victim::Subject,
        ];
        for (id, victim) in IDS.into_iter().filter(|id| *id != first).zip(victims) {
            self.add(id, victim).await;
            if self.voters.len() == 3 {
                self.relocate(id, Victim::Follower).await;
                self.kill_between(Victim::Follower).await;
            }
        }
        self.remove_dead(first).await;
        let leader = self.settle().await;
        self.remove(leader, Victim::Follower).await;
        self.kill_between(Victim::Leader).await;
        if self.is_long {
            let leader = self.settle().await;
            self.relocate(leader, Victim::Subject).await;
        }
        for victim in [Victim::Leader, Victim::Subject] {
            let id = self.pick(Victim::Follower, 0).await;
            self.remove(id, victim).await;
        }
    }

    async fn add(&mut self, id: u64, victim: Victim) {
        let victim = self.pick(victim, id).await;
        let address = self.cluster.start_at_new_address(node(id)).await;
        let command = format!("member add {CHANGING}/{id} --peer-address {address}");
        let cluster = self.cluster;
        let is_learner = async {
            let look = async || cluster.gauges(node(id)).await.map(|it| it.last_log());
            eventually("the new node gets data", WITHIN, look, |it| *it > Some(0)).await;
        };
        self.change(&command, victim, is_learner).await;
        self.voters.insert(id);
        self.check().await;
    }

    async fn relocate(&mut self, id: u64, victim: Victim) {
        let victim = self.pick(victim, id).await;
        self.cluster.kill_nodes([node(id)]);
        let address = self.cluster.start_at_new_address(node(id)).await;
        let command = format!("member update {CHANGING}/{id} --peer-address {address}");
        let moment = self.any_moment();
        self.change(&command, victim, moment).await;
        self.check().await;
    }

    async fn remove(&mut self, id: u64, victim: Victim) {
        let victim = self.pick(victim, id).await;
        let command = format!("member remove {CHANGING}/{id}");
        let moment = self.any_moment();
        self.change(&command, victim, moment).await;
        self.voters.remove(&id);
        // It runs on for now, and must not disturb the others.
        self.check().await;
        let look = async || self.cluster.page(node(id), "/ready").await;
        let knows = |page: &Option<(u16, String)>| matches!(page, Some((503, text)) if text.contains("not a member"));
        eventually("the removed node knows it", WITHIN, look, knows).await;
        self.cluster.delete_node(node(id));
    }

    async fn remove_dead(&mut self, id: u64) {
        self.cluster.delete_node(node(id));
        self.repeat(&format!("member remove {CHANGING}/{id}")).await;
        self.voters.remove(&id);
        self.check().await;
    }

    /// Runs a command until it succeeds, and kills a node when the moment has come.
    async fn change(&mut self, command: &str, victim: u64, moment: impl Future<Output = ()>) {
        let is_done = Cell::new(false);
        let change = async {
            self.repeat(command).await;
            is_done.set(true);
        };
        let kill = async {
            moment.await;
            let interrupts = !is_done.get();
            self.restart(victim).await;
            interrupts
        };
        let ((), interrupted) = futures::join!(change, kill);
        self.interrupted += usize::from(interrupted);
        if self.is_long {
            let id = self.voters.iter().copied().choose(&mut self.rng);
            self.restart(id.expect("a region has a node")).await;
        }
    }

    async fn repeat(&self, command: &str) {
        let began = Instant::now();
        let run = async || {
            let ended = self.run(command).await;
            println!("{:.1?} {command}: {ended:?}", began.elapsed());
            ended
        };
        drop(eventually(command, WITHIN, run, Result::is_ok).await);
    }

    fn any_moment(&mut self) -> impl Future<Output = ()> + use<> {
        let delay = Duration::from_millis(self.rng.random_range(0..=CHANGE_MS));
        async move { tokio::time::sleep(delay).await }
    }

    async fn kill_between(&mut self, victim: Victim) {
        let id = self.pick(victim, 0).await;
        self.restart(id).await;
    }

    async fn restart(&self, id: u64) {
        println!("killing {}", node(id));
        self.cluster.kill_nodes([node(id)]);
        self.ledger.grows_by(5, DOWN_MAX).await;
        self.cluster.start_nodes([node(id)]);
    }

    /// Which node a victim is.
    async fn pick(&mut self, victim: Victim, subject: u64) -> u64 {
        let leader = self.settle().await;
        let followers = self.voters.iter().copied();
        let followers = followers.filter(|id| ![leader, subject].contains(id));
        match victim {
            Victim::Leader => leader,
            Victim::Follower => followers.choose(&mut self.rng).unwrap_or(leader),
            Victim::Subject => subject,
        }
    }

    async fn run(&self, command: &str) -> Result<String, String> {
        let command = format!(
            "{command} --endpoint http://{}",
            self.cluster.front_door(OTHER)
        );
        self.cluster.run(&command).await
    }

    /// Waits until `member list` shows exactly the voters, each ready and at its address. Returns
    /// the leader.
    async fn settle(&self) -> u64 {
        let address = |id: &u64| (*id, self.cluster.peer_address(node(*id)));
        let wanted: BTreeMap<u64, String> = self.voters.iter().map(address).collect();
        let command = format!("member list --region {CHANGING} --output json");
        let look = async || self.run(&command).await;
        let leader = |listed: &Result<String, String>| leader_of(listed.as_ref().ok()?, &wanted);
        let what = format!("the members are {wanted:?}");
        let listed = eventually(&what, WITHIN, look, |it| leader(it).is_some()).await;
        leader(&listed).expect("it was accepted")
    }

    /// After a change, the members are as wanted, keys replicate in both directions, and the
    /// clients get on.
    async fn check(&self) {
        self.settle().await;
        let regions = regions(self.cluster, &self.voters);
        let to = replicate(&regions, OTHER, CHANGING);
        futures::join!(to, replicate(&regions, CHANGING, OTHER));
        assert!(self.ledger.grows_by(5, WITHIN).await, "clients are stuck");
    }
}

/// The leader in the output of `member list`, if the members are these and all are ready.
fn leader_of(listed: &str, wanted: &BTreeMap<u64, String>) -> Option<u64> {
    let listed: Value = serde_json::from_str(listed).ok()?;
    let members = listed["members"].as_array()?.iter();
    let members: Vec<&Value> = members.filter(|it| it["role"] != "none").collect();
    let is_listed = |(id, address): (&u64, &String)| {
        let is_it = |it: &&Value| it["id"] == *id && it["peer_address"] == *address;
        members.iter().any(|it| is_it(it) && it["ready"] == true)
    };
    let leader = members.iter().find(|it| it["role"] == "leader")?;
    (members.len() == wanted.len() && wanted.iter().all(is_listed))
        .then_some(leader["id"].as_u64()?)
}

/// A new key of one region arrives in the other.
async fn replicate(regions: &Regions, from: &'static str, to: &'static str) {
    let request = CreateKeyRequest {
        multi_region: Some(true),
        ..Default::default()
    };
    let replicated = async {
        let create = async |client: Client| client.create_key(request.clone()).await;
        let key_id = regions[from].insist("CreateKey", WITHIN, create).await?;
        let replicate = async |client: Client| done_before(client.replicate_key(&key_id, to).await);
        regions[from]
            .insist("ReplicateKey", WITHIN, replicate)
            .await?;
        let encrypt = async |client: Client| client.encrypt(&key_id, b"replicated").await;
        regions[to].insist("Encrypt", WITHIN, encrypt).await
    };
    if let Err(stuck) = replicated.await {
        panic!("from {from} to {to}: {stuck}");
    }
}
