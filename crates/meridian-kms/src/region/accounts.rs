//! The accounts that IAM has changed here, or in the region that it writes to.

use std::sync::Arc;

use super::Region;
use super::feed::{FactKind, Feed};
use crate::arn::{AccountId, KeyRef, RegionName};
use crate::error::{ErrorCode, KmsError};
use crate::identity::Account;

impl Region {
    /// All accounts for which IAM was used, as far as this region has heard.
    pub fn accounts(&self) -> &imbl::OrdMap<AccountId, Arc<Account>> {
        &self.accounts
    }

    /// IAM changes an account, and the other regions have to hear of it.
    ///
    /// # Errors
    /// The change was planned on an older state: plan it again.
    pub(crate) fn change_account(
        &mut self,
        id: AccountId,
        account: &Account,
        others: &[RegionName],
    ) -> Result<(), KmsError> {
        let known = self.accounts.get(&id).map_or(0, |known| known.version);
        if account.version != known + 1 {
            return Err(KmsError::bare(ErrorCode::ConflictException));
        }
        self.accounts.insert(id, Arc::new(account.clone()));
        for peer in others {
            self.mark(peer, KeyRef::of_account(id), FactKind::Account);
        }
        Ok(())
    }

    /// Another region has told of an account.
    pub(crate) fn merge_account(&mut self, id: AccountId, account: &Account) {
        if self
            .accounts
            .get(&id)
            .is_none_or(|known| **known < *account)
        {
            self.accounts.insert(id, Arc::new(account.clone()));
        }
    }

    /// A region may have been founded since the accounts were changed: it has to hear of all.
    pub(crate) fn tell_accounts(&mut self, peer: &RegionName) {
        let accounts: Vec<AccountId> = self.accounts.keys().copied().collect();
        for id in accounts {
            self.mark(peer, KeyRef::of_account(id), FactKind::Account);
        }
    }

    /// Sets the accounts back to those of an older value. IAM was used for all of them: one that is
    /// new has nobody yet.
    pub fn with_accounts_of(mut self, older: &Region) -> Region {
        let ids = self.accounts.keys();
        let known = |id| older.accounts.get(id).cloned().unwrap_or_default();
        self.accounts = ids.map(|id| (*id, known(id))).collect();
        self
    }

    /// The regions that have yet to confirm something that IAM has changed.
    pub fn behind_with_accounts(&self) -> impl Iterator<Item = &RegionName> {
        let has_account = |feed: &Feed| feed.due().any(|(_, due)| due.kind == FactKind::Account);
        let feeds = self.feeds.iter();
        feeds.filter_map(move |(peer, feed)| has_account(feed).then_some(peer))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::entry::{Change, CommitResult};
    use crate::fixture::{ACCOUNT, TestRegion, region};

    fn account(version: u64) -> Account {
        Account {
            version,
            ..Account::default()
        }
    }

    fn change(us: &mut TestRegion, version: u64) -> bool {
        let change = Change::Account {
            id: ACCOUNT.parse().unwrap(),
            account: Box::new(account(version)),
            others: vec![region("eu-west-1")],
        };
        matches!(us.apply(change), CommitResult::Done)
    }

    #[test]
    fn of_two_changes_that_were_planned_on_the_same_state_one_counts() {
        let mut us = TestRegion::new("us-east-1");
        assert!(change(&mut us, 1));
        assert!(!change(&mut us, 1));
        assert!(change(&mut us, 2));
        assert_eq!(us.peers_behind(), ["eu-west-1".to_owned()].into());
    }

    #[test]
    fn an_older_value_that_arrives_later_changes_nothing() {
        let mut eu = Region::new(region("eu-west-1"));
        let id = ACCOUNT.parse().unwrap();
        for (version, known) in [(2, 2), (1, 2), (3, 3)] {
            eu.merge_account(id, &account(version));
            assert_eq!(eu.accounts()[&id].version, known);
        }
    }

    #[test]
    fn a_region_that_is_founded_later_is_told_of_all_accounts() {
        let mut us = TestRegion::new("us-east-1");
        change(&mut us, 1);
        us.commit(Change::TellAccounts(region("sa-east-1")));
        let sa = region("sa-east-1");
        let outgoing = us
            .region
            .outgoing(&sa, &us.vault, &mut us.entropy, |_| false);
        assert_eq!(outgoing.unwrap().facts.len(), 1);
    }
}
