//! Which state of its region a request sees under `stale` faults.

use std::ops::Range;
use std::sync::Arc;

use meridian_chaos::{Fault, Part, Profile, Staleness};
use meridian_kms::{Caller, KeyRef, OlderPart, PlanEffects, Region, Request};

/// The values that a node has applied, each at the node's time: what fell due since has happened.
pub trait Views {
    fn newest(&self) -> Arc<Region>;

    /// What was the newest so many milliseconds ago, or the oldest that is kept.
    fn of_ms_ago(&self, lag_ms: u64) -> Arc<Region>;
}

/// The same with every state in between. None of them changes while a request is served.
pub trait PastStates: Views {
    /// The indexes of the states after [`Views::of_ms_ago`], oldest first.
    fn indexes_since(&self, lag_ms: u64) -> Range<usize>;

    fn state(&self, index: usize) -> Arc<Region>;
}

/// The states from which one request is answered.
#[derive(Clone)]
pub struct RequestView {
    pub state: Arc<Region>,
    /// The state whose tags, aliases and grants authorize the request, if it is older still.
    authorizing: Option<Arc<Region>>,
    /// The true state, if the others are older. Grant tokens are looked up there.
    newest: Option<Arc<Region>>,
}

impl RequestView {
    pub fn fresh(state: Arc<Region>) -> RequestView {
        RequestView {
            state,
            authorizing: None,
            newest: None,
        }
    }

    pub fn older(state: Arc<Region>, newest: Arc<Region>) -> RequestView {
        RequestView {
            state,
            authorizing: None,
            newest: Some(newest),
        }
    }

    /// What a plan on [`RequestView::state`] has to know of the other states.
    pub fn effects(&self) -> PlanEffects<'_> {
        PlanEffects {
            authorizing: self.authorizing.as_deref(),
            newest: self.newest.as_deref(),
            ..PlanEffects::default()
        }
    }

    /// False if the view certainly hides nothing.
    pub(crate) fn may_be_stale(&self) -> bool {
        let mut states = self.authorizing.iter().chain([&self.state]);
        let newest = self.newest.as_ref();
        newest.is_some_and(|newest| states.any(|it| !it.shares_all_data_with(newest)))
    }
}

/// What a request sees that is as stale as this.
pub fn view_of(
    views: &dyn PastStates,
    staleness: &Staleness,
    request: (&Caller, &Request),
) -> RequestView {
    let newest = views.newest();
    if staleness.is_none() {
        return RequestView::fresh(newest);
    }
    let mut state = match staleness.whole_ms {
        Some(lag_ms) => Arc::unwrap_or_clone(views.of_ms_ago(lag_ms)),
        None => Region::clone(&newest),
    };
    // On AWS, a use that GetKeyLastUsage has shown stays. These profiles delay it instead.
    let delays_uses = |it: &Arc<Fault>| {
        let profile = Profile::of_fault(&it.id);
        profile.and_then(Profile::last_usage_lag_ms).is_some()
    };
    if staleness.faults.iter().all(delays_uses) {
        state = state.with_uses_of(&newest);
    }
    // Aliases decide which keys the request reads, so they come first.
    if let Some(lag_ms) = staleness.of_part_ms(Part::Alias) {
        state = state.with_aliases_of(&views.of_ms_ago(lag_ms));
    }
    for (part, lag_ms) in staleness.parts() {
        set_back(&mut state, views, (part, lag_ms), request);
    }
    let authorizing = staleness.of_part_ms(Part::Authorization).map(|lag_ms| {
        let mut authorizing = state.clone();
        for part in [Part::Alias, Part::Tag, Part::Grants] {
            if staleness.of_part_ms(part) < Some(lag_ms) {
                set_back(&mut authorizing, views, (part, lag_ms), request);
            }
        }
        Arc::new(authorizing)
    });
    RequestView {
        authorizing,
        ..RequestView::older(Arc::new(state), newest)
    }
}

/// Makes one part of the keys that a request reads as old as this. A key that is younger has that
/// part as it was created.
fn set_back(
    view: &mut Region,
    views: &dyn PastStates,
    (part, lag_ms): (Part, u64),
    (caller, request): (&Caller, &Request),
) {
    let Some(part) = part_of_key(part) else {
        return;
    };
    let older = views.of_ms_ago(lag_ms);
    if older.position() == view.position() {
        return;
    }
    let keys = view.keys_read_by(caller, request).unwrap_or_else(|| {
        let changed = view.difference(&older).changed;
        changed.iter().map(|key| key.key).collect()
    });
    let as_created = |key: &KeyRef| {
        let exists = |index| views.state(index).key(key).is_some();
        let created = first_index(views.indexes_since(lag_ms), exists)?;
        views.state(created).key(key).cloned()
    };
    for key in &keys {
        let old = older.key(key).cloned().or_else(|| as_created(key));
        view.set_back(key, old.as_deref(), part);
    }
}

/// Binary search for the index at which a condition becomes true.
pub(crate) fn first_index(
    mut indexes: Range<usize>,
    mut condition: impl FnMut(usize) -> bool,
) -> Option<usize> {
    let end = indexes.end;
    while !indexes.is_empty() {
        let middle = indexes.start.midpoint(indexes.end);
        match condition(middle) {
            true => indexes.end = middle,
            false => indexes.start = middle + 1,
        }
    }
    (indexes.start < end).then_some(indexes.start)
}

fn part_of_key(part: Part) -> Option<OlderPart> {
    Some(match part {
        Part::Whole | Part::Principals | Part::Authorization => return None,
        Part::KeyState => OlderPart::KeyState,
        Part::Alias => OlderPart::Alias,
        Part::Tag => OlderPart::Tag,
        Part::Policy => OlderPart::Policy,
        Part::SharedProperties => OlderPart::SharedProperties,
        Part::Materials => OlderPart::Materials,
        Part::Grants => OlderPart::Grants,
    })
}
