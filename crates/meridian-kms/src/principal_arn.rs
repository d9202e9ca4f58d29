//! Principals as grants name them: accounts, users, roles and their sessions.

use meridian_iam::{Naming, Partition, legacy_arn};

use crate::arn::{AccountId, RegionName};
use crate::error::{ErrorCode, KmsError};

/// The ARN that stands for a whole account.
pub(crate) fn root(account: AccountId, region: &RegionName) -> String {
    format!("arn:{}:iam::{account}:root", region.partition())
}

/// Where a request names a principal. AWS has other words for each place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    /// CreateGrant: who is given the grant.
    Grantee,
    /// CreateGrant: who may retire it.
    Retiring,
    /// ListGrants: whose grants are looked for.
    ListedGrantee,
    /// ListRetirableGrants: who may retire what is looked for.
    ListedRetiring,
}

/// Reads a principal of a request.
///
/// # Errors
/// The text can be none, in the words that were recorded for this place.
pub(crate) fn read(text: &str, place: Place, region: &RegionName) -> Result<String, KmsError> {
    if let Ok(account) = text.parse() {
        return Ok(root(account, region));
    }
    if text.starts_with("arn:") {
        let parts = split(text).filter(names_a_kind);
        let parts = parts.ok_or_else(|| invalid(format!("ARN is not valid: {text}")))?;
        return match is_principal(&parts) {
            true => Ok(text.to_owned()),
            false => Err(nobody(text)),
        };
    }
    // Services of one Region, as they have always stood in this field.
    if text.ends_with(".amazonaws.com") || text.ends_with(".amazonaws.com.cn") {
        return Ok(text.to_owned());
    }
    Err(match place {
        Place::Grantee => invalid("GranteePrincipal does not refer to a valid principal.".into()),
        // fidelity: assumed, a wrong RetiringPrincipal is refused in the words for a wrong grantee.
        Place::Retiring => invalid("RetiringPrincipal does not refer to a valid principal.".into()),
        Place::ListedGrantee => invalid("Input does not refer to a valid principal".into()),
        Place::ListedRetiring => {
            KmsError::not_found(format!("Retiring principal {text} could not be found"))
        }
    })
}

/// Whether CreateGrant accepts this form of `GranteePrincipal` or `RetiringPrincipal`.
pub fn is_grant_principal(text: &str, region: &RegionName) -> bool {
    read(text, Place::Grantee, region).is_ok()
}

/// An ARN that names nobody.
pub(crate) fn nobody(arn: &str) -> KmsError {
    invalid(format!("ARN does not refer to a valid principal: {arn}"))
}

fn invalid(message: String) -> KmsError {
    KmsError::new(ErrorCode::InvalidArnException, message)
}

/// How a principal names the caller with this ARN: a session acts as its role, and
/// everybody in an account is of it.
pub(crate) fn naming(principal: &str, caller: &str) -> Naming {
    if legacy_arn::matches(principal, caller) {
        return Naming::Directly;
    }
    let (Some(caller), Some(principal)) = (split(caller), split(principal)) else {
        return Naming::Not;
    };
    if caller.account != principal.account || principal.service != "iam" {
        return Naming::Not;
    }
    if principal.resource == "root" {
        return Naming::ByAccount;
    }
    let role = principal.resource.strip_prefix("role/");
    let session = caller.resource.strip_prefix("assumed-role/");
    let (Some(role), Some(session)) = (role, session) else {
        return Naming::Not;
    };
    // A role's path is not part of its sessions' ARNs.
    let role = role.rsplit_once('/').map_or(role, |(_, name)| name);
    let of_role = session
        .split_once('/')
        .is_some_and(|(name, _)| name == role);
    match caller.service == "sts" && of_role {
        true => Naming::Directly,
        false => Naming::Not,
    }
}

/// The account that a principal belongs to.
pub(crate) fn account(principal: &str) -> Option<AccountId> {
    split(principal)?.account.parse().ok()
}

struct Parts<'a> {
    service: &'a str,
    account: &'a str,
    resource: &'a str,
}

fn split(arn: &str) -> Option<Parts<'_>> {
    let mut parts = arn.splitn(6, ':');
    let (scheme, partition) = (parts.next()?, parts.next()?);
    let (service, _region) = (parts.next()?, parts.next()?);
    let (account, resource) = (parts.next()?, parts.next()?);
    let named =
        scheme == "arn" && Partition::from_name(partition).is_some() && !resource.is_empty();
    named.then_some(Parts {
        service,
        account,
        resource,
    })
}

