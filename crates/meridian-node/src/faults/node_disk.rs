//! The disk of a node with its faults injected.

use std::io;
use std::time::{Duration, Instant};

use meridian_chaos::Condition;
use meridian_kms::RegionName;
use meridian_raft::{DiskFaults, NodeId, STALL_MAX};

use crate::faults::active_faults::ActiveFaults;

/// How often a slow disk checks whether its fault has ended.
const CHECK_EVERY: Duration = Duration::from_millis(20);

/// A node's disk, as its faults have it.
pub struct NodeDisk {
    pub region: RegionName,
    pub node: NodeId,
    /// What is wrong.
    pub faults: ActiveFaults,
}

impl NodeDisk {
    fn condition(&self) -> Condition {
        self.faults.condition(self.region.as_str(), self.node)
    }
}

impl DiskFaults for NodeDisk {
    fn before_write(&self) -> io::Result<()> {
        match self.condition().disk_full {
            true => Err(io::ErrorKind::StorageFull.into()),
            false => Ok(()),
        }
    }

    fn check(&self) -> io::Result<()> {
        self.before_write()?;
        let condition = self.condition();
        if condition.flush_fails {
            return Err(io::ErrorKind::Other.into());
        }
        match Duration::from_millis(condition.disk_delay_ms) >= STALL_MAX {
            true => Err(io::ErrorKind::TimedOut.into()),
            false => Ok(()),
        }
    }

    fn before_sync(&self) -> io::Result<()> {
        let condition = self.condition();
        if condition.flush_fails {
            return Err(io::Error::other(
                "fsync failed because of the injected fault fail-flush",
            ));
        }
        // The log's writer has a thread to itself. The delay ends with its fault, so that a reset
        // does not have to wait for it.
        let (began, mut delay_ms) = (Instant::now(), condition.disk_delay_ms);
        loop {
            let left = Duration::from_millis(delay_ms).saturating_sub(began.elapsed());
            if left.is_zero() {
                return Ok(());
            }
            std::thread::sleep(left.min(CHECK_EVERY));
            delay_ms = delay_ms.min(self.condition().disk_delay_ms);
        }
    }
}
