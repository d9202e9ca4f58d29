//! The session of `--role`, which replaces the one that an AWS service would give to a program.

use std::collections::BTreeSet;

use meridian_crypto::{Entropy, Vault};
use meridian_proto::v1::RoleSession;

use super::holder::Session;
use crate::arn::AccountId;
use crate::identity::ids::{TEMPORARY, access_key_id};
use crate::identity::{Entity, Issued, Known};
use crate::time::Timestamp;

const SESSION_NAME: &str = "meridian";

/// How many roles an error lists.
const LISTED_MAX: usize = 10;

#[derive(Debug, thiserror::Error)]
pub enum RoleSessionError {
    #[error("the role {0:?} does not exist: the cluster has no roles")]
    NoRoles(String),
    #[error("the role {0:?} does not exist: the cluster has {1}")]
    NotFound(String, String),
    #[error("several accounts have a role {0:?}; use one of these ARNs: {1}")]
    Ambiguous(String, String),
}

/// Creates a session of the role with this name or ARN, without asking its trust policy. It does not
/// expire, because the service would keep renewing it.
///
/// # Errors
/// There is not exactly one such role.
pub fn create_role_session(
    known: Known<'_>,
    (vault, entropy): (&Vault, &mut dyn Entropy),
    role: &str,
    now: Timestamp,
    owns_cluster: bool,
) -> Result<RoleSession, RoleSessionError> {
    let (account, role) = find(&known, role)?;
    let (partition, name) = (role.arn.split(':').nth(1).unwrap_or("aws"), &role.name);
    let session = Session {
        access_key_id: access_key_id(TEMPORARY, account, entropy),
        account,
        principal: format!("arn:{partition}:sts::{account}:assumed-role/{name}/{SESSION_NAME}"),
        expires: Timestamp(i64::MAX),
        account_version: known.current(account).map_or(0, |it| it.version),
        issued: Issued {
            id: format!("{}:{SESSION_NAME}", role.id),
            role_arn: Some(role.arn.clone()),
            issued_at: Some(now.whole_seconds()),
            owns_cluster,
            ..Issued::default()
        },
    };
    Ok(RoleSession {
        secret_access_key: vault.secret_access_key(&session.access_key_id).to_string(),
        session_token: session.token(vault, entropy),
        access_key_id: session.access_key_id,
        arn: session.principal,
    })
}

fn find<'k>(known: &'k Known<'_>, role: &str) -> Result<(AccountId, &'k Entity), RoleSessionError> {
    let ids: BTreeSet<&AccountId> = known.accounts.keys().chain(known.seeded.keys()).collect();
    let (matching, others): (Vec<_>, Vec<_>) = ids
        .into_iter()
        .filter_map(|id| Some((*id, known.current(*id)?)))
        .flat_map(|(id, account)| account.roles.values().map(move |it| (id, it)))
        .partition(|(_, it)| it.arn == role || it.name.eq_ignore_ascii_case(role));
    match matching[..] {
        [only] => Ok(only),
        [] if others.is_empty() => Err(RoleSessionError::NoRoles(role.into())),
        [] => Err(RoleSessionError::NotFound(role.into(), list(&others))),
        _ => Err(RoleSessionError::Ambiguous(role.into(), list(&matching))),
    }
}

fn list(roles: &[(AccountId, &Entity)]) -> String {
    let arns = roles.iter().map(|(_, it)| it.arn.as_str());
    let listed = arns.take(LISTED_MAX).collect::<Vec<_>>().join(", ");
    match roles.len().saturating_sub(LISTED_MAX) {
        0 => listed,
        more => format!("{listed} and {more} more"),
    }
}
