//! The accounts of a seed as IAM takes them over when it first changes one.

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_kms::AccountId;
use meridian_kms::identity::{Account as IamAccount, Entity, Kind};
use serde_json::{Value, json};

use crate::key_rules::policy_text;
use crate::seed::Seed;
use crate::seed::account::{Account, Role, User};

/// How long a session of a role may last, in seconds.
const SESSION_SECONDS_MAX: u32 = 3600;

impl Seed {
    /// Its accounts, but those that are none.
    pub fn accounts(&self) -> BTreeMap<AccountId, Arc<IamAccount>> {
        let accounts = self.accounts.iter();
        accounts
            .filter_map(|account| Some((account.id.parse().ok()?, Arc::new(account.for_iam()))))
            .collect()
    }
}

impl Account {
    fn for_iam(&self) -> IamAccount {
        let by_name = |entity: Entity| (entity.name.clone(), entity);
        IamAccount {
            users: self.users.iter().map(|it| by_name(self.user(it))).collect(),
            roles: self.roles.iter().map(|it| by_name(self.role(it))).collect(),
            ..IamAccount::default()
        }
    }

    fn user(&self, user: &User) -> Entity {
        let kind = Kind::User {
            access_keys: BTreeMap::new(),
        };
        let named = (self.user_arn(user), user.path.as_str(), user.name.as_str());
        Entity::existing(kind, named, texts(&user.policies))
    }

    fn role(&self, role: &Role) -> Entity {
        let everybody = || {
            json!({"Statement": {
                "Effect": "Allow",
                "Principal": {"AWS": self.root_arn()},
                "Action": ["sts:AssumeRole", "sts:TagSession", "sts:SetSourceIdentity"],
            }})
        };
        let kind = Kind::Role {
            trust: policy_text(&role.trust.clone().unwrap_or_else(everybody)),
            description: String::new(),
            session_seconds_max: SESSION_SECONDS_MAX,
        };
        let named = (self.role_arn(role), role.path.as_str(), role.name.as_str());
        Entity::existing(kind, named, texts(&role.policies))
    }
}

fn texts(policies: &[Value]) -> Vec<String> {
    policies.iter().map(policy_text).collect()
}
