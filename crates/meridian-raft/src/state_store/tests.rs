//! What comes back from the database, whatever was saved before and whatever is damaged.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use futures::FutureExt as _;

use super::tree::PIECE_BYTES;
use super::*;
use crate::GroupConfig;
use crate::engine::Change;
use crate::machine::{Record, State};
use crate::record::tests::{data, id};
use crate::storage::Opened;
use crate::types::{SnapshotMeta, StoredMembership};

const LIFE: Life = [1; 8];
const TREE: &str = "us-east-1";

/// sled can stand still where two databases are at work in one process.
fn alone() -> MutexGuard<'static, ()> {
    static ALONE: Mutex<()> = Mutex::new(());
    ALONE.lock().unwrap_or_else(PoisonError::into_inner)
}

type Map = BTreeMap<Vec<u8>, Vec<u8>>;

const READ_MAP: ReadState = |records| Ok(Arc::new(Map::from_records(records)?));

impl State for Map {
    fn changed_records(
        &self,
        earlier: Option<&Self>,
        each: &mut dyn FnMut(Vec<u8>, Option<Vec<u8>>),
    ) {
        let earlier = earlier.cloned().unwrap_or_default();
        for (key, value) in self {
            if earlier.get(key) != Some(value) {
                each(key.clone(), Some(value.clone()));
            }
        }
        for key in earlier.keys().filter(|key| !self.contains_key(*key)) {
            each(key.clone(), None);
        }
    }

    fn from_records(records: &[Record]) -> anyhow::Result<Self> {
        let records = records.iter();
        Ok(records
            .map(|(key, value)| (key.to_vec(), value.to_vec()))
            .collect())
    }
}

fn snapshot(index: u64, map: &Map) -> Arc<Snapshot> {
    let meta = SnapshotMeta {
        last_log_id: Some(id(1, 1, index)),
        last_membership: StoredMembership::default(),
    };
    let state = Arc::new(map.clone());
    Arc::new(Snapshot { meta, state })
}

fn loaded(store: &StateStore, life: Life) -> Option<(u64, Map)> {
    let found = store.load(TREE, READ_MAP).finish(life, |_| true)?;
    let state = (&*found.state as &dyn Any).downcast_ref::<Map>();
    Some((found.meta.last_log_id?.index, state?.clone()))
}

#[tokio::test]
#[allow(
    clippy::await_holding_lock,
    reason = "nobody else on this runtime wants it"
)]
async fn the_state_saved_last_comes_back() {
    let _alone = alone();
    let directory = tempfile::tempdir().unwrap();
    let mut store = StateStore::open(directory.path()).unwrap();
    let mut map = Map::new();
    for round in 1..200_u64 {
        // Keys that begin with each other, and values of none, one and many pieces.
        for step in 0..5 {
            let number = (round * 7 + step * 13) % 40;
            let key = vec![b'k'; 1 + number as usize % 20];
            let length = [0, 10, PIECE_BYTES, PIECE_BYTES + 1, 40_000][(round + step) as usize % 5];
            match (round + number) % 4 {
                0 => drop(map.remove(&key)),
                _ => drop(map.insert(key, vec![round as u8; length])),
            }
        }
        store.save(TREE, LIFE, snapshot(round, &map)).await.unwrap();
        if round % 10 == 0 {
            drop(store);
            store = StateStore::open(directory.path()).unwrap();
        }
        // Now and then it is written by one that has not read what is there.
        if round % 20 == 0 {
            assert_eq!(loaded(&store, LIFE), Some((round, map.clone())));
        }
    }
    let blobs = std::fs::read_dir(directory.path().join("blobs"));
    assert_eq!(
        blobs.map_or(0, Iterator::count),
        0,
        "sled syncs and deletes none"
    );
}

#[test]
fn a_node_does_not_decode_its_snapshot_if_the_saved_state_is_as_new() {
    let _alone = alone();
    let directory = tempfile::tempdir().unwrap();
    let store = StateStore::open(&directory.path().join("states")).unwrap();
    let config = GroupConfig {
        directory: Some(directory.path().join("raft")),
        state_store: Some((store.clone(), TREE.to_owned())),
        ..GroupConfig::new(1, [1])
    };
    let saved = snapshot(1, &Map::from([(b"key".to_vec(), b"value".to_vec())]));
    let mut node = Opened::open(&config, READ_MAP).unwrap();
    let entries = vec![data(0, "first"), data(1, "second")];
    node.engine.write(&[Change::Append(entries)]).unwrap();
    node.engine.sync().unwrap();
    node.snapshots.encode_and_write(&saved).unwrap();
    futures::executor::block_on(store.save(TREE, node.life, saved.clone())).unwrap();
    drop(node);
    let restarted = Opened::open(&config, READ_MAP).unwrap();
    assert!(Arc::ptr_eq(&restarted.start.unwrap(), &saved));
}

#[test]
fn a_log_from_a_backup_never_gets_the_state_of_its_lost_entries() {
    let _alone = alone();
    let directory = tempfile::tempdir().unwrap();
    let [lost, new] = [b"old", b"new"].map(|value| Map::from([(b"key".to_vec(), value.to_vec())]));
    let reopen = || StateStore::open(directory.path()).unwrap();
    for saves_again in [false, true] {
        futures::executor::block_on(reopen().save(TREE, LIFE, snapshot(9, &lost))).unwrap();
        let store = reopen();
        assert!(store.load(TREE, READ_MAP).finish(LIFE, |_| false).is_none());
        if saves_again {
            futures::executor::block_on(store.save(TREE, LIFE, snapshot(9, &new))).unwrap();
        }
        drop(store);
        let expected = saves_again.then(|| (9, new.clone()));
        assert_eq!(loaded(&reopen(), LIFE), expected);
    }
}