/// Are there such names at all? A session's has no path.
fn names_a_kind(parts: &Parts<'_>) -> bool {
    match parts.service {
        "iam" => parts.resource == "root" || parts.resource.contains('/'),
        "sts" if parts.resource.starts_with("assumed-role/") => {
            parts.resource.split('/').count() == 3
        }
        _ => true,
    }
}

fn is_principal(parts: &Parts<'_>) -> bool {
    let kinds: &[&str] = match parts.service {
        "iam" if parts.resource == "root" => return parts.account.parse::<AccountId>().is_ok(),
        "iam" => &["user/", "role/"],
        "sts" => &["assumed-role/", "federated-user/"],
        _ => return false,
    };
    let named = |kind: &&str| {
        let name = parts.resource.strip_prefix(*kind);
        name.is_some_and(|name| !name.is_empty())
    };
    parts.account.parse::<AccountId>().is_ok() && kinds.iter().any(named)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::region;

    #[test]
    fn principals_are_accounts_users_roles_and_sessions() {
        let here = region("us-east-1");
        let read = |text| read(text, Place::Grantee, &here);
        assert_eq!(
            read("111122223333"),
            Ok("arn:aws:iam::111122223333:root".into())
        );
        for good in [
            "arn:aws:iam::111122223333:root",
            "arn:aws:iam::111122223333:user/a/b",
            "arn:aws:iam::111122223333:role/R",
            "arn:aws:sts::111122223333:assumed-role/R/s",
            "ec2.us-east-1.amazonaws.com",
        ] {
            assert_eq!(read(good), Ok(good.into()));
        }
    }

    #[test]
    fn what_is_no_principal_is_refused_in_the_words_that_were_recorded() {
        let here = region("us-east-1");
        for (text, message) in [
            ("arn:aws", "ARN is not valid: arn:aws"),
            (
                "arn:aws:iam::111122223333:nonsense",
                "ARN is not valid: arn:aws:iam::111122223333:nonsense",
            ),
            (
                "arn:aws:sts::111122223333:assumed-role/path/R/s",
                "ARN is not valid: arn:aws:sts::111122223333:assumed-role/path/R/s",
            ),
            (
                "arn:aws:s3:::bucket",
                "ARN does not refer to a valid principal: arn:aws:s3:::bucket",
            ),
            (
                "arn:aws:iam::1:user/a",
                "ARN does not refer to a valid principal: arn:aws:iam::1:user/a",
            ),
            (
                "arn:aws:iam::111122223333:group/g",
                "ARN does not refer to a valid principal: arn:aws:iam::111122223333:group/g",
            ),
            (
                "bob",
                "GranteePrincipal does not refer to a valid principal.",
            ),
        ] {
            let error = read(text, Place::Grantee, &here).unwrap_err();
            assert_eq!(error.code, ErrorCode::InvalidArnException);
            assert_eq!(error.message.as_deref(), Some(message));
        }
        let unknown = "AROAEXAMPLE:session";
        for (place, answer) in [
            (
                Place::ListedGrantee,
                "InvalidArnException: Input does not refer to a valid principal",
            ),
            (
                Place::ListedRetiring,
                "NotFoundException: Retiring principal AROAEXAMPLE:session could not be found",
            ),
        ] {
            let error = read(unknown, place, &here).unwrap_err();
            assert_eq!(error.to_string(), answer);
        }
    }

    #[test]
    fn a_session_acts_as_its_role_and_anybody_is_of_the_account() {
        let session = "arn:aws:sts::111122223333:assumed-role/R/s";
        let root = "arn:aws:iam::111122223333:root";
        for (principal, caller, expected) in [
            (session, session, Naming::Directly),
            (
                "arn:aws:iam::111122223333:role/path/R",
                session,
                Naming::Directly,
            ),
            (root, root, Naming::Directly),
            (root, session, Naming::ByAccount),
            ("arn:aws:iam::999999999999:root", session, Naming::Not),
            ("arn:aws:iam::111122223333:role/S", session, Naming::Not),
            ("arn:aws:iam::999999999999:role/R", session, Naming::Not),
            ("arn:aws:iam::111122223333:role/R", root, Naming::Not),
        ] {
            assert_eq!(naming(principal, caller), expected, "{principal} {caller}");
        }
    }
}
