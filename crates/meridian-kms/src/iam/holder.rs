//! Finds the holder of an access key.

use std::sync::Arc;

use meridian_crypto::{Entropy, Vault};
use meridian_iam::signature::SigningSecret;
use meridian_iam::{Principal, PrincipalKind, TokenError};
use serde::{Deserialize, Serialize};

use crate::arn::AccountId;
use crate::identity::ids;
use crate::identity::unique_ids::{derived_entity_id, split_session};
use crate::identity::{Account, Entity, Issued, Known};
use crate::request::Caller;
use crate::time::Timestamp;

/// An access key whose ID was made here, as it seems.
pub struct IssuedKey {
    pub secret: Arc<SigningSecret>,
    pub holder: Holder,
}

/// Whose an access key is.
pub enum Holder {
    /// This caller's, whose request has no ID yet.
    Known(Caller),
    /// It cannot be used, or not with this token.
    Refused(TokenError),
    /// Nobody's that this region knows. If a request was signed with the secret, the key was made
    /// here, and deleted, or the region has not heard of it yet.
    Unknown,
}

/// All that is to be known of a session. Its holder has it as a token that cannot be read.
#[derive(Serialize, Deserialize)]
pub(super) struct Session {
    pub(super) access_key_id: String,
    pub(super) account: AccountId,
    pub(super) principal: String,
    /// By [`crate::Region::session_time`].
    pub(super) expires: Timestamp,
    /// A region that knows this version of the account has heard of the session's user or role.
    #[serde(default)]
    pub(super) account_version: u64,
    pub(super) issued: Issued,
}

impl Session {
    pub(super) fn token(&self, vault: &Vault, entropy: &mut dyn Entropy) -> String {
        let json = serde_json::to_vec(self).expect("everything in it is representable");
        vault.seal_session(&json, entropy)
    }
}

/// Finds the holder of an access key; nothing for an ID that IAM and STS do not make. `now` is the
/// [`crate::Region::session_time`].
pub fn find_holder(
    known: Known<'_>,
    vault: &Vault,
    (access_key_id, token): (&str, Option<&str>),
    now: Timestamp,
) -> Option<Holder> {
    let account = ids::account_of(access_key_id)?;
    let holder = match access_key_id.starts_with(ids::TEMPORARY) {
        true => of_session(known, vault, (access_key_id, token), now),
        false => of_user(known, account, access_key_id, token),
    };
    Some(holder.unwrap_or(Holder::Unknown))
}

fn of_session(
    known: Known<'_>,
    vault: &Vault,
    (access_key_id, token): (&str, Option<&str>),
    now: Timestamp,
) -> Option<Holder> {
    let opened = vault.open_session(token?)?;
    let mut session: Session = serde_json::from_slice(&opened).ok()?;
    if session.access_key_id != access_key_id {
        return Some(Holder::Refused(TokenError::Invalid));
    }
    if session.expires <= now {
        return Some(Holder::Refused(TokenError::Expired));
    }
    let (id, session_name) = split_session(&session.issued.id);
    let account = known.current(session.account);
    let account = account.filter(|it| !id.is_empty() && it.version >= session.account_version);
    match account.map(|it| it.with_id(id)) {
        // fidelity: assumed, the sessions of a deleted user or role end at once.
        Some(None) => return Some(Holder::Refused(TokenError::Invalid)),
        // A user can have been renamed.
        Some(Some(user)) if session_name.is_none() => session.principal.clone_from(&user.arn),
        Some(Some(_)) | None => {}
    }
    Some(Holder::Known(Caller {
        account: session.account,
        principal: session.principal,
        request_id: String::new(),
        invocation: None,
        client: Default::default(),
        issued: Some(Box::new(session.issued)),
    }))
}

fn of_user(
    known: Known<'_>,
    account: AccountId,
    access_key_id: &str,
    token: Option<&str>,
) -> Option<Holder> {
    let users = &known.accounts.get(&account)?.users;
    let mut users = users.values();
    let (user, key) =
        users.find_map(|user| Some((user, user.access_keys()?.get(access_key_id)?)))?;
    if !key.active || token.is_some() {
        return Some(Holder::Refused(TokenError::Invalid));
    }
    Some(Holder::Known(as_caller(account, user, Some(access_key_id))))
}

/// The caller of an access key that the seed file gives to `principal`. `changed` returns an account
/// if IAM has changed it.
///
/// # Errors
/// IAM has deactivated or deleted the key, or deleted its user or role.
pub fn seeded_caller(
    access_key_id: &str,
    principal: &Principal,
    changed: impl FnOnce(AccountId) -> Option<Arc<Account>>,
) -> Result<Caller, TokenError> {
    let id = principal.account.parse().map_err(|_| TokenError::Invalid)?;
    if let Some(account) = changed(id)
        && let Some(owner) = derived_entity_id(principal)
    {
        let owner = account.with_id(&owner).ok_or(TokenError::Invalid)?;
        if account.revoked_seeded_keys.contains_key(access_key_id) {
            return Err(TokenError::Invalid);
        }
        // A user can have been renamed.
        if matches!(principal.kind, PrincipalKind::User { .. }) && owner.arn != principal.arn {
            return Ok(as_caller(id, owner, None));
        }
    }
    Ok(Caller {
        account: id,
        principal: principal.arn.clone(),
        request_id: String::new(),
        invocation: None,
        client: Default::default(),
        issued: None,
    })
}

fn as_caller(account: AccountId, user: &Entity, access_key_id: Option<&str>) -> Caller {
    Caller {
        account,
        principal: user.arn.clone(),
        request_id: String::new(),
        invocation: None,
        client: Default::default(),
        issued: Some(Box::new(Issued {
            id: user.id.clone(),
            access_key_id: access_key_id.map(str::to_owned),
            ..Issued::default()
        })),
    }
}
