//! What a step does.

use std::collections::BTreeMap;

use meridian_chaos::{At, Profile};
use meridian_proto::v1;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::call::Call;
use crate::condition::Condition;
use crate::expectation::Expectation;
use crate::span::Span;

/// What a step does.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// A client calls.
    Call {
        /// The region.
        region: String,
        /// The node, counted from 1; any when left out.
        node: Option<u64>,
        /// What it calls.
        call: Call,
        /// How that is expected to end.
        expect: Expectation,
    },
    /// Something goes wrong.
    Fault {
        /// What, with its ID; without a duration.
        fault: v1::Fault,
        /// For how long; until healed when left out.
        lasting: Option<Span>,
    },
    /// Faults end.
    Heal(Heal),
    /// This profile takes the place of the one before.
    Profile(Profile),
    /// The time of all regions moves forward.
    Advance(Span),
    /// The same, but the time does not count toward the expiry of sessions.
    AdvanceKeepingSessions(Span),
    /// Time passes for keys, faults and the timeline.
    Skip(Span),
    /// This is expected to hold.
    Holds {
        /// What is expected.
        condition: Condition,
        /// How long the step waits for it.
        within: Span,
        /// How long it then has to stay true.
        lasting: Option<Span>,
    },
    /// What each region knows of a key is shown.
    Show {
        /// The key.
        key: String,
        /// What is expected to be shown, if anything is.
        text: Option<String>,
    },
    /// The user's own application is asked.
    Probe(ExpectedProbe),
    Service(ServiceAction),
    /// With the name of a key.
    AllowRotation(String),
    /// Nothing: it only says something.
    Say,
}

/// A way to empty the caches of the service. Other steps wait until it has finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ServiceAction {
    /// Replaces its process, and pauses the probes until the new one is ready. It is skipped if a probe
    /// already fails.
    Restart,
    /// Moves its clock forward, in Python and Node.js. The cluster's clock does not move.
    Advance(Span),
}

/// Which faults end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Heal {
    /// All of them, those of the profile too.
    All,
    /// The one with this ID.
    One(String),
}

/// A probe, and what is expected of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpectedProbe {
    /// How the application is asked.
    pub probe: Probe,
    /// It is expected to fail.
    pub fails: bool,
    /// It is asked again until it is as expected, for so long.
    pub within: Span,
}

/// A check of your application.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Probe {
    /// Sends an HTTP request.
    Http {
        /// The URL.
        url: String,
        /// The HTTP method.
        #[serde(default)]
        #[schemars(extend("default" = "GET"))]
        method: Method,
        /// The request body.
        #[serde(default)]
        body: String,
        /// The request headers. Needs version 4.
        #[serde(default)]
        headers: BTreeMap<String, String>,
        /// The expected status code. Default: any from 200 to 299; before version 5, only 200.
        status: Option<u16>,
    },
    /// Runs a command, which must exit with code 0. It gets the same environment as `run`.
    Command(Vec<String>),
}

/// An HTTP method.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum Method {
    /// Sends a GET request.
    #[default]
    Get,
    /// Sends a POST request.
    Post,
}

impl Action {
    /// The regions that it is about: the called one, or those that a fault
    /// hits.
    pub fn regions(&self) -> Vec<String> {
        match self {
            Action::Call { region, .. } => vec![region.clone()],
            Action::Fault { fault, .. } => regions_of(fault),
            Action::Holds { condition, .. } => condition.regions.clone(),
            Action::Heal(_)
            | Action::Profile(_)
            | Action::Skip(_)
            | Action::Advance(_)
            | Action::AdvanceKeepingSessions(_)
            | Action::Show { .. }
            | Action::Probe(_)
            | Action::Service(_)
            | Action::AllowRotation(_)
            | Action::Say => Vec::new(),
        }
    }

    /// For people: `Encrypt data "c1" with key orders in eu-west-1/2`.
    pub fn words(&self) -> String {
        match self {
            Action::Call {
                region, node, call, ..
            } => {
                let node = node.map_or(String::new(), |node| format!("/{node}"));
                format!("{} {} in {region}{node}", call.operation(), call.about())
            }
            Action::Fault { fault, lasting } => {
                let lasting = lasting.map_or(String::new(), |it| format!(" for {it}"));
                format!("{}{lasting}", meridian_chaos::words(fault))
            }
            Action::Heal(Heal::All) => "heal all".into(),
            Action::Heal(Heal::One(id)) => format!("heal {id}"),
            Action::Profile(profile) => format!("profile {}", profile.name()),
            Action::Advance(span) => format!("advance {span}"),
            Action::AdvanceKeepingSessions(span) => format!("advance {span}, keeping sessions"),
            Action::Skip(span) => format!("skip {span}"),
            Action::Holds {
                condition,
                lasting: Some(span),
                ..
            } => format!("check {} for {span}", condition.words()),
            Action::Holds { condition, .. } => format!("check {}", condition.words()),
            Action::Show { key, .. } => format!("show {key}"),
            Action::Service(ServiceAction::Restart) => "restart the service".into(),
            Action::Service(ServiceAction::Advance(span)) => {
                format!("advance the service's clock by {span}")
            }
            Action::AllowRotation(key) => format!("allow the rotation of {key}"),
            Action::Say => String::new(),
            Action::Probe(it) => match &it.probe {
                Probe::Http { url, .. } => format!("probe {url}"),
                Probe::Command(line) => format!("probe {}", line.join(" ")),
            },
        }
    }
}

pub(crate) fn regions_of(fault: &v1::Fault) -> Vec<String> {
    let region = |end: &String| end.split('/').next().unwrap_or_default().to_owned();
    let mut regions = match &fault.at {
        Some(At::Link(link)) => vec![region(&link.from), region(&link.to)],
        Some(At::Node(name) | At::Region(name)) => vec![region(name)],
        Some(At::Calls(calls)) => vec![calls.region.clone()],
        Some(At::Keys(keys)) => vec![keys.region.clone()],
        Some(At::Everywhere(())) | None => Vec::new(),
    };
    regions.dedup();
    regions
}
