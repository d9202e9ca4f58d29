//! The record of a performance: what happened at each step.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::answer::CallEnd;

/// How something that a step began came to its end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Ending {
    /// It was done.
    Done,
    /// A client's call ended so.
    Call(CallEnd),
    /// What was expected to hold did, or did not.
    Held(bool),
    /// The regions showed this.
    Shown(String),
    /// A probe of the user's application was as expected, or was not.
    Probed(Result<(), String>),
    /// The driver cannot do this, and did not.
    NotRun(String),
    /// It could not be done.
    Failed(String),
    /// It had not ended when the time was over.
    Unfinished,
    /// It was never due.
    NeverDue,
}

impl Ending {
    /// For people.
    pub fn words(&self) -> String {
        match self {
            Ending::Done => "done".into(),
            Ending::Call(end) => end.words(),
            Ending::Held(true) => "the condition is true".into(),
            Ending::Held(false) => "the condition is false".into(),
            Ending::Shown(_) => "shown".into(),
            Ending::Probed(Ok(())) => "as expected".into(),
            Ending::Probed(Err(what)) | Ending::Failed(what) => what.clone(),
            Ending::NotRun(why) => format!("not run: {why}"),
            Ending::Unfinished => "not finished".into(),
            Ending::NeverDue => "never started".into(),
        }
    }
}

/// One time that a step happened, or did not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct StepRecord {
    /// The step.
    pub step: String,
    /// Which time of a step that happens again, counted from 1.
    pub time: u32,
    /// What is said about it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub say: Option<String>,
    /// What it did, in words; nothing for a heading.
    pub action: String,
    /// The regions that it was about: the called one, or those that a fault
    /// hit.
    pub regions: Vec<String>,
    /// When it began, in milliseconds since the timeline began; nothing if it
    /// never did.
    pub began_ms: Option<i64>,
    /// When it ended, likewise.
    pub ended_ms: Option<i64>,
    /// Of a fault, when it was over, likewise; nothing if it was active to the
    /// end.
    pub fault_ended_ms: Option<i64>,
    /// How it ended.
    pub ending: Ending,
    /// What was expected, in words, if something was.
    pub expected: Option<String>,
    /// Whether it came as expected; nothing for what was not run.
    pub met: Option<bool>,
    /// Of a condition that was not met: the actual values, by region.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub actual: BTreeMap<String, String>,
    /// Of a step that failed: the error's message, its wait, and what blocked its key.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub cause: Vec<String>,
    /// How many later runs of the step had the same result, and have no record of their own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeats: Option<u32>,
}

impl StepRecord {
    /// How many runs it stands for.
    pub fn runs(&self) -> usize {
        1 + self.repeats.unwrap_or_default() as usize
    }

    pub fn failure_with_cause(&self) -> String {
        match self.cause.is_empty() {
            true => self.failure(),
            false => format!("{}. {}", self.failure(), self.cause.join(" ")),
        }
    }

    /// Why it was not as expected, with the actual values.
    pub fn failure(&self) -> String {
        let ending = self.ending.words();
        let actual = self
            .actual
            .iter()
            .map(|(region, value)| format!("{region}: {value}"));
        let actual = actual.collect::<Vec<_>>().join("; ");
        match (&self.expected, &self.ending) {
            (Some(wanted), Ending::Call(_)) => format!("expected {wanted}, got {ending}"),
            (_, Ending::Shown(text)) => format!("the regions show\n{text}"),
            _ if actual.is_empty() => ending,
            _ => format!("{ending} ({actual})"),
        }
    }
}
