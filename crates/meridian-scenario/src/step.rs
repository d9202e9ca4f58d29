//! One step of the timeline: when, and what.

use std::borrow::Cow;

use meridian_proto::proto_json;
use meridian_proto::v1;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde_json::Value;

use crate::action::{Action, ExpectedProbe, Heal, Probe, ServiceAction};
use crate::call::Call;
use crate::condition::Condition;
use crate::expectation::Expectation;
use crate::fault_syntax::{ShortAction, ShortFault};
use crate::nth_call::NthCall;
use crate::scenario::Lags;
use crate::span::Span;

/// One step.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "StepLine")]
pub struct Step {
    /// What other steps and reports call it.
    pub name: String,
    /// When it is due.
    pub trigger: Trigger,
    /// How long it waits once it is due.
    pub delay: Span,
    /// What it does.
    pub action: Action,
    /// What is said when it is done.
    pub say: Option<String>,
}

/// When a step is due. Times count from the beginning of the timeline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trigger {
    /// Once the step before it is done and the scenario's `pace` has passed.
    Next,
    /// At a time.
    At(Span),
    /// Again and again.
    Every {
        /// The first time.
        first: Span,
        /// Between two times.
        period: Span,
        /// No more after this time.
        until: Option<Span>,
        /// No more often than this.
        times: Option<u32>,
    },
    /// As soon as this holds.
    When(Condition),
    /// Once this step is done: its call answered, its fault active.
    After(String),
    /// Once the fault of this step has ended.
    AfterEndOf(String),
    /// When the application makes this call, which waits until the step is done.
    Before(NthCall),
}

/// One step of the timeline. It has at most one trigger (`at`, `every`, `when`, `after`,
/// `after_end_of` or `before`) and exactly one action (`call`, `fault`, `heal`, `profile`,
/// `advance`, `skip`, `holds`, `show`, `probe`, `service` or `allow_rotation`), unless it only has `say`. A step without a trigger runs
/// when the previous step has finished and `pace` has passed.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StepLine {
    /// A unique name, used in reports and by other steps. Default: its position, starting at 1.
    #[serde(default)]
    step: String,
    /// Runs the step this long after the timeline starts. With `every`, the time of the first run.
    at: Option<Span>,
    /// Repeats the step at this interval. Requires `until` or `times`.
    every: Option<Span>,
    /// With `every`: stops repeating this long after the timeline starts.
    until: Option<Span>,
    /// With `every`: the maximum number of runs.
    times: Option<u32>,
    /// Runs the step as soon as this condition is true.
    when: Option<Condition>,
    /// Runs the step when the named step has finished: its call has returned, or its fault has
    /// started.
    after: Option<String>,
    /// Runs the step when the fault of the named step has ended.
    after_end_of: Option<String>,
    /// Runs the step when your application makes this call, and holds the call until the step has
    /// finished. Examples: `Decrypt`, or `eu-west-1:Encrypt#2` for the second Encrypt in that
    /// region. Retries are not counted. Steps that wait for the same call run in order.
    before: Option<NthCall>,
    /// Waits this long after the trigger. Not allowed with `at` or `every`. Default: `0s`.
    delay: Option<Span>,
    /// The region to call. Required with `call`, except that from version 6 on `rotate` defaults to
    /// the primary region of a key that the scenario creates.
    region: Option<String>,
    /// With `call`: the node to call, starting at 1. Default: any node.
    node: Option<u64>,
    /// Makes a KMS call.
    call: Option<Call>,
    /// The expected result of `call`. With `probe`, only `ok` or `fails`. Default: `ok`.
    expect: Option<Expectation>,
    /// Injects a fault, written as for `--fault`, such as `cut eu-west-1`, or as for
    /// `POST /chaos/faults`. Its `id` defaults to the step's name,
    /// and its `key_id` can be the name of a key.
    #[serde(default)]
    #[schemars(schema_with = "crate::fault_schema::fault")]
    fault: Option<Value>,
    /// With `fault`: how long the fault lasts. Without it, a `heal` step must end the fault.
    /// With `holds` (version 6): how long the condition must stay true once it is.
    #[serde(rename = "for")]
    lasting: Option<Span>,
    /// Ends the fault with this ID. `all` ends every fault, including those of the profile.
    heal: Option<String>,
    /// Replaces the active profile.
    profile: Option<Lags>,
    /// Moves the clocks of all regions forward.
    advance: Option<Span>,
    /// With `advance`: the time does not count toward the expiry of STS sessions. Needs version 4.
    /// Default: `false`.
    keep_sessions: Option<bool>,
    /// Lets this time pass at once, as `meridian clock skip` does. Steps and faults that fall due
    /// meanwhile take place. It does not count toward `time_limit`. Needs version 6.
    skip: Option<Span>,
    /// Checks that this condition is true.
    holds: Option<Condition>,
    /// Prints the state of this key in each region.
    show: Option<String>,
    /// With `show`: the expected output. The step waits up to 30 seconds for it.
    text: Option<String>,
    /// Checks your application with an HTTP request or a command. A simulated run skips it.
    probe: Option<Probe>,
    /// Empties the caches of the scenario's `service`. Needs version 5.
    service: Option<ServiceAction>,
    /// Adds a statement to this key's policies that lets the scenario import key material and rotate.
    /// A `Deny` still applies. Needs version 5, and a cluster that the run starts itself.
    allow_rotation: Option<String>,
    /// With `holds` or `probe`: retries for this long until the check passes. Default: `0s`.
    within: Option<Span>,
    /// Text to print when the step finishes. A step that only has `say` is a heading.
    say: Option<String>,
}

