//! openraft's own test suite for stores, on both engines.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};
use tempfile::TempDir;

use crate::engine::disk::DiskEngine;
use crate::engine::memory::MemoryDisk;
use crate::engine::{Change, Engine, Stored};
use crate::identity::Identity;
use crate::log_store::{Log, LogStore};
use crate::record::tests::id;
use crate::runtime::watch;
use crate::snapshots::Snapshots;
use crate::state_machine::StateMachine;
use crate::types::Types;
use crate::writer::Writer;
use crate::{Compaction, Fsync, Machine, Record, State};

struct Nothing;

impl Machine for Nothing {
    type Outcome = ();
    type State = Nothing;
    fn apply(&mut self, entries: Vec<(u64, Bytes)>) -> Vec<()> {
        entries.into_iter().map(|_| ()).collect()
    }
    fn state(&self) -> Nothing {
        Nothing
    }
    fn restore(&mut self, _: &Nothing) {}
}

impl State for Nothing {
    fn changed_records(&self, _: Option<&Self>, _: &mut dyn FnMut(Vec<u8>, Option<Vec<u8>>)) {}
    fn from_records(_: &[Record]) -> anyhow::Result<Self> {
        Ok(Nothing)
    }
}

fn stores(
    engine: Box<dyn Engine>,
    stored: Stored,
    snapshots: Snapshots,
) -> std::io::Result<(LogStore, StateMachine)> {
    let (log, snapshots) = (Log::new(stored), Arc::new(snapshots));
    let (writer, _) = Writer::start("suite", engine)?;
    let machine = StateMachine::new(
        Box::new(Nothing),
        watch::channel(0).0,
        Arc::clone(&snapshots),
        Compaction::default(),
        watch::Sender::new(false),
        Arc::new(Identity::new(
            &crate::GroupConfig::new(1, [1]),
            None,
            None,
            log.clone(),
            writer.clone(),
        )),
    );
    Ok((LogStore::new(log, snapshots, writer), machine))
}

/// The suite begins some logs in the middle, which no group does without a snapshot.
struct BegunAnywhere {
    engine: DiskEngine,
    begun: bool,
}

impl Engine for BegunAnywhere {
    fn write(&mut self, changes: &[Change]) -> io::Result<()> {
        for change in changes {
            if let Change::Append(entries) = change
                && !std::mem::replace(&mut self.begun, true)
                && let Some(before) = entries[0].log_id.index.checked_sub(1)
            {
                self.engine.write(&[Change::Purge(id(0, 0, before))])?;
            }
        }
        self.engine.write(changes)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.engine.sync()
    }
}

struct OnDisk;

impl StoreBuilder<Types, LogStore, StateMachine, TempDir> for OnDisk {
    async fn build(&self) -> Result<(TempDir, LogStore, StateMachine), StorageError<Types>> {
        let directory = tempfile::tempdir().unwrap();
        let log = directory.path().join("log");
        let (engine, stored) = DiskEngine::open(&log, 1, Fsync::Durable).unwrap();
        let engine = Box::new(BegunAnywhere {
            engine,
            begun: false,
        });
        let snapshots = Snapshots::open(directory.path(), Fsync::Durable).unwrap().0;
        let (log, machine) = stores(engine, stored, snapshots).unwrap();
        Ok((directory, log, machine))
    }
}

struct InMemory;

impl StoreBuilder<Types, LogStore, StateMachine> for InMemory {
    async fn build(&self) -> Result<((), LogStore, StateMachine), StorageError<Types>> {
        let (engine, stored) = (MemoryDisk::default(), Stored::default());
        let snapshots = Snapshots::in_memory();
        let (log, machine) = stores(Box::new(engine), stored, snapshots).unwrap();
        Ok(((), log, machine))
    }
}

#[tokio::test]
async fn openrafts_suite_passes_on_disk() {
    Suite::test_all(OnDisk).await.unwrap();
}

#[tokio::test]
async fn openrafts_suite_passes_in_memory() {
    Suite::test_all(InMemory).await.unwrap();
}
