//! What a key waits for that ends by itself, and when.

use std::fmt;
use std::time::Duration;

use meridian_chaos::Fault;
use meridian_input::duration::show;
use meridian_kms::Timestamp;
use meridian_proto::v1::KeySetState;

/// Something that ends when enough time has passed.
#[derive(Clone, Debug)]
pub struct Wait {
    /// The subject of a sentence.
    pub what: String,
    pub ends_in: Duration,
}

impl Wait {
    /// The wait in one region, whose clock shows `now`.
    pub(crate) fn of_key(state: &KeySetState, now: Timestamp) -> Option<Wait> {
        let rotation = state
            .rotation
            .as_ref()
            .filter(|_| state.region == state.primary_region);
        let (what, end) = match (rotation, &state.creating_until) {
            (Some(it), _) => (
                "The rotation's processing time".to_owned(),
                it.ends.as_ref()?,
            ),
            (None, end) => (
                format!("The creation of the replica in {}", state.region),
                end.as_ref()?,
            ),
        };
        let ms = u64::try_from(Timestamp::from_proto(end).0 - now.0).ok()?;
        Some(Wait {
            what,
            ends_in: Duration::from_millis(ms),
        })
    }

    /// For a fault whose end counts from now.
    pub fn of_fault(fault: &Fault) -> Option<Wait> {
        Some(Wait {
            what: format!(
                "The {} fault {}",
                fault.kind().effect.replace('_', "-"),
                fault.id
            ),
            ends_in: Duration::from_millis(fault.ends_at_ms?.try_into().ok()?),
        })
    }

    pub fn skip_command(&self) -> String {
        format!("meridian clock skip {}", self.rounded_up().replace(' ', ""))
    }

    fn rounded_up(&self) -> String {
        show(Duration::from_secs(
            self.ends_in
                .saturating_add(Duration::from_millis(999))
                .as_secs(),
        ))
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} ends in {}; `{}` skips that.",
            self.what,
            self.rounded_up(),
            self.skip_command()
        )
    }
}
