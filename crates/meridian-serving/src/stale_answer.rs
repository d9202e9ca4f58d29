//! Finds out whether `stale` faults change the answer to a request, and which write it then misses.

use std::ops::Range;
use std::sync::Arc;

use meridian_chaos::Staleness;
use meridian_chaos::explain::{Certainty, StaleRead};
use meridian_kms::{Answer, Caller, KmsError, Region, Request};

use crate::view::{PastStates, RequestView, Views, first_index, view_of};

/// An answer that differs from that of the true state.
pub struct StaleAnswer {
    /// The older state's error. A write always has one, and must fail with it.
    pub error: Option<KmsError>,
    pub cause: StaleRead,
}

/// Compares the stale answer with the true one. `preview` calls [`Region::preview`] on a view.
pub fn stale_answer(
    views: &dyn PastStates,
    staleness: &Staleness,
    request: (&Caller, &Request),
    preview: &dyn Fn(&RequestView) -> Result<Answer, KmsError>,
) -> Option<StaleAnswer> {
    let view = view_of(views, staleness, request);
    if !view.may_be_stale() {
        return None;
    }
    let result = preview(&view);
    let stale = Answer::of(result.clone());
    let fresh = Answer::of(preview(&RequestView::fresh(views.newest())));
    if !stale.is_noticed(&fresh, request.1.operation().is_write()) {
        return None;
    }

    let gives_stale_answer = |views: &dyn PastStates, staleness: &Staleness| {
        Answer::of(preview(&view_of(views, staleness, request))) == stale
    };
    let mut faults = staleness.faults.clone();
    faults.retain(|fault| gives_stale_answer(views, &Staleness::of(fault)));
    if faults.is_empty() {
        faults.clone_from(&staleness.faults);
    }
    let hidden = views.indexes_since(staleness.longest_ms());
    let missed = first_index(hidden, |index| {
        !gives_stale_answer(&VisibleUpTo { views, index }, staleness)
    });
    Some(StaleAnswer {
        error: result.err(),
        cause: StaleRead {
            faults,
            certainty: Certainty::Certain,
            missed_write: missed.and_then(|index| views.state(index).last_change()),
        },
    })
}

/// Past states in which every change up to one state is visible, whatever the lag.
struct VisibleUpTo<'a> {
    views: &'a dyn PastStates,
    index: usize,
}

impl Views for VisibleUpTo<'_> {
    fn newest(&self) -> Arc<Region> {
        self.views.newest()
    }

    fn of_ms_ago(&self, lag_ms: u64) -> Arc<Region> {
        match self.views.indexes_since(lag_ms).contains(&self.index) {
            true => self.views.state(self.index),
            false => self.views.of_ms_ago(lag_ms),
        }
    }
}

impl PastStates for VisibleUpTo<'_> {
    fn indexes_since(&self, lag_ms: u64) -> Range<usize> {
        let indexes = self.views.indexes_since(lag_ms);
        indexes.start.max(self.index + 1)..indexes.end
    }

    fn state(&self, index: usize) -> Arc<Region> {
        self.views.state(index)
    }
}
