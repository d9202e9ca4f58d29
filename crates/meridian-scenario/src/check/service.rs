//! A scenario's service, its probes, and the objectives that need them.

use super::{Check, command};
use crate::action::{Action, Probe};
use crate::key_version::VERSION_WITH_SHARED_KEYS;
use crate::scenario::{VERSION, VERSION_WITH_AUDITS, VERSION_WITH_RACES};
use crate::service::Service;
use crate::step::Trigger;

/// Each holds a connection or a process.
const CONCURRENT_PROBES_MAX: i64 = 500;
const INTERVAL_MIN_MS: i64 = 10;

impl Check<'_> {
    pub(super) fn service(&mut self) {
        let scenario = self.scenario;
        for (index, limit) in scenario.limits.iter().enumerate() {
            let at = ["limits", &index.to_string()];
            if limit.what.needs_service() && scenario.service.is_none() {
                self.wrong(&at, format!("`{limit}` requires `service`"));
            } else if limit.what.version() > scenario.version.max(VERSION) {
                self.wrong(
                    &at,
                    format!("`{limit}` needs version {}", limit.what.version()),
                );
            }
        }
        for (index, step) in scenario.timeline.iter().enumerate() {
            let index = index.to_string();
            if scenario.service.is_some() && matches!(step.trigger, Trigger::Before(_)) {
                self.wrong(
                    &["timeline", &index, "before"],
                    "`before` cannot be used with `service`; use `at`",
                );
            }
            match step.action {
                Action::Service(_)
                    if scenario
                        .service
                        .as_ref()
                        .is_none_or(|it| it.command.is_empty()) =>
                {
                    self.wrong(
                        &["timeline", &index, "service"],
                        "this step needs a `service` with a `command`",
                    );
                }
                Action::Service(_) => {
                    self.needs_version(VERSION_WITH_AUDITS, &["timeline", &index], "service")
                }
                Action::Skip(_) if scenario.service.is_some() => self.wrong(
                    &["timeline", &index, "skip"],
                    "`skip` cannot be used with `service`, which runs in real time",
                ),
                Action::Skip(_) => {
                    self.needs_version(VERSION_WITH_RACES, &["timeline", &index], "skip")
                }
                Action::Holds {
                    lasting: Some(_), ..
                } => self.needs_version(VERSION_WITH_RACES, &["timeline", &index], "for"),
                Action::AllowRotation(_) => {
                    self.needs_version(VERSION_WITH_AUDITS, &["timeline", &index], "allow_rotation")
                }
                _ => {}
            }
            if let Action::Probe(it) = &step.action
                && matches!(&it.probe, Probe::Http { headers, .. } if !headers.is_empty())
            {
                self.needs_version(
                    VERSION_WITH_SHARED_KEYS,
                    &["timeline", &index, "probe"],
                    "headers",
                );
            }
        }
        let Some(service) = &scenario.service else {
            return;
        };
        self.needs_version(VERSION_WITH_SHARED_KEYS, &["service"], "service");
        if !scenario.run.is_empty() || scenario.names_tests() || scenario.drawn.is_some() {
            self.wrong(
                &["service"],
                "`service` cannot be used with `run`, `tests`, `test_faults` or `drawn`",
            );
        }
        if !service.command.is_empty() {
            self.unless_ok(&["service", "command"], command(&service.command));
        }
        if service.failover_grace.is_some() {
            self.needs_version(
                VERSION_WITH_AUDITS,
                &["service", "failover_grace"],
                "failover_grace",
            );
        }
        self.probes(service);
    }

    fn probes(&mut self, service: &Service) {
        if service.probes.is_empty() {
            self.wrong(&["service", "probes"], "a service needs at least one probe");
        }
        for (index, probe) in service.probes.iter().enumerate() {
            let checked = match probe {
                Probe::Command(words) => command(words),
                Probe::Http { url, .. } if url.starts_with("http://") => Ok(()),
                Probe::Http { url, .. } => Err(format!(
                    "{url:?} is not a URL such as http://127.0.0.1:8000/orders; for HTTPS or gRPC, probe with a command"
                )),
            };
            self.unless_ok(&["service", "probes", &index.to_string()], checked);
        }
        if service.timeout.ms() == 0 {
            self.wrong(
                &["service", "timeout"],
                "the timeout of probes must be greater than zero",
            );
        }
        if service.every.ms() < INTERVAL_MIN_MS {
            let what = format!("the interval of probes must be at least {INTERVAL_MIN_MS}ms");
            return self.wrong(&["service", "every"], what);
        }
        let each = (service.timeout.ms() / service.every.ms()).max(1);
        let concurrent = each.saturating_mul(service.probes.len().try_into().unwrap_or(i64::MAX));
        if concurrent > CONCURRENT_PROBES_MAX {
            let what = format!(
                "{concurrent} probes could run at once, more than the limit of {CONCURRENT_PROBES_MAX}; use a longer interval or a shorter timeout"
            );
            self.wrong(&["service", "every"], what);
        }
    }

    fn needs_version(&mut self, version: u32, at: &[&str], what: &str) {
        if self.scenario.version < version {
            self.wrong(at, format!("`{what}` needs version {version}"));
        }
    }
}
