//! Limits on the number of regions and nodes.

use anyhow::ensure;
use meridian_input::limits;

/// The ports of one region's nodes are numbered within ten.
const NODES_PER_REGION_MAX: u64 = 9;

/// Refuses a cluster of more regions than the limit.
pub fn check_region_count(regions: usize) -> anyhow::Result<()> {
    ensure!(
        regions <= limits::REGIONS,
        "the cluster would have {regions} regions, more than the limit of {}",
        limits::REGIONS
    );
    Ok(())
}

/// Refuses a region without nodes, or with more than the limit.
pub fn check_node_count(nodes: u64) -> anyhow::Result<()> {
    ensure!(
        (1..=NODES_PER_REGION_MAX).contains(&nodes),
        "a region must have from 1 to {NODES_PER_REGION_MAX} nodes, not {nodes}"
    );
    Ok(())
}
