//! Routes a request to its region: directly to a node of this process, or else to another process.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, PoisonError, RwLock, RwLockReadGuard};

use meridian_api::{Cluster, Kms};
use meridian_kms::RegionName;
use meridian_kms::iam::{GET_CALLER_IDENTITY, IssuedKey};
use meridian_raft::NodeId;

use crate::config::node_config::NodeConfig;
use crate::faults::active_faults::ActiveFaults;
use crate::peers::directory::Directory;
use crate::peers::remote_kms::RemoteKms;
use crate::peers::request_site::RequestSite;
use crate::routing::generation::CurrentGeneration;
use crate::routing::interception::{BeforeCall, InterceptedRegion, OnMessage};
use crate::routing::local_region::LocalRegion;
use crate::routing::new_region::{NewRegion, RegionStarterSlot};
use crate::serving::kms::NodeKms;

pub struct AllRegions {
    here: RwLock<BTreeMap<RegionName, Arc<LocalRegion>>>,
    directory: Arc<Directory>,
    faults: ActiveFaults,
    before_call: OnceLock<(BeforeCall, OnMessage)>,
    pub finds_races: AtomicBool,
    generation: CurrentGeneration,
    starter: RegionStarterSlot,
}

impl AllRegions {
    /// For a process of these nodes, none of which runs yet.
    pub fn new(
        directory: Arc<Directory>,
        faults: ActiveFaults,
        nodes: &[NodeConfig],
        generation: &CurrentGeneration,
    ) -> AllRegions {
        let all = AllRegions {
            here: RwLock::default(),
            directory,
            faults,
            before_call: OnceLock::new(),
            finds_races: AtomicBool::new(false),
            generation: generation.clone(),
            starter: RegionStarterSlot::default(),
        };
        all.add(nodes);
        all.set_ready(true);
        all
    }

    /// The process gets these nodes, which are all that it has of their regions. Calls to these
    /// regions wait for [`LocalRegion::set_ready`].
    pub fn add(&self, nodes: &[NodeConfig]) {
        let mut added: BTreeMap<&RegionName, Vec<NodeId>> = BTreeMap::new();
        for node in nodes {
            added.entry(&node.region).or_default().push(node.node_id);
        }
        let added = added.into_iter().map(|(name, nodes)| {
            let region = LocalRegion::new(self.site(name), &nodes, &self.generation, &self.starter);
            (name.clone(), Arc::new(region))
        });
        let mut here = self.here.write().unwrap_or_else(PoisonError::into_inner);
        here.extend(added);
    }

    pub fn site(&self, region: &RegionName) -> RequestSite {
        RequestSite {
            region: region.clone(),
            node: None,
            directory: self.directory.clone(),
            faults: self.faults.clone(),
        }
    }

    /// A region that has not started is none.
    pub fn remove(&self, name: &RegionName) {
        let mut here = self.here.write().unwrap_or_else(PoisonError::into_inner);
        if let Some(region) = here.remove(name) {
            region.set_ready(true);
        }
    }

    /// Makes calls to all regions wait, or lets them go on.
    pub fn set_ready(&self, is_ready: bool) {
        self.read().values().for_each(|it| it.set_ready(is_ready));
    }

    /// Waits until the cluster has its seed and no reset is under way.
    pub async fn ready(&self) {
        if let Some(home) = self.local(self.directory.home()) {
            home.ready().await;
        }
    }

    /// Runs `work` once the cluster is ready. `None` if a reset interrupts it.
    pub async fn between_resets<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let Some(home) = self.local(self.directory.home()) else {
            return Some(work.await);
        };
        let reset = home.when_ready(|| self.generation.get().reset).await;
        reset.unless_reset(work).await
    }

    /// The same, but starts `work` again after each reset that interrupts it.
    pub async fn retry_after_resets<F: Future>(&self, work: impl Fn() -> F) -> F::Output {
        loop {
            if let Some(result) = self.between_resets(work()).await {
                return result;
            }
        }
    }

    /// What starts regions on first use, if anything does.
    pub fn starter(&self) -> &RegionStarterSlot {
        &self.starter
    }

    /// Has this done before a region of this process gets a client's call, from now on.
    pub fn before_each_call(&self, before: BeforeCall, on_message: OnMessage) {
        let is_first = self.before_call.set((before, on_message)).is_ok();
        assert!(is_first, "a process has one interceptor");
    }

    /// The region, if it has nodes here.
    pub fn local(&self, name: &RegionName) -> Option<Arc<LocalRegion>> {
        self.read().get(name).cloned()
    }

    /// The regions that have nodes in this process.
    pub fn here(&self) -> BTreeMap<RegionName, Arc<LocalRegion>> {
        self.read().clone()
    }

    fn read(&self) -> RwLockReadGuard<'_, BTreeMap<RegionName, Arc<LocalRegion>>> {
        self.here.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Does this process have the node?
    pub fn has(&self, region: &RegionName, node: NodeId) -> bool {
        let region = self.local(region);
        region.is_some_and(|region| region.has(node))
    }

    /// A node of this process runs, or does not any more.
    pub fn set(&self, region: &RegionName, node: NodeId, kms: Option<NodeKms>) {
        if let Some(region) = self.local(region) {
            region.set(node, kms);
        }
    }
}

impl Cluster for AllRegions {
    fn region(&self, name: &str) -> Option<(RegionName, Arc<dyn Kms>)> {
        if let Some((name, region)) = self.read().get_key_value(name) {
            let region: Arc<dyn Kms> = match self.before_call.get() {
                None => region.clone(),
                Some((before, on_message)) => Arc::new(InterceptedRegion {
                    name: name.clone(),
                    region: region.clone(),
                    before: before.clone(),
                    on_message: on_message.clone(),
                    clock: self.faults.clock.clone(),
                }),
            };
            return Some((name.clone(), region));
        }
        let region: RegionName = name.parse().ok()?;
        if self.directory.nodes(&region).is_empty() {
            let new = NewRegion::of(name, &self.starter)?;
            return Some((region, Arc::new(new)));
        }
        let kms = RemoteKms {
            site: self.site(&region),
        };
        Some((region, Arc::new(kms)))
    }

    fn regions(&self) -> Vec<String> {
        let names = self.directory.names();
        names.iter().map(ToString::to_string).collect()
    }

    fn home(&self) -> Option<Arc<dyn Kms>> {
        let (_, kms) = self.region(self.directory.home().as_str())?;
        Some(kms)
    }

    fn request_arrived(&self, invocation: &str) {
        if let Some((_, on_message)) = self.before_call.get() {
            on_message(invocation);
        }
    }

    fn client_skipped_ms(&self) -> i64 {
        self.faults.clock.client_skipped_ms()
    }

    fn finds_races(&self) -> bool {
        self.finds_races.load(Ordering::Relaxed)
    }

    fn has_identity_fault(&self, region: &str) -> bool {
        self.faults.current().targets_operation(
            region,
            GET_CALLER_IDENTITY,
            self.faults.clock.now_ms(),
        )
    }

    fn holder(&self, region: &str, id: &str, token: Option<&str>) -> Option<IssuedKey> {
        let here = self.read();
        // Another process serves the region, or nobody does: any one here knows as much.
        let called = here.iter().find(|(name, _)| name.as_str() == region);
        let home = || here.get_key_value(self.directory.home());
        let (_, region) = called.or_else(home).or_else(|| here.first_key_value())?;
        region.pick()?.holder(id, token)
    }
}
