//! The limits on what users write. `docs/reference/limits.md` lists them.

use std::fmt;
use std::time::Duration;

const KIB: u64 = 1024;
const MIB: u64 = 1024 * KIB;
const GIB: u64 = 1024 * MIB;

/// The largest size of one kind of file. A gzip file must also fit when it is unpacked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileLimit {
    /// The kind of file, with its article: "a scenario".
    pub kind: &'static str,
    pub bytes: u64,
}

impl FileLimit {
    pub const fn new(kind: &'static str, bytes: u64) -> FileLimit {
        FileLimit { kind, bytes }
    }
}

impl fmt::Display for FileLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let units = [(GIB, "GiB"), (MIB, "MiB"), (KIB, "KiB")];
        let fits = |(size, _): &(u64, &str)| self.bytes.is_multiple_of(*size);
        let (size, unit) = units.into_iter().find(fits).unwrap_or((1, "bytes"));
        write!(f, "{} {unit}", self.bytes / size)
    }
}

pub const SCENARIO_FILE: FileLimit = FileLimit::new("a scenario", 32 * MIB);
pub const SEED_FILE: FileLimit = FileLimit::new("a seed file", 32 * MIB);
pub const SEED_IMPORT_FILE: FileLimit = FileLimit::new("an input of `seed import`", 256 * MIB);
pub const CONFIGURATION_FILE: FileLimit = FileLimit::new("a configuration file", MIB);
pub const HISTORY_FILE: FileLimit = FileLimit::new("a history", 4 * GIB);
pub const SNAPSHOT_FILE: FileLimit = FileLimit::new("a snapshot", 4 * GIB);
pub const TRAIL_FILE: FileLimit = FileLimit::new("a CloudTrail log file", GIB);
pub const BASELINE_FILE: FileLimit = FileLimit::new("a baseline", 32 * MIB);
pub const KEY_FILE: FileLimit = FileLimit::new("a key file", 64 * KIB);
pub const CERTIFICATE_FILE: FileLimit = FileLimit::new("a certificate file", 4 * MIB);

/// Bytes in one line of a file that is read line by line.
pub const LINE_BYTES: usize = 64 * MIB as usize;
/// Levels of lists and maps in a YAML file.
pub const NESTING: usize = 64;
/// Values in a YAML file, with the names of fields and with every alias expanded.
pub const YAML_VALUES: usize = 3_000_000;
/// Values that the aliases of a YAML file repeat.
pub const YAML_ALIAS_VALUES: usize = 1_000_000;
/// Steps in a scenario's timeline.
pub const STEPS: usize = 100_000;
/// Keys in a scenario or a seed file.
pub const KEYS: usize = 100_000;
/// Repetitions of one step: `times`.
pub const TIMES: u32 = 1_000_000;
/// Clients in a scenario's workload.
pub const CLIENTS: u32 = 10_000;
/// Operations in a workload or a random simulation.
pub const OPERATIONS: u32 = 10_000_000;
/// Regions in a cluster.
pub const REGIONS: usize = 64;
/// The longest duration: 100 years.
pub const LONGEST_DURATION: Duration = Duration::from_secs(36_525 * 86_400);
/// The shortest duration other than zero.
pub const SHORTEST_DURATION: Duration = Duration::from_millis(1);
