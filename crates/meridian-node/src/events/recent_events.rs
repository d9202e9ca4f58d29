//! What has happened in the last hour, in memory. The values of the regions say how it began: an
//! old value stays valid, and costs only what has changed since. So nothing is written down for a
//! key before somebody asks.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use meridian_chaos::Fault;
use meridian_judge::history::HistoryEvent;
use meridian_kms::{KeyRef, Region, RegionName};
use meridian_proto::node::v1::EventPosition;
use tokio::sync::watch;

use crate::events::event::{Event, LiveEvent};
use crate::events::kept_event::KeptEvent;
use crate::events::uncounted_calls::UncountedCalls;
use crate::time::emulated_clock::EmulatedClock;

/// The time that is kept is kept in so many parts. The oldest is forgotten as a whole.
const PARTS_MAX: usize = 9;

/// How long one part is. All but the newest make an hour.
const PART_LENGTH: Duration = Duration::from_secs(450);

/// How many events it may have.
const PART_EVENTS_MAX: usize = 2_500;

/// A follower hears something so often, so that both sides notice when the other one is gone.
const SILENCE_MAX: Duration = Duration::from_secs(10);

/// How long a refresh waits for an observer, which is stopped during a reset.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(1);

/// How many refused calls are told one by one in a second.
const REFUSED_MAX: u32 = 20;

/// In a part with so many events it is only one, or an outage would push the rest of the hour out.
const CROWDED: usize = 1_000;

/// How many keys of a region are told to somebody who begins to look.
pub const KEYS_MAX: usize = 1_000;

pub struct RecentEvents {
    clock: EmulatedClock,
    began_ms: i64,
    state: Mutex<State>,
    /// The number of the next event.
    next: watch::Sender<u64>,
    /// How many refreshes were requested.
    requested: watch::Sender<u64>,
    /// How many of them the observer has carried out.
    refreshed: watch::Sender<u64>,
    pub uncounted_calls: UncountedCalls,
}

#[derive(Default)]
struct State {
    parts: VecDeque<Part>,
    now: ClusterState,
    is_closed: bool,
    /// The last second in which calls were refused, and how many.
    refused: (i64, u32),
}

/// How everything was at a moment, and what happened then.
struct Part {
    at_ms: i64,
    start: ClusterState,
    /// The number of its first event.
    first: u64,
    events: Vec<KeptEvent>,
}

/// How the cluster is.
#[derive(Clone, Default)]
pub struct ClusterState {
    /// All regions, with their values where this process has nodes of them.
    pub regions: Vec<(RegionName, Option<Arc<Region>>)>,
    /// What is wrong, by its ID.
    pub faults: BTreeMap<String, Fault>,
}

/// Where somebody begins to read.
#[derive(Clone, Copy)]
pub enum Since {
    /// With the oldest that is kept.
    Beginning,
    /// With how everything is now.
    Now,
    /// After what was read before, or at the beginning if that is not kept any more.
    Position(EventPosition),
}

/// Some events of one process.
pub struct Batch {
    /// They do not follow earlier ones: the first ones say how everything was.
    pub begins: bool,
    /// Each with the number of the next one, if somebody can go on after it.
    pub events: Vec<(Option<u64>, Event)>,
    pub end: EventPosition,
}

impl Default for RecentEvents {
    fn default() -> RecentEvents {
        RecentEvents::new(EmulatedClock::default())
    }
}

impl RecentEvents {
    pub fn new(clock: EmulatedClock) -> RecentEvents {
        RecentEvents {
            began_ms: clock.now_ms() - clock.elapsed_ms(),
            clock,
            state: Mutex::default(),
            next: watch::Sender::new(0),
            requested: watch::Sender::new(0),
            refreshed: watch::Sender::new(0),
            uncounted_calls: UncountedCalls::default(),
        }
    }

    /// Milliseconds since the events began.
    pub fn now_ms(&self) -> i64 {
        self.clock.elapsed_ms()
    }

    pub fn now_event(&self) -> LiveEvent {
        LiveEvent::Now {
            at_ms: self.now_ms(),
            date_ms: self.clock.now_ms(),
            skipped_ms: self.clock.skipped_ms(),
        }
    }

