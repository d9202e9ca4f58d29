//! Callers whom IAM or STS has made: what it took to find out about them is kept, so that their next
//! call costs no more than that of somebody whom the seed lists.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};

use meridian_crypto::Vault;
use meridian_iam::Identity;
use meridian_iam::signature::SigningSecret;
use meridian_kms::Caller;
use meridian_kms::identity::{Account, Issued, Known};

/// Of more callers nothing is kept, but all is found out anew.
const CALLERS_MAX: usize = 1000;

/// What a node has found out.
#[derive(Default)]
pub struct CallerCache {
    /// By access key ID.
    secrets: Cache<Arc<SigningSecret>>,
    /// By the principal's ARN.
    identities: Cache<ReadIdentity>,
}

/// What the policies of somebody say. It holds as long as the account has not changed.
#[derive(Clone)]
struct ReadIdentity {
    account: Weak<Account>,
    issued: Option<Box<Issued>>,
    identity: Option<Arc<Identity>>,
}

impl CallerCache {
    /// What the holder of an access key signs with, if it was made here.
    pub fn secret(&self, vault: &Vault, access_key_id: &str) -> Arc<SigningSecret> {
        let derive = || Arc::new(SigningSecret::new(vault.secret_access_key(access_key_id)));
        self.secrets.get(access_key_id, |_| true, derive)
    }

    /// What a caller may do by its own policies; nothing for one who is not known.
    pub fn identity(&self, known: Known<'_>, caller: &Caller) -> Option<Arc<Identity>> {
        let issued = caller.issued.as_deref();
        let identity = || known.identity(caller.account, &caller.principal, issued);
        let Some(account) = known.judging(caller.account, issued) else {
            return identity();
        };
        let holds = |it: &ReadIdentity| {
            std::ptr::eq(it.account.as_ptr(), Arc::as_ptr(account)) && it.issued == caller.issued
        };
        let read = || ReadIdentity {
            account: Arc::downgrade(account),
            issued: caller.issued.clone(),
            identity: identity(),
        };
        self.identities.get(&caller.principal, holds, read).identity
    }
}

struct Cache<T>(Mutex<BTreeMap<String, T>>);

impl<T> Default for Cache<T> {
    fn default() -> Cache<T> {
        Cache(Mutex::default())
    }
}

impl<T: Clone> Cache<T> {
    /// What is kept under a name if it still holds, or else what is found out now.
    fn get(&self, name: &str, holds: impl Fn(&T) -> bool, find_out: impl FnOnce() -> T) -> T {
        // Nothing breaks halfway: a map is whole after every step.
        let all = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(kept) = all().get(name).filter(|kept| holds(kept)) {
            return kept.clone();
        }
        let found = find_out();
        let mut all = all();
        if all.len() >= CALLERS_MAX {
            all.clear();
        }
        all.insert(name.to_owned(), found.clone());
        found
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use meridian_iam::Directory;
    use meridian_kms::Region;
    use meridian_kms::identity::{Entity, Kind};

    use super::*;

    const ARN: &str = "arn:aws:iam::111122223333:user/ann";

    fn account() -> Arc<Account> {
        let access_keys = BTreeMap::new();
        let named = (ARN.to_owned(), "/", "ann");
        let ann = Entity::existing(Kind::User { access_keys }, named, Vec::new());
        Arc::new(Account {
            users: BTreeMap::from([("ann".to_owned(), ann)]),
            ..Account::default()
        })
    }

    #[test]
    fn policies_are_read_once_until_the_account_changes() {
        let callers = CallerCache::default();
        let region = Region::new("us-east-1".parse().unwrap());
        let caller = Caller {
            account: "111122223333".parse().unwrap(),
            principal: ARN.to_owned(),
            request_id: String::new(),
            invocation: None,
            client: Default::default(),
            issued: Some(Box::default()),
        };
        let [before, after] = [account(), account()].map(|account| {
            let known = Known {
                accounts: region.accounts(),
                directory: &Directory::new(),
                seeded: &BTreeMap::from([(caller.account, account)]),
                clusters: &BTreeSet::new(),
            };
            let [first, second] = [(); 2].map(|()| callers.identity(known, &caller).unwrap());
            assert!(Arc::ptr_eq(&first, &second));
            first
        });
        assert!(!Arc::ptr_eq(&before, &after));
    }

    #[test]
    fn no_more_than_so_many_are_kept() {
        let kept = Cache::default();
        for number in 0..=CALLERS_MAX {
            kept.get(&number.to_string(), |_| true, || number);
        }
        assert_eq!(
            kept.get(&CALLERS_MAX.to_string(), |_| true, || 0),
            CALLERS_MAX
        );
        assert_eq!(kept.0.lock().unwrap().len(), 1);
    }
}
