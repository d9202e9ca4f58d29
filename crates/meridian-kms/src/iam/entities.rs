//! Users, roles, groups and instance profiles: making them, looking at them, deleting them.

use std::collections::{BTreeMap, BTreeSet};

use meridian_iam::signature::date;
use meridian_iam::{PolicyDocument, PolicyError, legacy_arn, principal_outside};

use super::page::{self, Page};
use super::plan::QueryContext;
use super::tags::KeyCase;
use super::xml::Xml;
use super::{IamError, entity_policies, memberships, tags};
use crate::identity::ids::unique_id;
use crate::identity::{Account, Entity, EntityKind, Kind};

/// How long a session of a role may last at least, and at most, in seconds.
pub(super) const SESSION_SECONDS: (u32, u32) = (3600, 43_200);

/// Characters of a name.
fn name_max(kind: EntityKind) -> usize {
    match kind {
        EntityKind::User | EntityKind::Role => 64,
        EntityKind::Group | EntityKind::InstanceProfile => 128,
    }
}

/// The user or role that a call names. A call that names no user means its caller.
pub(super) fn find<'a>(
    account: &'a mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<&'a mut Entity, IamError> {
    let own = cx.caller.principal.split_once(":user/");
    let own = own.filter(|_| kind == EntityKind::User);
    let own = own.and_then(|(_, name)| name.rsplit('/').next());
    let name = match (cx.request.get(kind.parameter()), own) {
        (None, Some(own)) => own,
        _ => cx.request.required(kind.parameter())?,
    };
    let entities = kind.of_mut(account);
    let stored = stored_name(entities, name);
    entities.get_mut(&stored).ok_or_else(|| no_such(kind, name))
}

/// The spelling under which a name is stored, since IAM ignores case; the name itself if it is not.
pub(super) fn stored_name<T>(all: &BTreeMap<String, T>, name: &str) -> String {
    let exact = all.get_key_value(name).map(|(stored, _)| stored);
    let stored = exact.or_else(|| all.keys().find(|it| it.eq_ignore_ascii_case(name)));
    stored.map_or(name, String::as_str).to_owned()
}

pub(super) fn no_such(kind: EntityKind, name: &str) -> IamError {
    IamError::no_such_entity(match kind {
        EntityKind::InstanceProfile => format!("Instance Profile {name} cannot be found."),
        _ => format!("The {} with name {name} cannot be found.", kind.resource()),
    })
}

/// AWS does not tell names apart by case.
fn check_is_free(account: &Account, kind: EntityKind, name: &str) -> Result<(), IamError> {
    let mut names = kind.of(account).keys();
    if !names.any(|other| other.eq_ignore_ascii_case(name)) {
        return Ok(());
    }
    Err(IamError::already_exists(match kind {
        EntityKind::InstanceProfile => format!("Instance Profile {name} already exists."),
        _ => format!("{} with name {name} already exists.", kind.element()),
    }))
}

pub(super) fn create(
    account: &mut Account,
    cx: &mut QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let name = cx
        .request
        .name(kind.parameter(), name_max(kind))?
        .to_owned();
    let path = path(cx, "Path")?;
    let arn = cx.arn(kind.resource(), &path, &name);
    let what = match kind {
        EntityKind::User => Kind::User {
            access_keys: BTreeMap::new(),
        },
        EntityKind::Role => Kind::Role {
            trust: trust(cx, "AssumeRolePolicyDocument")?,
            description: cx.request.get("Description").unwrap_or_default().into(),
            session_seconds_max: session_seconds(cx)?.unwrap_or(SESSION_SECONDS.0),
        },
        EntityKind::Group => Kind::Group {
            members: BTreeSet::new(),
        },
        EntityKind::InstanceProfile => Kind::InstanceProfile {
            members: BTreeSet::new(),
        },
    };
    check_is_free(account, kind, &name)?;
    let boundary = entity_policies::boundary(account, cx)?;
    let entity = Entity {
        id: unique_id(kind.id_prefix(), cx.entropy),
        arn,
        path,
        created: cx.now.whole_seconds(),
        tags: tags::given(cx.request, KeyCase::of(kind))?,
        policies: BTreeMap::new(),
        attached: BTreeSet::new(),
        boundary,
        kind: what,
        name: name.clone(),
    };
    let answer = shown(account, cx, &entity);
    kind.of_mut(account).insert(name, entity);
    Ok(answer)
}

