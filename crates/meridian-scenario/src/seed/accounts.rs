//! The accounts of a seed as IAM takes them over when it first changes one.

use std::collections::BTreeMap;
use std::sync::Arc;

use meridian_kms::AccountId;
use meridian_kms::identity::{
    Account as IamAccount, Entity, IssuerKeys, Kind, OidcProvider as IamProvider,
};
use serde_json::{Value, json};

use crate::key_rules::policy_text;
use crate::seed::Seed;
use crate::seed::account::{Account, Role, User};
use crate::seed::oidc_provider::OidcProvider;
use crate::seed::reading::SeedError;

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

    /// The keys that verify web identity tokens.
    ///
    /// # Errors
    /// A provider's URL or key is malformed.
    pub fn issuer_keys(&self) -> Result<IssuerKeys, SeedError> {
        let mut keys = IssuerKeys::default();
        for provider in self.accounts.iter().flat_map(|it| &it.oidc_providers) {
            let name = provider.name().map_err(SeedError::meaning)?;
            keys.add(name, provider.keys().map_err(SeedError::meaning)?);
        }
        Ok(keys)
    }
}

impl Account {
    fn for_iam(&self) -> IamAccount {
        let by_name = |entity: Entity| (entity.name.clone(), entity);
        IamAccount {
            users: self.users.iter().map(|it| by_name(self.user(it))).collect(),
            roles: self.roles.iter().map(|it| by_name(self.role(it))).collect(),
            oidc_providers: self
                .oidc_providers
                .iter()
                .filter_map(|it| self.provider(it))
                .collect(),
            ..IamAccount::default()
        }
    }

    fn provider(&self, provider: &OidcProvider) -> Option<(String, IamProvider)> {
        let (partition, id, name) = (&self.partition, &self.id, provider.name().ok()?);
        let client_ids = provider.client_ids.clone();
        let provider = IamProvider {
            arn: format!("arn:{partition}:iam::{id}:oidc-provider/{name}"),
            client_ids: client_ids.unwrap_or_else(|| vec!["sts.amazonaws.com".into()]),
            ..IamProvider::default()
        };
        Some((name.to_owned(), provider))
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
