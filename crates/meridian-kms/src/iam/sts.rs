//! STS: sessions. Nothing is remembered of one: its token says everything.

use std::collections::BTreeMap;

use meridian_iam::signature::date;
use meridian_iam::{PolicyDocument, legacy_arn};

use super::entity_policies::length;
use super::holder::Session;
use super::plan::QueryContext;
use super::tags::{self, KeyCase};
use super::xml::Xml;
use super::{IamError, QueryRequest};
use crate::arn::AccountId;
use crate::identity::ids::{self, TEMPORARY, access_key_id};
use crate::identity::{Account, Entity, Issued, Kind, aws_managed};
use crate::principal_arn;
use crate::reason::{Reason, ReasonKind};
use crate::region::Region;
use crate::request::Authority;

/// How long a session lasts at least, in seconds.
const SECONDS_MIN: u32 = 900;
/// A session that another session has asked for lasts no longer.
const CHAINED_SECONDS_MAX: u32 = 3600;
/// Characters of all session policies.
const POLICIES_MAX: usize = 2048;

pub(super) fn answer(region: &Region, cx: &mut QueryContext<'_>) -> Result<Xml, IamError> {
    match cx.request.action() {
        "AssumeRole" => assume_role(region, cx, None),
        "GetSessionToken" => get_session_token(region, cx),
        "GetAccessKeyInfo" => get_access_key_info(cx),
        _ => Err(cx.request.invalid_action()),
    }
}

/// The ARN of the role to assume, and its account.
pub(super) fn requested_role(request: &QueryRequest) -> Result<(&str, AccountId), IamError> {
    let arn = request.required("RoleArn")?;
    let owner = principal_arn::account(arn);
    Ok((
        arn,
        owner.ok_or_else(|| IamError::validation(format!("{arn} is invalid")))?,
    ))
}

/// `web_identity` has the condition keys that the session keeps, if the caller has sent a token.
pub(super) fn assume_role(
    region: &Region,
    cx: &mut QueryContext<'_>,
    web_identity: Option<BTreeMap<String, Vec<String>>>,
) -> Result<Xml, IamError> {
    let (arn, owner) = requested_role(cx.request)?;
    let assume = format!("sts:{}", cx.request.action());
    let name = cx.request.required("RoleSessionName")?;
    let seconds = cx
        .request
        .number("DurationSeconds", (SECONDS_MIN, 43_200))?;
    let seconds = seconds.unwrap_or(3600);
    let denied = |action: &str| {
        if web_identity.is_some() {
            return IamError::access_denied(format!("Not authorized to perform {assume}"));
        }
        let caller = &cx.caller.principal;
        IamError::access_denied(format!(
            "User: {caller} is not authorized to perform: {action} on resource: {arn}"
        ))
    };
    let account = cx.heard.account(owner);
    // AWS does not say whether there is such a role.
    let role = account
        .roles
        .values()
        .find(|role| legacy_arn::are_same(&role.arn, arn));
    let role = role.ok_or_else(|| {
        let reason = Reason::new(
            ReasonKind::NotFound,
            format!("The role {arn} does not exist."),
        );
        denied(&assume).with_reason(reason)
    })?;
    let attributes = session_attributes(cx)?;
    let actions = [
        Some(assume.as_str()),
        (!attributes.tags.is_empty()).then_some("sts:TagSession"),
        (attributes.source_identity.is_some()).then_some("sts:SetSourceIdentity"),
    ];
    for action in actions.into_iter().flatten() {
        check_trust(cx, action, (role, owner)).map_err(|why| denied(action).with_reason(why))?;
    }
    check_duration(cx, role, seconds)?;
    let (partition, role_name) = (cx.partition(), &role.name);
    let session = format!("arn:{partition}:sts::{owner}:assumed-role/{role_name}/{name}");
    let issued = Issued {
        id: format!("{}:{name}", role.id),
        role_arn: Some(role.arn.clone()),
        policies: session_policies(cx, &account)?,
        web_identity: web_identity.unwrap_or_default(),
        ..attributes
    };
    let mut xml = Xml::default();
    xml.within("AssumedRoleUser", |xml| {
        xml.text("AssumedRoleId", &issued.id);
        xml.text("Arn", &session);
    });
    if let Some(source_identity) = &issued.source_identity {
        xml.text("SourceIdentity", source_identity);
    }
    write_credentials(&mut xml, region, cx, (owner, session), issued, seconds);
    Ok(xml)
}

/// The tags and the source identity of a new session: those of the call, and those that the
/// caller's own session passes on, which the call cannot change.
fn session_attributes(cx: &QueryContext<'_>) -> Result<Issued, IamError> {
    let parent = cx.caller.issued.as_deref().cloned().unwrap_or_default();
    let given = cx.request.get("SourceIdentity");
    if let (Some(given), Some(inherited)) = (given, &parent.source_identity)
        && given != inherited
    {
        return Err(IamError::validation(
            "The source identity is already set for this assume role session",
        ));
    }
    // fidelity: assumed, the errors for session tags that conflict.
    let conflict = |message: String| IamError::new(400, "InvalidParameterValue", message);
    let mut tags = tags::given(cx.request, KeyCase::Ignored).map_err(|it| conflict(it.message))?;
    let mut transitive_tag_keys = parent.transitive_tag_keys;
    let is_inherited = |key: &String| transitive_tag_keys.contains(&key.to_lowercase());
    if let Some(key) = tags.keys().find(|key| is_inherited(key)) {
        return Err(conflict(format!(
            "The session tag {key} conflicts with a transitive tag key from the calling session."
        )));
    }
    tags.extend(parent.tags.into_iter().filter(|(key, _)| is_inherited(key)));
    let transitive = cx.request.list("TransitiveTagKeys", "");
    transitive_tag_keys.extend(transitive.map(str::to_lowercase));
    Ok(Issued {
        tags,
        transitive_tag_keys,
        source_identity: given.map(str::to_owned).or(parent.source_identity),
        ..Issued::default()
    })
}

