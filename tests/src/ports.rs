//! `PortBlock`: ports of one cluster, apart from those of every other. Their layout is that of
//! `deploy/local/cluster`, so that the tests of that script find its nodes.

use std::net::{Ipv4Addr, TcpListener};

use crate::node_name::{NodeName, REGIONS};

/// Node IDs go from 1 to this.
pub(crate) const ID_MAX: u64 = 5;

/// Blocks lie here, below the ports that systems hand out by themselves: a node
/// that is down must find its port free when it comes back.
const FIRST: u16 = 10_000;
const BLOCKS: u16 = 100;
const BLOCK: u16 = 200;

/// A cluster uses this many ports of its block at most.
const USED: u16 = 140;

/// A block of ports. Others keep off it until it is dropped.
pub(crate) struct PortBlock {
    first: u16,
    /// Listening here marks the block as taken.
    _mark: TcpListener,
}

impl PortBlock {
    /// Takes a block that nobody uses.
    pub(crate) fn take() -> PortBlock {
        let start = rand::random_range(0..BLOCKS);
        let blocks = (0..BLOCKS).map(|n| FIRST + (start + n) % BLOCKS * BLOCK);
        let mut free = blocks.filter_map(|first| {
            let mark = listen(first + USED)?;
            let free = (first..first + USED).all(|port| listen(port).is_some());
            free.then_some(PortBlock { first, _mark: mark })
        });
        free.next().expect("some block of ports is free")
    }

    pub(crate) fn cluster_endpoint(&self, region: &str) -> u16 {
        self.first + index(region)
    }

    pub(crate) fn node_endpoint(&self, node: NodeName) -> u16 {
        assert!(node.id <= ID_MAX, "{node} has no port");
        self.first + 11 + 10 * index(node.region) + node.id as u16
    }

    pub(crate) fn relay(&self, node: NodeName) -> u16 {
        self.node_endpoint(node) + 50
    }

    pub(crate) fn peer(&self, node: NodeName) -> u16 {
        self.node_endpoint(node) + 100
    }

    /// A port between those of the relays and those of the peers.
    pub(crate) fn random_spare(&self) -> u16 {
        self.first + rand::random_range(90..110)
    }
}

fn index(region: &str) -> u16 {
    let index = REGIONS.iter().position(|it| *it == region);
    index.expect("it is one of the regions") as u16
}

fn listen(port: u16) -> Option<TcpListener> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()
}
