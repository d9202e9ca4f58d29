//! One recorded write, and the answer that a request gets while that write is not visible.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use meridian_kms::{Answer, Key, KeyRef, Region, RegionName, WriteDelta};
use meridian_node::RequestPreview;

use crate::trace::TracedRequest;

/// A call path, and the error code of its stale answer. A write has one race for each.
pub(crate) type RacePlace = (u64, Option<String>);

/// Data that replicates between regions, at one time.
#[derive(Clone)]
pub(super) enum Replicated {
    /// A key in each region that has it. Only its shared properties count.
    Key(KeyRef, BTreeMap<RegionName, Arc<Key>>),
    /// IAM's region. Only its accounts count.
    Accounts(Arc<Region>),
}

pub(crate) struct Write {
    /// The index of its request in the trace.
    pub request: usize,
    pub(super) call_path: u64,
    region: RegionName,
    /// The region of a new replica or a new primary.
    target_region: Option<RegionName>,
    pub(super) delta: WriteDelta,
    /// The replicated data that it changes, as it found it.
    pub(super) before: Option<Replicated>,
    /// The same data as the next write found it. Until then, all changes to it follow from this
    /// write, such as the end of a rotation.
    pub(super) after: OnceLock<Replicated>,
    races: Mutex<BTreeSet<RacePlace>>,
}

impl Write {
    /// `before` has the states of all regions, and `after` is that of the request's region.
    pub fn new(request: &TracedRequest, before: &[Arc<Region>], after: &Region) -> Option<Write> {
        let own = before.iter().find(|it| *it.name() == request.region)?;
        let (delta, replicated) = if request.kms_operation().is_some() {
            let delta = WriteDelta::between(own, after, request.key);
            let copies = delta
                .shared_key()
                .map(|key| Replicated::of_key(key, before));
            (delta, copies)
        } else if own.accounts() != after.accounts() {
            let no_keys = WriteDelta::between(own, own, None);
            (no_keys, Some(Replicated::Accounts(own.clone())))
        } else {
            return None;
        };
        Some(Write {
            request: request.index,
            call_path: request.call_path,
            region: request.region.clone(),
            target_region: request.target_region.clone(),
            delta,
            before: replicated,
            after: OnceLock::new(),
            races: Mutex::default(),
        })
    }

    pub(super) fn is_first_race(&self, place: RacePlace) -> bool {
        self.races
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(place)
    }

    /// A state of any region without this write.
    fn hide_in(&self, mut state: Region) -> Region {
        if *state.name() == self.region {
            state.revert(&self.delta);
        }
        if let Some(Replicated::Key(key, copies)) = &self.before
            && self.target_region.as_ref() == Some(state.name())
            && !copies.contains_key(state.name())
        {
            state.hide_key(key);
        }
        match &self.before {
            Some(before) => before.show_in(state),
            None => state,
        }
    }
}

impl Replicated {
    fn of_key(key: KeyRef, states: &[Arc<Region>]) -> Replicated {
        let copy = |state: &Arc<Region>| Some((state.name().clone(), state.key(&key)?.clone()));
        Replicated::Key(key, states.iter().filter_map(copy).collect())
    }

    fn show_in(&self, mut state: Region) -> Region {
        match self {
            Replicated::Accounts(iam) => state.with_accounts_of(iam),
            Replicated::Key(_, copies) => {
                if let Some(copy) = copies.get(state.name()) {
                    state.revert_shared_properties(copy);
                }
                state
            }
        }
    }
}

/// What a request gets instead of its true answer.
pub(crate) struct StaleAnswer {
    /// The state that gives this answer.
    pub state: Arc<Region>,
    pub(super) answer: Answer,
    pub(super) fresh: Answer,
}

impl StaleAnswer {
    pub fn place(&self, request: &TracedRequest) -> RacePlace {
        (
            request.call_path,
            self.answer.error_code().map(str::to_owned),
        )
    }
}

/// Compares the answers to one request.
pub(crate) struct Comparison<'a> {
    preview: &'a RequestPreview,
    pub(super) newest: Arc<Region>,
    fresh: OnceCell<Answer>,
}

impl<'a> Comparison<'a> {
    pub fn new(preview: &'a RequestPreview) -> Comparison<'a> {
        Comparison {
            preview,
            newest: preview.newest(),
            fresh: OnceCell::new(),
        }
    }

    /// The answer while a write is not visible, if the write changes it.
    pub fn without(&self, write: &Write) -> Option<StaleAnswer> {
        let answer_from = |state: &Arc<Region>| self.preview.answer(state, &self.newest);
        let state = Arc::new(write.hide_in(Region::clone(&self.newest)));
        if state.shares_all_data_with(&self.newest) {
            return None;
        }
        let answer = answer_from(&state);
        let fresh = self.fresh.get_or_init(|| answer_from(&self.newest));
        if !answer.is_noticed(fresh, self.preview.is_write()) {
            return None;
        }
        // Replicated data goes back as a whole, so the view lacks later writes too. If their absence
        // alone gives this answer, the race is theirs.
        if let Some(after) = write.after.get()
            && answer_from(&Arc::new(after.show_in(Region::clone(&self.newest)))) == answer
        {
            return None;
        }
        Some(StaleAnswer {
            state,
            answer,
            fresh: fresh.clone(),
        })
    }
}
