//! Has the region agree on which keys this node has used: every ten seconds, and before
//! GetKeyLastUsage. A profile delays each use, by the region's clock.
//!
//! One task does this for all callers, so that nobody misses uses that another caller is just
//! reporting, and nothing is lost if a caller hangs up.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use meridian_kms::{Change, Entry, Timestamp};
use meridian_proto::node::v1::NoteUsesRequest;
use meridian_serving::time_limits;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

use crate::background::key_uses::{KeyUses, USES_PER_ENTRY_MAX};
use crate::state::raft_node::RaftNode;

/// How old a use at another node may be before GetKeyLastUsage shows it.
const EVERY: Duration = Duration::from_secs(10);

/// How long the leader may take to commit them.
const TIMEOUT: Duration = Duration::from_secs(5);

/// How many calls may be in the queue of the task.
const WAITING_MAX: usize = 64;

/// The way to the task.
pub struct UsageFlush(mpsc::Sender<oneshot::Sender<()>>);

/// The task's end of it.
pub type FlushRequests = mpsc::Receiver<oneshot::Sender<()>>;

impl UsageFlush {
    /// Both ends.
    pub fn new() -> (UsageFlush, FlushRequests) {
        let (sender, waiting) = mpsc::channel(WAITING_MAX);
        (UsageFlush(sender), waiting)
    }

    /// Reports every use that is due. Returns when the region has committed them, or cannot at
    /// the moment.
    pub async fn flush(&self) {
        let (done, told) = oneshot::channel();
        let asked = async {
            if self.0.send(done).await.is_ok() {
                // It goes unanswered when the node stops.
                let _ = told.await;
            }
        };
        // What is not committed by then is reported later.
        let _ = tokio::time::timeout(time_limits::LEADER, asked).await;
    }
}

/// Runs until the node stops.
pub async fn run(node: Arc<RaftNode>, uses: Arc<KeyUses>, waiting: FlushRequests) {
    let commit = |change| {
        let node = node.clone();
        async move { commit(&node, change).await }.boxed()
    };
    let until = || {
        let lag_ms = node.faults.current().profile()?.last_usage_lag_ms()?;
        Some(node.now(&node.view.applied()).plus_ms(-lag_ms))
    };
    serve(&uses, waiting, until, commit).await;
}

async fn serve(
    uses: &KeyUses,
    mut waiting: FlushRequests,
    until: impl Fn() -> Option<Timestamp>,
    commit: impl Fn(Change) -> BoxFuture<'static, bool>,
) {
    loop {
        let first = match tokio::time::timeout(EVERY, waiting.recv()).await {
            Ok(None) => return,
            Ok(first) => first,
            Err(_) => None,
        };
        let mut answered: Vec<_> = first.into_iter().collect();
        while let Ok(next) = waiting.try_recv() {
            answered.push(next);
        }
        tell(uses, until(), &commit).await;
        for done in answered {
            // The caller may have hung up.
            let _ = done.send(());
        }
    }
}

/// Reports the uses in parts. If the region does not commit a part, the rest is kept for the next
/// time.
async fn tell(
    uses: &KeyUses,
    until: Option<Timestamp>,
    commit: &impl Fn(Change) -> BoxFuture<'static, bool>,
) {
    let taken = uses.take(until);
    let mut told = 0;
    for part in taken.chunks(USES_PER_ENTRY_MAX) {
        let uses = part.to_vec();
        if !commit(Change::KeysUsed { uses }).await {
            break;
        }
        told += part.len();
    }
    uses.put_back(taken.into_iter().skip(told).collect());
}

async fn commit(node: &RaftNode, change: Change) -> bool {
    let Some(leader) = node.leader(Instant::now() + time_limits::LEADER).await else {
        return false;
    };
    if leader == node.id {
        return node.propose(change).await.is_ok();
    }
    let Some(address) = node.directory.address(&node.region, leader) else {
        return false;
    };
    let Ok(client) = node.directory.client(&address) else {
        return false;
    };
    let entry = Entry::new(Timestamp::default(), 0, change);
    let message = NoteUsesRequest {
        uses: entry.encode().into(),
    };
    let asked = node.ask_node(leader, TIMEOUT, move || {
        let (mut client, message) = (client.clone(), message.clone());
        Box::pin(async move { client.note_uses(message).await })
    });
    asked.await.is_ok()
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use meridian_kms::{KeyRef, Operation};
    use tokio::sync::Notify;

    use super::*;

    const REQUEST: &str = "2077c3bf-a538-41e6-b6fb-794e83344f84";

    fn used(keys: usize) -> KeyUses {
        let uses = KeyUses::default();
        for number in 0..keys {
            let key = KeyRef {
                account: "111122223333".parse().unwrap(),
                id: format!("1234abcd-12ab-34cd-56ef-{number:012x}")
                    .parse()
                    .unwrap(),
            };
            uses.note(key, Operation::Encrypt, Timestamp(1), REQUEST);
        }
        uses
    }

    #[tokio::test]
    async fn nothing_is_told_after_what_failed_and_all_of_it_is_kept() {
        let uses = used(2 * USES_PER_ENTRY_MAX + 1);
        let told = Arc::new(Mutex::new(Vec::new()));
        let commit = |change| {
            let Change::KeysUsed { uses } = change else {
                panic!("it tells nothing else");
            };
            let mut told = told.lock().unwrap();
            told.push(uses.len());
            let first = told.len() == 1;
            async move { first }.boxed()
        };
        tell(&uses, None, &commit).await;
        assert_eq!(*told.lock().unwrap(), [USES_PER_ENTRY_MAX; 2]);
        assert_eq!(uses.take(None).len(), USES_PER_ENTRY_MAX + 1);
    }

    #[tokio::test]
    async fn who_hangs_up_loses_nothing_and_who_comes_meanwhile_waits() {
        let uses = used(1);
        let (usage, waiting) = UsageFlush::new();
        let (begun, go_on) = (Arc::new(Notify::new()), Arc::new(Notify::new()));
        let told = Arc::new(Mutex::new(0));
        let commit = |_| {
            let (begun, go_on, told) = (begun.clone(), go_on.clone(), told.clone());
            async move {
                begun.notify_one();
                go_on.notified().await;
                *told.lock().unwrap() += 1;
                true
            }
            .boxed()
        };
        let readers = async {
            tokio::select! {
                () = usage.flush() => panic!("it is not told yet"),
                () = begun.notified() => {}
            }
            assert!(uses.take(None).is_empty(), "it is being told");
            let second = usage.flush();
            tokio::pin!(second);
            assert!(second.as_mut().now_or_never().is_none());
            go_on.notify_one();
            second.await;
            assert_eq!(*told.lock().unwrap(), 1);
        };
        tokio::select! {
            () = serve(&uses, waiting, || None, commit) => panic!("it serves on"),
            () = readers => {}
        }
    }
}
