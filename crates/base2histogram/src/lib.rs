//! Replaces openraft's histogram library with one that records nothing.
//!
//! openraft always fills histograms of its batch sizes, but they can only be read with its feature
//! `runtime-stats`, which Meridian does not use. For the first histogram, base2histogram 0.2.3 and
//! 0.2.4 build the lookup tables of all 16 precisions, which take 27 MB in every process.
//!
//! This crate has only the names that openraft needs to compile. Delete it, and `[patch.crates-io]`
//! in the workspace's manifest, when the library builds just the table that is used.

use std::fmt;
use std::marker::PhantomData;

/// Discards all values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Histogram<T = ()>(PhantomData<T>);

impl<T> Histogram<T> {
    pub fn new() -> Self {
        Self(PhantomData)
    }

    pub fn record(&mut self, _value: u64) {}

    pub fn record_n(&mut self, _value: u64, _count: u64) {}

    pub fn percentile_stats(&self) -> PercentileStats {
        PercentileStats::default()
    }
}

/// All zero.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PercentileStats {
    pub samples: u64,
    pub p50: u64,
    pub p90: u64,
    pub p99: u64,
    pub p99_9: u64,
}

impl fmt::Display for PercentileStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("not recorded")
    }
}

/// Cannot be displayed, so that openraft does not compile with `runtime-stats` and this crate.
#[derive(Default)]
pub struct AsciiChart;

impl AsciiChart {
    pub fn new() -> Self {
        Self
    }

    pub fn add(self, _name: &str, _histogram: Histogram) -> Self {
        self
    }
}