/// The path that a call gives to what it makes.
pub(super) fn path(cx: &QueryContext<'_>, parameter: &str) -> Result<String, IamError> {
    let path = cx.request.get(parameter).unwrap_or("/");
    let is_path = path.starts_with('/')
        && path.ends_with('/')
        && path.len() <= 512
        && path.bytes().all(|byte| byte.is_ascii_graphic())
        && !path.contains("//");
    match is_path {
        true => Ok(path.to_owned()),
        false => Err(IamError::validation(
            "The specified value for path is invalid. It must begin and end with / and contain \
             only alphanumeric characters and/or / characters.",
        )),
    }
}

/// A policy that says who may assume a role, and names nobody who is not known.
fn trust(cx: &QueryContext<'_>, parameter: &str) -> Result<String, IamError> {
    let text = cx.request.required(parameter)?;
    let policy = PolicyDocument::validate_trust(text).map_err(|error| match error {
        PolicyError::Refused(message) => IamError::malformed_policy(message),
        PolicyError::InvalidPrincipals => IamError::malformed_policy("Invalid principal in policy"),
        PolicyError::NoPrincipal | PolicyError::Syntax(_) => {
            IamError::malformed_policy("Syntax errors in policy.")
        }
    })?;
    let mut named = policy.identities();
    let unknown = named.find(|arn| !cx.known.may_exist(arn, &cx.caller.principal));
    // A caller with a legacy ARN is in the partition of its region.
    let signed_for = cx.caller.client.signed_region.as_ref();
    let legacy = signed_for
        .map(|it| it.partition())
        .filter(|it| legacy_arn::was_aws(it));
    let outside = principal_outside(text, legacy.unwrap_or(cx.partition()));
    match unknown.or(outside.as_deref()) {
        None => Ok(cx.known.with_ids(text)),
        Some(arn) => {
            let message = format!("Invalid principal in policy: \"AWS\":\"{arn}\"");
            Err(IamError::malformed_policy(message))
        }
    }
}

fn session_seconds(cx: &QueryContext<'_>) -> Result<Option<u32>, IamError> {
    cx.request.number("MaxSessionDuration", SESSION_SECONDS)
}

pub(super) fn get(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let entity = find(account, cx, kind)?.clone();
    match kind {
        EntityKind::Group => memberships::get_group(account, cx, &entity),
        _ => Ok(shown(account, cx, &entity)),
    }
}

pub(super) fn list(
    account: &Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let all = kind.of(account).iter();
    let found = all.filter(|(_, entity)| cx.request.has_prefix_of(&entity.path));
    let list = format!("{}s", kind.element());
    let page = Page::of(cx.request, found)?;
    Ok(page.into_list(&list, |xml, it| write_summary(xml, account, cx, it)))
}

/// What there is none of here, for those who look for it before they delete somebody.
pub(super) fn list_nothing(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
    list: &str,
) -> Result<Xml, IamError> {
    find(account, cx, kind)?;
    page::empty(cx.request, list)
}

pub(super) fn no_login_profile(
    account: &mut Account,
    cx: &QueryContext<'_>,
) -> Result<Xml, IamError> {
    let user = &find(account, cx, EntityKind::User)?.name;
    let message = format!("Login Profile for User {user} cannot be found.");
    Err(IamError::no_such_entity(message))
}

pub(super) fn update_role(account: &mut Account, cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let new_trust = match cx.request.action() {
        "UpdateAssumeRolePolicy" => Some(trust(cx, "PolicyDocument")?),
        _ => None,
    };
    let seconds = session_seconds(cx)?;
    let role = find(account, cx, EntityKind::Role)?;
    if let Kind::Role {
        trust,
        description,
        session_seconds_max,
    } = &mut role.kind
    {
        if let Some(new) = new_trust {
            *trust = new;
        }
        if let Some(new) = cx.request.get("Description") {
            new.clone_into(description);
        }
        *session_seconds_max = seconds.unwrap_or(*session_seconds_max);
    }
    Ok(match cx.request.action() {
        "UpdateRoleDescription" => {
            let role = role.clone();
            shown(account, cx, &role)
        }
        _ => Xml::default(),
    })
}

