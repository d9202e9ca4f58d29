//! What the steps of a timeline mean.

use meridian_chaos::{Fault, Nodes};
use meridian_kms::KeyState;
use meridian_kms::MaterialState;
use meridian_kms::{AccountId, ErrorCode};

use super::{Check, command, requests};
use crate::action::{Action, Heal, Probe};
use crate::call::Call;
use crate::condition::{CONTRADICTORY, Condition};
use crate::expectation::{Expectation, code_and_part};
use crate::key_name::KeyName;
use crate::key_version::VERSION_WITH_SHARED_KEYS;
use crate::request::other_request;
use crate::step::{Step, Trigger};

impl<'a> Check<'a> {
    /// Looks at one step.
    pub(super) fn step(&mut self, index: usize, step: &'a Step) {
        if self.names.steps[step.name.as_str()] != index {
            self.wrong(&["step"], format!("duplicate step name {:?}", step.name));
        }
        match &step.trigger {
            Trigger::Next | Trigger::At(_) => {}
            Trigger::Before(call) => {
                if let Some(region) = &call.region {
                    self.unless_ok(&["before"], self.names.region(region.as_str()));
                }
            }
            Trigger::Every {
                period,
                until,
                times,
                ..
            } => {
                if period.ms() == 0 {
                    self.wrong(&["every"], "`every` must be greater than zero");
                }
                if until.is_none() && times.is_none() {
                    self.wrong(&["every"], "`every` requires `until` or `times`");
                }
            }
            Trigger::When(condition) => self.condition("when", condition),
            Trigger::After(other) => self.after("after", index, other),
            Trigger::AfterEndOf(other) => {
                self.after("after_end_of", index, other);
                let other = self.step_named(other);
                if other.is_some_and(|it| !matches!(it.action, Action::Fault { .. })) {
                    self.wrong(
                        &["after_end_of"],
                        "`after_end_of` needs a fault step; use `after`",
                    );
                }
            }
        }
        self.action(&step.action);
    }

