//! The faults that hold up a change to a key, and reads that have not seen the change.

use meridian_kms::{Key, KeyRef, KeyState, Operation, ReasonKind};
use meridian_proto::v1::stretch::Phase;

use super::evidence::{ClusterFacts, Evidence, distinct, without_negligible};
use super::outage::hinders_commits;
use super::outcome::{Cause, Explanation};
use crate::action::{Action, OnKey};
use crate::{Fault, ReplicationMessage, key_names};

impl ClusterFacts {
    /// The faults that block a message, or else those that delay it.
    pub(super) fn on_route(
        &self,
        key: Option<&KeyRef>,
        (from, to): (&str, &str),
        message: ReplicationMessage,
    ) -> Vec<&Fault> {
        let sender = self.state(from).or(self.state(to));
        let names = sender
            .zip(key)
            .map(|(state, key)| key_names(state, key))
            .unwrap_or_default();
        let (mut blocking, mut delaying) = (Vec::new(), Vec::new());
        for fault in distinct([self.faults_in(from), self.faults_in(to)].concat()) {
            match fault.replication_delay(&names, (from, to), message) {
                Some(delay) if delay.blocks => blocking.push(fault),
                Some(_) => delaying.push(fault),
                None if fault.is_on_single_nodes() && hinders_commits(fault) => {
                    delaying.push(fault)
                }
                None => {}
            }
        }
        if blocking.is_empty() {
            without_negligible(delaying)
        } else {
            blocking
        }
    }

    /// The faults that hold up what one region has to tell another about a key.
    pub(super) fn on_changes(&self, key: &KeyRef, (from, to): (&str, &str)) -> Vec<&Fault> {
        let Some(sent) = self.key_in(from, key) else {
            return Vec::new();
        };
        let shared = &sent.shared;
        let message = if shared.hand_over.is_some() {
            ReplicationMessage::Changes(Phase::Updating)
        } else if !sent.is_primary() {
            let imported = shared.pending().filter(|it| sent.sealed(&it.id).is_some());
            imported.map_or(ReplicationMessage::Report, |it| {
                ReplicationMessage::Imported(it.id)
            })
        } else if self.key_in(to, key).is_none() {
            ReplicationMessage::Changes(Phase::Creating)
        } else if shared.rotation.is_some() {
            ReplicationMessage::Changes(Phase::Prepare)
        } else {
            ReplicationMessage::Changes(Phase::Unspecified)
        };
        self.on_route(Some(key), (from, to), message)
    }

    /// The faults that hold up unconfirmed changes to a key, from or to a region.
    pub(super) fn on_unconfirmed(&self, key: &KeyRef, region: &str) -> Vec<&Fault> {
        let routes = self.states.iter().flat_map(|sender| {
            let receivers = sender.behind_with(key);
            receivers.map(|to| (sender.name().as_str(), to.as_str()))
        });
        let here = routes.filter(|(from, to)| (*from == region) != (*to == region));
        distinct(here.flat_map(|it| self.on_changes(key, it)).collect())
    }

    /// The faults that have expired material which a key still lacks.
    pub(super) fn on_expiry(&self, key: &KeyRef, region: &str) -> Vec<&Fault> {
        let expired = self.expired.iter().filter(|it| {
            let expires = || self.key_in(region, key)?.held.get(&it.material)?.expires;
            it.key == *key && it.fault.region() == Some(region) && expires() == Some(it.expired_at)
        });
        expired.map(|it| &*it.fault).collect()
    }

    /// The faults that keep a replica key in the state Creating.
    pub(super) fn on_creation(&self, region: &str) -> Vec<&Fault> {
        let mut faults = self.faults_in(region);
        faults.retain(|it| matches!(it.action(), Action::Key(OnKey::SlowReplicas(_))));
        faults
    }

    /// The faults that keep a key's rotation from ending, if one is running.
    pub(super) fn on_rotation(&self, key: &KeyRef) -> Vec<&Fault> {
        let Some(rotating) = self.newest(key).filter(|it| it.shared.rotation.is_some()) else {
            return Vec::new();
        };
        let primary = rotating.shared.primary.as_str();
        let mut faults = self.faults_in(primary);
        faults.retain(|it| matches!(it.action(), Action::Key(OnKey::SlowRotations(_))));
        let own_preparation = self.on_changes(key, (primary, primary)).into_iter();
        faults.extend(own_preparation.filter(|it| matches!(it.action(), Action::Key(_))));
        faults.extend(self.on_unconfirmed(key, primary));
        distinct(faults)
    }

