//! What the system knows of a running process.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::time::Duration;

use anyhow::Context as _;

/// The kernel counts CPU time for other processes in hundredths of a second.
const TICK_MICROS: u64 = 10_000;

/// CPU time that a process has used so far, in microseconds, in user and
/// kernel mode.
///
/// # Errors
/// There is no such process.
pub fn cpu_micros(pid: u32) -> anyhow::Result<u64> {
    let path = format!("/proc/{pid}/stat");
    let text = std::fs::read_to_string(&path).with_context(|| format!("reading {path}"))?;
    // The second field is the program's name, which may hold anything.
    let (_, fields) = text
        .rsplit_once(')')
        .context("no name in the status of a process")?;
    let ticks = |at: usize| -> anyhow::Result<u64> {
        let field = fields
            .split_whitespace()
            .nth(at)
            .context("too few fields")?;
        Ok(field.parse()?)
    };
    Ok((ticks(11)? + ticks(12)?) * TICK_MICROS)
}

/// What the scheduler has counted.
#[derive(Clone, Copy, Default)]
pub struct Usage {
    pub cpu: Duration,
    /// How often a thread was given a core.
    pub wakeups: u64,
}

/// The usage of each thread of a process. It is exact, where [`cpu_micros`] counts in steps of
/// 10 ms, but it lacks the threads that have ended.
pub struct ThreadUsage(BTreeMap<OsString, Usage>);

impl ThreadUsage {
    /// # Errors
    /// There is no such process, or the kernel keeps no statistics of its scheduler.
    pub fn of(pid: u32) -> anyhow::Result<ThreadUsage> {
        let path = format!("/proc/{pid}/task");
        let mut threads = BTreeMap::new();
        for thread in std::fs::read_dir(&path).with_context(|| format!("reading {path}"))? {
            let thread = thread?;
            // It may just have ended.
            let Ok(text) = std::fs::read_to_string(thread.path().join("schedstat")) else {
                continue;
            };
            let fields: Vec<&str> = text.split_whitespace().collect();
            let [cpu_nanos, _waited, wakeups] = fields[..] else {
                anyhow::bail!("unexpected statistics of a thread in {path}: {text}");
            };
            let usage = Usage {
                cpu: Duration::from_nanos(cpu_nanos.parse()?),
                wakeups: wakeups.parse()?,
            };
            threads.insert(thread.file_name(), usage);
        }
        anyhow::ensure!(!threads.is_empty(), "no thread in {path} has a schedstat");
        Ok(ThreadUsage(threads))
    }

    /// What all threads together have used since then.
    pub fn since(&self, earlier: &ThreadUsage) -> Usage {
        let mut sum = Usage::default();
        for (thread, now) in &self.0 {
            let before = earlier.0.get(thread).copied().unwrap_or_default();
            sum.cpu += now.cpu.saturating_sub(before.cpu);
            sum.wakeups += now.wakeups.saturating_sub(before.wakeups);
        }
        sum
    }
}

/// Memory of a process that is resident, in bytes.
///
/// # Errors
/// There is no such process.
pub fn resident_bytes(pid: u32) -> anyhow::Result<u64> {
    status_bytes(pid, "VmRSS:")
}

/// The most memory of a process that has been resident, in bytes.
///
/// # Errors
/// There is no such process.
pub fn peak_resident_bytes(pid: u32) -> anyhow::Result<u64> {
    status_bytes(pid, "VmHWM:")
}

fn status_bytes(pid: u32, label: &str) -> anyhow::Result<u64> {
    let path = format!("/proc/{pid}/status");
    let text = std::fs::read_to_string(&path).with_context(|| format!("reading {path}"))?;
    let line = text.lines().find_map(|line| line.strip_prefix(label));
    let kib = line
        .and_then(|line| line.trim().strip_suffix(" kB"))
        .with_context(|| format!("no {label} in {path}"))?;
    Ok(kib.trim().parse::<u64>()? * 1024)
}
