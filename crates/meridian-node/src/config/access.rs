//! `Access`: who may call the nodes of a process, and how fast.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use anyhow::{Context as _, ensure};
use meridian_api::{Authentication, Throttle};
use meridian_emulators::local_kms::{Placement, read_any_seed};
use meridian_iam::Directory;
use meridian_input::file::read_secret_text;
use meridian_input::limits::SEED_FILE;
use meridian_kms::identity::{Account, IssuerKeys, Known};
use meridian_kms::{AccountId, Region};
use meridian_scenario::seed::{Authorization, Seed};

use crate::time::emulated_clock::EmulatedClock;

/// What a seed lists beside keys.
#[derive(Default)]
pub struct Principals {
    /// Those who can call, by ARN and access key.
    pub directory: Arc<Directory>,
    /// The same by account, as IAM takes them over when it first changes one.
    pub accounts: BTreeMap<AccountId, Arc<Account>>,
    /// The CloudHSM clusters that exist.
    pub clusters: BTreeSet<String>,
    pub issuer_keys: IssuerKeys,
}

impl Principals {
    /// These principals together with those that IAM has created in a region.
    pub fn known<'a>(&'a self, region: &'a Region) -> Known<'a> {
        Known {
            accounts: region.accounts(),
            directory: &self.directory,
            seeded: &self.accounts,
            clusters: &self.clusters,
        }
    }
}

/// Who may call, and how fast.
#[derive(Clone)]
pub struct Access {
    /// How callers prove who they are.
    pub authentication: Authentication,
    /// Users and roles that the seed lists.
    pub principals: Arc<Principals>,
    /// Who calls too fast; nobody when left out.
    pub throttle: Option<Arc<Throttle>>,
}

impl Access {
    /// Do callers have to prove who they are?
    pub fn is_enforced(&self) -> bool {
        matches!(self.authentication, Authentication::Enforced { .. })
    }

    /// From a seed, and a factor of AWS's request quotas.
    ///
    /// # Errors
    /// The seed's principals are invalid, or the factor is not more than 0.
    pub fn of(
        seed: Option<&Seed>,
        throttle: Option<f64>,
        clock: EmulatedClock,
    ) -> anyhow::Result<Access> {
        if let Some(factor) = throttle {
            ensure!(
                factor.is_finite() && factor > 0.0,
                "the factor for request quotas must be greater than 0, not {factor}"
            );
        }
        let principals = match seed {
            Some(seed) => Principals {
                directory: Arc::new(seed.directory()?),
                accounts: seed.accounts(),
                clusters: seed.cloud_hsm_clusters.clone(),
                issuer_keys: seed.issuer_keys()?,
            },
            None => Principals::default(),
        };
        let authentication = match seed.map(|seed| seed.authorization) {
            Some(Authorization::Enforced) => Authentication::enforced(principals.directory.clone()),
            Some(Authorization::Open) | None => Authentication::Open,
        };
        Ok(Access {
            authentication,
            principals: Arc::new(principals),
            throttle: throttle
                .map(|factor| Arc::new(Throttle::new(factor, move || clock.elapsed()))),
        })
    }
}

/// Reads a seed in Meridian's format or in that of local-kms.
///
/// # Errors
/// The file cannot be read or is wrong.
pub fn read_seed(file: &Path, placement: &Placement<'_>) -> anyhow::Result<Seed> {
    let text = read_secret_text(file, SEED_FILE)?;
    let place = format!("in the seed file {}", file.display());
    let seed = read_any_seed(&text, placement).with_context(|| place.clone())?;
    for warning in seed.warnings() {
        warn_once(format!("{place}: {warning}"));
    }
    Ok(seed)
}

/// A test run reads the same file for each of its clusters.
fn warn_once(warning: String) {
    static LOGGED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let mut logged = LOGGED.lock().unwrap_or_else(PoisonError::into_inner);
    if logged.insert(warning.clone()) {
        tracing::warn!("{warning}");
    }
}
