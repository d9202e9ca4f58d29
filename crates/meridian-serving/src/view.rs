//! Which value of its region a node answers a read from.

use std::sync::Arc;

use meridian_chaos::{Fault, Part, Profile, Staleness};
use meridian_kms::OlderPart;
use meridian_kms::Region;

/// The values that a node has applied, each at the node's time: what fell due since has happened.
pub trait Views {
    fn newest(&self) -> Arc<Region>;

    /// What was the newest so many milliseconds ago, or the oldest that is kept.
    fn of_ms_ago(&self, lag_ms: u64) -> Arc<Region>;
}

/// The value that a read sees which is as old as this.
pub fn view_of(views: &impl Views, staleness: &Staleness) -> Arc<Region> {
    let mut view = match staleness.whole_ms {
        // A grant is there for who shows its token, however old the rest is.
        Some(lag_ms) => {
            let older = views.of_ms_ago(lag_ms);
            let newest = views.newest();
            let view = older.with_older(&newest, OlderPart::Grants);
            // On AWS, a use that GetKeyLastUsage has shown stays. These profiles delay it instead.
            let delays_uses = |it: &Arc<Fault>| {
                Profile::of_fault(&it.id)
                    .and_then(Profile::last_usage_lag_ms)
                    .is_some()
            };
            match staleness.faults.iter().all(delays_uses) {
                true => Arc::new(view.with_uses_of(&newest)),
                false => Arc::new(view),
            }
        }
        None => views.newest(),
    };
    for (part, lag_ms) in staleness.parts() {
        if let Some(part) = older_part(part) {
            let older = views.of_ms_ago(lag_ms);
            view = Arc::new(view.with_older(&older, part));
        }
    }
    view
}

/// The value whose grants are in force without their tokens, if a read sees them as old as this.
pub fn spread_grants(views: &impl Views, staleness: &Staleness) -> Option<Arc<Region>> {
    let lag_ms = staleness.of_grants_ms()?;
    Some(views.of_ms_ago(lag_ms))
}

fn older_part(part: Part) -> Option<OlderPart> {
    Some(match part {
        // Principals are no part of what is read: writes ask for them, too.
        Part::Whole | Part::Principals => return None,
        Part::KeyState => OlderPart::KeyState,
        Part::Alias => OlderPart::Alias,
        Part::Tag => OlderPart::Tag,
        Part::Policy => OlderPart::Policy,
        Part::SharedProperties => OlderPart::SharedProperties,
        Part::Materials => OlderPart::Materials,
        Part::Grants => OlderPart::Grants,
    })
}
