//! Those of a seed who can authenticate.

use std::sync::Arc;
use std::time::SystemTime;

use meridian_iam::{
    AccessKey, Directory, Identity, Membership, Partition, PolicyDocument, Principal, Session,
};
use serde_json::Value;

use crate::key_rules::policy_text;
use crate::seed::Seed;
use crate::seed::account::{AccessKeyText, Account, Role, RoleSession};
use crate::seed::reading::SeedError;

impl Seed {
    /// Everybody in it.
    ///
    /// # Errors
    /// A principal, a policy or a credential is malformed.
    pub fn directory(&self) -> Result<Directory, SeedError> {
        let mut directory = Directory::new();
        for account in &self.accounts {
            add_account(&mut directory, account)?;
            let root = identity(&mut directory, &account.root_arn(), None, &[])?;
            for key in &account.root.access_keys {
                add_access_key(&mut directory, key, root.clone(), None)?;
            }
            for user in &account.users {
                let arn = account.user_arn(user);
                let user_identity = identity(&mut directory, &arn, None, &user.policies)?;
                for key in &user.access_keys {
                    add_access_key(&mut directory, key, user_identity.clone(), None)?;
                }
            }
            for role in &account.roles {
                add_role(&mut directory, account, role)?;
            }
        }
        Ok(directory)
    }
}

fn add_account(directory: &mut Directory, account: &Account) -> Result<(), SeedError> {
    let invalid = |why: String| SeedError::meaning(format!("account {}: {why}", account.id));
    if Partition::from_name(&account.partition).is_none() {
        let names: Vec<&str> = Partition::ALL.iter().map(|it| it.name).collect();
        let (given, names) = (&account.partition, names.join(", "));
        return Err(invalid(format!(
            "unknown partition {given:?}; use one of {names}"
        )));
    }
    if let Some(organization) = &account.organization {
        let membership = Membership::new(&organization.id, organization.path.as_deref());
        let membership = membership.map_err(|error| invalid(error.to_string()))?;
        directory.add_membership(&account.id, membership);
    }
    Ok(())
}

fn add_role(directory: &mut Directory, account: &Account, role: &Role) -> Result<(), SeedError> {
    let role_arn = account.role_arn(role);
    identity(directory, &role_arn, None, &role.policies)?;
    if let Some(trust) = &role.trust {
        let checked = PolicyDocument::parse_trust(&policy_text(trust));
        checked.map_err(|error| SeedError::meaning(format!("{role_arn}: {error}")))?;
    }
    for session in &role.sessions {
        let arn = account.session_arn(role, session);
        let holder = identity(directory, &arn, Some(&role_arn), &role.policies)?;
        let temporary = Session {
            token: session.token.copy(),
            expires_ms: expiry(&arn, session)?,
        };
        add_access_key(directory, &session.access_key, holder, Some(temporary))?;
    }
    Ok(())
}

fn identity(
    directory: &mut Directory,
    arn: &str,
    role_arn: Option<&str>,
    policies: &[Value],
) -> Result<Arc<Identity>, SeedError> {
    let principal = Principal::parse(arn).map_err(|error| SeedError::meaning(error.to_string()))?;
    let principal = match role_arn {
        Some(role) => principal.in_role(role),
        None => principal,
    };
    if directory.identity(arn).is_some() {
        return Err(SeedError::meaning(format!("duplicate principal {arn}")));
    }
    let parse = |policy| PolicyDocument::parse_identity(&policy_text(policy));
    let policies: Result<Vec<PolicyDocument>, _> = policies.iter().map(parse).collect();
    let policies = policies.map_err(|error| SeedError::meaning(format!("{arn}: {error}")))?;
    Ok(directory.add(Identity::new(principal, policies)))
}

fn add_access_key(
    directory: &mut Directory,
    key: &AccessKeyText,
    identity: Arc<Identity>,
    session: Option<Session>,
) -> Result<(), SeedError> {
    let id = &key.id;
    if !AccessKey::is_id(id) {
        let arn = &identity.principal.arn;
        return Err(SeedError::meaning(format!(
            "{arn}: invalid access key ID; use letters, digits and +=.@_-"
        )));
    }
    let key = AccessKey::new(identity, key.secret.copy(), session);
    match directory.add_access_key(id, key) {
        true => Ok(()),
        false => Err(SeedError::meaning(format!("duplicate access key {id}"))),
    }
}

fn expiry(arn: &str, session: &RoleSession) -> Result<Option<i64>, SeedError> {
    let Some(text) = &session.expires else {
        return Ok(None);
    };
    let time = meridian_input::time::parse(text).ok();
    let since = time.and_then(|time| time.duration_since(SystemTime::UNIX_EPOCH).ok());
    match since.and_then(|since| i64::try_from(since.as_millis()).ok()) {
        Some(ms) => Ok(Some(ms)),
        None => Err(SeedError::meaning(format!(
            "{arn}: {text} is not a time such as 2027-01-01T00:00:00Z"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use crate::seed::read;

    fn mistake(account: &str) -> String {
        let text = format!("version: 1\naccounts: [{{id: \"111122223333\", {account}}}]");
        let directory = read(&text).and_then(|seed| seed.directory());
        directory.err().expect("it is refused").to_string()
    }

    #[test]
    fn malformed_accounts_and_policies_are_refused() {
        let wrong = "{Statement: {Effect: Permit, Action: '*', Resource: '*'}}";
        let bare = "{Statement: {Effect: Allow, Action: 'sts:AssumeRole'}}";
        for (account, wanted) in [
            ("organization: {id: shop}".into(), "invalid organization ID"),
            ("partition: aws-eu".into(), "use one of aws, aws-cn"),
            (
                format!("users: [{{name: a, policies: [{wrong}]}}]"),
                "Effect",
            ),
            (
                format!("roles: [{{name: a, trust: {bare}}}]"),
                "no principal",
            ),
        ] {
            let mistake = mistake(&account);
            assert!(mistake.contains(wanted), "{mistake}");
        }
    }
}