    fn step_named(&self, name: &str) -> Option<&'a Step> {
        self.scenario.timeline.get(*self.names.steps.get(name)?)
    }

    /// Steps that wait for each other never happen.
    fn after(&mut self, field: &str, index: usize, other: &str) {
        if let Err(what) = self.names.step(other) {
            return self.wrong(&[field], what);
        }
        if self.has_cycle(index) {
            let what = format!("this step waits for {other:?}, which leads to a cycle");
            self.wrong(&[field], what);
        }
    }

    /// Follows the steps that this one waits for. All calls together visit each step once.
    fn has_cycle(&mut self, start: usize) -> bool {
        let (mut chain, mut next) = (Vec::new(), Some(start));
        let has_cycle = loop {
            let Some(index) = next.filter(|it| *it < self.waits_in_cycle.len()) else {
                break false;
            };
            if let Some(known) = self.waits_in_cycle[index] {
                break known;
            }
            // This is the answer if the chain comes back here.
            self.waits_in_cycle[index] = Some(true);
            chain.push(index);
            next = match &self.scenario.timeline[index].trigger {
                Trigger::Next => index.checked_sub(1),
                Trigger::After(other) | Trigger::AfterEndOf(other) => {
                    self.names.steps.get(other.as_str()).copied()
                }
                Trigger::At(_) | Trigger::Every { .. } | Trigger::When(_) | Trigger::Before(_) => {
                    None
                }
            };
        };
        for index in chain {
            self.waits_in_cycle[index] = Some(has_cycle);
        }
        has_cycle
    }

    fn action(&mut self, action: &Action) {
        match action {
            Action::Call {
                region,
                node,
                call,
                expect,
            } => {
                match region.is_empty() {
                    true => self.wrong(&[], "`call` requires `region`"),
                    false => self.unless_ok(&["region"], self.names.region(region)),
                }
                let nodes = self.scenario.topology.nodes_per_region;
                if node.is_some_and(|node| node == 0 || node > nodes) {
                    self.wrong(&["node"], format!("`node` must be from 1 to {nodes}"));
                }
                self.call(call);
                self.expectation(expect);
                if matches!(expect, Expectation::Ok | Expectation::Answer(_)) {
                    self.unless_ok(&["call"], requests::can_succeed(call));
                }
            }
            Action::Fault { fault, lasting } => {
                let topology = &self.scenario.topology;
                let nodes = (1..=topology.nodes_per_region).collect::<Vec<u64>>();
                let all = topology.regions.iter().cloned();
                let all: Nodes = all.map(|region| (region, nodes.clone())).collect();
                if let Err(error) = Fault::checked(fault.clone(), &all, String::new(), 0) {
                    self.wrong(&["fault"], error.to_string());
                }
                if lasting.is_none() && !self.names.is_healed(&fault.id) {
                    let id = &fault.id;
                    let what =
                        format!("the fault never ends; add `for`, or a step with `heal: {id}`");
                    self.wrong(&["fault"], what);
                }
            }
            Action::Heal(Heal::One(id)) => self.unless_ok(&["heal"], self.names.fault(id)),
            Action::Probe(it) => match &it.probe {
                Probe::Command(words) => self.unless_ok(&["probe", "command"], command(words)),
                Probe::Http { url, .. } if !url.contains("://") => {
                    let what = format!("{url:?} is not a URL such as http://localhost:8080/health");
                    self.wrong(&["probe", "http", "url"], what);
                }
                Probe::Http { .. } => {}
            },
            Action::Heal(Heal::All)
            | Action::Profile(_)
            | Action::Skip(_)
            | Action::Advance(_)
            | Action::AdvanceKeepingSessions(_)
            | Action::Service(_)
            | Action::Say => {}
            Action::AllowRotation(key) => self.unless_ok(&["allow_rotation"], self.names.key(key)),
            Action::Holds { condition, .. } => self.condition("holds", condition),
            Action::Show { key, .. } => self.unless_ok(&["show"], self.names.key(key)),
        }
    }

    fn call(&mut self, call: &Call) {
        let variant = "call";
        if let Call::Create { .. } = call {
            return;
        }
        if let Some(key) = call.key() {
            self.unless_ok(&[variant], self.names.key(key));
        }
        match call {
            Call::Replicate { to, .. } | Call::Move { to, .. } => {
                self.unless_ok(&[variant], self.names.region(to));
            }
            Call::Decrypt { ciphertext, .. } => {
                self.unless_ok(&[variant], self.names.ciphertext(ciphertext));
            }
            Call::Encrypt { key, by, token, .. } => {
                if let Some(by) = by {
                    self.unless_ok(&[variant], account(by));
                    if KeyName::of(key).region.is_none() {
                        let what = "with `by`, the key must be given by ARN: write KEY@REGION";
                        self.wrong(&[variant], what);
                    }
                }
                if let Some(token) = token {
                    self.unless_ok(&[variant], self.names.grant(token));
                }
            }
            Call::Other {
                operation, input, ..
            } => {
                self.unless_ok(&[variant], other_request(operation, None, input).map(drop));
            }
            Call::Import {
                import_type: None, ..
            } => self.wrong(
                &[variant, "import"],
                "missing field `as`; version 6 has a default",
            ),
            Call::Grant { to, .. } => self.unless_ok(&[variant], account(to)),
            Call::CreateAlias { alias, .. } | Call::DeleteAlias { alias }
                if !alias.starts_with("alias/") =>
            {
                self.wrong(&[variant], "an alias must start with alias/");
            }
            _ => {}
        }
    }

    fn expectation(&mut self, expectation: &Expectation) {
        match expectation {
            Expectation::Error(wanted) => {
                let (code, _) = code_and_part(wanted);
                let own = ["NoLeader", "Unreachable"].contains(&code);
                if !own && ErrorCode::from_name(code).is_none() {
                    let what =
                        format!("{code:?} is not a KMS error code, such as NotFoundException");
                    self.wrong(&["expect"], what);
                }
            }
            Expectation::Answer(answer) => {
                if let Some(state) = &answer.key_state {
                    self.key_state(&["expect"], state);
                }
                let is_role = |it: &str| ["PRIMARY", "REPLICA"].contains(&it);
                if !answer.role.as_deref().is_none_or(is_role) {
                    self.wrong(&["expect"], "`role` must be PRIMARY or REPLICA");
                }
            }
            Expectation::OneOf(several) => several.iter().for_each(|it| self.expectation(it)),
            Expectation::Ok | Expectation::Any | Expectation::Unknown | Expectation::Fails => {}
        }
    }

    fn condition(&mut self, field: &str, condition: &Condition) {
        self.unless_ok(&[field, "key"], self.names.key(&condition.key));
        for (index, region) in condition.regions.iter().enumerate() {
            let at = [field, "in", &index.to_string()];
            self.unless_ok(&at, self.names.region(region));
        }
        if let Some(state) = &condition.key_state {
            self.key_state(&[field, "key_state"], state);
        }
        if let Some(primary) = &condition.primary {
            self.unless_ok(&[field, "primary"], self.names.region(primary));
        }
        if let Some(state) = &condition.material_state
            && !MaterialState::ALL.iter().any(|it| it.name() == state)
        {
            let names: Vec<&str> = MaterialState::ALL.iter().map(|it| it.name()).collect();
            let what = format!(
                "unknown key material state {state:?}; use one of {}",
                names.join(", ")
            );
            self.wrong(&[field, "material_state"], what);
        }
        let of_material = condition.material_state.is_some() || condition.imported.is_some();
        if of_material && condition.material.is_none() {
            self.wrong(
                &[field],
                "`material_state` and `imported` require `material`",
            );
        }
        // Earlier versions accept it, and the check fails.
        if condition.is_contradictory() && self.scenario.version >= VERSION_WITH_SHARED_KEYS {
            self.wrong(&[field, "absent"], CONTRADICTORY);
        }
        if condition.absent && condition.regions.is_empty() {
            self.wrong(&[field], "`absent` requires `in`");
        }
    }

    fn key_state(&mut self, at: &[&str], state: &str) {
        if !KeyState::ALL.iter().any(|it| it.name() == state) {
            let names: Vec<&str> = KeyState::ALL.iter().map(|it| it.name()).collect();
            let what = format!(
                "unknown key state {state:?}; use one of {}",
                names.join(", ")
            );
            self.wrong(at, what);
        }
    }
}

fn account(text: &str) -> Result<(), String> {
    match text.parse::<AccountId>() {
        Ok(_) => Ok(()),
        Err(_) => Err(format!("{text:?} is not a 12-digit account ID")),
    }
}
