//! Errors that say what to do.

/// An error with a hint on what to do about it.
#[derive(Debug, thiserror::Error)]
#[error("{failure}")]
pub struct Advice {
    pub failure: String,
    pub hint: String,
}

/// An error with a hint on what to do about it.
pub fn advice(failure: impl Into<String>, hint: impl Into<String>) -> anyhow::Error {
    anyhow::Error::new(Advice {
        failure: failure.into(),
        hint: hint.into(),
    })
}
