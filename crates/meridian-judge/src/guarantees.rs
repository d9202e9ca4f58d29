//! The title and meaning of every guarantee, for the terminal, the report and the manual.

/// A property that Meridian checks of its own cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Guarantee {
    /// The name in JSON, JUnit and `invariants:`. Programs match on it, so it never changes.
    pub name: &'static str,
    /// A few plain words to show to people.
    pub title: &'static str,
    /// What is guaranteed, in one sentence.
    pub description: &'static str,
    pub kind: Kind,
}

/// Whether a name stands for a whole guarantee or for one of its checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A violation can carry this name.
    Whole {
        /// What a violation means for an application, in one sentence.
        impact: &'static str,
    },
    /// A check that is counted separately. Its violations carry the name of the guarantee `of`.
    Part { of: &'static str },
}

/// A duration that is measured during a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    /// The member of [`Timings`](crate::Timings) in JSON.
    pub name: &'static str,
    /// A few plain words to show to people.
    pub title: &'static str,
    /// What is measured, in one sentence.
    pub description: &'static str,
}

/// The guarantee or check with this name.
pub fn find(name: &str) -> Option<&'static Guarantee> {
    ALL.iter()
        .chain(&crate::client_guarantees::ALL)
        .find(|it| it.name == name)
}

const R1: &str = "R1 import before rotate";
const R2: &str = "R2 decryptable everywhere";
const R5: &str = "R5 nothing acknowledged is lost";
const R7: &str = "R7 convergence";
const R8: &str = "R8 independence";
const KEY_STATES: &str = "key states";

/// The name of "Writes reach other regions before they return".
pub const WRITES_WAIT: &str = "writes wait for other regions";
/// The name of "Waiting for other regions is bounded".
pub const BOUNDED_WAITS: &str = "bounded waits for other regions";
/// The name of "IAM requests see earlier writes".
pub const IAM_CONSISTENCY: &str = "IAM consistency";

/// Guarantees that a history has too little information to check. Whoever runs the cluster checks
/// them, and reports a violation with [`Judge::object`](crate::Judge::object).
pub const OUTSIDE_HISTORY: [&str; 4] = [
    crate::ONE_STATE_PER_INDEX,
    WRITES_WAIT,
    BOUNDED_WAITS,
    IAM_CONSISTENCY,
];

