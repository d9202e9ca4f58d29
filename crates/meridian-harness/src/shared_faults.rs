//! The profile, the timed faults and the clock of a run. They apply to each of its clusters,
//! including one that starts or is reset later.

use std::collections::BTreeMap;

use meridian_chaos::{Effect, Profile};
use meridian_proto::v1::{
    AdvanceClockRequest, ClearFaultsRequest, Fault, RemoveFaultRequest, SetProfileRequest,
};
use meridian_scenario::action::Heal;

use crate::connection::Connection;

#[derive(Default)]
pub(crate) struct SharedFaults {
    /// The first is the cluster that the application gets by default.
    clusters: Vec<Connection>,
    /// Others use the cluster too, so `heal: all` ends only the faults of this run.
    pub keeps_foreign_faults: bool,
    profile: Option<Profile>,
    /// Each with the time at which it began, by the first cluster's clock.
    faults: Vec<(Fault, i64)>,
    /// By whether sessions were kept.
    advanced_seconds: BTreeMap<bool, u64>,
}

impl SharedFaults {
    /// Adds a cluster with the next number, and brings it up to date.
    pub async fn add_cluster(&mut self, cluster: Connection) -> anyhow::Result<()> {
        self.clusters.push(cluster);
        let applied = self.apply_to(self.clusters.len() - 1).await;
        if applied.is_err() {
            self.clusters.pop();
        }
        applied
    }

    pub fn cluster(&self, number: usize) -> Connection {
        self.clusters[number].clone()
    }

    pub fn clusters(&self) -> &[Connection] {
        &self.clusters
    }

    /// Gives a new or reset cluster what the run has set so far.
    pub async fn apply_to(&self, number: usize) -> anyhow::Result<()> {
        let cluster = &self.clusters[number];
        for (keep_sessions, seconds) in &self.advanced_seconds {
            advance(cluster, *seconds, *keep_sessions).await?;
        }
        if let Some(profile) = self.profile {
            set_profile(cluster, profile).await?;
        }
        for (fault, began) in &self.faults {
            let elapsed_ms = self.clusters[0].clock.elapsed_ms().abs_diff(*began);
            let duration_ms = fault.duration_ms.map(|ms| ms.saturating_sub(elapsed_ms));
            if duration_ms != Some(0) {
                let remaining = Fault {
                    duration_ms,
                    ..fault.clone()
                };
                cluster.add_fault(remaining).await?;
            }
        }
        Ok(())
    }

    pub async fn add_fault(&mut self, fault: Fault) -> anyhow::Result<()> {
        if matches!(fault.effect, Some(Effect::ExpireMaterial(()))) {
            // It happens once, to a key that the other clusters may not have.
            return self.clusters[0].add_fault(fault).await;
        }
        let began = self.clusters[0].clock.elapsed_ms();
        for cluster in &self.clusters {
            cluster.add_fault(fault.clone()).await?;
        }
        self.faults.retain(|(other, _)| other.id != fault.id);
        self.faults.push((fault, began));
        Ok(())
    }

    pub async fn heal(&mut self, heal: &Heal) -> anyhow::Result<()> {
        if self.keeps_foreign_faults && *heal == Heal::All {
            for (Fault { id, .. }, _) in std::mem::take(&mut self.faults) {
                self.clusters[0]
                    .client
                    .remove_fault(RemoveFaultRequest { id })
                    .await?;
            }
            return self.set_profile(Profile::Instant).await;
        }
        match heal {
            Heal::All => (self.profile, self.faults) = (None, Vec::new()),
            Heal::One(id) => self.faults.retain(|(fault, _)| fault.id != *id),
        }
        for Connection { client, .. } in &self.clusters {
            match heal.clone() {
                Heal::All => drop(client.clear_faults(ClearFaultsRequest {}).await?),
                Heal::One(id) => drop(client.remove_fault(RemoveFaultRequest { id }).await?),
            }
        }
        Ok(())
    }

    pub async fn set_profile(&mut self, profile: Profile) -> anyhow::Result<()> {
        self.profile = Some(profile);
        for cluster in &self.clusters {
            set_profile(cluster, profile).await?;
        }
        Ok(())
    }

    pub async fn advance_clock(&mut self, seconds: u64, keep_sessions: bool) -> anyhow::Result<()> {
        for cluster in &self.clusters {
            advance(cluster, seconds, keep_sessions).await?;
        }
        *self.advanced_seconds.entry(keep_sessions).or_default() += seconds;
        Ok(())
    }
}

async fn set_profile(cluster: &Connection, profile: Profile) -> anyhow::Result<()> {
    let name = profile.name().to_owned();
    let request = SetProfileRequest { name };
    cluster.client.set_profile(request).await?;
    Ok(())
}

async fn advance(cluster: &Connection, seconds: u64, keep_sessions: bool) -> anyhow::Result<()> {
    let region = None;
    let request = AdvanceClockRequest {
        seconds,
        region,
        keep_sessions,
    };
    cluster.client.advance_clock(request).await?;
    Ok(())
}
