//! Finds a cluster: a new process, one that is reset and reused, one that `meridian test` lends, or
//! the one that `MERIDIAN_ENDPOINT` names.

use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::SystemTime;

use serde_json::json;

use crate::process::ClusterProcess;
use crate::transport::{elements, send, text};
use crate::{Cluster, Environment, Error, REGIONS};

const IDLE_PROCESSES_MAX: usize = 16;

/// The regions that a process was started with, its seed file, and when that was last changed.
type PoolKey = (Vec<String>, Option<PathBuf>, Option<SystemTime>);
type Pool = Vec<(PoolKey, ClusterProcess)>;

/// Processes that no test uses, the least recently used one first.
fn idle() -> MutexGuard<'static, Pool> {
    static IDLE: Mutex<Pool> = Mutex::new(Vec::new());
    IDLE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The options of a cluster; see [`Cluster::builder`].
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Builder {
    regions: Vec<String>,
    seed_file: Option<PathBuf>,
    real_aws: bool,
}

/// Where a cluster comes from, and so what happens when it is dropped.
#[derive(Debug)]
pub(crate) enum Source {
    /// `MERIDIAN_ENDPOINT` names it.
    Named,
    /// `meridian test` has lent it; a DELETE of this URL gives it back.
    Leased(String),
    /// A process that exits, or with a key goes back to the pool.
    Process(ClusterProcess, Option<PoolKey>),
}

impl Builder {
    /// Its regions, in place of [`REGIONS`].
    pub fn regions(mut self, regions: &[&str]) -> Builder {
        self.regions = regions.iter().map(|&name| name.to_owned()).collect();
        self
    }

    /// The keys and principals that it starts with, and returns to at a reset.
    pub fn seed_file(mut self, path: impl Into<PathBuf>) -> Builder {
        self.seed_file = Some(path.into());
        self
    }

    /// Makes [`Cluster::environment`] keep your AWS credentials and configuration. Only KMS
    /// requests go to the cluster.
    pub fn real_aws(mut self) -> Builder {
        self.real_aws = true;
        self
    }

    /// As [`Cluster::start`]. With regions or a seed file, `MERIDIAN_ENDPOINT` is not used.
    ///
    /// # Errors
    /// The `meridian` program is not found, or rejects the regions or the seed file.
    pub fn start(&self) -> Result<Cluster, Error> {
        self.acquire(false)
    }

    /// As [`Cluster::for_test`].
    ///
    /// # Errors
    /// As [`Builder::start`].
    pub fn for_test(&self) -> Result<Cluster, Error> {
        self.acquire(true)
    }

    fn acquire(&self, reuse: bool) -> Result<Cluster, Error> {
        let variable = |name| std::env::var(name).ok().filter(|it| !it.is_empty());
        if let Some(harness) = variable("MERIDIAN_HARNESS") {
            return self.lease(&harness);
        }
        let is_default = self.regions.is_empty() && self.seed_file.is_none();
        if let Some(endpoint) = variable("MERIDIAN_ENDPOINT").filter(|_| is_default) {
            let endpoint = endpoint.trim_end_matches('/').to_owned();
            let regions = REGIONS.map(str::to_owned).into();
            return Ok(Cluster::new(
                endpoint,
                regions,
                Source::Named,
                None,
                self.real_aws,
            ));
        }
        let key = reuse.then(|| self.pool_key()).transpose()?;
        let process = match key.as_ref().and_then(reset_idle) {
            Some(process) => process,
            None => ClusterProcess::start(&self.regions, self.seed_file.as_deref())?,
        };
        let (endpoint, regions) = (process.endpoint.clone(), process.regions.clone());
        let source = Source::Process(process, key);
        Ok(Cluster::new(endpoint, regions, source, None, self.real_aws))
    }

    fn pool_key(&self) -> Result<PoolKey, Error> {
        let changed = self.seed_file.as_ref().map(|it| it.metadata()?.modified());
        let changed = changed.transpose().map_err(|it| self.unreadable(&it))?;
        Ok((self.regions.clone(), self.seed_file.clone(), changed))
    }

    fn unreadable(&self, error: &std::io::Error) -> Error {
        let file = self.seed_file.clone().unwrap_or_default();
        Error::Refused(format!("reading {}: {error}", file.display()))
    }

    fn lease(&self, harness: &str) -> Result<Cluster, Error> {
        let mut wanted = json!({});
        if !self.regions.is_empty() {
            wanted["regions"] = json!(self.regions);
        }
        if let Some(file) = &self.seed_file {
            let file = std::path::absolute(file).map_err(|error| self.unreadable(&error))?;
            wanted["seed_file"] = json!(file.to_string_lossy());
        }
        let lease = send("POST", &format!("{harness}/clusters"), Some(&wanted))?;
        let id = &lease["id"];
        let id = id.as_str().map_or_else(|| id.to_string(), str::to_owned);
        Ok(Cluster::new(
            text(&lease["endpoint"]),
            elements(&lease["regions"]).map(text).collect(),
            Source::Leased(format!("{harness}/clusters/{id}")),
            Some(Environment::read(
                &lease["environment"],
                None,
                self.real_aws,
            )?),
            self.real_aws,
        ))
    }
}

/// An idle process after its reset. One that refuses, because its seed enforces credentials that we
/// do not have, is stopped: a new process is clean, too.
fn reset_idle(key: &PoolKey) -> Option<ClusterProcess> {
    let (_, mut process) = {
        let mut idle = idle();
        let at = idle.iter().position(|(it, _)| it == key)?;
        idle.remove(at)
    };
    let url = format!("{}/reset", process.endpoint);
    (process.is_running() && send("POST", &url, None).is_ok()).then_some(process)
}

impl Source {
    pub(crate) fn release(self) {
        match self {
            Source::Named => {}
            Source::Leased(url) => {
                // The run takes back all of its clusters when it ends.
                let _ = send("DELETE", &url, None);
            }
            Source::Process(process, None) => drop(process),
            Source::Process(process, Some(key)) => {
                let mut idle = idle();
                idle.push((key, process));
                if idle.len() > IDLE_PROCESSES_MAX {
                    idle.remove(0);
                }
            }
        }
    }
}
