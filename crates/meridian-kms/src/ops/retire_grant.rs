//! RetireGrant: ends a grant that is no longer needed. Who may do so is said by
//! the grant itself: the retiring principal, the grantee if the grant allows
//! it, and the account that made it.

use meridian_iam::Naming;
use meridian_proto::v1::{RetireGrantRequest, RetireGrantResponse};
use serde::{Deserialize, Serialize};

use crate::access::grant_token;
use crate::arn::KeyRef;
use crate::cryptography::stop_dry_run;
use crate::error::{ErrorCode, KmsError};
use crate::key::{Grant, GrantId, GrantOperation, Party};
use crate::ops::list_grants::id;
use crate::ops::revoke_grant::end;
use crate::region::Region;
use crate::request::{Context, Operation, Planned};

const OPERATION: Operation = Operation::RetireGrant;

/// The grant that ends.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    key: KeyRef,
    grant: GrantId,
}

/// Finds the grant, by its token or by key and ID.
pub fn plan(
    region: &Region,
    cx: &mut Context<'_>,
    request: &RetireGrantRequest,
) -> Result<Planned<Change, RetireGrantResponse>, KmsError> {
    let (key, grant) = match (&request.grant_token, &request.key_id, &request.grant_id) {
        (Some(token), None, None) => {
            let (key, grant) = grant_token::open(cx, token)?;
            let gone = || KmsError::bare(ErrorCode::InvalidGrantTokenException);
            // A token works before its grant is visible.
            let newest = cx.effects.newest.unwrap_or(region);
            let found = newest.grant(&key, grant).ok_or_else(gone)?;
            allow(region, cx, &key, found)?;
            if region.grant(&key, grant).is_none() {
                return Ok(Planned::Reply(RetireGrantResponse {}));
            }
            (key, grant)
        }
        (None, Some(key_id), Some(grant_id)) => {
            let grant = id(grant_id)?;
            if !key_id.starts_with("arn:") {
                return Err(KmsError::invalid_arn(key_id));
            }
            let key = region.find_visible(
                cx,
                OPERATION.action(),
                key_id,
                crate::request::Naming::KeyOnly,
            )?;
            let gone = || region.denied_elsewhere(cx, OPERATION.action(), key_id);
            let found = key.grants.get(&grant).ok_or_else(gone)?;
            allow(region, cx, &key.key, found)?;
            (key.key, grant)
        }
        // fidelity: assumed, AWS's text for an incomplete or a double name is
        // not recorded.
        _ => {
            return Err(KmsError::validation(
                "Specify either GrantToken, or KeyId and GrantId.",
            ));
        }
    };
    stop_dry_run(request.dry_run)?;
    Ok(Planned::Commit(Change { key, grant }))
}

/// Ends it.
pub fn apply(region: &mut Region, change: &Change) -> Result<RetireGrantResponse, KmsError> {
    let key = region.readmit(OPERATION, &change.key)?;
    end(region, key, change.grant)?;
    Ok(RetireGrantResponse {})
}

fn allow(region: &Region, cx: &Context<'_>, key: &KeyRef, grant: &Grant) -> Result<(), KmsError> {
    let user_id = cx.caller.user_id(cx.principals);
    let naming = |party: &Party| grant.naming(party, key.account, (cx.caller, &user_id));
    let retiring = grant.retiring.as_ref().map(naming);
    let grantee = naming(&grant.grantee);
    let as_grantee = match grant.operations.contains(&GrantOperation::RetireGrant) {
        true => grantee,
        false => Naming::Not,
    };
    let arn = key.arn(region.name());
    let by_identity = || region.authorize_in_account(cx, OPERATION.action(), &arn);
    match retiring.unwrap_or_default().max(as_grantee) {
        Naming::Directly => return Ok(()),
        // fidelity: assumed, where a grant names an account, those in it may retire the grant whose
        // own policies allow RetireGrant.
        Naming::ByAccount if by_identity().is_ok() => return Ok(()),
        Naming::ByAccount | Naming::Not => {}
    }
    match region.key(key) {
        _ if grant.issuer != cx.caller.account => {
            Err(region.denied_elsewhere(cx, OPERATION.action(), &arn))
        }
        // Who else holds a grant on the key has nothing to do with this one.
        Some(owned) if key.account == cx.caller.account => {
            region.authorize_without_grants(cx, OPERATION.action(), owned)
        }
        _ => by_identity(),
    }
}

#[cfg(test)]
mod tests;
