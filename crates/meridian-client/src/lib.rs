//! The client that the command line and the harness share.
//!
//! A [`Cluster`] calls the control API, and a [`Region`] calls KMS. Each of their methods makes one
//! attempt. The public modules build workflows on them, with retries and waits.
//!
//! Nothing here prints, parses arguments or depends on the node.

pub mod clock;
pub mod import;
pub mod key_aliases;
pub mod key_inventory;
pub mod key_list;
pub mod key_set;
pub mod key_state;
pub mod key_writes;
pub mod locate;
pub mod material;
pub mod request_log;
pub mod retry;
mod skip_waits;
#[cfg(any(test, feature = "test-support"))]
pub mod test_support;
pub mod waits;
pub mod watch;

mod advice;
mod call_failed;
mod chaos;
mod cluster;
mod control;
mod region;
mod run_clock;
mod signing;

pub use advice::{Advice, advice};
pub use call_failed::CallFailed;
pub use cluster::{Cluster, DEFAULT_ENDPOINT, DEFAULT_REGIONS, LocalChaos};
pub use region::Region;
pub use run_clock::CLOCK_VARIABLE;
