//! Injects faults into a node's disk. The thread that writes the log asks before each step.

use std::fmt;
use std::io;

use crate::engine::{Change, Engine};

/// Lets a step succeed or fail. It may block, like a slow disk.
pub trait DiskFaults: Send + Sync {
    /// Before something is written.
    ///
    /// # Errors
    /// The disk's. The node ends, unless the disk is full: then it asks again until there is room.
    fn before_write(&self) -> io::Result<()>;

    /// Before what was written is made durable.
    ///
    /// # Errors
    /// The disk's: the node ends.
    fn before_sync(&self) -> io::Result<()>;

    /// For health checks. It must not block.
    ///
    /// # Errors
    /// What a write would fail with. `TimedOut` if it would take too long.
    fn check(&self) -> io::Result<()> {
        Ok(())
    }
}

impl fmt::Debug for dyn DiskFaults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DiskFaults")
    }
}

/// An engine on a disk that has faults.
pub(crate) struct FaultyEngine {
    pub(crate) engine: Box<dyn Engine>,
    pub(crate) faults: std::sync::Arc<dyn DiskFaults>,
}

impl Engine for FaultyEngine {
    fn write(&mut self, changes: &[Change]) -> io::Result<()> {
        self.faults.before_write()?;
        self.engine.write(changes)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.faults.before_sync()?;
        self.engine.sync()
    }

    fn allocated_bytes(&self) -> u64 {
        self.engine.allocated_bytes()
    }
}
