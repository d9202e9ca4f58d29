//! Errors that the command line treats specially.

pub use meridian_client::{Advice, advice};

/// The user pressed Ctrl-C, or the process got a signal to end.
#[derive(Debug, thiserror::Error)]
#[error("interrupted")]
pub struct Interrupted;

impl Interrupted {
    pub const EXIT_CODE: u8 = 130;
}
