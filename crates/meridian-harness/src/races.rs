//! Finds the races of a run: the earlier writes that would change a request's answer if they were not
//! visible yet. Nothing here knows which operation depends on which; the region is asked.

mod difference;
mod recent_writes;
mod write;

use std::collections::{BTreeMap, HashMap};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::Arc;

use meridian_node::RequestPreview;
use meridian_scenario::Phase;

use crate::trace::{Scope, Trace};
pub use recent_writes::LOOK_BACK_WRITES;
use recent_writes::RecentWrites;
pub(crate) use write::{Comparison, RacePlace, Write};

/// Only the requests of one phase of one test, on one cluster, race with each other.
type Group = (usize, Option<String>, Phase);

#[derive(Default)]
pub(crate) struct RaceFinder {
    groups: BTreeMap<Group, (Scope, RecentWrites)>,
    /// A hash of the last read of each call path, and of the state that it saw.
    last_reads: HashMap<u64, u64>,
}

impl RaceFinder {
    pub fn add_write(&mut self, cluster: usize, scope: &Scope, write: Arc<Write>) {
        let group = self.groups.entry(group(cluster, scope));
        let (_, writes) = group.or_insert_with(|| (scope.clone(), RecentWrites::default()));
        writes.add(write);
        self.last_reads.clear();
    }

    /// Forgets the writes of the tests that have moved on.
    pub fn retain(&mut self, is_current: impl Fn(&Scope) -> bool) {
        self.groups.retain(|_, (scope, _)| is_current(scope));
    }

    /// Adds the races of an arriving request to the writes that it could miss.
    pub fn examine(
        &mut self,
        cluster: usize,
        trace: &mut Trace,
        index: usize,
        preview: &RequestPreview,
    ) {
        let (earlier, rest) = trace.requests.split_at_mut(index);
        let request = &rest[0];
        let Some((_, writes)) = self.groups.get(&group(cluster, &request.scope)) else {
            return;
        };
        let comparison = Comparison::new(preview);
        let mut hasher = DefaultHasher::new();
        comparison.newest.position().step.hash(&mut hasher);
        if preview.hash_read(&mut hasher)
            && self.last_reads.insert(request.call_path, hasher.finish()) == Some(hasher.finish())
        {
            return;
        }
        let found = writes.find(preview.reads(&comparison.newest));
        for write in found.writes {
            let writer = &mut earlier[write.request];
            // A test that checks the result itself also expects the operation to be complete.
            if !writer.awaited_by.contains_key(&request.region)
                && let Some(stale) = comparison.during(write)
            {
                let race = stale.race(writer, request);
                writer.awaited_by.insert(request.region.clone(), race);
            }
            if !request.shares_faults_with(writer) {
                continue;
            }
            trace.exceeds_look_back |= found.has_older;
            let mut places = write.places();
            if let Some(stale) =
                comparison.without(write, |it| !places.contains(&it.place(request)))
            {
                places.insert(stale.place(request));
                let race = stale.race(writer, request);
                writer.races.push(race);
            }
        }
    }
}

fn group(cluster: usize, scope: &Scope) -> Group {
    (cluster, scope.test.clone(), scope.phase)
}
