//! The test harness: one plan, one runner, one result.
//!
//! A [`Plan`] is a scenario, the cluster to run it on, and the application under test. [`run`]
//! starts the cluster, runs the timeline and the application, and judges the history. Its
//! [`RunResult`] holds every decision, so callers only display it.
//!
//! Nothing here parses a command line or prints.
//!
//! | Topic | Start with |
//! |---|---|
//! | an application | `runner.rs`, then `result.rs`; its environment: `app/`; its launcher: `app/launchers.rs` |
//! | a run without requests | `diagnosis.rs` |
//! | a service | `timeline/service.rs`, then `service.rs` in `meridian-analysis`; `--failover`: `commands/test/failover.rs` in `meridian` |
//! | `--skip-waits` | `plugins/clock.md`, then `skip_waits.rs` |
//! | `--role` | `role.rs` |
//! | a cluster for each test | `clusters.rs` |
//! | per-test requests and faults | `plugins/` reports tests and call sites from inside test runners, and `tracer.rs` matches them with requests |
//! | moto and tox | the Python plugins, which every run loads |
//! | what a write changed | `write_effect.rs` |

pub mod app;
pub mod limits;
pub mod trace;

mod client_process;
mod clusters;
mod connection;
mod control;
mod diagnosis;
mod error;
mod event;
mod fault_results;
mod fault_step;
mod foreign_faults;
mod histories;
mod interrupt;
mod key_facts;
mod lease_server;
mod missed_faults;
mod missing_keys;
mod operator;
mod plan;
mod planned_faults;
pub mod races;
mod result;
mod role;
mod run_time;
mod runner;
mod seed_draft;
mod service;
mod shared_faults;
mod skip_waits;
mod test_faults;
mod test_runner;
mod timeline;
mod tracer;
mod traffic;
pub mod write_effect;

pub use connection::Connection;
pub use control::Control;
pub use error::{Advice, Interrupted, advice};
pub use event::{Event, OnEvent};
pub use fault_results::FaultResult;
pub use fault_step::FaultStep;
pub use interrupt::Interrupt;
pub use plan::{Plan, Target};
pub use result::{RunResult, Status, step_cases};
pub use role::RoleUsage;
pub use run_time::RunTime;
pub use runner::run;
pub use seed_draft::SeedDraft;
pub use service::ServiceRun;
pub use skip_waits::SkipWaits;
pub use test_runner::{Plugins, install_python_plugins};
pub use timeline::RunState;
