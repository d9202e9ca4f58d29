//! Carries a request's outcome from the code that serves it to the code that logs it.

use std::sync::{Arc, Mutex, PoisonError};

use meridian_chaos::explain::RequestOutcome;

/// A return value would not do: a cancelled request never returns, and a stream fails long after it
/// has. Clones share the slot.
#[derive(Clone, Default)]
pub struct OutcomeSlot(Arc<Mutex<Option<Box<RequestOutcome>>>>);

impl OutcomeSlot {
    pub fn set(&self, outcome: RequestOutcome) {
        let outcome = (!outcome.is_empty()).then(|| Box::new(outcome));
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = outcome;
    }

    pub fn get(&self) -> Option<Box<RequestOutcome>> {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }
}
