//! What the writer syncs, and when it answers.

use std::sync::Mutex;
use std::sync::mpsc as channel;

use openraft::type_config::TypeConfigExt;

use super::*;
use crate::record::tests::{data, id};

/// Notes what is done to it; every sync waits for a permit.
struct Observed {
    seen: Arc<Mutex<Vec<String>>>,
    permits: channel::Receiver<io::Result<()>>,
    entered: channel::Sender<()>,
}

impl Engine for Observed {
    fn write(&mut self, changes: &[Change]) -> io::Result<()> {
        let batch = format!("write {}", changes.len());
        self.seen.lock().unwrap().push(batch);
        Ok(())
    }
    fn sync(&mut self) -> io::Result<()> {
        self.entered.send(()).unwrap();
        self.permits.recv().unwrap()?;
        self.seen.lock().unwrap().push("synced".to_owned());
        Ok(())
    }
}

struct Bench {
    writer: Writer,
    thread: JoinHandle<()>,
    seen: Arc<Mutex<Vec<String>>>,
    permit: channel::Sender<io::Result<()>>,
    entered: channel::Receiver<()>,
}

fn bench() -> Bench {
    let seen = Arc::default();
    let (permit, permits) = channel::channel();
    let (entering, entered) = channel::channel();
    let engine = Observed {
        seen: Arc::clone(&seen),
        permits,
        entered: entering,
    };
    let (writer, thread) = Writer::start("writer", Box::new(engine)).unwrap();
    Bench {
        writer,
        thread,
        seen,
        permit,
        entered,
    }
}

async fn append(writer: &Writer, index: u64) -> oneshot::Receiver<Result<(), io::Error>> {
    let (tell, told) = Types::oneshot();
    let change = Change::Append(vec![data(index, "entry")]);
    let flushed = IOFlushed::signal(tell);
    writer.write(change, Waiter::Raft(flushed)).await.unwrap();
    told
}

#[tokio::test]
async fn an_append_completes_only_after_its_sync() {
    let bench = bench();
    let mut first = append(&bench.writer, 1).await;
    bench.entered.recv().unwrap();
    // Queued while the first sync is under way: they share the next one.
    let mut second = append(&bench.writer, 2).await;
    let mut third = append(&bench.writer, 3).await;
    assert!(first.try_recv().is_err());

    bench.permit.send(Ok(())).unwrap();
    bench.entered.recv().unwrap();
    first.await.unwrap().unwrap();
    assert!(second.try_recv().is_err());
    assert!(third.try_recv().is_err());
    assert_eq!(bench.writer.syncs(), 1);

    bench.permit.send(Ok(())).unwrap();
    second.await.unwrap().unwrap();
    third.await.unwrap().unwrap();
    assert_eq!(bench.writer.syncs(), 2);
    bench.writer.stop().await;
    bench.thread.join().unwrap();
    let seen = bench.seen.lock().unwrap().clone();
    assert_eq!(seen, ["write 1", "synced", "write 2", "synced"]);
}

#[tokio::test]
async fn after_a_failed_sync_nothing_is_acknowledged_again() {
    let bench = bench();
    let first = append(&bench.writer, 1).await;
    bench
        .permit
        .send(Err(io::Error::other("no space")))
        .unwrap();
    assert!(first.await.unwrap().is_err());
    let second = append(&bench.writer, 2).await;
    let error = second.await.unwrap().unwrap_err();
    assert_eq!(error.to_string(), "no space");
    assert_eq!(bench.writer.syncs(), 0);
    bench.writer.stop().await;
    bench.thread.join().unwrap();
}

/// A disk with no room for the first three writes.
struct Full(u32);

impl Engine for Full {
    fn write(&mut self, _: &[Change]) -> io::Result<()> {
        match self.0.checked_sub(1) {
            Some(left) => {
                self.0 = left;
                Err(io::ErrorKind::StorageFull.into())
            }
            None => Ok(()),
        }
    }
    fn sync(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[tokio::test]
async fn a_write_waits_for_room_on_the_disk_and_a_stop_does_not() {
    let (writer, thread) = Writer::start("writer", Box::new(Full(3))).unwrap();
    let told = append(&writer, 1).await;
    told.await.unwrap().unwrap();
    assert!(!writer.is_full());
    writer.stop().await;
    thread.join().unwrap();

    let (writer, thread) = Writer::start("writer", Box::new(Full(u32::MAX))).unwrap();
    let told = append(&writer, 1).await;
    writer.stop().await;
    assert!(told.await.unwrap().is_err());
    thread.join().unwrap();
}

#[tokio::test]
async fn a_commit_mark_costs_no_sync_but_is_written_at_the_end() {
    let bench = bench();
    for index in 1..4 {
        let mark = Change::Committed(Some(id(1, 1, index)));
        bench.writer.write_durably(mark).await.unwrap();
    }
    assert!(bench.seen.lock().unwrap().is_empty());
    bench.permit.send(Ok(())).unwrap();
    bench.writer.stop().await;
    bench.thread.join().unwrap();
    assert_eq!(*bench.seen.lock().unwrap(), ["write 1", "synced"]);
}
