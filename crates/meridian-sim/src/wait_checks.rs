//! Checks that a write waits for other regions as long as it must, and no longer than it may.
//!
//! `meridian-serving` decides by the feeds of its own region. These checks look at the clock and at
//! the other regions themselves, so that they do not repeat its mistakes.

use meridian_judge::guarantees::{BOUNDED_WAITS, WRITES_WAIT};
use meridian_kms::{KeyRef, Region, RegionName, Request, Version};

use crate::planning::caller;
use crate::work::{Job, Work};
use crate::world::World;

/// The documented limit of each wait. It is not taken from `time_limits`, which is under test.
const LIMIT_MS: i64 = 500;

/// What the checks remember about one piece of work.
#[derive(Default)]
pub(crate) struct Waits {
    /// A paused node keeps no time limit.
    pub(crate) was_paused: bool,
    preflight: Option<Wait>,
    write: Option<(Wait, Option<Expected>)>,
}

#[derive(Clone, Copy)]
struct Wait {
    since_ms: i64,
    limit_ms: i64,
}

/// What other regions must have when the write returns before the limit.
struct Expected {
    written: Written,
    /// The regions that are healthy and have no fault on their link.
    regions: Vec<usize>,
    /// How many faults had begun. A further one excuses every region.
    faults_begun: u64,
}

#[derive(Clone, Copy)]
enum Written {
    Key(KeyRef, Version),
    /// The version of the clients' IAM account.
    Account(u64),
}

impl World {
    /// A node asks another region before a write.
    pub(crate) fn preflight_sent(&self, work: &mut Work, to: &RegionName) {
        if matches!(&work.job, Job::Kms(it) if matches!(**it, Request::ReplicateKey(_))) {
            let (here, there) = (self.names[work.region].as_str(), to.as_str());
            let cuts = |from, to| self.faults.cuts(from, to, self.now_ms);
            work.waits.preflight = Some(self.wait(cuts(here, there) || cuts(there, here)));
        }
    }

    /// A node plans again, with or without the other region's answer.
    pub(crate) fn check_wait_for_preflight(&mut self, work: &mut Work) {
        if let Some(wait) = work.waits.preflight.take() {
            self.check_limit(work, wait, "the replica's region before the commit");
        }
    }

    /// A node has applied a write, and may now wait for other regions.
    pub(crate) fn write_applied(&self, work: &mut Work) {
        let wait = self.wait(self.is_cut_off(work.region));
        work.waits.write = Some((wait, self.expected(work)));
    }

    /// A node answers that a request has succeeded.
    pub(crate) fn check_wait_after_write(&mut self, work: &Work) {
        let Some((wait, expected)) = &work.waits.write else {
            return;
        };
        self.check_limit(work, *wait, "other regions after the commit");
        let waited_ms = self.now_ms - wait.since_ms;
        let Some(expected) = expected else { return };
        if waited_ms >= LIMIT_MS || expected.faults_begun != self.faults_begun() {
            return;
        }
        let mut regions = expected.regions.iter();
        let behind = regions.find(|peer| self.lacks(**peer, expected.written, work));
        let violation = behind.map(|peer| {
            format!(
                "{} in {} returned {waited_ms} ms after its commit, before {} had the change, \
                 although no fault affects them",
                operation(work),
                self.names[work.region],
                self.names[*peer]
            )
        });
        self.checked(WRITES_WAIT, violation);
    }

    fn wait(&self, is_cut: bool) -> Wait {
        Wait {
            since_ms: self.now_ms,
            limit_ms: if is_cut { 0 } else { LIMIT_MS },
        }
    }

    fn check_limit(&mut self, work: &Work, wait: Wait, for_what: &str) {
        if work.waits.was_paused {
            return;
        }
        let waited_ms = self.now_ms - wait.since_ms;
        let violation = (waited_ms > wait.limit_ms).then(|| {
            let (operation, here) = (operation(work), &self.names[work.region]);
            let excess = match wait.limit_ms {
                0 => "although the link was cut".to_owned(),
                limit_ms => format!("longer than {limit_ms} ms"),
            };
            format!("{operation} in {here} waited {waited_ms} ms for {for_what}, {excess}")
        });
        self.checked(BOUNDED_WAITS, violation);
    }

    fn expected(&self, work: &Work) -> Option<Expected> {
        let state = self.groups[work.region].view(work.node);
        let (written, mut regions): (_, Vec<usize>) = match &work.job {
            Job::Kms(request) => {
                let name = request.named_keys().next()?;
                let key = state.key(&state.meant(&caller(work.account), name)?)?;
                let replicas = key.shared.replicas.keys().filter(|_| key.is_primary());
                let regions = replicas.filter_map(|name| self.index_of(name));
                (Written::Key(key.key, key.shared.version), regions.collect())
            }
            Job::Iam(_) => {
                let regions = (0..self.groups.len()).collect();
                (Written::Account(account_version(state)), regions)
            }
        };
        regions.retain(|peer| *peer != work.region && self.is_calm(work.region, *peer));
        // A restored region has lost changes that it had confirmed.
        let applies = !regions.is_empty() && !self.clients.known_keys.was_put_back;
        applies.then(|| Expected {
            written,
            regions,
            faults_begun: self.faults_begun(),
        })
    }

    /// Whether two regions and their link are without any fault, and the second has a leader.
    fn is_calm(&self, region: usize, peer: usize) -> bool {
        let (here, there) = (self.names[region].as_str(), self.names[peer].as_str());
        let mut faults = self.faults.iter(self.now_ms);
        let is_affected = faults.any(|fault| {
            fault.region().is_some_and(|it| it == here || it == there)
                || fault.is_on_way(here, there)
                || fault.is_on_way(there, here)
        });
        !is_affected && self.groups[peer].is_sound()
    }

    fn faults_begun(&self) -> u64 {
        self.coverage.began.iter().sum()
    }

    fn lacks(&self, peer: usize, written: Written, work: &Work) -> bool {
        let there = self.groups[peer].agreed();
        let (key, version) = match written {
            Written::Account(version) => return account_version(there) < version,
            Written::Key(key, version) => (key, version),
        };
        // A primary that has handed over leaves the other replicas to its successor.
        let here = self.groups[work.region].view(work.node).key(&key);
        if !here.is_some_and(|it| it.is_primary() || it.shared.primary == *there.name()) {
            return false;
        }
        match (there.key(&key), &work.job) {
            (Some(replica), _) => replica.shared.version < version,
            // Any other replica may have been deleted, and the primary not know it yet.
            (None, Job::Kms(request)) => {
                let name = Some(there.name().as_str());
                matches!(&**request, Request::ReplicateKey(it) if it.replica_region.as_deref() == name)
            }
            (None, Job::Iam(_)) => false,
        }
    }
}

fn account_version(state: &Region) -> u64 {
    let account = state.accounts().get(&caller(None).account);
    account.map_or(0, |it| it.version)
}

fn operation(work: &Work) -> &str {
    match &work.job {
        Job::Kms(request) => request.operation().name(),
        Job::Iam(request) => request.action(),
    }
}
