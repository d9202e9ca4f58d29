//! Requests to the nodes of a [`LocalCluster`].

use meridian_proto::v1::chaos_client::ChaosClient;
use meridian_proto::v1::{AddFaultRequest, ClearFaultsRequest, Fault};

use super::{LocalCluster, TIMEOUT};
use crate::client::Client;
use crate::entrances::Entrances;
use crate::eventually::eventually;
use crate::gauges::Gauges;
use crate::http;
use crate::node_name::{NodeName, REGIONS};

impl LocalCluster {
    /// Waits until every region has a leader.
    pub async fn wait_until_healthy(&self) {
        self.healthy_at(&self.front_door(REGIONS[0])).await;
    }

    /// Waits until a node that was started again says that every region has a leader.
    pub async fn wait_until_back(&self, place: NodeName) {
        self.healthy_at(&self.address(place)).await;
    }

    async fn healthy_at(&self, address: &str) {
        let look = async || http::get(address, "/health").await;
        let healthy = |answer: &Result<(u16, String), _>| matches!(answer, Ok((200, _)));
        let answer = eventually("every region has a leader", TIMEOUT, look, healthy).await;
        answer.expect("it was accepted");
    }

    /// A client of a region through its own front door.
    pub fn client(&self, region: &'static str) -> Client {
        Client::new(region, &self.front_door(region))
    }

    /// A client of one node.
    pub fn client_of(&self, place: NodeName) -> Client {
        Client::new(place.region, &self.address(place))
    }

    /// All ways into a region.
    pub fn entrances(&self, region: &'static str) -> Entrances {
        let doors = REGIONS.map(|door| Client::new(region, &self.front_door(door)));
        let nodes = NodeName::of(region).map(|place| self.client_of(place));
        Entrances::new(doors.into_iter().chain(nodes).collect())
    }

    /// Makes a fault active, through whichever front door answers; whether one
    /// did.
    pub async fn add_fault(&self, fault: &Fault) -> bool {
        for region in REGIONS {
            let Ok(mut chaos) = ChaosClient::connect(self.door_url(region)).await else {
                continue;
            };
            let fault = Some(fault.clone());
            if chaos.add_fault(AddFaultRequest { fault }).await.is_ok() {
                return true;
            }
        }
        false
    }

    /// Ends all faults, by every front door, since a node that was down may know
    /// of one that the others have forgotten; whether all doors answered.
    pub async fn clear_faults(&self) -> bool {
        for region in REGIONS {
            let Ok(mut chaos) = ChaosClient::connect(self.door_url(region)).await else {
                return false;
            };
            if chaos.clear_faults(ClearFaultsRequest {}).await.is_err() {
                return false;
            }
        }
        true
    }

    fn door_url(&self, region: &'static str) -> String {
        format!("http://{}", self.front_door(region))
    }

    /// What a node says of itself; nothing while it is down.
    pub async fn gauges(&self, place: NodeName) -> Option<Gauges> {
        let (_, page) = self.page(place, "/metrics").await?;
        Some(Gauges::parse(&page))
    }

    /// A page of a node, with its status code; nothing while it is down.
    pub async fn page(&self, place: NodeName, path: &str) -> Option<(u16, String)> {
        http::get(&self.address(place), path).await.ok()
    }

    /// The node that leads a region: those of its nodes that run agree on it.
    pub async fn leader(&self, region: &'static str) -> NodeName {
        let look = async || {
            let mut named = Vec::new();
            for place in NodeName::of(region) {
                named.extend(self.gauges(place).await.map(|gauges| gauges.leader()));
            }
            named
        };
        // Two are a majority: a single one may not know that it was deposed.
        let agreed = |named: &Vec<u64>| {
            named.len() > 1 && named[0] != 0 && named.iter().all(|id| *id == named[0])
        };
        let named = eventually("the nodes name one leader", TIMEOUT, look, agreed).await;
        let id = named[0];
        NodeName { region, id }
    }
}
