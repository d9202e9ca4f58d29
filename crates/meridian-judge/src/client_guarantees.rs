//! What a client of a multi-Region key with imported material can rely on, stated by its requests
//! and their responses. `meridian simulate --every-sequence` checks these.

use crate::guarantees::{Guarantee, Kind};

pub const IMPORT_STAYS: &str = "an import stays";
pub const SWITCH_NEEDS_MATERIAL: &str = "no switch without the material";
pub const DECRYPTS: &str = "decrypts in every region";
pub const RESTORE_IS_LOCAL: &str = "a restore harms no other region";
pub const RESTORE_KEEPS_POLICY: &str = "a restore enables no other policy";
pub const ROTATION_ENDS: &str = "an accepted rotation ends";
pub const STATUS_IS_TRUE: &str = "the status leads to a rotation";

pub const ALL: [Guarantee; 7] = [
    Guarantee {
        name: IMPORT_STAYS,
        title: "A successful import stays",
        description: "After ImportKeyMaterial succeeds, the region has that key material, unless a \
            deletion, an expiry or a restore overlapped the import or came later. A deletion of \
            pending material at the primary key lasts until you import it there again, and a \
            restore until the regions are in sync.",
        kind: Kind::Whole {
            impact: "A rotation waits for an import that has succeeded.",
        },
    },
    Guarantee {
        name: SWITCH_NEEDS_MATERIAL,
        title: "A rotation waits for missing key material",
        description: "A rotation does not switch while the primary key knows that a replica lacks \
            the new key material. Exceptions: as recorded on AWS, it does not wait for a region in \
            which the material is deleted or expires after RotateKeyOnDemand; nor for a replica \
            that you add after that request.",
        kind: Kind::Whole {
            impact: "A replica key becomes PendingImport, and rejects every Decrypt.",
        },
    },
    Guarantee {
        name: DECRYPTS,
        title: "A usable key stays usable, and decrypts everything",
        description: "A ciphertext decrypts in every region of its key, unless that region was \
            restored, has yet to get its first imports, or a client took the key or its material \
            away there.",
        kind: Kind::Whole {
            impact: "A failover to that region cannot read your data.",
        },
    },
    Guarantee {
        name: RESTORE_IS_LOCAL,
        title: "A restore harms no other region",
        description: "A restore never makes a key unusable in another region. Exception: a replica \
            that is newer than the backup has to import the material of a rotation that completes \
            before the restored region has heard of that replica.",
        kind: Kind::Whole {
            impact: "Restoring one region causes an outage in the others.",
        },
    },
    Guarantee {
        name: RESTORE_KEEPS_POLICY,
        title: "A restore enables no other key policy",
        description: "A restore never enables a key with a key policy that it did not have in that \
            region.",
        kind: Kind::Whole {
            impact: "A request that the key policy denied succeeds.",
        },
    },
    Guarantee {
        name: ROTATION_ENDS,
        title: "An accepted rotation ends",
        description: "A successful RotateKeyOnDemand ends in a rotation, or the key's status names \
            what you have to do. Exceptions: as recorded on AWS, it ends without a change if you \
            then delete its material at the primary key; and a restore can undo it.",
        kind: Kind::Whole {
            impact: "Waiting for the rotation never ends.",
        },
    },
    Guarantee {
        name: STATUS_IS_TRUE,
        title: "The status leads to a rotation",
        description: "If the status says that nothing blocks a rotation, one completes. Otherwise, \
            once the links work, each request that it names succeeds, and together they lead to a \
            key that rotates, up to AWS's limit of 25 rotations. Exception: a replica is left \
            without a primary if the old primary key is deleted after a move, and the new one is \
            restored to before that move and deleted before its region notices.",
        kind: Kind::Whole {
            impact: "A key is stuck, or `meridian key show` misleads you.",
        },
    },
];
