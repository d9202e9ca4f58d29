//! Analyses a checked run: what happened to each [`key`], and to the [`Application`].
//!
//! A [`Run`] is a history and its verdict, live or simulated. From it come a JSON document, and JUnit
//! XML with one test case for each guarantee. Nothing here reads a file or a clock.

mod application;
mod gaps;
mod json;
mod junit;
pub mod key;
mod run;
pub mod service;
mod unknown;

pub use application::{
    Application, ApplicationBuilder, AtRisk, Calls, CauseSummary, FaultImpact, Habit,
    OperationSummary, Refusal, RequestResult, WaitSummary, total_wait_ms,
};
pub use gaps::{Gap, Gaps};
pub use json::{events, json, summary};
pub use junit::{junit, junit_cases};
pub use run::{Case, Run};
