//! A cluster for tests: its clock, keys with imported material, and waiting for its regions.

use std::sync::OnceLock;
use std::time::{Duration, SystemTime};

use serde_json::{Value, json};
use ureq::http::Uri;

use crate::process::{meridian, run_json};
use crate::source::Source;
use crate::transport::{elements, send, text};
use crate::{Builder, Environment, Error};

/// Under aws-worst a replica takes 3 minutes, and each write can stay invisible for 5.
const KEY_TIMEOUT: Duration = Duration::from_mins(20);

/// A multi-region test cluster with the AWS KMS API, usable until this is dropped.
#[derive(Debug)]
pub struct Cluster {
    endpoint: String,
    regions: Vec<String>,
    source: Source,
    environment: OnceLock<Environment>,
    real_aws: bool,
}

impl Cluster {
    /// Starts a cluster. Under `meridian test` and `meridian hunt` it is a clean cluster of that
    /// run. Otherwise `MERIDIAN_ENDPOINT` can name one that is already running.
    ///
    /// # Errors
    /// The `meridian` program is not found, or exits during startup.
    pub fn start() -> Result<Cluster, Error> {
        Cluster::builder().start()
    }

    /// As [`Cluster::start`], but dropping it keeps the process, and the next call resets that
    /// instead of starting one.
    ///
    /// # Errors
    /// As [`Cluster::start`].
    pub fn for_test() -> Result<Cluster, Error> {
        Cluster::builder().for_test()
    }

    /// Starts a cluster with these regions.
    ///
    /// # Errors
    /// As [`Cluster::start`].
    pub fn with_regions(regions: &[&str]) -> Result<Cluster, Error> {
        Cluster::builder().regions(regions).start()
    }

    /// For a cluster with a seed file or other regions.
    pub fn builder() -> Builder {
        Builder::default()
    }

    pub(crate) fn new(
        endpoint: String,
        regions: Vec<String>,
        source: Source,
        environment: Option<Environment>,
        real_aws: bool,
    ) -> Cluster {
        Cluster {
            endpoint,
            regions,
            source,
            environment: environment.map(OnceLock::from).unwrap_or_default(),
            real_aws,
        }
    }

    /// The URL of the cluster endpoint, which serves all regions.
    pub fn endpoint(&self) -> &str {
        &self.endpoint
    }

    /// The cluster endpoint as `host:port`, for a gRPC channel.
    ///
    /// # Errors
    /// `MERIDIAN_ENDPOINT` is not a URL.
    pub fn grpc_target(&self) -> Result<String, Error> {
        let invalid = || Error::Refused(format!("{:?} is not a URL", self.endpoint));
        let url: Uri = self.endpoint.parse().map_err(|_| invalid())?;
        let port = url.port_u16().unwrap_or(match url.scheme_str() {
            Some("https") => 443,
            _ => 80,
        });
        Ok(format!("{}:{port}", url.host().ok_or_else(invalid)?))
    }

    /// The regions that it started with.
    pub fn regions(&self) -> &[String] {
        &self.regions
    }

    /// The variables that point an application at this cluster. They are not set in this process,
    /// whose tests run in parallel threads.
    ///
    /// # Errors
    /// The `meridian` program is not found, or the user's AWS files cannot be read.
    pub fn environment(&self) -> Result<&Environment, Error> {
        if let Some(environment) = self.environment.get() {
            return Ok(environment);
        }
        let computed = Environment::compute(&self.endpoint, &self.regions[0], self.real_aws)?;
        Ok(self.environment.get_or_init(|| computed))
    }

    /// Restores the initial state: keys, principals, faults and clock.
    ///
    /// # Errors
    /// It is the shared cluster at `MERIDIAN_ENDPOINT`, or the request fails.
    pub fn reset(&self) -> Result<(), Error> {
        if matches!(self.source, Source::Named) {
            return Err(Error::Refused(
                "a test cannot reset the shared cluster at MERIDIAN_ENDPOINT: unset the \
                 variable, or run `meridian reset`"
                    .to_owned(),
            ));
        }
        self.request("POST", "/reset", None).map(drop)
    }

    /// The time in a region.
    ///
    /// # Errors
    /// The region is unknown.
    pub fn now(&self, region: &str) -> Result<SystemTime, Error> {
        let clocks = self.request("GET", "/clock", None)?;
        let clock = elements(&clocks["regions"]).find(|it| it["region"] == region);
        let clock =
            clock.ok_or_else(|| Error::Refused(format!("the cluster has no region {region}")))?;
        humantime::parse_rfc3339(&text(&clock["now"]))
            .map_err(|error| Error::Refused(format!("the time of {region}: {error}")))
    }