pub(super) fn rename(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let mut entity = find(account, cx, kind)?.clone();
    kind.of_mut(account).remove(&entity.name);
    let new_name = format!("New{}", kind.parameter());
    if cx.request.get(&new_name).is_some() {
        let name = cx.request.name(&new_name, name_max(kind))?;
        name.clone_into(&mut entity.name);
    }
    if cx.request.get("NewPath").is_some() {
        entity.path = path(cx, "NewPath")?;
    }
    entity.arn = cx.arn(kind.resource(), &entity.path, &entity.name);
    check_is_free(account, kind, &entity.name)?;
    kind.of_mut(account).insert(entity.name.clone(), entity);
    Ok(Xml::default())
}

pub(super) fn delete(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    cx.request.required(kind.parameter())?;
    let entity = find(account, cx, kind)?.clone();
    let (has_access_keys, has_members) = match &entity.kind {
        Kind::User { access_keys } => (!access_keys.is_empty(), false),
        Kind::Role { .. } => (false, false),
        Kind::Group { members } | Kind::InstanceProfile { members } => (false, !members.is_empty()),
    };
    let is_member = account.entities().any(|it| it.has(&entity.id));
    let take_out = match kind.member() {
        EntityKind::User => "remove users from group",
        _ => "remove roles from instance profile",
    };
    for (is_left, what) in [
        (!entity.attached.is_empty(), "detach all policies"),
        (!entity.policies.is_empty(), "delete policies"),
        (has_access_keys, "delete access keys"),
        (is_member || has_members, take_out),
    ] {
        if is_left {
            let message = format!("Cannot delete entity, must {what} first.");
            return Err(IamError::delete_conflict(&message));
        }
    }
    kind.of_mut(account).remove(&entity.name);
    Ok(Xml::default())
}

pub(super) fn tags(
    account: &mut Account,
    cx: &QueryContext<'_>,
    kind: EntityKind,
) -> Result<Xml, IamError> {
    let entity = find(account, cx, kind)?;
    tags::serve(&mut entity.tags, cx.request, KeyCase::of(kind))
}

pub(super) fn shown(account: &Account, cx: &QueryContext<'_>, entity: &Entity) -> Xml {
    let kind = EntityKind::from(&entity.kind);
    let mut xml = Xml::default();
    xml.within(kind.element(), |xml| write(xml, account, cx, entity));
    xml
}

/// What ListUsers and the like show: no tags, and no permissions boundary.
pub(super) fn write_summary(
    xml: &mut Xml,
    account: &Account,
    cx: &QueryContext<'_>,
    entity: &Entity,
) {
    let kind = EntityKind::from(&entity.kind);
    xml.text("Path", &entity.path);
    xml.text("Arn", &entity.arn);
    xml.text("CreateDate", date(entity.created.0));
    xml.text(kind.parameter(), &entity.name);
    xml.text(&format!("{}Id", kind.element()), &entity.id);
    match &entity.kind {
        Kind::User { .. } | Kind::Group { .. } => {}
        Kind::InstanceProfile { .. } => memberships::write_role(xml, account, cx, entity),
        Kind::Role {
            trust,
            description,
            session_seconds_max,
        } => {
            let trust = cx.known.with_arns(trust);
            xml.text("AssumeRolePolicyDocument", meridian_escape::url(trust));
            if !description.is_empty() {
                xml.text("Description", description);
            }
            xml.text("MaxSessionDuration", session_seconds_max);
        }
    }
}

pub(super) fn write(xml: &mut Xml, account: &Account, cx: &QueryContext<'_>, entity: &Entity) {
    write_summary(xml, account, cx, entity);
    if let Some(arn) = &entity.boundary {
        xml.within("PermissionsBoundary", |xml| {
            xml.text("PermissionsBoundaryType", "Policy");
            xml.text("PermissionsBoundaryArn", arn);
        });
    }
    if !entity.tags.is_empty() {
        xml.tags(&entity.tags);
    }
}