    /// When the events began, in milliseconds since the Unix epoch.
    pub fn began_ms(&self) -> i64 {
        self.began_ms
    }

    /// Whether anybody looks at the moment.
    pub fn is_followed(&self) -> bool {
        self.next.receiver_count() > 0
    }

    /// Waits until the events have all that has happened so far, unless nobody notes any more.
    pub async fn refresh(&self) {
        let mut request = 0;
        self.requested.send_modify(|count| {
            *count += 1;
            request = *count;
        });
        let mut refreshed = self.refreshed.subscribe();
        let done = refreshed.wait_for(|count| *count >= request);
        let _ = tokio::time::timeout(REFRESH_TIMEOUT, done).await;
    }

    /// The number of calls of [`Self::refresh`], for the observer.
    pub fn refresh_requests(&self) -> watch::Receiver<u64> {
        self.requested.subscribe()
    }

    /// The events have all that happened before the first `requests` refreshes were requested.
    pub fn refreshed(&self, requests: u64) {
        self.refreshed.send_replace(requests);
    }

    /// These things have happened, and led to this.
    pub fn add(&self, events: Vec<KeptEvent>, now: &ClusterState) {
        let mut state = self.state();
        self.append(&mut state, events);
        state.now = now.clone();
        let is_over = state.parts.back().is_none_or(|part| {
            let length = Duration::from_millis((self.now_ms() - part.at_ms).unsigned_abs());
            part.events.len() >= PART_EVENTS_MAX || length >= PART_LENGTH
        });
        if is_over {
            self.begin_part(&mut state);
        }
    }

    /// So much has happened that only this is told. Whoever looks begins anew.
    pub fn begin_anew(&self, now: ClusterState) {
        let mut state = self.state();
        state.parts.clear();
        self.next.send_modify(|next| *next += 1);
        state.now = now;
        self.begin_part(&mut state);
    }

    /// A call was refused. The event is made only if it is told.
    pub fn refused(&self, event: impl FnOnce(i64, &ClusterState) -> Option<LiveEvent>) {
        let at_ms = self.now_ms();
        let mut state = self.state();
        let is_crowded = state
            .parts
            .back()
            .is_some_and(|it| it.events.len() >= CROWDED);
        let most = if is_crowded { 1 } else { REFUSED_MAX };
        let (second, times) = &mut state.refused;
        if std::mem::replace(second, at_ms / 1_000) != at_ms / 1_000 {
            *times = 0;
        }
        *times += 1;
        if *times <= most {
            let told = event(at_ms, &state.now).into_iter().map(Event::from);
            self.append(&mut state, told.map(KeptEvent::from).collect());
        }
    }

    fn append(&self, state: &mut State, events: Vec<KeptEvent>) {
        let Some(part) = state.parts.back_mut().filter(|_| !events.is_empty()) else {
            return;
        };
        part.events.extend(events);
        let next = part.first + part.events.len() as u64;
        self.next.send_replace(next);
    }

    /// Nothing more will happen.
    pub fn close(&self) {
        self.state().is_closed = true;
        self.next.send_modify(|_| ());
    }

