//! Profiles on the terminal: one line each, and not the dozens of faults that make them up.

use meridian_chaos::Profile;
use meridian_proto::v1::Fault;

/// What a profile does.
pub fn summary(profile: Profile) -> &'static str {
    match profile {
        Profile::Instant => "no added lag",
        Profile::AwsTypical => "usual AWS lag; a new replica takes 2-10s, a rotation 20-60s",
        Profile::AwsWorst => "worst-case AWS lag; replicas, rotations and grants take minutes",
        Profile::Adversarial => "lossy and flapping links, stale reads, throttling and timeouts",
        Profile::AlwaysStale => "every request, also a write, sees each change 2s late",
    }
}

/// Such as `profile instant: no added lag`.
pub fn line(profile: Profile) -> String {
    format!("profile {}: {}", profile.name(), summary(profile))
}

/// The active profile, and the faults that are not part of it.
pub fn split(faults: &[Fault]) -> (Option<Profile>, Vec<Fault>) {
    let profile = faults.iter().find_map(|it| Profile::of_fault(&it.id));
    let others = faults
        .iter()
        .filter(|it| Profile::of_fault(&it.id).is_none());
    (profile, others.cloned().collect())
}
