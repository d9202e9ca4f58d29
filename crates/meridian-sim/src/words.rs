//! Short words about what happens, for the trace.

use meridian_kms::Change;
use meridian_kms::RequestChange;

/// The name of a change.
pub(crate) fn of_change(change: &Change) -> String {
    match change {
        Change::Request(change) => of_request(change),
        Change::Facts { from, facts, .. } => format!("{} updates from {from}", facts.len()),
        Change::FeedAcknowledged {
            peer, positions, ..
        } => {
            format!("{peer} has acknowledged {} updates", positions.len())
        }
        Change::Tick => "tick".into(),
        Change::AdvanceClock { ms } | Change::AdvanceClockKeepingSessions { ms } => {
            format!("clock advanced by {ms} ms")
        }
        Change::MaterialExpires { key, material } => format!("{material} of {key} expires"),
        Change::ManagedKey(_) => "an AWS managed key".to_owned(),
        Change::KeysUsed { uses } => format!("{} keys used", uses.len()),
        Change::KeyShared { key, consumers } => {
            format!("{key} shared with {} accounts", consumers.len())
        }
        Change::AutomaticRotation(change) => format!("automatic rotation of {}", change.key),
        Change::RotationEnds(key) => format!("the rotation of {key} ends"),
        Change::Account { id, .. } => format!("IAM changes account {id}"),
        Change::Seeded(_) => "a step of seeding".to_owned(),
        Change::PeerRemoved(peer) => format!("{peer} is no longer awaited"),
        Change::TellAccounts(peer) => format!("all accounts are queued for {peer}"),
    }
}

fn of_request(change: &RequestChange) -> String {
    let words = format!("{change:?}");
    words.split('(').next().unwrap_or_default().to_owned()
}
