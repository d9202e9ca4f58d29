//! `deploy/local`: nine processes that a script starts, shows and stops, and a
//! key set that lives through a rotation and a restart in them.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use meridian_tests::{Client, Import, LocalCluster, NodeName, REGIONS, binary, eventually};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

const WITHIN: Duration = Duration::from_secs(60);
const US: &str = REGIONS[0];
const EU: &str = REGIONS[1];
const AP: &str = REGIONS[2];

const WAITING: &str = "PENDING_MULTI_REGION_IMPORT_AND_ROTATION";
const READY: &str = "PENDING_ROTATION";

/// `deploy/local/cluster` in a cluster's directory and on its ports, with more environment variables.
struct Script<'a>(&'a LocalCluster, &'a [(&'a str, &'a str)]);

impl Script<'_> {
    fn run(&self, arguments: &[&str]) -> String {
        let (success, printed) = self.try_run(arguments);
        assert!(success, "deploy/local/cluster {arguments:?}: {printed}");
        printed
    }

    /// Whether it succeeded, and what it printed.
    fn try_run(&self, arguments: &[&str]) -> (bool, String) {
        let Script(cluster, settings) = self;
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/local/cluster");
        let ended = cluster
            .command(path.as_ref())
            .args(arguments)
            .env("MERIDIAN_BIN", binary())
            .env("MERIDIAN_LOCAL_DIR", cluster.directory())
            .env("MERIDIAN_LOCAL_PORT", cluster.first_port().to_string())
            .envs(settings.iter().copied())
            .output()
            .expect("bash is installed");
        let printed = [ended.stdout, ended.stderr].concat();
        (ended.status.success(), String::from_utf8(printed).unwrap())
    }
}

impl Drop for Script<'_> {
    fn drop(&mut self) {
        self.try_run(&["kill"]);
    }
}

#[tokio::test]
async fn nine_processes_rotate_a_key_and_lose_nothing_when_they_stop() {
    let cluster = LocalCluster::new(&[]);
    let script = Script(&cluster, &[]);
    script.run(&["start"]);
    let key_id = imported_everywhere(&cluster).await;
    tells_of_every_region(&cluster, &key_id).await;
    let before = ciphertexts(&cluster, &key_id).await;

    rotated_through_followers(&cluster, &key_id).await;
    let after = ciphertexts(&cluster, &key_id).await;
    for place in NodeName::all() {
        opens_all(
            &cluster.client_of(place),
            &[&before[..], &after[..]].concat(),
        )
        .await;
    }
    every_node_takes_writes(&cluster, &key_id).await;

    let stopped = script.run(&["stop"]);
    assert_eq!(stopped, "");
    let (healthy, status) = script.try_run(&["status"]);
    assert!(
        !healthy && status.matches(": not running").count() == 9,
        "{status}"
    );

    script.run(&["start"]);
    for place in NodeName::all() {
        let client = cluster.client_of(place);
        opens_all(&client, &[&before[..], &after[..]].concat()).await;
        let named = client.describe_key(&alias(place)).await;
        assert_eq!(
            named.expect("a name that was acknowledged").key_id,
            Some(key_id.clone())
        );
    }
    rotated_through_followers(&cluster, &key_id).await;
}

#[tokio::test]
async fn starting_again_starts_what_does_not_run() {
    let cluster = LocalCluster::new(&[]);
    let script = Script(&cluster, &[]);
    script.run(&["start"]);
    let status = script.run(&["status"]);
    assert!(status.ends_with("healthy\n"), "{status}");
    let first = NodeName { region: EU, id: 1 };
    let (own, shared) = (cluster.address(first), cluster.front_door(EU));
    let endpoints = format!("node endpoint at {own}, cluster endpoint at {shared}\n");
    assert!(status.contains(&endpoints), "{status}");
    script.run(&["start"]);
    assert_eq!(script.run(&["status"]), status);

    let place = NodeName { region: EU, id: 3 };
    script.run(&["kill", EU, "3"]);
    let down = script.run(&["status"]);
    assert!(down.contains(&format!("{place}: not running")), "{down}");
    script.run(&["start"]);
    let again = script.run(&["status"]);
    assert!(!again.contains("not running"), "{again}");
    let changed = |(before, after): &(&str, &str)| before != after;
    assert_eq!(
        status.lines().zip(again.lines()).filter(changed).count(),
        1,
        "{again}"
    );

    for (command, stopped) in [("stop", 3), ("start", 0), ("kill", 3)] {
        script.run(&[command, EU]);
        let (_, status) = script.try_run(&["status"]);
        let down = status.lines().filter(|it| it.ends_with(": not running"));
        let regions: Vec<&str> = down.filter_map(|it| it.split(' ').next()).collect();
        assert_eq!(regions, vec![EU; stopped], "{command}: {status}");
    }

    let (known, refusal) = script.try_run(&["start", "nowhere-1"]);
    assert!(!known && refusal.contains("nowhere-1"), "{refusal}");
}

