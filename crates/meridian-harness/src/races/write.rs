//! One recorded write, and the answer that a request gets while that write is not visible.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use meridian_kms::{Answer, Key, KeyRef, Moment, Operation, Region, RegionName, WriteDelta};
use meridian_node::RequestPreview;

use super::difference;
use crate::trace::{Race, TracedRequest};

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
    operation: Option<Operation>,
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
            operation: request.kms_operation(),
            region: request.region.clone(),
            target_region: request.target_region.clone(),
            delta,
            before: replicated,
            after: OnceLock::new(),
            races: Mutex::default(),
        })
    }

    /// Where it has a race already.
    pub(super) fn places(&self) -> MutexGuard<'_, BTreeSet<RacePlace>> {
        self.races.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A state of any region while this write is in progress, if it goes on after its response.
    fn view_in_progress(&self, newest: &Region) -> Option<Region> {
        let Some(before @ Replicated::Key(key, _)) = &self.before else {
            return None;
        };
        let (mut state, is_own) = (newest.clone(), *newest.name() == self.region);
        match (self.operation?, &self.target_region) {
            (Operation::ReplicateKey, Some(to)) if to == newest.name() => state.show_creating(key),
            (Operation::RotateKeyOnDemand, _) if is_own => {
                state.revert_shared_properties(self.delta.key_after(key)?)
            }
            (Operation::UpdatePrimaryRegion, Some(to)) if is_own => {
                state = before.show_in(state);
                state.show_updating(key, to);
            }
            (Operation::RotateKeyOnDemand | Operation::UpdatePrimaryRegion, _) => {
                state = before.show_in(state)
            }
            _ => return None,
        }
        Some(state)
    }

    /// A state of any region, with the parts that this write changes as they were before or after it.
    fn view(&self, newest: &Region, moment: Moment) -> Arc<Region> {
        let mut state = newest.clone();
        if *state.name() == self.region {
            state.revert(&self.delta, moment);
        }
        if let (Moment::Before, Some(Replicated::Key(key, copies))) = (moment, &self.before)
            && self.target_region.as_ref() == Some(state.name())
            && !copies.contains_key(state.name())
        {
            state.hide_key(key);
        }
        let replicated = match moment {
            Moment::Before => self.before.as_ref(),
            Moment::After => self.after.get(),
        };
        Arc::new(match replicated {
            Some(replicated) => replicated.show_in(state),
            None => state,
        })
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
    answer: Answer,
    fresh: Answer,
}

impl StaleAnswer {
    pub fn race(&self, write: &TracedRequest, request: &TracedRequest) -> Race {
        let difference = difference::between(&self.fresh, &self.answer);
        let is_error = self.answer.error_code().is_some();
        // Many writes can cause the same error, but each leaves other data out.
        let write_path = (!is_error).then_some(write.call_path);
        let mut hasher = DefaultHasher::new();
        (request.call_path, write_path, difference.kind).hash(&mut hasher);
        Race {
            id: hasher.finish(),
            request: request.index,
            answer: difference.fresh,
            stale_answer: difference.stale,
            is_error,
        }
    }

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
    peer: Option<Arc<Region>>,
    fresh: OnceCell<Answer>,
}

impl<'a> Comparison<'a> {
    pub fn new(preview: &'a RequestPreview) -> Comparison<'a> {
        Comparison {
            preview,
            newest: preview.newest(),
            peer: preview.peer_state(),
            fresh: OnceCell::new(),
        }
    }

    /// The answer while a write is not visible, if the write changes it and the caller wants it.
    pub fn without(
        &self,
        write: &Write,
        is_wanted: impl Fn(&StaleAnswer) -> bool,
    ) -> Option<StaleAnswer> {
        let mut regions = std::iter::once(&self.newest).chain(&self.peer);
        regions.find_map(|newest| {
            let stale = self
                .other_answer(write.view(newest, Moment::Before))
                .filter(&is_wanted)?;
            // The view also lacks later writes to the same parts. If their absence alone gives this answer,
            // the race is theirs.
            let after = self.other_answer(write.view(newest, Moment::After));
            after
                .is_none_or(|it| it.answer != stale.answer)
                .then_some(stale)
        })
    }

    /// The answer while a write is still in progress, if that is another one.
    pub(super) fn during(&self, write: &Write) -> Option<StaleAnswer> {
        self.other_answer(Arc::new(write.view_in_progress(&self.newest)?))
    }

    fn other_answer(&self, state: Arc<Region>) -> Option<StaleAnswer> {
        if state.shares_all_data_with(&self.newest) {
            return None;
        }
        let answer = self.preview.answer(&state, &self.newest);
        let fresh = self
            .fresh
            .get_or_init(|| self.preview.answer(&self.newest, &self.newest));
        answer
            .is_noticed(fresh, self.preview.is_write())
            .then(|| StaleAnswer {
                state,
                answer,
                fresh: fresh.clone(),
            })
    }
}
