//! Looks at the regions, the faults and the counted requests of a process and notes what has
//! changed. Nothing that serves a call waits for it. It polls while the cluster is busy, so that its
//! work does not grow with the load, and sleeps otherwise.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use meridian_chaos::Faults;
use meridian_judge::history::HistoryEvent;
use meridian_kms::{Region, RegionName};

use crate::events::event::{CallSum, Event, LiveEvent};
use crate::events::kept_event::KeptEvent;
use crate::events::recent_events::{ClusterState, RecentEvents};
use crate::faults::active_faults::{ActiveFaults, active};
use crate::monitoring::metrics::Metrics;
use crate::peers::directory::Directory;
use crate::routing::all_regions::AllRegions;
use crate::state::region_states::RegionStates;

/// How often to look while somebody follows the events, and else.
const PAUSE: [Duration; 2] = [Duration::from_millis(20), Duration::from_millis(100)];

/// Old events are forgotten at a look, so an idle cluster gets one now and then.
const SLEEP_MAX: Duration = Duration::from_secs(60);

/// Time whose calls make one sum.
const SUM_LENGTH_MS: i64 = 1_000;

/// Changes of keys between two looks that are told one by one.
const CHANGES_MAX: usize = 200;

/// What is observed, and where the changes go.
pub struct EventObserver {
    pub events: Arc<RecentEvents>,
    pub directory: Arc<Directory>,
    pub regions: Arc<AllRegions>,
    pub states: Arc<RegionStates>,
    pub faults: ActiveFaults,
    pub metrics: Metrics,
}

/// Notes everything until it is dropped.
pub async fn observe(observer: EventObserver) {
    let events = &observer.events;
    let mut now = ClusterState::default();
    let mut calls = CallCounts::default();
    let mut refresh_requests = events.refresh_requests();
    let mut regions = observer.directory.follow();
    let mut before_jump = observer.faults.clock.before_jump();
    // A node reports a state just before it shows it. So this is made one look ahead.
    let mut update = None;
    loop {
        let requests = *refresh_requests.borrow_and_update();
        regions.mark_unchanged();
        let next = current_state(&observer, &now);
        if !now.regions.is_empty()
            && next.names().starts_with(&now.names())
            && let Some(mut changes) = changes(&now, &next, events.now_ms(), &observer)
        {
            let sums = calls.since_last(&observer, &next, events.now_ms());
            changes.extend(sums.map(KeptEvent::from));
            events.add(changes, &next);
        } else {
            events.begin_anew(next.clone());
        }
        events.refreshed(requests);
        now = next;

        let earlier = update.replace(observer.states.next_update().boxed());
        if let Some(mut earlier) = earlier
            && (&mut earlier).now_or_never().is_none()
            && !events.uncounted_calls.are_there()
        {
            let faults_differ = |set: &Faults, now_ms| active(set, now_ms) != now.faults;
            tokio::select! {
                () = earlier => {}
                () = events.uncounted_calls.wait() => {}
                () = observer.faults.until(faults_differ) => {}
                () = tokio::time::sleep(SLEEP_MAX) => {}
                _ = refresh_requests.changed() => {}
                _ = before_jump.changed() => {}
                Ok(()) = regions.changed() => {}
            }
            calls.skip_to(events.now_ms());
            update = None;
            continue;
        }
        let [busy, calm] = PAUSE;
        let pause = if events.is_followed() { busy } else { calm };
        tokio::select! {
            _ = tokio::time::timeout(pause, refresh_requests.changed()) => {}
            _ = before_jump.changed() => {}
        }
    }
}

/// How everything is, where `before` was the last answer.
fn current_state(observer: &EventObserver, before: &ClusterState) -> ClusterState {
    let here = observer.regions.here();
    let seen: BTreeMap<_, _> = before.regions.iter().cloned().collect();
    let regions = observer.directory.names().into_iter().map(|name| {
        let before = seen.get(&name).cloned().flatten();
        let picked = here.get(&name).and_then(|it| it.pick());
        let newest = picked.map(|kms| kms.node().view.applied());
        // Another node may not have heard of everything yet.
        let is_older =
            |newest: &Arc<Region>| before.as_ref().is_some_and(|it| it.now() > newest.now());
        let region = newest.filter(|it| !is_older(it)).or(before);
        (name, region)
    });
    ClusterState {
        regions: regions.collect(),
        faults: match observer.faults.is_calm() {
            true => BTreeMap::new(),
            false => active(&observer.faults.current(), observer.faults.clock.now_ms()),
        },
    }
}