    /// The events that are kept, and those to come. A batch that is empty says that nothing has
    /// happened for a while.
    pub fn follow(self: Arc<Self>, since: Since) -> BoxStream<'static, Batch> {
        let news = self.next.subscribe();
        let batches =
            futures::stream::unfold((self, news, since), async |(events, mut news, since)| {
                let batch = events.wait_for(since, &mut news).await?;
                let since = Since::Position(batch.end);
                Some((batch, (events, news, since)))
            });
        batches.boxed()
    }

    async fn wait_for(&self, since: Since, news: &mut watch::Receiver<u64>) -> Option<Batch> {
        loop {
            news.borrow_and_update();
            let batch = self.read(since)?;
            if !batch.events.is_empty() {
                return Some(batch);
            }
            match tokio::time::timeout(SILENCE_MAX, news.changed()).await {
                Ok(changed) => changed.ok()?,
                Err(_) => return Some(batch),
            }
        }
    }

    /// None once nothing more will happen.
    fn read(&self, since: Since) -> Option<Batch> {
        let state = self.state();
        if state.is_closed {
            return None;
        }
        let (began_ms, next) = (self.began_ms, *self.next.borrow());
        let (start, from) = match (since, state.parts.front()) {
            (_, None) => (None, next),
            (Since::Now, _) => {
                let start = (self.now_ms(), state.now.clone(), state.changed_last());
                (Some(start), next)
            }
            (Since::Position(it), Some(oldest))
                if it.began_ms == began_ms && (oldest.first..=next).contains(&it.next) =>
            {
                (None, it.next)
            }
            (_, Some(oldest)) => (
                Some((oldest.at_ms, oldest.start.clone(), None)),
                oldest.first,
            ),
        };
        let later = state.events_from(from);
        drop(state);
        let later = later.into_iter().map(|(next, it)| (next, it.into_event()));
        let start = start.map(|(at_ms, it, last)| it.events(at_ms, began_ms, last));
        let begins = start.is_some();
        let start = start.into_iter().flatten().map(|event| (None, event));
        Some(Batch {
            begins,
            events: start.chain(later).collect(),
            end: EventPosition { began_ms, next },
        })
    }

    fn begin_part(&self, state: &mut State) {
        if state.parts.len() == PARTS_MAX {
            state.parts.pop_front();
        }
        state.parts.push_back(Part {
            at_ms: self.now_ms(),
            start: state.now.clone(),
            first: *self.next.borrow(),
            events: Vec::new(),
        });
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn events_from(&self, from: u64) -> Vec<(Option<u64>, KeptEvent)> {
        let mut events = Vec::new();
        for part in &self.parts {
            let skipped = usize::try_from(from.saturating_sub(part.first)).unwrap_or(usize::MAX);
            let later = part.events.iter().skip(skipped).cloned();
            events.extend((part.first.max(from) + 1..).map(Some).zip(later));
        }
        events
    }

    fn changed_last(&self) -> Option<KeyRef> {
        let events = self.parts.iter().flat_map(|part| &part.events);
        events.rev().find_map(KeptEvent::key)
    }
}

impl ClusterState {
    /// The names of all regions.
    pub fn names(&self) -> Vec<RegionName> {
        self.regions.iter().map(|(name, _)| name.clone()).collect()
    }

    /// What somebody has to be told who knows nothing. Of the keys, `last` comes last.
    fn events(&self, at_ms: i64, began_ms: i64, last: Option<KeyRef>) -> Vec<Event> {
        let regions = self.names();
        let (mut keys, mut keys_left_out) = (Vec::new(), 0);
        for (place, (name, region)) in self.regions.iter().enumerate() {
            let Some(region) = region else { continue };
            let empty = Region::new(name.clone());
            let mut all = HistoryEvent::of_commit(at_ms, place, &empty, region);
            keys_left_out += all.len().saturating_sub(KEYS_MAX);
            all.truncate(KEYS_MAX);
            keys.extend(all.into_iter().map(Event::earlier));
        }
        let began = |it| HistoryEvent::fault_began(at_ms, it, it.details(), &regions);
        let faults = self.faults.values().map(began);
        let begin = LiveEvent::Begin {
            began_ms,
            at_ms,
            regions: regions.clone(),
            keys_left_out,
        };
        let (last, keys): (Vec<_>, Vec<_>) = keys.into_iter().partition(|it| it.key() == last);
        let told = keys.into_iter().chain(last).chain(faults.map(Event::from));
        std::iter::once(begin.into()).chain(told).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_part_is_forgotten_as_a_whole() {
        let events = RecentEvents::default();
        events.add(Vec::new(), &ClusterState::default());
        for _ in 0..=PARTS_MAX {
            let now = Event::from(events.now_event());
            events.add(vec![now.into(); PART_EVENTS_MAX], &ClusterState::default());
        }
        let batch = events.read(Since::Beginning).expect("there is a batch");
        let kept = PART_EVENTS_MAX * (PARTS_MAX - 1);
        assert_eq!(batch.events.len(), kept + 1);
    }
}
