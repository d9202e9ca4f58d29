//! What to run: a scenario, its cluster and its application.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use meridian_analysis::Gaps;
use meridian_chaos::{Fault, Nodes};
use meridian_kms::RegionName;
use meridian_node::{ClusterSettings, is_aws_region};
use meridian_scenario::scenario::{ExpectedVerdict, Lags, Topology, VERSION};
use meridian_scenario::seed::Seed;
use meridian_scenario::{Action, Scenario, Span, Step, Trigger};

use crate::app::AppOptions;
use crate::connection::Connection;
use crate::error::advice;
use crate::fault_step::FaultStep;
use crate::skip_waits::SkipWaits;

/// The time limit of a scenario that sets none.
const DEFAULT_TIME_LIMIT: Span = Span::of_ms(600_000);

/// One run. Flags of the command line are changes to its scenario.
#[derive(Clone)]
pub struct Plan {
    pub scenario: Scenario,
    pub target: Target,
    pub app: AppOptions,
    /// What it had to leave out.
    pub gaps: Gaps,
    /// The scenario's `run`, whose arguments need not be UTF-8.
    pub(crate) command: Vec<OsString>,
    /// The text of each step that `add_fault` added, by the name of the step.
    pub(crate) fault_texts: BTreeMap<String, String>,
    /// Whether the run ends with the command, without waiting for the rest of the timeline.
    pub(crate) ends_with_command: bool,
}

/// The cluster of a run.
#[derive(Clone)]
pub enum Target {
    /// The runner starts a cluster in memory, records its history and judges it. The clusters that
    /// tests lease have the same settings, but their own address and history.
    New(Box<ClusterSettings>),
    /// A cluster that is already running. Only the steps are checked.
    Running(Box<Connection>),
    /// The same, but the cluster keeps the faults that it had, and gets its profile back.
    Shared {
        cluster: Box<Connection>,
        /// The seed file with which it was started, for the names and owners of its keys.
        seed: Option<Arc<Seed>>,
        /// Whether its profile stays active instead of the scenario's.
        keeps_profile: bool,
    },
}

impl Plan {
    /// Runs a scenario as it is.
    pub fn new(scenario: Scenario, target: Target) -> Plan {
        let command = scenario
            .service
            .as_ref()
            .map_or(&scenario.run, |it| &it.command);
        Plan {
            command: command.iter().map(OsString::from).collect(),
            scenario,
            target,
            app: AppOptions::default(),
            gaps: Gaps::default(),
            fault_texts: BTreeMap::new(),
            ends_with_command: false,
        }
    }

    /// Runs only a command. No regions given means the default ones.
    pub fn for_command(regions: &[RegionName], target: Target) -> Plan {
        let mut topology = Topology::default();
        if !regions.is_empty() {
            topology.regions = regions.iter().map(ToString::to_string).collect();
        }
        let scenario = Scenario {
            version: VERSION,
            name: "command".to_owned(),
            about: String::new(),
            seed: 0,
            topology,
            profile: Lags::Instant,
            keys: Vec::new(),
            timeline: Vec::new(),
            pace: Span::default(),
            workload: None,
            run: Vec::new(),
            service: None,
            tests: Vec::new(),
            test_faults: Vec::new(),
            limits: Vec::new(),
            invariants: Vec::new(),
            expect: ExpectedVerdict::Pass,
            time_limit: DEFAULT_TIME_LIMIT,
            drawn: None,
        };
        Plan {
            ends_with_command: true,
            ..Plan::new(scenario, target)
        }
    }

    pub fn command(&self) -> &[OsString] {
        &self.command
    }

    pub fn set_command(&mut self, command: &[OsString]) {
        let words = command.iter().map(|it| it.to_string_lossy().into_owned());
        match &mut self.scenario.service {
            Some(service) => service.command = words.collect(),
            None => self.scenario.run = words.collect(),
        }
        self.command = command.to_vec();
    }

    /// Applies `--skip-waits`.
    ///
    /// # Errors
    /// The scenario has a service.
    pub fn skip_all_waits(&mut self) -> anyhow::Result<()> {
        anyhow::ensure!(
            self.scenario.service.is_none(),
            "--skip-waits does not work with a service, whose probes run in real time"
        );
        self.app.skip_waits = SkipWaits::All;
        Ok(())
    }

    /// Sets the time limit, unless the scenario has set a shorter one.
    pub fn set_time_limit(&mut self, limit: Duration) {
        // Leaves room to add it to a time.
        let ms = limit.as_millis().try_into().unwrap_or(i64::MAX);
        let limit = Span::of_ms(ms.min(i64::MAX / 1_000_000));
        let own = &mut self.scenario.time_limit;
        if *own == DEFAULT_TIME_LIMIT || limit < *own {
            *own = limit;
        }
    }

    fn add_region(&mut self, region: &str) {
        let regions = &mut self.scenario.topology.regions;
        if !regions.iter().any(|it| it == region) {
            regions.push(region.to_owned());
        }
    }

    /// Adds a step to the timeline, and the AWS regions that it names to the cluster.
    ///
    /// # Errors
    /// The cluster cannot have the fault, for example because a region does not exist.
    pub fn add_fault(&mut self, fault: FaultStep) -> anyhow::Result<()> {
        let FaultStep { text, mut step } = fault;
        let checked = self.check_step(&step);
        checked.with_context(|| format!("invalid fault `{text}`"))?;
        let number = self.fault_texts.len() + 1;
        step.name = format!("--fault {number}");
        if let Action::Fault { fault, .. } = &mut step.action {
            fault.id = format!("fault-flag-{number}");
        }
        self.fault_texts.insert(step.name.clone(), text);
        self.scenario.timeline.push(step);
        Ok(())
    }

    fn check_step(&mut self, step: &Step) -> anyhow::Result<()> {
        let mut regions = step.action.regions();
        if let Trigger::Before(call) = &step.trigger {
            anyhow::ensure!(
                self.scenario.service.is_none(),
                "with a service, a fault starts at a time, not at a request"
            );
            regions.extend(call.region.iter().map(ToString::to_string));
        }
        for region in regions {
            let known = &self.scenario.topology.regions;
            if !known.contains(&region) && !is_aws_region(&region) {
                return Err(advice(
                    format!("{region:?} is neither an AWS region nor a region of this cluster"),
                    format!(
                        "the cluster has {}; use --regions to change them",
                        known.join(", ")
                    ),
                ));
            }
            self.add_region(&region);
        }
        if let Action::Fault { fault, .. } = &step.action {
            let topology = &self.scenario.topology;
            let ids: Vec<u64> = (1..=topology.nodes_per_region).collect();
            let regions = topology.regions.iter();
            let nodes: Nodes = regions.map(|it| (it.clone(), ids.clone())).collect();
            Fault::checked(fault.clone(), &nodes, String::new(), 0)?;
        }
        Ok(())
    }
}
