//! Leaves out the commit notices that the next entries would make redundant.
//!
//! After each commit, openraft sends every follower an append without entries. A client that writes
//! back to back pays for it twice: it doubles the messages, and its next entry waits for the
//! notice's answer. So during a burst of writes a notice waits a moment for entries, which carry
//! the commit index too. Otherwise it is sent at once, because followers answer reads.

use std::time::Duration;

use futures::stream::{self, BoxStream};
use futures::{Stream, StreamExt as _};
use openraft::raft::AppendEntriesRequest;
use tokio::time::{Instant, timeout_at};

use crate::types::Types;

type Request = AppendEntriesRequest<Types>;

/// How long a notice waits for entries, and the longest gap within a burst.
const GAP_MAX: Duration = Duration::from_millis(2);

/// Appends that make a burst; fewer under test, for the simulation to have many.
const BURST_MIN: u32 = if cfg!(test) { 1 } else { 8 };
const BURST_MAX: u32 = 1024;

/// The requests to one follower, without redundant notices.
pub(super) fn coalesce(
    requests: impl Stream<Item = Request> + Send + Unpin + 'static,
) -> BoxStream<'static, Request> {
    let state = Coalescing {
        requests: requests.fuse(),
        appends: 0,
        burst: BURST_MIN,
    };
    let next = |mut state: Coalescing<_>| async { Some((state.next().await?, state)) };
    stream::unfold(state, next).boxed()
}

struct Coalescing<S> {
    requests: S,
    /// Appends with entries since the last gap.
    appends: u32,
    /// How many of them make a burst. It doubles when a notice has waited in vain: a client of a
    /// follower gets its answer only after the notice, so its next write never comes.
    burst: u32,
}

impl<S: Stream<Item = Request> + Unpin> Coalescing<S> {
    async fn next(&mut self) -> Option<Request> {
        let asked = Instant::now();
        let mut request = self.requests.next().await?;
        if asked.elapsed() > GAP_MAX {
            self.appends = 0;
        }
        let deadline = Instant::now() + GAP_MAX;
        while request.entries.is_empty() && self.appends >= self.burst {
            match timeout_at(deadline, self.requests.next()).await {
                Ok(Some(later)) => request = later,
                Ok(None) | Err(_) => {
                    self.appends = 0;
                    self.burst = BURST_MAX.min(2 * self.burst);
                }
            }
        }
        if !request.entries.is_empty() {
            self.appends = self.appends.saturating_add(1);
            if self.appends > 2 * self.burst {
                self.burst = BURST_MIN;
            }
        }
        Some(request)
    }
}

#[cfg(test)]
mod tests {
    use futures::channel::mpsc::{UnboundedSender, unbounded};

    use super::*;
    use crate::record::tests::{data, id};
    use crate::types::Vote;

    struct Leader {
        requests: UnboundedSender<Request>,
        sent: BoxStream<'static, Request>,
    }

    impl Leader {
        fn new() -> Self {
            let (requests, received) = unbounded();
            let sent = coalesce(received);
            Self { requests, sent }
        }

        /// Asks to send a commit index, and perhaps the entry after it.
        fn request(&self, commit: u64, with_entry: bool) {
            let request = Request {
                vote: Vote::new_committed(1, 1),
                prev_log_id: Some(id(1, 1, commit)),
                entries: Vec::from_iter(with_entry.then(|| data(commit + 1, "entry"))),
                leader_commit: Some(id(1, 1, commit)),
            };
            self.requests.unbounded_send(request).unwrap();
        }

        /// The next message: its commit index, whether it has entries, and whether it has waited.
        async fn message(&mut self) -> (u64, bool, bool) {
            let began = Instant::now();
            let sent = self.sent.next().await.unwrap();
            let commit = sent.leader_commit.unwrap().index;
            (commit, !sent.entries.is_empty(), Instant::now() > began)
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_burst_has_one_message_for_each_write_and_a_notice_at_its_end() {
        let mut leader = Leader::new();
        for commit in 0..20 {
            leader.request(commit, true);
            assert_eq!(leader.message().await, (commit, true, false));
            leader.request(commit + 1, false);
        }
        assert_eq!(leader.message().await, (20, false, true));
    }

    #[tokio::test(start_paused = true)]
    async fn a_heartbeat_does_not_wait() {
        let mut leader = Leader::new();
        leader.request(7, false);
        assert_eq!(leader.message().await, (7, false, false));
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_waits_for_each_notice_is_seldom_delayed() {
        let mut leader = Leader::new();
        let mut delayed = 0;
        for commit in 0..1000 {
            leader.request(commit, true);
            assert_eq!(leader.message().await, (commit, true, false));
            leader.request(commit + 1, false);
            let (told, _, has_waited) = leader.message().await;
            assert_eq!(told, commit + 1);
            delayed += u32::from(has_waited);
        }
        assert!(delayed < 10, "{delayed} of 1000");
    }
}
