//! Runs nodes: it connects the other crates with sockets, disks and clocks. It has no rules about
//! keys.
//!
//! The folders are layers, and each uses only those below it. ARCHITECTURE.md lists them in order,
//! and `tests/tests/tidy/modules.rs` enforces that order.
//!
//! | Topic | Start with |
//! |---|---|
//! | a gRPC stream | `serving/key_watch.rs` |
//! | a health check | `health/node.rs`, then `probe.rs` in `meridian-raft` |
//! | the control API | `proto/meridian/v1/control.proto`, then `admin/control/` |
//! | why a request failed | `serving/tracker.rs`, then `explain.rs` in `meridian-chaos` |
//! | a reset or snapshot | `up/lifecycle.rs`, then `up/origin.rs`, `routing/generation.rs` and `snapshot/` |
//! | skipping time | `admin/skip_time.rs`, then `due_work.rs` and `time/` |
//! | a seed file | `seeding/region_seeder.rs`, then `key_seeder.rs` |
//! | a backup of a cluster of processes | `snapshot/collect.rs`, then `cut.rs`; restored by `process/restore.rs` |
//! | a change of members | `members/`, then `membership.rs` in `meridian-raft` |
//! | the audit log | `audit/audit_log.rs` |
//! | key usage | `background/key_uses.rs` tracks it in memory, and `usage_flush.rs` commits it every ten seconds |

mod admin;
mod audit;
mod background;
mod config;
mod disk;
mod events;
mod faults;
mod health;
mod http;
mod members;
mod monitoring;
mod peers;
mod process;
mod recorder;
mod requests;
mod routing;
mod secrets;
mod seeding;
mod serving;
mod snapshot;
mod state;
mod time;
mod topology;
mod up;

pub use admin::call_interceptor::CallInterceptor;
pub use admin::chaos_service::ChaosService;
pub use admin::verdict::Verdict;
pub use audit::audit_log::AuditFiles;
pub use config::node_config::{Fsync, NodeConfig, Peer, TlsFiles};
pub use config::overrides::NodeOverrides;
pub use config::xks::XksSettings;
pub use disk::lock::{DataInUse, DataLock};
pub use faults::injection::{InjectedState, Injection};
pub use http::console::WebConsole;
pub use http::replays::Replays;
pub use meridian_api::{AllowedOrigin, OtherServices, RequestRecord};
pub use meridian_crypto::ClusterSecret;
pub use meridian_iam::is_aws_region;
pub use process::offline_snapshot::OfflineSnapshot;
pub use process::resource_limits::keep_hard_core_limit;
pub use process::settings::ClusterSettings;
pub use process::shared::OpenToAnybody;
pub use process::supervisor::RunningNodes;
pub use recorder::merge::merge_parts;
pub use recorder::reading::read_history;
pub use requests::listener::RequestListener;
pub use routing::interception::{
    AfterCall, ArrivingCall, BeforeCall, CallDetails, CallOutcome, Interception, OnMessage,
    StreamListener,
};
pub use secrets::key_files::{
    create_certificates, create_secrets, refuse_public, renew_certificates,
};
pub use serving::request_preview::RequestPreview;
pub use serving::wrapping_keys::SpareWrappingKeys;
pub use snapshot::Snapshot;
pub use time::emulated_clock::EmulatedClock;
pub use time::pending_work::WorkGuard;
pub use time::timers::TimerKind;
pub use up::cluster::RunningCluster;
pub use up::options::UpOptions;
pub use up::ports::{NodePlace, RegionPlace};