/// Does the role's trust policy let the caller in, and if that leaves it to the caller's account,
/// do its own policies?
fn check_trust(
    cx: &QueryContext<'_>,
    action: &str,
    (role, owner): (&Entity, AccountId),
) -> Result<(), Reason> {
    let invalid = |text: String| Reason::new(ReasonKind::Policy, text);
    let Kind::Role { trust, .. } = &role.kind else {
        return Err(invalid(format!("{} is not a role.", role.arn)));
    };
    let trust = PolicyDocument::parse_trust(trust).map_err(|error| invalid(error.to_string()))?;
    let decided = cx.authorize(action, (&role.arn, owner), Some(&trust));
    decided.map_err(|denial| denial.reason)
}

fn check_duration(cx: &QueryContext<'_>, role: &Entity, seconds: u32) -> Result<(), IamError> {
    if cx.caller.principal.contains(":assumed-role/") && seconds > CHAINED_SECONDS_MAX {
        return Err(IamError::validation(
            "The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by \
             role chaining",
        ));
    }
    if let Kind::Role {
        session_seconds_max,
        ..
    } = role.kind
        && seconds > session_seconds_max
    {
        return Err(IamError::validation(
            "The requested DurationSeconds exceeds the MaxSessionDuration set for this role.",
        ));
    }
    Ok(())
}

/// What the session may do at most: the policy in the call, and managed ones that it names.
fn session_policies(cx: &QueryContext<'_>, account: &Account) -> Result<Vec<String>, IamError> {
    let mut policies = Vec::new();
    if let Some(text) = cx.request.get("Policy") {
        super::entity_policies::validate(cx, text)?;
        if length(text) > POLICIES_MAX {
            return Err(IamError::new(
                400,
                "PackedPolicyTooLarge",
                "Packed policy consumes more than 100% of allotted space, please use smaller policy.",
            ));
        }
        policies.push(text.to_owned());
    }
    for arn in cx.request.list("PolicyArns", ".arn") {
        let policy = account.policy(arn);
        let policy = policy.ok_or_else(|| IamError::no_such_policy(arn))?;
        policies.push(match aws_managed::split(arn) {
            Some(_) => arn.to_owned(),
            None => policy.document().to_owned(),
        });
    }
    Ok(policies)
}

fn get_session_token(region: &Region, cx: &mut QueryContext<'_>) -> Result<Xml, IamError> {
    let seconds = cx
        .request
        .number("DurationSeconds", (SECONDS_MIN, 129_600))?;
    let caller = cx.caller;
    if caller.principal.contains(":sts:") {
        let message = "Cannot call GetSessionToken with session credentials";
        return Err(IamError::access_denied(message));
    }
    let mut issued = caller.issued.as_deref().cloned().unwrap_or_default();
    issued.is_administrator = matches!(cx.authority, Authority::Open);
    if issued.id.is_empty() && !issued.is_administrator {
        // The session of a seeded user ends with that user too.
        issued.id = cx.heard.id_of(&caller.principal).unwrap_or_default();
    }
    let holder = (caller.account, caller.principal.clone());
    let mut xml = Xml::default();
    write_credentials(
        &mut xml,
        region,
        cx,
        holder,
        issued,
        seconds.unwrap_or(43_200),
    );
    Ok(xml)
}

fn write_credentials(
    xml: &mut Xml,
    region: &Region,
    cx: &mut QueryContext<'_>,
    (account, principal): (AccountId, String),
    issued: Issued,
    seconds: u32,
) {
    let id = access_key_id(TEMPORARY, account, cx.entropy);
    let now = region
        .session_time(cx.now.plus_ms(-cx.ahead_of_clients_ms))
        .whole_seconds();
    let expires = now.plus_ms(i64::from(seconds) * 1000);
    let session = Session {
        access_key_id: id.clone(),
        account,
        principal,
        expires,
        account_version: cx.heard.current(account).map_or(0, |it| it.version),
        issued: Issued {
            issued_at: Some(cx.now.whole_seconds()),
            ..issued
        },
    };
    xml.within("Credentials", |xml| {
        xml.text("AccessKeyId", &id);
        xml.text("SecretAccessKey", cx.vault.secret_access_key(&id).as_str());
        xml.text("SessionToken", session.token(cx.vault, cx.entropy));
        xml.text("Expiration", date(expires.0));
    });
}

/// An access key ID says whose account it is of; one that was not made here can be an account, or
/// is that of a user of the first one.
fn get_access_key_info(cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let id = cx.request.required("AccessKeyId")?;
    let account = ids::account_of(id).or_else(|| id.parse().ok());
    let listed = cx.heard.directory.access_key(id);
    let listed = listed.and_then(|key| key.identity().principal.account.parse().ok());
    let mut xml = Xml::default();
    xml.text("Account", account.or(listed).unwrap_or_default());
    Ok(xml)
}
