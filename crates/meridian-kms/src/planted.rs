//! Bugs planted on purpose, so that whoever watches over a promise can be seen
//! to notice. Each breaks one promise. They exist only with the feature
//! `planted-bugs` and debug assertions, and even there they
//! sleep until one is planted in the running thread.

use std::cell::Cell;

/// A bug in the rules of a region, or in the way that its nodes serve a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bug {
    /// New material may be rotated to as soon as the primary holds it (R1).
    ReplicasNotAwaited,
    /// A rotation switches without the members' confirmation (R1).
    SwitchUnprepared,
    /// Material that is being rotated to does not decrypt yet (R2).
    PendingDoesNotDecrypt,
    /// An older fact wins over a newer one (R3).
    OlderFactWins,
    /// The successor goes on in the old primary's epoch (R4).
    EpochKept,
    /// A replica destroys its import when it hears that the same bytes were registered again (R5).
    LaterImportDeleted,
    /// Imported material travels like generated one (R6).
    ImportedMaterialSent,
    /// A replica does not tell what bytes it holds (R7).
    ReportForgotten,
    /// A region that was put back to an earlier state goes on as if nothing had happened (R7).
    PutBackUnnoticed,
    /// A region that was put back takes what happened in a history that it does not have for its
    /// own (R7).
    LeadersNotCompared,
    /// A rotation is counted again while it is under way.
    RotationCountedTwice,
    /// A set accepts rotations on demand without end.
    RotationsUnlimited,
    /// Whatever bytes are imported as existing material are taken for the
    /// newest.
    BytesNotCompared,
    /// A replica goes on with its own current material when the set switches.
    SwitchIgnored,
    /// A replica takes new material like a primary.
    ReplicaOriginates,
    /// A replica never leaves the state in which it is created.
    StaysCreating,
    /// A cancelled deletion leaves the key enabled.
    CancelEnables,
    /// A primary does not wait for its replicas to be deleted.
    PrimaryGoesFirst,
    /// A node that believes to lead does not confirm it before a strong read.
    LeadershipNotConfirmed,
    /// A node that starts again answers before it has caught up.
    RestartedShowsItsPast,
    /// A committed DisableKey is refused as if nothing had happened.
    RefusedAfterCommit,
    /// A write returns as soon as the first of the other regions has confirmed it.
    OnlyOneRegionAwaited,
    /// A write waits for a region although a fault affects the link to it.
    HinderedRegionAwaited,
    /// The time limit of a write's wait for other regions does not end it.
    RegionsAwaitedWithoutLimit,
    /// ReplicateKey waits for the replica's region as long as UpdatePrimaryRegion does.
    ReplicateKeyWaitsLong,
    /// ReplicateKey waits for an answer over a link that is cut.
    ReplicateKeyIgnoresCut,
    /// An IAM write that lost against a concurrent one is reported as successful.
    IamConflictIgnored,
    /// A node that believes to lead serves an IAM request without confirming it.
    IamLeadershipNotConfirmed,
    /// An IAM write returns without waiting for the other regions.
    IamRegionsNotAwaited,
}

/// Whether this build contains the bugs. The feature alone does not decide that, because a release
/// build of the whole workspace gets it from the package of the tests.
pub const ENABLED: bool = cfg!(all(feature = "planted-bugs", debug_assertions));

thread_local! {
    static PLANTED: Cell<Option<Bug>> = const { Cell::new(None) };
}

/// Plants a bug in this thread, or takes it out.
///
/// # Panics
/// If this build does not contain the bugs.
#[cfg(feature = "planted-bugs")]
pub fn plant(bug: Option<Bug>) {
    PLANTED.set(bug);
    assert_eq!(planted(), bug, "a release build has no planted bugs");
}

/// The bug that is planted in this thread, if one is.
#[inline]
pub fn planted() -> Option<Bug> {
    if ENABLED { PLANTED.get() } else { None }
}

/// Whether this bug is planted in this thread.
#[inline]
pub fn is_planted(bug: Bug) -> bool {
    planted() == Some(bug)
}