const TRIGGERS: &str =
    "a step can have only one of `at`, `every`, `when`, `after`, `after_end_of` and `before`";
const ACTIONS: &str = "a step needs exactly one of `call`, `fault`, `heal`, `profile`, \
                       `advance`, `holds`, `show` and `probe`, or `service`, `allow_rotation` or `skip`";

impl TryFrom<StepLine> for Step {
    type Error = String;

    fn try_from(mut line: StepLine) -> Result<Step, String> {
        let name = std::mem::take(&mut line.step);
        line.expand_short_fault()?;
        let trigger = line.trigger()?;
        let delay = match (line.delay.take(), &trigger) {
            (Some(_), Trigger::At(_) | Trigger::Every { .. }) => {
                return Err("`delay` cannot be used with `at` or `every`".into());
            }
            (delay, _) => delay.unwrap_or_default(),
        };
        let action = line.action(&name)?;
        line.nothing_is_left()?;
        Ok(Step {
            name,
            trigger,
            delay,
            action,
            say: line.say,
        })
    }
}

impl StepLine {
    /// Replaces a fault in the short syntax with the fields that it stands for.
    fn expand_short_fault(&mut self) -> Result<(), String> {
        let Some(Value::String(text)) = &self.fault else {
            return Ok(());
        };
        let short = ShortFault::parse(text).map_err(|why| format!("not a valid fault: {why}"))?;
        let ShortAction::Fault(fault) = short.action else {
            return Err("an operation is not a fault: use `call`".into());
        };
        if self.at.and(short.at).is_some() || self.before.is_some() && short.before.is_some() {
            return Err("both the step and its fault have a trigger: remove one".into());
        }
        if self.lasting.and(short.lasting).is_some() {
            return Err("both the step and its fault have `for`: remove one".into());
        }
        self.fault = Some(proto_json::to_json("Fault", &*fault));
        (self.at, self.lasting) = (self.at.or(short.at), self.lasting.or(short.lasting));
        self.before = self.before.take().or(short.before);
        Ok(())
    }

    fn trigger(&mut self) -> Result<Trigger, String> {
        let every = self.every.take().map(|period| Trigger::Every {
            first: self.at.take().unwrap_or_default(),
            period,
            until: self.until.take(),
            times: self.times.take(),
        });
        let triggers = [
            every,
            self.at.take().map(Trigger::At),
            self.when.take().map(Trigger::When),
            self.after.take().map(Trigger::After),
            self.after_end_of.take().map(Trigger::AfterEndOf),
            self.before.take().map(Trigger::Before),
        ];
        Ok(the_only(triggers, TRIGGERS)?.unwrap_or(Trigger::Next))
    }

