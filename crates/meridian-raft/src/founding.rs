//! Founds a new group with the configured members.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::GroupConfig;
use crate::node::Raft;
use crate::recovery::Recovery;
use crate::types::{Address, LogId};
use crate::wire::MemberKnowledge;

/// How long the founder waits for members that do not answer.
const FOUNDING_WAIT: Duration = Duration::from_secs(3);

/// Founds the group as soon as every member answers. Whoever is late has to catch up before it may
/// vote, and cannot stand in for a member that fails in the meantime.
///
/// If a member has a history, the group exists and the founder has lost its disk. Its configuration
/// may list new nodes by now, whose votes would be enough for a second group.
pub(crate) async fn found(raft: Raft, recovery: Arc<Recovery>, config: GroupConfig) {
    let others = config.members.len() - 1;
    let group_exists = async {
        loop {
            let answers = recovery.ask_all(config.members.iter().copied()).await;
            let exists = answers.values().any(has_history);
            if exists || answers.len() == others {
                return exists;
            }
            tokio::time::sleep(config.heartbeat).await;
        }
    };
    if tokio::time::timeout(FOUNDING_WAIT, group_exists).await == Ok(true) {
        return;
    }
    let members = config.members.iter().map(|node| (*node, Address::None));
    if let Err(error) = raft.initialize(BTreeMap::from_iter(members)).await {
        // The others may have been quicker to tell this node of the group it founded once.
        tracing::debug!(%error, "the Raft group already exists");
    }
}

/// Entry 0 founds the group and entry 1 is the first leader's own. A founding that was interrupted
/// before the next one has to be repeated.
fn has_history(member: &MemberKnowledge) -> bool {
    member.last.is_some_and(|last| LogId::from(last).index > 1)
}
