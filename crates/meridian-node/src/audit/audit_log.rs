//! `AuditLog` writes the CloudTrail records and EventBridge events of a process, one JSON object on
//! each line, and sends them to clients that watch.
//!
//! The process whose port a request came to writes its record. What a region does by itself is
//! written once by every process that has a node of it, with the same ID.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use meridian_api::{Auditor, cloud_trail, event_bridge, machine_now_ms};
use meridian_kms::service_events;
use meridian_kms::{Region, RegionName};
use meridian_proto::v1::{AuditEntry, audit_entry::Entry};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use tokio::sync::broadcast;

use crate::audit::audit_file::AuditFile;

/// How many entries a client that watches may be behind.
const BEHIND_MAX: usize = 4096;

/// The files to write. There is an audit log if either is given.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuditFiles {
    /// CloudTrail records.
    pub records: Option<PathBuf>,
    /// EventBridge events.
    pub events: Option<PathBuf>,
}

/// The audit log of one process.
pub struct AuditLog {
    opened_ms: i64,
    /// The last entry of each region's Raft log whose events were written.
    told: Mutex<BTreeMap<RegionName, u64>>,
    /// Tells the Raft logs after a reset from those before it. Zero until the first reset.
    log_id: AtomicU64,
    files: Mutex<Files>,
    entries: broadcast::Sender<RegionEntry>,
}

/// An entry with the region that it is about, empty if none.
pub type RegionEntry = (String, AuditEntry);

struct Files {
    records: Option<AuditFile>,
    events: Option<AuditFile>,
}

impl AuditLog {
    /// Opens the files to append to them. `None` if there are none.
    ///
    /// # Errors
    /// A file that cannot be written.
    pub fn open(files: &AuditFiles) -> anyhow::Result<Option<Arc<AuditLog>>> {
        if *files == AuditFiles::default() {
            return Ok(None);
        }
        let open = |path: &Option<PathBuf>| path.as_deref().map(AuditFile::open).transpose();
        let files = Files {
            records: open(&files.records)?,
            events: open(&files.events)?,
        };
        Ok(Some(Arc::new(AuditLog {
            opened_ms: machine_now_ms(),
            told: Mutex::default(),
            log_id: AtomicU64::new(0),
            files: Mutex::new(files),
            entries: broadcast::Sender::new(BEHIND_MAX),
        })))
    }

    /// Follows what is written from now on.
    pub fn follow(&self) -> broadcast::Receiver<RegionEntry> {
        self.entries.subscribe()
    }

    /// The Raft logs start again, and repeat their indexes.
    pub fn reset(&self) {
        lock(&self.told).clear();
        self.log_id.store(rand::random(), Ordering::Relaxed);
    }

    /// A node has applied an entry of its region's Raft log.
    pub fn applied(&self, index: u64, before: &Region, after: &Region) {
        // This entry is older than the log, and was written at an earlier start.
        if after.now().0 - after.clock_offset_ms() - after.skipped_ms() < self.opened_ms {
            return;
        }
        let events = service_events(before, after);
        if events.is_empty() {
            return;
        }
        let region = after.name();
        // Nodes wait for each other here, and no request waits for them.
        let mut told = lock(&self.told);
        let told = told.entry(region.clone()).or_default();
        if index <= *told {
            return;
        }
        *told = index;
        let index = index.wrapping_add(self.log_id.load(Ordering::Relaxed));
        for (at, event) in events.iter().enumerate() {
            let record = cloud_trail::service_record(event, region, &id(region, index, at, 0));
            // If it fails, it waits, and so do all requests.
            let _ = self.tell(region.as_str(), &record);
            if let Some(event) = event_bridge::event(event, region, &id(region, index, at, 1)) {
                self.send(region.as_str(), &event);
            }
        }
    }

    fn tell(&self, region: &str, record: &Value) -> io::Result<()> {
        let line = line(record);
        let mut files = lock(&self.files);
        let written = write(&mut files.records, &line);
        self.publish(region, line, Entry::CloudTrail);
        written
    }

    fn send(&self, region: &str, event: &Value) {
        let line = line(event);
        let mut files = lock(&self.files);
        // No answer waits for an event. If this fails, the event waits.
        let _ = write(&mut files.events, &line);
        self.publish(region, line, Entry::EventBridge);
    }

    fn publish(&self, region: &str, mut line: String, entry: impl FnOnce(String) -> Entry) {
        if self.entries.receiver_count() > 0 {
            // The line break belongs to the file.
            line.pop();
            let entry = Some(entry(line));
            // Nobody may be watching any more.
            let _ = self.entries.send((region.to_owned(), AuditEntry { entry }));
        }
    }
}

impl Auditor for AuditLog {
    fn ready(&self) -> io::Result<()> {
        match &mut lock(&self.files).records {
            Some(file) => file.catch_up(),
            None => Ok(()),
        }
    }

    fn write(&self, region: &str, record: &Value) -> io::Result<()> {
        self.tell(region, record)
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// An entry as a line. This happens before any lock is taken.
fn line(entry: &Value) -> String {
    let mut line = entry.to_string();
    line.push('\n');
    line
}

fn write(file: &mut Option<AuditFile>, line: &str) -> io::Result<()> {
    let Some(file) = file else { return Ok(()) };
    let written = file.write(line);
    if let Err(error) = &written {
        tracing::error!(%error, "cannot write the audit log: requests fail until it is writable again");
    }
    written
}

/// The ID of an event follows from its place in the region's Raft log, so every process gives it
/// the same one.
fn id(region: &RegionName, index: u64, at: usize, kind: u8) -> String {
    let digest = Sha256::digest(format!("{region}/{index}/{at}/{kind}"));
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&digest[..16]);
    uuid::Builder::from_random_bytes(bytes)
        .into_uuid()
        .to_string()
}
