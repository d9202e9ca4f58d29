//! Key policies, trust policies and grants are stored with unique IDs in place of the ARNs of users,
//! roles and sessions, as on AWS. So they follow a renamed user, and a new role does not inherit the
//! access of a deleted one with the same name.
//!
//! An ARN stays an ARN, and matches by name, if its principal is not known when it is stored. That
//! is also how everything works that an earlier release stored.

use meridian_iam::{Principal, PrincipalKind, is_unique_id, replace_principals};

use super::ids::unique_id_of;
use super::{Account, Entity, EntityKind, Kind, Known};
use crate::arn::AccountId;
use crate::principal_arn;

impl Known<'_> {
    /// The unique ID of the user, role or session that has this ARN now.
    pub(crate) fn id_of(&self, arn: &str) -> Option<String> {
        id_in(self.current(principal_arn::account(arn)?)?, arn)
    }

    /// The ID that the seed gives this ARN, whatever IAM has changed since. It is always the one
    /// that follows from the ARN, so a later start can compare the two without the seed's accounts.
    pub(crate) fn seeded_id_of(&self, arn: &str) -> Option<String> {
        let id = id_in(self.seeded.get(&principal_arn::account(arn)?)?, arn);
        id.filter(|id| Some(id) == derived_id(arn).as_ref())
    }

    /// The ARN that a unique ID has now; nothing if its owner is deleted, or not known here yet.
    pub(crate) fn arn_of(&self, id: &str) -> Option<String> {
        if !is_unique_id(id) {
            return None;
        }
        let (id, session) = split_session(id);
        let accounts = self.accounts.keys().chain(self.seeded.keys());
        let mut accounts = accounts.filter_map(|it| Some((it, self.current(*it)?)));
        let (account, entity) = accounts.find_map(|(it, known)| Some((it, known.with_id(id)?)))?;
        let Some(session) = session else {
            return Some(entity.arn.clone());
        };
        let (partition, role) = (entity.arn.split(':').nth(1)?, &entity.name);
        Some(format!(
            "arn:{partition}:sts::{account}:assumed-role/{role}/{session}"
        ))
    }

    /// The unique ID of a caller whose credential has none, if IAM or the seed knows the caller. It
    /// is empty for a user or role of the seed that IAM has deleted.
    pub(crate) fn id_of_caller(&self, account: AccountId, arn: &str) -> Option<String> {
        self.id_of(arn).or_else(|| {
            let id = id_in(self.seeded.get(&account)?, arn)?;
            let is_renamed = self.arn_of(&id).is_some();
            Some(if is_renamed { id } else { String::new() })
        })
    }

    /// A policy as it is stored.
    pub(crate) fn with_ids(&self, policy: &str) -> String {
        replace_principals(policy, |arn| self.id_of(arn))
    }

    /// A stored policy as it is shown.
    pub fn with_arns(&self, policy: &str) -> String {
        replace_principals(policy, |id| self.arn_of(id))
    }

    /// An account of the seed, whose trust policies name the seed's own users and roles.
    pub(super) fn with_bound_trust(&self, seeded: &Account) -> Account {
        let mut account = seeded.clone();
        for role in account.roles.values_mut() {
            if let Kind::Role { trust, .. } = &mut role.kind {
                *trust = replace_principals(trust, |arn| self.seeded_id_of(arn));
            }
        }
        account
    }
}

impl Account {
    /// The user or role with this unique ID.
    pub(crate) fn with_id(&self, id: &str) -> Option<&Entity> {
        let entities = match id.starts_with(EntityKind::Role.id_prefix()) {
            true => &self.roles,
            false => &self.users,
        };
        entities.values().find(|it| it.id == id)
    }
}

/// Whether a stored key policy is the one that a seed lists.
pub fn is_seeded_policy(stored: Option<&str>, listed: Option<&str>) -> bool {
    let with_ids = |policy: &str| replace_principals(policy, derived_id);
    stored == listed || stored.map(with_ids) == listed.map(with_ids)
}

/// The unique ID of a user or role, and the name of the session if the ID is that of one.
pub(crate) fn split_session(id: &str) -> (&str, Option<&str>) {
    match id.split_once(':') {
        Some((role, session)) => (role, Some(session)),
        None => (id, None),
    }
}

fn id_in(account: &Account, arn: &str) -> Option<String> {
    let entity = account.entity(&Principal::parse(arn).ok()?)?;
    Some(with_session(entity.id.clone(), arn))
}

/// The ID of a principal that IAM did not create.
pub(crate) fn derived_id(arn: &str) -> Option<String> {
    let id = derived_entity_id(&Principal::parse(arn).ok()?)?;
    Some(with_session(id, arn))
}

/// The ID of that principal's user or role.
pub(crate) fn derived_entity_id(principal: &Principal) -> Option<String> {
    let kind = match principal.kind {
        PrincipalKind::User { .. } => EntityKind::User,
        PrincipalKind::RoleSession { .. } => EntityKind::Role,
        PrincipalKind::Root
        | PrincipalKind::FederatedUser
        | PrincipalKind::WebIdentity
        | PrincipalKind::Service { .. } => {
            return None;
        }
    };
    Some(unique_id_of(kind.id_prefix(), principal.policy_arn()))
}

fn with_session(id: String, arn: &str) -> String {
    let session = arn.split_once(":assumed-role/");
    match session.and_then(|(_, names)| names.split_once('/')) {
        Some((_, session)) => format!("{id}:{session}"),
        None => id,
    }
}

#[cfg(test)]
mod tests;
