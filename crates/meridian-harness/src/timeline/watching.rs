//! Watching: the stream of every key in every region, into the state of the run.

use std::time::Duration;

use meridian_client::Region;
use tokio::task::JoinSet;

use super::state::RunState;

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
                match region.watch_key_set(&key_id).await {
                    Ok(mut states) => {
                        while let Ok(Some(state)) = states.message().await {
                            run.seen(&key, region.name(), Some(state));
                        }
                    }
                    Err(error) if error.is("NotFoundException") => {
                        run.seen(&key, region.name(), None)
                    }
                    // While a region is down, its last known state stands.
                    Err(_) => {}
                }
                tokio::time::sleep(REOPEN_PAUSE).await;
            }
        });
    }
}
