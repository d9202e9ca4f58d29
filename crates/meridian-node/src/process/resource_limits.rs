//! What the operating system lets a process do: how many files it may have open, and that nobody
//! finds its memory on a disk.

use std::sync::atomic::{AtomicBool, Ordering};

use meridian_api::ConnectionLimiter;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Clients get this part of the files that may be open. The rest is for other nodes and the disk.
const FOR_CLIENTS: (u64, u64) = (3, 4);

/// No process serves more clients, however many files it may open.
const CLIENTS_MAX: u64 = 20_000;

/// Room for as many clients as the limit on open files allows, which it raises as far as it may.
pub fn connection_limiter() -> ConnectionLimiter {
    let mut limit = getrlimit(Resource::Nofile);
    let wanted = Rlimit {
        current: limit.maximum,
        maximum: limit.maximum,
    };
    // Some systems have a lower limit than they say.
    if setrlimit(Resource::Nofile, wanted).is_ok() {
        limit = getrlimit(Resource::Nofile);
    }
    let (part, of) = FOR_CLIENTS;
    let files = limit.current.unwrap_or(u64::MAX);
    let clients = (files / of * part).min(CLIENTS_MAX);
    ConnectionLimiter::new(usize::try_from(clients).unwrap_or(usize::MAX))
}

static KEEPS_HARD_CORE_LIMIT: AtomicBool = AtomicBool::new(false);

/// For a process that starts other programs, which could never raise a hard limit again. Clusters
/// that start later turn core dumps off by the soft limit only.
pub fn keep_hard_core_limit() {
    KEEPS_HARD_CORE_LIMIT.store(true, Ordering::Relaxed);
}

/// Keeps the process's memory, in which there are keys, out of core dumps.
pub fn no_core_dumps() {
    let none = Rlimit {
        current: Some(0),
        maximum: match KEEPS_HARD_CORE_LIMIT.load(Ordering::Relaxed) {
            true => getrlimit(Resource::Core).maximum,
            false => Some(0),
        },
    };
    let result = setrlimit(Resource::Core, none);
    #[cfg(target_os = "linux")]
    let result = {
        use rustix::process::{DumpableBehavior, set_dumpable_behavior};
        result.and(set_dumpable_behavior(DumpableBehavior::NotDumpable))
    };
    if let Err(error) = result {
        tracing::warn!(%error, "cannot disable core dumps: a crash may write key material to disk");
    }
}