#[tokio::test]
async fn a_taken_port_is_named_before_any_node_starts() {
    let cluster = LocalCluster::new(&[]);
    let script = Script(&cluster, &[]);
    // The cluster endpoint of the last region, whose nodes start last.
    let address = format!("127.0.0.1:{}", cluster.first_port() + 2);
    let _taken = TcpListener::bind(&address).await.expect("the port is free");

    let (started, printed) = script.try_run(&["start"]);
    assert!(!started, "{printed}");
    let named = format!("cannot start {AP} node 1: {address} is already in use");
    assert!(printed.contains(&named), "{printed}");
    // This also shows that the health check gives up on a port that never responds.
    let (_, status) = script.try_run(&["status"]);
    assert_eq!(status.matches(": not running").count(), 9, "{status}");
}

#[tokio::test]
async fn a_node_that_exits_at_the_start_is_reported_with_its_error() {
    let cluster = LocalCluster::new(&[]);
    let script = Script(
        &cluster,
        &[("MERIDIAN_LOCAL_FLAGS", "--seed-file missing.yaml")],
    );
    let (started, printed) = script.try_run(&["start"]);
    assert!(!started, "{printed}");
    assert!(printed.contains("exited during startup"), "{printed}");
    assert!(printed.contains("missing.yaml"), "{printed}");
}

#[tokio::test]
async fn with_relays_a_node_connects_50_ports_below_its_peer() {
    let cluster = LocalCluster::new(&[]);
    let script = Script(&cluster, &[("MERIDIAN_LOCAL_RELAYS", "1")]);
    let second_peer_port = cluster.first_port() + 113;
    let relay = TcpListener::bind(("127.0.0.1", second_peer_port - 50))
        .await
        .unwrap();
    script.run(&["start", US, "1"]);
    let connected = tokio::time::timeout(WITHIN, relay.accept()).await;
    assert!(matches!(connected, Ok(Ok(_))), "{connected:?}");
}

/// The events at one front door are also those of the other processes.
async fn tells_of_every_region(cluster: &LocalCluster, key_id: &str) {
    let door = cluster.front_door(US);
    let mut events = TcpStream::connect(&door).await.expect("it listens");
    let request = format!("GET /events HTTP/1.1\r\nHost: {door}\r\n\r\n");
    let sent = events.write_all(request.as_bytes()).await;
    sent.expect("it reads");
    let mut lines = BufReader::new(events).lines();
    let mut missing: BTreeSet<String> = (0..3).map(|it| format!("\"region\":{it}")).collect();
    let told = async {
        while !missing.is_empty() {
            let line = lines.next_line().await.expect("the stream goes on");
            let line = line.expect("the stream goes on");
            if line.contains("\"saw\"") && line.contains(key_id) {
                missing.retain(|region| !line.contains(region));
            }
        }
    };
    let told = tokio::time::timeout(WITHIN, told).await;
    assert!(told.is_ok(), "the events do not tell of {missing:?}");
}

/// A key with its first material in all regions, made through the front doors.
async fn imported_everywhere(cluster: &LocalCluster) -> String {
    let primary = cluster.client(US);
    let key_id = primary.create_external_key().await.expect("a key");
    let material: [u8; 32] = rand::random();
    let id = primary.import(&key_id, &material, Import::New).await;
    let id = id.expect("the primary imports");
    for region in [EU, AP] {
        let replicated = primary.replicate_key(&key_id, region).await;
        replicated.expect("a replica");
        import_existing(
            cluster,
            &cluster.client(region),
            region,
            &key_id,
            (&id, &material),
        )
        .await;
    }
    key_id
}