/// A state that is written only when the test allows it.
struct SlowState(Mutex<mpsc::Receiver<()>>);

impl State for SlowState {
    fn changed_records(&self, _: Option<&Self>, each: &mut dyn FnMut(Vec<u8>, Option<Vec<u8>>)) {
        self.0.lock().unwrap().recv().unwrap();
        each(b"key".to_vec(), Some(b"value".to_vec()));
    }

    fn from_records(_: &[Record]) -> anyhow::Result<Self> {
        anyhow::bail!("it is read as a map")
    }
}

#[tokio::test]
#[allow(
    clippy::await_holding_lock,
    reason = "nobody else on this runtime wants it"
)]
async fn a_flush_waits_for_a_save_whose_node_has_stopped() {
    let _alone = alone();
    let directory = tempfile::tempdir().unwrap();
    let store = StateStore::open(&directory.path().join("states")).unwrap();
    store.flush().await;

    let (allow, allowed) = mpsc::channel();
    let slow = Arc::new(Snapshot {
        meta: snapshot(1, &Map::new()).meta.clone(),
        state: Arc::new(SlowState(Mutex::new(allowed))),
    });
    assert!(store.save(TREE, LIFE, slow).now_or_never().is_none());
    let mut flush = Box::pin(store.flush());
    assert!((&mut flush).now_or_never().is_none());
    allow.send(()).unwrap();
    flush.await;
    drop(store);
    let store = StateStore::open(&directory.path().join("states")).unwrap();
    let saved = Map::from([(b"key".to_vec(), b"value".to_vec())]);
    assert_eq!(loaded(&store, LIFE), Some((1, saved)));
}

#[test]
fn there_is_no_database_before_the_first_state() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("states");
    let store = StateStore::open(&path).unwrap();
    store.forget(TREE);
    assert_eq!(loaded(&store, LIFE), None);
    assert!(!path.exists());
}

#[tokio::test]
#[allow(
    clippy::await_holding_lock,
    reason = "nobody else on this runtime wants it"
)]
async fn the_nodes_of_a_group_share_the_newest_state() {
    let _alone = alone();
    let directory = tempfile::tempdir().unwrap();
    let [old, new] = [b"old", b"new"].map(|value| Map::from([(b"key".to_vec(), value.to_vec())]));
    let lives = [1, 2, 3].map(|node| [node; 8]);
    let store = StateStore::open(directory.path()).unwrap();
    store.save(TREE, lives[0], snapshot(2, &new)).await.unwrap();
    store.save(TREE, lives[1], snapshot(1, &old)).await.unwrap();
    drop(store);
    for life in &lives[..2] {
        let store = StateStore::open(directory.path()).unwrap();
        assert_eq!(loaded(&store, *life), Some((2, new.clone())));
    }
    let store = StateStore::open(directory.path()).unwrap();
    assert_eq!(loaded(&store, lives[2]), None, "it is of another group");
    store.save(TREE, lives[2], snapshot(1, &old)).await.unwrap();
    drop(store);
    let store = StateStore::open(directory.path()).unwrap();
    assert_eq!(loaded(&store, lives[0]), None, "its group is gone");
    assert_eq!(loaded(&store, lives[2]), Some((1, old)));
}

#[tokio::test]
#[allow(
    clippy::await_holding_lock,
    reason = "nobody else on this runtime wants it"
)]
async fn a_damaged_state_is_never_taken_for_one() {
    let _alone = alone();
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("states");
    let store = StateStore::open(&path).unwrap();
    let [old, new] = [b"old", b"new"].map(|value| Map::from([(b"key".to_vec(), value.to_vec())]));
    let [first, second] = [snapshot(1, &old), snapshot(2, &new)];
    store.save(TREE, LIFE, first).await.unwrap();
    store.save(TREE, LIFE, second).await.unwrap();
    drop(store);
    // It is closed once another can open it.
    let store = StateStore::open(&path).unwrap();
    assert_eq!(loaded(&store, LIFE), Some((2, new.clone())));
    drop(store);
    drop(open(&path).unwrap());
    let whole = std::fs::read(path.join("db")).unwrap();
    let used = (0..whole.len()).filter(|at| whole[*at] != 0);
    let mut missing = 0;
    for at in used {
        let mut damaged = whole.clone();
        damaged[at] ^= 1;
        let path = directory.path().join("damaged");
        std::fs::create_dir_all(&path).unwrap();
        std::fs::write(path.join("db"), damaged).unwrap();
        let store = StateStore::open(&path).unwrap();
        match loaded(&store, LIFE) {
            None => missing += 1,
            // An older one is as good: the log has what followed.
            Some((1, found)) => assert_eq!(found, old, "byte {at}"),
            Some(found) => assert_eq!(found, (2, new.clone()), "byte {at}"),
        }
        drop(store);
        drop(open(&path));
        std::fs::remove_dir_all(&path).unwrap();
    }
    assert!(missing > 0);
}