    /// Lets time pass for keys, replication, faults and quotas, rounded up to a millisecond. It
    /// returns when all that falls due has happened.
    ///
    /// # Errors
    /// The duration is too long, or a region that no fault stops has not caught up.
    pub fn skip_time(&self, duration: Duration) -> Result<(), Error> {
        let ms = u64::try_from(duration.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX);
        let response = self.request("POST", "/clock/skip", Some(&json!({"milliseconds": ms})))?;
        if let Some(why) = response["incomplete"].as_str() {
            let why = format!("the time was skipped, but a region has not caught up: {why}");
            return Err(Error::Refused(why));
        }
        Ok(())
    }

    /// Advances the clock, in one region or with `None` in all.
    ///
    /// # Errors
    /// The region is unknown, or the duration has a fraction of a second.
    pub fn advance_clock(&self, by: Duration, region: Option<&str>) -> Result<(), Error> {
        if by.subsec_nanos() != 0 {
            let why = format!("the clock only advances by whole seconds, not by {by:?}");
            return Err(Error::Refused(why));
        }
        let mut body = json!({"seconds": by.as_secs()});
        if let Some(region) = region {
            body["region"] = json!(region);
        }
        self.request("POST", "/clock/advance", Some(&body))
            .map(drop)
    }

    /// Creates a multi-Region key, imports the material (or random bytes) in each of these regions,
    /// and returns its ID once it is enabled in all. The first region is the primary.
    ///
    /// # Errors
    /// A region is unknown, a request is rejected, or the key is not ready after 20 minutes.
    pub fn create_imported_key(
        &self,
        regions: &[&str],
        alias: Option<&str>,
        material: Option<&[u8; 32]>,
    ) -> Result<String, Error> {
        self.create_imported_key_timeout(regions, alias, material, KEY_TIMEOUT)
    }

    /// As [`Cluster::create_imported_key`], with another timeout.
    ///
    /// # Errors
    /// As [`Cluster::create_imported_key`]. After the timeout, the error says what it waited for.
    pub fn create_imported_key_timeout(
        &self,
        regions: &[&str],
        alias: Option<&str>,
        material: Option<&[u8; 32]>,
        timeout: Duration,
    ) -> Result<String, Error> {
        self.create_imported_key_from_slice(regions, alias, material.map(|it| &it[..]), timeout)
    }

    /// As [`Cluster::create_imported_key_timeout`], also for the 16 bytes of a key in China.
    ///
    /// # Errors
    /// As [`Cluster::create_imported_key_timeout`], or the material has the wrong length.
    pub fn create_imported_key_from_slice(
        &self,
        regions: &[&str],
        alias: Option<&str>,
        material: Option<&[u8]>,
        timeout: Duration,
    ) -> Result<String, Error> {
        let Some((primary, replicas)) = regions.split_first() else {
            return Err(Error::Refused("a key needs at least one region".to_owned()));
        };
        let mut command = meridian(&["key", "create", "--output=json", "--origin=external"]);
        command.args(["--multi-region", "--region", primary]);
        command.args(["--endpoint", &self.endpoint]);
        command.args(replicas.iter().map(|it| format!("--replicate-to={it}")));
        command.args(alias.map(|it| format!("--alias={it}")));
        command.arg(format!("--timeout={}ms", timeout.as_millis()));
        command.env("MERIDIAN_CLIENT", "fixture");
        let (file, stdin): (_, &[u8]) = match material {
            Some(bytes) => ("/dev/stdin", bytes),
            None => ("random", &[]),
        };
        let key = run_json(command.args(["--material", file]), stdin)?;
        Ok(text(&key["key_id"]))
    }

    /// Waits until all regions are in sync.
    ///
    /// # Errors
    /// The regions are not in sync after the timeout; the error says why.
    pub fn wait_until_regions_agree(&self, timeout: Duration) -> Result<(), Error> {
        let path = format!("/convergence?timeout_ms={}", timeout.as_millis());
        let answer = self.request("GET", &path, None)?;
        match answer["converged"].as_bool() {
            Some(true) => Ok(()),
            Some(false) | None => Err(Error::Refused(format!(
                "regions are not in sync after {timeout:?}: {}",
                text(&answer["reason"])
            ))),
        }
    }

    /// Calls one of the cluster's own HTTP routes, and returns the JSON response.
    ///
    /// # Errors
    /// The request fails.
    pub fn request(&self, method: &str, path: &str, body: Option<&Value>) -> Result<Value, Error> {
        send(method, &format!("{}{path}", self.endpoint), body)
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        std::mem::replace(&mut self.source, Source::Named).release();
    }
}
