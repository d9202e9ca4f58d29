//! `userIdentity` of a CloudTrail record: who called.

use meridian_kms::Caller;
use meridian_kms::iam::WebIdentityUser;
use serde_json::{Value, json};

/// Who called, as far as the principal's ARN says it. `role_arn` is that of the
/// role that a session is of.
pub(crate) fn identity(
    caller: Option<&Caller>,
    access_key_id: Option<&str>,
    role_arn: Option<&str>,
) -> Value {
    let Some(caller) = caller else {
        return json!({ "type": "Unknown" });
    };
    let issued = caller.issued.as_deref();
    let role_arn = role_arn.or_else(|| issued?.role_arn.as_deref());
    let account = caller.account.to_string();
    let resource = caller.principal.rsplit(':').next().unwrap_or_default();
    let (kind, name) = resource.split_once('/').unwrap_or((resource, ""));
    let kind = match kind {
        "root" => "Root",
        "user" => "IAMUser",
        "assumed-role" => "AssumedRole",
        "role" => "Role",
        "federated-user" => "FederatedUser",
        _ => "Unknown",
    };
    let unique_id = issued.map(|it| it.id.as_str()).filter(|id| !id.is_empty());
    let principal_id = match (kind, unique_id.or(access_key_id)) {
        ("Root", _) | (_, None) => &account,
        (_, Some(id)) => id,
    };
    let mut identity = json!({
        "type": kind,
        "principalId": principal_id,
        "arn": caller.principal,
        "accountId": account,
    });
    if let Some(access_key_id) = access_key_id {
        identity["accessKeyId"] = access_key_id.into();
    }
    match (kind, role_arn) {
        ("IAMUser", _) => identity["userName"] = last(name).into(),
        ("AssumedRole", Some(role_arn)) => {
            // fidelity: assumed, the roles of a seed have no unique ID, so a session goes by the
            // name of its role, where AWS has that ID. When a session began is not known, so
            // `attributes` has no `creationDate`.
            let (role, session) = (last(role_arn), last(name));
            let role_id = unique_id
                .and_then(|id| id.split(':').next())
                .unwrap_or(role);
            identity["principalId"] = format!("{role_id}:{session}").into();
            identity["sessionContext"] = json!({
                "sessionIssuer": {
                    "type": "Role",
                    "principalId": role_id,
                    "arn": role_arn,
                    "accountId": account,
                    "userName": role,
                },
                "attributes": { "mfaAuthenticated": "false" },
            });
            let provider =
                issued.and_then(|it| it.web_identity.get("aws:federatedprovider")?.first());
            if let Some(provider) = provider {
                identity["sessionContext"]["webIdFederationData"] =
                    json!({ "federatedProvider": provider, "attributes": {} });
            }
        }
        _ => {}
    }
    identity
}

/// The caller of AssumeRoleWithWebIdentity.
pub(crate) fn web_identity(user: Option<WebIdentityUser>) -> Value {
    let Some(user) = user else {
        return identity(None, None, None);
    };
    json!({
        "type": "WebIdentityUser",
        "principalId": user.principal_id(),
        "userName": user.subject,
        "identityProvider": user.provider,
    })
}

/// What follows the path.
fn last(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or_default()
}