/// What has changed; none if it is too much.
fn changes(
    before: &ClusterState,
    after: &ClusterState,
    at_ms: i64,
    observer: &EventObserver,
) -> Option<Vec<KeptEvent>> {
    let mut keys = Vec::new();
    for (place, (name, new)) in after.regions.iter().enumerate() {
        let old = before.regions.get(place).and_then(|(_, it)| it.clone());
        let Some(new) = new else { continue };
        let is_same = old.as_ref().is_some_and(|old| Arc::ptr_eq(old, new));
        if is_same {
            continue;
        }
        let empty = || Arc::new(Region::new(name.clone()));
        let old = old.unwrap_or_else(empty);
        keys.extend(KeptEvent::of_keys(at_ms, place, (&old, new), CHANGES_MAX)?);
    }
    let mut faults = Vec::new();
    for (id, fault) in &before.faults {
        if after.faults.get(id) != Some(fault) {
            let (id, struck) = (id.clone(), observer.faults.strikes(id));
            faults.push(HistoryEvent::FaultEnded { at_ms, id, struck });
        }
    }
    let regions = after.names();
    for (id, fault) in &after.faults {
        if before.faults.get(id) != Some(fault) {
            let began = HistoryEvent::fault_began(at_ms, fault, fault.details(), &regions);
            faults.push(began);
        }
    }
    let added = regions.into_iter().skip(before.regions.len());
    let added = added.map(|name| Event::from(LiveEvent::RegionAdded { at_ms, name }).into());
    let faults = faults.into_iter().map(|it| Event::from(it).into());
    Some(added.chain(keys).chain(faults).collect())
}

/// How many calls have ended in which way until the last sum.
#[derive(Default)]
struct CallCounts {
    at_ms: i64,
    /// How much time had been skipped at the last sum.
    jumped: Duration,
    counts: BTreeMap<(RegionName, &'static str, &'static str), u64>,
}

impl CallCounts {
    /// There was no call until now: the next sum is for the current second only.
    fn skip_to(&mut self, at_ms: i64) {
        self.at_ms = at_ms - at_ms % SUM_LENGTH_MS;
    }

    /// The calls since the last sum, if it is time for the next one and there were any.
    fn since_last(
        &mut self,
        observer: &EventObserver,
        now: &ClusterState,
        at_ms: i64,
    ) -> Option<Event> {
        // Sums that begin a little later each time would leave a second without calls now and then.
        let at_ms = at_ms - at_ms % SUM_LENGTH_MS;
        let lasted_ms = at_ms - self.at_ms;
        if lasted_ms < SUM_LENGTH_MS {
            return None;
        }
        let from_ms = std::mem::replace(&mut self.at_ms, at_ms);
        // The calls before a skip must not be spread over the skipped time.
        let jumped = observer.faults.clock.jumped();
        let (at_ms, lasted_ms) = match std::mem::replace(&mut self.jumped, jumped) == jumped {
            true => (at_ms, lasted_ms),
            false => (from_ms + SUM_LENGTH_MS, SUM_LENGTH_MS),
        };
        observer.events.uncounted_calls.clear();
        let places: BTreeMap<_, _> = now.names().into_iter().zip(0..).collect();
        let mut sums = Vec::new();
        for (region, operation, outcome, total) in observer.metrics.request_counts() {
            let Some((name, place)) = places.get_key_value(region.as_str()) else {
                continue;
            };
            let counted = self
                .counts
                .entry((name.clone(), operation, outcome))
                .or_default();
            let count = total - std::mem::replace(counted, total);
            if count > 0 {
                sums.push(CallSum {
                    region: *place,
                    operation,
                    outcome,
                    count,
                });
            }
        }
        sums.sort_unstable();
        (!sums.is_empty()).then(|| {
            let calls = LiveEvent::Calls {
                at_ms,
                lasted_ms,
                sums,
            };
            calls.into()
        })
    }
}