    fn action(&mut self, name: &str) -> Result<Action, String> {
        let heal = self.heal.take().map(|id| match id.as_str() {
            "all" => Heal::All,
            _ => Heal::One(id),
        });
        let actions = [
            self.called()?,
            self.wrong(name)?,
            heal.map(Action::Heal),
            self.profile.take().map(|it| Action::Profile(it.into())),
            self.advance
                .take()
                .map(|by| match self.keep_sessions.take() {
                    Some(true) => Action::AdvanceKeepingSessions(by),
                    _ => Action::Advance(by),
                }),
            self.holds.take().map(|condition| Action::Holds {
                condition,
                lasting: self.lasting.take(),
                within: self.within.take().unwrap_or_default(),
            }),
            self.show.take().map(|key| Action::Show {
                key,
                text: self.text.take(),
            }),
            self.skip.take().map(Action::Skip),
            self.probed()?,
            self.service.take().map(Action::Service),
            self.allow_rotation.take().map(Action::AllowRotation),
        ];
        match the_only(actions, ACTIONS)? {
            None if self.say.is_some() => Ok(Action::Say),
            action => action.ok_or_else(|| ACTIONS.into()),
        }
    }

    fn called(&mut self) -> Result<Option<Action>, String> {
        let Some(call) = self.call.take() else {
            return Ok(None);
        };
        // `call_defaults.rs` completes an empty region.
        let region = self
            .region
            .take()
            .or_else(|| matches!(call, Call::Rotate { .. }).then(String::new));
        Ok(Some(Action::Call {
            region: region.ok_or("`call` requires `region`")?,
            node: self.node.take(),
            call,
            expect: self.expect.take().unwrap_or_default(),
        }))
    }

    fn probed(&mut self) -> Result<Option<Action>, String> {
        let Some(probe) = self.probe.take() else {
            return Ok(None);
        };
        let fails = match self.expect.take() {
            None | Some(Expectation::Ok) => false,
            Some(Expectation::Fails) => true,
            Some(_) => return Err("with `probe`, `expect` must be `ok` or `fails`".into()),
        };
        Ok(Some(Action::Probe(ExpectedProbe {
            probe,
            fails,
            within: self.within.take().unwrap_or_default(),
        })))
    }

    fn wrong(&mut self, name: &str) -> Result<Option<Action>, String> {
        let Some(fault) = self.fault.take() else {
            return Ok(None);
        };
        let json = fault.to_string();
        let mut fault: v1::Fault = proto_json::from_json("Fault", &json)
            .map_err(|why| format!("not a valid fault: {why}"))?;
        if fault.duration_ms.is_some() {
            return Err("set the duration with `for`, not with `duration_ms`".into());
        }
        if fault.id.is_empty() {
            fault.id = name.to_owned();
        }
        let lasting = self.lasting.take();
        Ok(Some(Action::Fault { fault, lasting }))
    }

    /// What the step's trigger and action did not take says nothing.
    fn nothing_is_left(&self) -> Result<(), String> {
        let left = [
            (self.until.is_some(), "`until` requires `every`"),
            (self.times.is_some(), "`times` requires `every`"),
            (self.region.is_some(), "`region` requires `call`"),
            (self.node.is_some(), "`node` requires `call`"),
            (self.expect.is_some(), "`expect` requires `call` or `probe`"),
            (
                self.within.is_some(),
                "`within` requires `holds` or `probe`",
            ),
            (self.lasting.is_some(), "`for` requires `fault` or `holds`"),
            (
                self.keep_sessions.is_some(),
                "`keep_sessions` requires `advance`",
            ),
            (self.text.is_some(), "`text` requires `show`"),
        ];
        match left.into_iter().find(|(is_left, _)| *is_left) {
            Some((_, what)) => Err(what.into()),
            None => Ok(()),
        }
    }
}

fn the_only<T, const N: usize>(
    several: [Option<T>; N],
    otherwise: &str,
) -> Result<Option<T>, String> {
    let mut there = several.into_iter().flatten();
    match (there.next(), there.next()) {
        (only, None) => Ok(only),
        (_, Some(_)) => Err(otherwise.into()),
    }
}

impl JsonSchema for Step {
    fn schema_name() -> Cow<'static, str> {
        "Step".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        StepLine::json_schema(generator)
    }
}

#[cfg(test)]
mod tests;
