//! What led to a state of a region, so that a stale answer can name the change that it missed.

use crate::arn::RegionName;
use crate::region::Region;

/// The kind of the last applied entry. It is not stored, and does not count when states are compared.
#[derive(Clone, Default)]
pub(crate) enum LastChange {
    /// With the name of its operation.
    Write(&'static str),
    Replicated(RegionName),
    Iam,
    Rotation,
    #[default]
    Other,
}

impl PartialEq for LastChange {
    fn eq(&self, _: &LastChange) -> bool {
        true
    }
}

impl Eq for LastChange {}

impl Region {
    pub(crate) fn set_last_change(&mut self, change: LastChange) {
        self.last_change = change;
    }

    /// The change that led to this state, such as `CreateAlias`.
    pub fn last_change(&self) -> Option<String> {
        Some(match &self.last_change {
            LastChange::Write(operation) => (*operation).to_owned(),
            LastChange::Replicated(from) => format!("a write in {from}"),
            LastChange::Iam => "a write to IAM".to_owned(),
            LastChange::Rotation => "a rotation".to_owned(),
            LastChange::Other => return None,
        })
    }
}
