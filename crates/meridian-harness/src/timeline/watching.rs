//! Watching: the stream of every key in every region, into the state of the run.

use std::time::Duration;

use tokio::task::JoinSet;

use super::state::RunState;
use crate::client::Region;

/// Pause before a stream is opened again that ended, or that a region refuses
/// because it does not have the key yet.
const REOPEN_PAUSE: Duration = Duration::from_millis(100);

/// Follows a key in these regions until the set of tasks is dropped.
pub fn follow(
    run: &RunState,
    key: &str,
    key_id: &str,
    regions: &[Region],
    tasks: &mut JoinSet<()>,
) {
    for region in regions {
        let (run, region) = (run.clone(), region.clone());
        let (key, key_id) = (key.to_owned(), key_id.to_owned());
        tasks.spawn(async move {
            loop {
                if let Ok(mut states) = region.watch_key_set(&key_id).await {
                    while let Ok(Some(state)) = states.message().await {
                        run.seen(&key, region.name(), Some(state));
                    }
                } else {
                    run.seen(&key, region.name(), None);
                }
                tokio::time::sleep(REOPEN_PAUSE).await;
            }
        });
    }
}
