//! The policies of users, roles and groups: inline ones, attached ones, and the boundary.

use meridian_iam::{PolicyDocument, PolicyError, legacy_arn};

use super::entities::{find, stored_name};
use super::page::Page;
use super::plan::QueryContext;
use super::xml::Xml;
use super::{IamError, managed_policies};
use crate::identity::aws_managed::{self, SERVICE_ROLE_PATH};
use crate::identity::{Account, EntityKind, Kind};

/// Characters of a policy's name.
pub(super) const NAME_MAX: usize = 128;
/// Managed policies of one user or role (AWS resource quota).
const ATTACHED_MAX: usize = 10;

/// Reads a policy that says what somebody may do.
pub(super) fn checked<'r>(cx: &QueryContext<'r>) -> Result<&'r str, IamError> {
    let text = cx.request.required("PolicyDocument")?;
    validate(cx, text).map(|()| text)
}

/// Refuses an inline, managed or session policy as IAM does.
pub(super) fn validate(cx: &QueryContext<'_>, text: &str) -> Result<(), IamError> {
    let read = match cx.request.action() {
        "CreatePolicy" | "CreatePolicyVersion" => PolicyDocument::validate_managed(text),
        _ => PolicyDocument::validate_identity(text),
    };
    read.and_then(|_| validate_partition(cx, text))
        .map_err(|error| match error {
            PolicyError::Refused(message) => IamError::malformed_policy(message),
            _ => IamError::malformed_policy("Syntax errors in policy."),
        })
}

/// A caller with a legacy ARN may also name resources as its region returns them.
fn validate_partition(cx: &QueryContext<'_>, text: &str) -> Result<(), PolicyError> {
    let signed_for = cx.caller.client.signed_region.as_ref();
    let of_caller = PolicyDocument::validate_partition(text, cx.partition());
    match signed_for.map(|it| it.partition()) {
        Some(of_region) if cx.partition() == "aws" && legacy_arn::was_aws(of_region) => {
            of_caller.or_else(|_| PolicyDocument::validate_partition(text, of_region))
        }
        _ => of_caller,
    }
}

/// What counts for a quota of characters.
pub(super) fn length(text: &str) -> usize {
    text.chars().filter(|it| !it.is_whitespace()).count()
}

pub(super) fn put(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let name = cx.request.name("PolicyName", NAME_MAX)?;
    let text = checked(cx)?;
    let entity = find(account, cx, kind)?;
    let name = stored_name(&entity.policies, name);
    entity.policies.insert(name, text.to_owned());
    let most = match entity.kind {
        Kind::User { .. } => 2048,
        Kind::Group { .. } => 5120,
        Kind::Role { .. } | Kind::InstanceProfile { .. } => 10_240,
    };
    if entity.policies.values().map(|it| length(it)).sum::<usize>() > most {
        let (kind, name) = (kind.resource(), &entity.name);
        return Err(IamError::limit_exceeded(format!(
            "Maximum policy size of {most} bytes exceeded for {kind} {name}"
        )));
    }
    Ok(Xml::default())
}

fn no_such_inline(kind: EntityKind, name: &str) -> IamError {
    let kind = kind.resource();
    IamError::no_such_entity(format!(
        "The {kind} policy with name {name} cannot be found."
    ))
}

pub(super) fn get(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let entity = find(account, cx, kind)?;
    let name = cx.request.required("PolicyName")?;
    let stored = stored_name(&entity.policies, name);
    let found = entity.policies.get(&stored);
    let text = found.ok_or_else(|| no_such_inline(kind, name))?;
    let mut xml = Xml::default();
    xml.text(kind.parameter(), &entity.name);
    xml.text("PolicyName", stored);
    xml.text("PolicyDocument", meridian_escape::url(text));
    Ok(xml)
}

pub(super) fn delete(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let name = cx.request.required("PolicyName")?;
    let policies = &mut find(account, cx, kind)?.policies;
    match policies.remove(&stored_name(policies, name)) {
        Some(_) => Ok(Xml::default()),
        None => Err(no_such_inline(kind, name)),
    }
}

pub(super) fn list(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let names = find(account, cx, kind)?.policies.keys();
    let page = Page::of(cx.request, names.map(|name| (name, name)))?;
    Ok(page.into_answer(|xml, names| {
        xml.within("PolicyNames", |xml| {
            names.iter().for_each(|name| xml.text("member", name));
        });
    }))
}

pub(super) fn attach(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let arn = existing(account, cx, "PolicyArn")?.to_owned();
    let attached = &mut find(account, cx, kind)?.attached;
    if aws_managed::split(&arn).is_some_and(|(path, _)| path == SERVICE_ROLE_PATH) {
        // fidelity: assumed, users and groups get the text that AWS has for roles.
        let message = "Cannot attach a Service Role Policy to a Customer Role.";
        return Err(IamError::new(400, "PolicyNotAttachable", message));
    }
    attached.insert(arn);
    if attached.len() > ATTACHED_MAX {
        let kind = kind.element();
        return Err(IamError::limit_exceeded(format!(
            "Cannot exceed quota for PoliciesPer{kind}: {ATTACHED_MAX}"
        )));
    }
    Ok(Xml::default())
}

/// The ARN of a managed policy that there is.
fn existing<'r>(
    account: &Account,
    cx: &QueryContext<'r>,
    parameter: &str,
) -> Result<&'r str, IamError> {
    let arn = cx.request.required(parameter)?;
    match account.policy(arn) {
        Some(_) => Ok(arn),
        None => Err(IamError::no_such_policy(arn)),
    }
}

pub(super) fn detach(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let arn = cx.request.required("PolicyArn")?;
    match find(account, cx, kind)?.attached.remove(arn) {
        true => Ok(Xml::default()),
        false => Err(IamError::no_such_entity(format!(
            "Policy {arn} was not found."
        ))),
    }
}

pub(super) fn list_attached(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let attached = find(account, cx, kind)?.attached.iter();
    let found = attached.filter_map(|arn| {
        let (_, resource) = arn.split_once(":policy")?;
        let (path, name) = resource.split_at(resource.rfind('/')? + 1);
        let position = managed_policies::position(arn, name);
        cx.request
            .has_prefix_of(path)
            .then_some((position, (arn, name)))
    });
    let page = Page::of(cx.request, found)?;
    Ok(page.into_list("AttachedPolicies", |xml, (arn, name)| {
        xml.text("PolicyName", name);
        xml.text("PolicyArn", arn);
    }))
}

/// The boundary that a call gives somebody, if it does.
pub(super) fn boundary(
    account: &Account,
    cx: &QueryContext<'_>,
) -> Result<Option<String>, IamError> {
    match cx.request.get("PermissionsBoundary") {
        None => Ok(None),
        Some(_) => existing(account, cx, "PermissionsBoundary").map(|arn| Some(arn.to_owned())),
    }
}

pub(super) fn set_boundary(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let boundary = match cx.request.action().starts_with("Put") {
        true => Some(existing(account, cx, "PermissionsBoundary")?.to_owned()),
        false => None,
    };
    find(account, cx, kind)?.boundary = boundary;
    Ok(Xml::default())
}
