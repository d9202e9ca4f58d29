//! The version of the rules that a log entry is applied by. See decision 24.

/// An entry has the rules of the release that wrote it, so that every replay gives the same state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rules {
    /// Up to release 0.3.0.
    V4,
    /// Since release 0.4.0.
    #[default]
    V5,
}