    /// The faults that hold up a change to a key in a region, or have made one.
    pub(super) fn on_pending_changes(&self, key: &KeyRef, region: &str) -> Vec<&Fault> {
        let Some(state) = self.state(region) else {
            return Vec::new();
        };
        let mut faults = self.on_unconfirmed(key, region);
        faults.extend(self.on_rotation(key));
        faults.retain(|it| !it.is_on_single_nodes());
        faults.extend(self.on_expiry(key, region));
        if state
            .key(key)
            .is_some_and(|it| it.state(state.name()) == KeyState::Creating)
        {
            faults.extend(self.on_creation(region));
        }
        faults
    }

    /// The faults that prolong a wait for a key in a region. A replica also waits for what its
    /// primary has yet to hear.
    pub fn prolonging_wait(&self, key: &KeyRef, region: &str) -> Vec<&Fault> {
        let mut faults = self.on_pending_changes(key, region);
        if let Some(shared) = self
            .newest(key)
            .map(|it| &it.shared)
            .filter(|it| it.pending().is_some())
        {
            faults.extend(self.on_pending_changes(key, shared.primary.as_str()));
        }
        distinct(faults)
    }
}

/// A response lacked a change that another region had made.
pub(super) fn old_data(evidence: &Evidence<'_>) -> Option<Explanation> {
    let (cluster, region, key) = (evidence.cluster, evidence.region, evidence.key?);
    let (here, newest) = (cluster.key_in(region, &key)?, cluster.newest(&key)?);
    if here.shared.version == newest.shared.version {
        return unheard_imports(evidence, here);
    }
    let missed = missed_change(Operation::from_name(evidence.operation)?, here, newest)?;
    let primary = newest.shared.primary.as_str();
    let text = format!("{region} had not yet heard from {primary} of {missed}.");
    let explanation = Explanation::new(Cause::ChangeNotReplicated, ReasonKind::Other, text);
    Some(explanation.delayed_by(&cluster.on_changes(&key, (primary, region))))
}

/// The primary listed material as waiting for imports that every replica had made.
fn unheard_imports(evidence: &Evidence<'_>, primary: &Key) -> Option<Explanation> {
    let (cluster, region, key) = (evidence.cluster, evidence.region, &primary.key);
    if evidence.operation != Operation::ListKeyRotations.name() || !primary.is_primary() {
        return None;
    }
    let material = &primary.shared.pending()?.id;
    let replicas: Vec<&str> = primary
        .shared
        .lacking(material, primary.reports())
        .map(|it| it.as_str())
        .collect();
    let has_imported = |it: &&str| {
        cluster
            .key_in(it, key)
            .is_some_and(|it| it.sealed(material).is_some())
    };
    (!replicas.is_empty() && replicas.iter().all(has_imported)).then(|| {
        let text = format!(
            "{region} had not yet heard of the import into {}.",
            replicas.join(", ")
        );
        let faults = replicas
            .iter()
            .flat_map(|it| cluster.on_changes(key, (it, region)));
        Explanation::new(Cause::ImportNotReplicated, ReasonKind::Other, text)
            .delayed_by(&distinct(faults.collect()))
    })
}

/// The change that an operation would have shown.
fn missed_change(operation: Operation, old: &Key, new: &Key) -> Option<&'static str> {
    let (old, new) = (&old.shared, &new.shared);
    let has_rotated = old.current().map(|it| it.id) != new.current().map(|it| it.id);
    match operation {
        Operation::DescribeKey if old.primary != new.primary || old.replicas != new.replicas => {
            Some("a change to the key's regions")
        }
        Operation::DescribeKey
        | Operation::Encrypt
        | Operation::GenerateDataKey
        | Operation::GenerateDataKeyWithoutPlaintext
        | Operation::GenerateDataKeyPair
        | Operation::GenerateDataKeyPairWithoutPlaintext => {
            has_rotated.then_some("the current key material")
        }
        Operation::ListKeyRotations => {
            (old.materials != new.materials).then_some("a change to the key material")
        }
        Operation::GetKeyRotationStatus => {
            (old.automatic != new.automatic).then_some("a change to automatic rotation")
        }
        _ => None,
    }
}
