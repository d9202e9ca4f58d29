//! What the grants of a key allow a caller, for the request that is asked, and whom requests
//! about grants name.

use std::collections::BTreeMap;

use meridian_iam::{Naming, legacy_arn};
use meridian_proto::v1::CreateGrantRequest;

use crate::access::{grant_token, request_facts};
use crate::arn::{AccountId, RegionName};
use crate::error::KmsError;
use crate::key::{Constraints, Grant, GrantOperation, Key, Party, grant_operation};
use crate::principal_arn::{self, Place};
use crate::request::{Caller, Context, Request};

impl Key {
    /// How the grants on this key that give the caller this name it.
    pub(crate) fn granted(&self, cx: &Context<'_>, action: &str) -> Naming {
        let user_id = cx.caller.user_id(cx.principals);
        let gives = |grant: &Grant| {
            let naming = grant.naming(&grant.grantee, self.key.account, (cx.caller, &user_id));
            let allows = |operation: &GrantOperation| operation.is_action(action);
            let given = naming != Naming::Not
                && grant.operations.iter().copied().any(|operation| {
                    allows(&operation) && constraints_are_met(cx, action, operation, grant)
                });
            if given { naming } else { Naming::Not }
        };
        let spread = cx.authorizing(self).grants.values().map(gives);
        let Some(newest) = cx.effects.newest else {
            return strongest(spread);
        };
        let tokens = grant_token::named(cx);
        let shown = tokens.iter().filter(|(key, _)| *key == self.key);
        let shown = shown
            .filter_map(|(key, id)| newest.grant(key, *id))
            .map(gives);
        strongest(spread.chain(shown))
    }
}

/// Reads a principal of a request about grants, which may give its unique ID, as an ARN.
///
/// # Errors
/// It can be nobody, or is not one of those who are known.
pub(crate) fn party(
    cx: &Context<'_>,
    text: &str,
    place: Place,
    here: &RegionName,
) -> Result<Party, KmsError> {
    let by_id = cx.principals.and_then(|known| known.arn_of(text));
    let arn = principal_arn::read(by_id.as_deref().unwrap_or(text), place, here)?;
    match cx.may_name(&arn) {
        true => Ok(Party::Principal(arn)),
        false => Err(principal_arn::nobody(&arn)),
    }
}

impl Party {
    /// As a new grant stores it.
    pub(crate) fn bound(&self, cx: &Context<'_>) -> Party {
        match self {
            Party::Principal(arn) => Party::Principal(cx.unique_id(arn).unwrap_or(arn.clone())),
            Party::Service(_) => self.clone(),
        }
    }

    /// As release 0.1.0 stored it.
    pub(crate) fn legacy(&self) -> Party {
        match self {
            Party::Principal(arn) => Party::Principal(legacy_arn::of(arn).unwrap_or(arn.clone())),
            Party::Service(_) => self.clone(),
        }
    }

    /// The ways in which a stored grant can name it.
    pub(crate) fn stored_forms(self, cx: &Context<'_>) -> [Party; 3] {
        [self.bound(cx), self.legacy(), self]
    }
}

impl Grant {
    /// How it names a caller as one of its parties, on a key of this account. Whoever lets
    /// people of another account in needs that account's consent: their identity policies.
    pub(crate) fn naming(
        &self,
        party: &Party,
        owner: AccountId,
        (caller, user_id): (&Caller, &str),
    ) -> Naming {
        let naming = party.naming((&caller.principal, user_id));
        match caller.account == owner || caller.account == self.issuer {
            true => naming,
            false => naming.min(Naming::ByAccount),
        }
    }
}

/// The most direct one; none after it is looked at.
fn strongest(all: impl Iterator<Item = Naming>) -> Naming {
    let mut found = Naming::Not;
    for naming in all {
        found = found.max(naming);
        if found == Naming::Directly {
            break;
        }
    }
    found
}

fn constraints_are_met(
    cx: &Context<'_>,
    action: &str,
    operation: GrantOperation,
    grant: &Grant,
) -> bool {
    let constraints = &grant.constraints;
    if constraints.source_arn.is_some() {
        // Only a service says on whose behalf it calls, and none calls here.
        return false;
    }
    match (operation, cx.request) {
        (GrantOperation::CreateGrant, Request::CreateGrant(child)) => covers(grant, child),
        (operation, request) if operation.has_context() => {
            let none = BTreeMap::new();
            let context = request_facts::encryption_context(request, action);
            constraints.admit_context(context.unwrap_or(&none))
        }
        _ => true,
    }
}

/// Does a grant that lets its holder create grants cover this one?
fn covers(parent: &Grant, child: &CreateGrantRequest) -> bool {
    let operations = grant_operation::read(&child.operations);
    let given = |operation| parent.operations.contains(operation);
    operations.iter().all(given) && parent.constraints.contain(&Constraints::read(child))
}