/// Brings material to a replica once the replica has heard of it.
async fn import_existing(
    cluster: &LocalCluster,
    client: &Client,
    region: &'static str,
    key_id: &str,
    (id, material): (&str, &[u8; 32]),
) {
    material_state(cluster, region, key_id, id, Option::is_some).await;
    let imported = client.import(key_id, material, Import::Existing).await;
    assert_eq!(imported.as_deref(), Ok(id));
}

/// A whole rotation in which every request goes to a node that does not lead.
async fn rotated_through_followers(cluster: &LocalCluster, key_id: &str) {
    let mut followers = Vec::new();
    for region in REGIONS {
        let leader = cluster.leader(region).await;
        followers.extend(NodeName::of(region).find(|place| *place != leader));
    }
    let follower = |region: &'static str| {
        let mut of_region = followers.iter().filter(|place| place.region == region);
        cluster.client_of(*of_region.next().expect("a region has followers"))
    };
    let material: [u8; 32] = rand::random();
    let id = follower(US).import(key_id, &material, Import::New).await;
    let id = id.expect("the primary imports");
    for region in REGIONS {
        let is_waiting = |state: &Option<String>| state.as_deref() == Some(WAITING);
        material_state(cluster, region, key_id, &id, is_waiting).await;
    }
    for region in [EU, AP] {
        let client = follower(region);
        import_existing(cluster, &client, region, key_id, (&id, &material)).await;
    }
    for region in REGIONS {
        let is_ready = |state: &Option<String>| state.as_deref() == Some(READY);
        material_state(cluster, region, key_id, &id, is_ready).await;
    }
    follower(US).rotate(key_id).await.expect("a rotation");
    for region in REGIONS {
        let is_current = |state: &Option<String>| state.as_deref() == Some("CURRENT");
        material_state(cluster, region, key_id, &id, is_current).await;
    }
}

/// Waits for a material's state in a region, asked at another region's front
/// door.
async fn material_state(
    cluster: &LocalCluster,
    region: &'static str,
    key_id: &str,
    id: &str,
    wanted: impl Fn(&Option<String>) -> bool,
) {
    let door = if region == EU { AP } else { EU };
    let client = Client::new(region, &cluster.front_door(door));
    let look = async || {
        let state = client.key_set(key_id).await.ok()?;
        let mut materials = state.materials.into_iter();
        let material = materials.find(|material| material.key_material_id == id);
        material.map(|material| material.key_material_state)
    };
    let what = format!("the state of material {id} in {region}");
    eventually(&what, WITHIN, look, wanted).await;
}

/// One ciphertext of each node, made at its own port.
async fn ciphertexts(cluster: &LocalCluster, key_id: &str) -> Vec<(Bytes, String)> {
    let mut made = Vec::new();
    for place in NodeName::all() {
        let plaintext = place.to_string();
        let client = cluster.client_of(place);
        let ciphertext = client.encrypt(key_id, plaintext.as_bytes());
        made.push((ciphertext.await.expect("a ciphertext"), plaintext));
    }
    made
}

async fn opens_all(client: &Client, ciphertexts: &[(Bytes, String)]) {
    for (ciphertext, plaintext) in ciphertexts {
        let opened = client.decrypt(ciphertext).await;
        assert_eq!(opened.as_deref(), Ok(plaintext.as_bytes()));
    }
}

async fn every_node_takes_writes(cluster: &LocalCluster, key_id: &str) {
    for place in NodeName::all() {
        let client = cluster.client_of(place);
        let name = alias(place);
        let name = name.trim_start_matches("alias/");
        client.create_alias(name, key_id).await.expect("a name");
        for reader in NodeName::of(place.region) {
            let named = cluster.client_of(reader).describe_key(&alias(place)).await;
            assert!(
                named.is_ok(),
                "named at {place}, asked at {reader}: {named:?}"
            );
        }
    }
}

fn alias(place: NodeName) -> String {
    format!("alias/at-{}-{}", place.region, place.id)
}