/// Every name that a [`Verdict`](crate::Verdict) can hold. Each guarantee is followed by its checks.
pub const ALL: &[Guarantee] = &[
    Guarantee {
        name: R1,
        title: "Rotation waits for every region",
        description: "A region encrypts with new key material only after every region of the key \
            has imported it and has prepared for the rotation.",
        kind: Kind::Whole {
            impact: "Data encrypted in one region may fail to decrypt in another.",
        },
    },
    Guarantee {
        name: "R1, at accept",
        title: "Rotation starts after all imports",
        description: "The primary key accepts a rotation to imported key material only if every \
            region of the key has imported it.",
        kind: Kind::Part { of: R1 },
    },
    Guarantee {
        name: "R1, at switch",
        title: "Rotation completes after all regions prepare",
        description: "The primary key switches to the new key material only after every replica \
            key has prepared for it.",
        kind: Kind::Part { of: R1 },
    },
    Guarantee {
        name: R2,
        title: "Ciphertexts decrypt in every region",
        description: "Every region in which the key is usable and has the key material decrypts \
            a ciphertext to its original plaintext.",
        kind: Kind::Whole {
            impact: "Decrypt rejects a valid ciphertext, or returns the wrong plaintext.",
        },
    },
    Guarantee {
        name: "R2, before this region has switched",
        title: "Ciphertexts decrypt during a rotation",
        description: "A region that still encrypts with the old key material already decrypts \
            ciphertexts made with the new one.",
        kind: Kind::Part { of: R2 },
    },
    Guarantee {
        name: "R3 never backwards",
        title: "Keys never revert",
        description: "A region never returns to an older version of a key or makes old key \
            material current again, unless it is restored from a backup.",
        kind: Kind::Whole {
            impact: "A completed rotation or another change to a key is undone.",
        },
    },
    Guarantee {
        name: "R4 one primary",
        title: "One primary region at a time",
        description: "Only one region at a time can change the shared properties of a \
            multi-Region key, unless a restored region hands the role over a second time before it \
            notices the restore.",
        kind: Kind::Whole {
            impact: "Two regions can accept conflicting changes, such as different rotations.",
        },
    },
    Guarantee {
        name: R5,
        title: "Acknowledged writes are durable",
        description: "A successful import or deletion of key material stays in effect, a key \
            disappears only after its scheduled deletion, and a rejected write has no effect.",
        kind: Kind::Whole {
            impact: "A response does not tell you whether the write took effect.",
        },
    },
    Guarantee {
        name: "R5, a definite error",
        title: "Rejected writes have no effect",
        description: "A write that fails with a definite error, unlike one that times out, \
            changes nothing.",
        kind: Kind::Part { of: R5 },
    },
    Guarantee {
        name: "R5, a key that is gone",
        title: "Keys disappear only when deleted",
        description: "A key disappears from a region only from the state PendingDeletion.",
        kind: Kind::Part { of: R5 },
    },
    Guarantee {
        name: "R5, an acknowledged deletion",
        title: "Deleted key material stays deleted",
        description: "After DeleteImportedKeyMaterial succeeds, the key material is absent until \
            it is imported again.",
        kind: Kind::Part { of: R5 },
    },
    Guarantee {
        name: "R5, an acknowledged import",
        title: "Imported key material stays imported",
        description: "After ImportKeyMaterial succeeds, key material without an expiration date \
            is present until it is deleted.",
        kind: Kind::Part { of: R5 },
    },
    Guarantee {
        name: "R6 bytes stay home",
        title: "Imported key material stays in its region",
        description: "No replication message contains imported key material, in plaintext or \
            encrypted.",
        kind: Kind::Whole {
            impact: "A region receives key material that you did not import there.",
        },
    },
    Guarantee {
        name: R7,
        title: "Regions converge after faults",
        description: "After the last fault ends, all regions agree on each key, and no \
            replication, rotation or change of the primary region is left unfinished.",
        kind: Kind::Whole {
            impact: "Regions stay out of sync, or a key is stuck in Creating or Updating.",
        },
    },
    Guarantee {
        name: "R7, waiting material",
        title: "Pending key material has the right state",
        description: "After the last fault ends, pending key material is PENDING_ROTATION if and \
            only if every region of the key has it.",
        kind: Kind::Part { of: R7 },
    },
    Guarantee {
        name: "R7 convergence in bounded time",
        title: "Changes replicate within 20 s",
        description: "A change to a multi-Region key reaches each replica key within 20 seconds \
            while no fault affects the two regions.",
        kind: Kind::Whole {
            impact: "Waiting for a replica key can time out although no fault is active.",
        },
    },
    Guarantee {
        name: R8,
        title: "An isolated region keeps serving",
        description: "A healthy region that is partitioned from all others still serves every \
            operation except ReplicateKey and UpdatePrimaryRegion.",
        kind: Kind::Whole {
            impact: "An outage of other regions makes requests fail in a healthy region.",
        },
    },
    Guarantee {
        name: "R8, every link disturbed",
        title: "A region with degraded links keeps serving",
        description: "A healthy region also keeps serving when every link to other regions has a \
            fault, such as latency or message loss.",
        kind: Kind::Part { of: R8 },
    },
    Guarantee {
        name: "an ambiguous ReplicateKey",
        title: "ReplicateKey is all or nothing",
        description: "A ReplicateKey request with an unknown outcome, such as a timeout, \
            eventually leaves either a complete replica key or none.",
        kind: Kind::Whole {
            impact: "A replica key is stuck in Creating, or is listed but does not exist.",
        },
    },
    Guarantee {
        name: KEY_STATES,
        title: "Key state transitions are valid",
        description: "The state of a key changes only in the ways that AWS documents.",
        kind: Kind::Whole {
            impact: "Your application sees a sequence of key states that AWS KMS never produces.",
        },
    },
    Guarantee {
        name: "a primary goes last",
        title: "The primary key is deleted last",
        description: "A primary key is deleted only after all its replica keys.",
        kind: Kind::Part { of: KEY_STATES },
    },
    Guarantee {
        name: "linearizable per key",
        title: "Key updates are linearizable",
        description: "Within a region, requests that read or change a key's description, enabled \
            state or scheduled deletion behave as if they ran one at a time.",
        kind: Kind::Whole {
            impact: "DescribeKey misses a completed write although no fault allows a stale read.",
        },
    },
    Guarantee {
        name: "materials of a set",
        title: "Key material follows the rotation rules",
        description: "A key has at most one current and one pending key material, gets new key \
            material at the primary key first, and accepts at most 25 on-demand rotations.",
        kind: Kind::Whole {
            impact: "ListKeyRotations shows a state that AWS KMS never produces.",
        },
    },
    Guarantee {
        name: "mixed window",
        title: "Regions switch key material within 20 s",
        description: "After one region switches to new key material, each other region follows \
            within 20 seconds while no fault affects the two regions.",
        kind: Kind::Whole {
            impact: "A region keeps encrypting with the old key material after a rotation.",
        },
    },
    Guarantee {
        name: "no read is staler than allowed",
        title: "Stale reads are bounded",
        description: "Encrypt never uses a view of a key that is older than the active `stale` \
            fault or profile allows.",
        kind: Kind::Whole {
            impact: "Your application is tested against staler reads than you configured.",
        },
    },
    Guarantee {
        name: "one ID for the same bytes",
        title: "Key material IDs match across regions",
        description: "The same imported key material has the same ID in every region of a key, \
            and different key material has a different ID.",
        kind: Kind::Whole {
            impact: "Comparing KeyMaterialId between regions gives the wrong result.",
        },
    },
    Guarantee {
        name: crate::ONE_STATE_PER_INDEX,
        title: "Nodes of a region agree",
        description: "All nodes of a region reach the same state after applying the same Raft log \
            entries.",
        kind: Kind::Whole {
            impact: "The response depends on which node serves the request.",
        },
    },
    Guarantee {
        name: "sessions",
        title: "Reads are monotonic",
        description: "A client that stays on one node never sees a key return to older key \
            material, even after a restart, unless a fault allows a stale read.",
        kind: Kind::Whole {
            impact: "Encrypt or GenerateDataKey uses the old key material after the new one.",
        },
    },
    Guarantee {
        name: WRITES_WAIT,
        title: "Writes reach other regions before they return",
        description: "A write to a primary key or to IAM returns only after each other region has \
            it, unless 500 ms have passed, a fault affects that region or it has no leader. Only \
            the simulator checks this.",
        kind: Kind::Whole {
            impact: "A test without faults sees replication lag.",
        },
    },
    Guarantee {
        name: BOUNDED_WAITS,
        title: "Waiting for other regions is bounded",
        description: "A write waits at most 500 ms for other regions after its commit, and \
            ReplicateKey at most 500 ms more before it. Neither waits for a region that is cut \
            off. Only the simulator checks this.",
        kind: Kind::Whole {
            impact: "A slow or unreachable region delays writes in a healthy one.",
        },
    },
    Guarantee {
        name: IAM_CONSISTENCY,
        title: "IAM requests see earlier writes",
        description: "An IAM write takes effect at most once. If it succeeds, every later IAM \
            request sees it, and every region has it after the last fault ends. Only the \
            simulator checks this.",
        kind: Kind::Whole {
            impact: "A user that you created is missing, or two requests create the same user.",
        },
    },
];

/// Every duration in a [`Verdict`](crate::Verdict).
pub const TIMINGS: &[Timing] = &[
    Timing {
        name: "mixed_window",
        title: "Rotation lag",
        description: "The time from the first region to the last one switching to new key \
            material, during which regions encrypt with different key material.",
    },
    Timing {
        name: "mixed_window_by_pair",
        title: "Rotation lag by region pair",
        description: "The time from the first region to one other region switching to new key \
            material.",
    },
    Timing {
        name: "convergence",
        title: "Replication lag",
        description: "The time from a change at the primary key until the last replica key has it.",
    },
    Timing {
        name: "convergence_after_healing",
        title: "Catch-up time after faults",
        description: "For changes that were still in transit when the last fault ended, the time \
            from then until the last replica key has them.",
    },
];
