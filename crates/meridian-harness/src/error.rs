//! Errors that the command line treats specially.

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

/// The user pressed Ctrl-C, or the process got a signal to end.
#[derive(Debug, thiserror::Error)]
#[error("interrupted")]
pub struct Interrupted;

impl Interrupted {
    pub const EXIT_CODE: u8 = 130;
}
