//! What the processes of the application say that they are doing.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::Deserialize;
use tokio::sync::watch;

use crate::trace::{Capability, MissingCapabilities};

/// One message of a plugin.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Report {
    pub id: Option<u64>,
    pub idle_ms: Option<u32>,
    state: Activity,
    pids: Vec<u32>,
    until_ms: Option<i64>,
    requests: Vec<String>,
    streams: BTreeMap<String, u64>,
    children: Vec<u32>,
    missing: MissingCapabilities,
}

#[derive(Default, PartialEq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Activity {
    #[default]
    Running,
    Waiting,
}

#[derive(Default)]
pub(super) struct Processes {
    /// By the number of the connection.
    reports: BTreeMap<u64, Report>,
    connections: u64,
    /// How many there had been at the last request.
    at_last_request: u64,
    skipped_ms: watch::Sender<i64>,
    /// How many connections have reported that their clocks cannot move.
    without_clock: u64,
    pub missing: BTreeSet<(Capability, String)>,
}

impl Processes {
    /// Returns the number of the connection, and its announcements.
    pub fn connect(&mut self) -> (u64, watch::Receiver<i64>) {
        self.connections += 1;
        self.reports.insert(self.connections, Report::default());
        (self.connections, self.skipped_ms.subscribe())
    }

    pub fn update(&mut self, connection: u64, mut report: Report) {
        self.without_clock += u64::from(report.missing.contains_key(&Capability::Clock));
        self.missing.extend(std::mem::take(&mut report.missing));
        let last = self.reports.entry(connection).or_default();
        if report.pids.is_empty() {
            report.pids = std::mem::take(&mut last.pids);
        }
        *last = report;
    }

    pub fn disconnect(&mut self, connection: u64) {
        self.reports.remove(&connection);
    }

    pub fn has_had_any(&self) -> bool {
        self.connections > self.without_clock
    }

    /// Call this at each request. Returns the one running process that has started since the last.
    /// If it repeats a read, its parent is the one that polls, as a shell does with the AWS CLI.
    pub fn started_for_request(&mut self) -> Option<u64> {
        let before = std::mem::replace(&mut self.at_last_request, self.connections);
        let mut new = self.reports.range(before + 1..);
        new.rfind(|(_, it)| it.state == Activity::Running)
            .map(|(number, _)| *number)
    }

    pub fn has_any_except(&self, connection: Option<u64>) -> bool {
        self.reports.keys().any(|it| Some(*it) != connection)
    }

    pub fn announce(&self, skipped_ms: i64) {
        self.skipped_ms.send_replace(skipped_ms);
    }

    /// For how long no process will do anything: `u64::MAX` without any timer, and `None` if one
    /// runs. `sent` has the number of messages for each invocation ID.
    pub fn idle_ms(
        &self,
        now_ms: i64,
        sent: &HashMap<String, Option<u64>>,
        except: Option<u64>,
    ) -> Option<u64> {
        let mut others = self
            .reports
            .iter()
            .filter(|(number, _)| Some(**number) != except);
        others.try_fold(u64::MAX, |idle_ms, (_, it)| {
            let is_idle = it.state == Activity::Waiting
                && it.until_ms.is_none_or(|until_ms| until_ms > now_ms)
                && it.requests.iter().all(|id| sent.contains_key(id))
                && it
                    .streams
                    .iter()
                    .all(|(id, received)| sent.get(id) == Some(&Some(*received)));
            is_idle.then(|| {
                it.until_ms
                    .map_or(idle_ms, |it| idle_ms.min(it.abs_diff(now_ms)))
            })
        })
    }

    /// Whether one of them waits for KMS, and none for a program without a plugin.
    pub fn wait_for_kms(&self) -> bool {
        let all = || self.reports.values();
        let has_plugin = |parent: &Report, child| {
            all().any(|it| it.pids.contains(child) && it.pids.first() != parent.pids.first())
        };
        all().any(|it| !it.requests.is_empty() || !it.streams.is_empty())
            && all().all(|it| it.children.iter().all(|child| has_plugin(it, child)))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn time_jumps_only_to_the_first_timer_of_processes_that_all_wait() {
        let sent = HashMap::from([("a".to_owned(), None), ("s".to_owned(), Some(3))]);
        let polling =
            json!({"state": "waiting", "pids": [7, 6], "until_ms": 900, "requests": ["a"]});
        let jump = |reports: &[&Value]| {
            let mut processes = Processes::default();
            for report in reports {
                let (connection, _) = processes.connect();
                processes.update(connection, Report::deserialize(*report).unwrap());
            }
            processes
                .idle_ms(100, &sent, None)
                .filter(|_| processes.wait_for_kms())
        };
        for (other, expected) in [
            (json!({"state": "waiting"}), Some(800)),
            (json!({"state": "running"}), None),
            (json!({"state": "waiting", "until_ms": 150}), Some(50)),
            (json!({"state": "waiting", "until_ms": 100}), None),
            (
                json!({"state": "waiting", "requests": ["to another server"]}),
                None,
            ),
            (json!({"state": "waiting", "streams": {"s": 3}}), Some(800)),
            (json!({"state": "waiting", "streams": {"s": 2}}), None),
            (json!({"state": "waiting", "children": [6]}), Some(800)),
            (
                json!({"state": "waiting", "pids": [6], "children": [6]}),
                Some(800),
            ),
            (
                json!({"state": "waiting", "pids": [8], "children": [8]}),
                None,
            ),
        ] {
            assert_eq!(jump(&[&polling, &other]), expected, "{other}");
        }
        assert_eq!(jump(&[&json!({"state": "waiting", "until_ms": 150})]), None);
    }
}
