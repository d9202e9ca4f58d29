//! An error whose code and HTTP status a fault has chosen.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use crate::CallError;

/// Codes are labels of metrics and are never freed, so their number is limited.
const CODES_MAX: usize = 1_000;

/// Stands for every code beyond the limit.
const OVERFLOW_CODE: &str = "InjectedError";

impl CallError {
    /// A refusal with any code.
    pub fn injected(code: &str, status: u16) -> CallError {
        static CODES: Mutex<BTreeSet<&'static str>> = Mutex::new(BTreeSet::new());
        let mut codes = CODES.lock().unwrap_or_else(PoisonError::into_inner);
        let code = match codes.get(code) {
            Some(known) => *known,
            None if codes.len() < CODES_MAX => {
                let new: &'static str = Box::leak(code.into());
                codes.insert(new);
                new
            }
            None => OVERFLOW_CODE,
        };
        CallError::Injected { code, status }
    }
}
