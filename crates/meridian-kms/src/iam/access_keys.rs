//! The access keys of users.
//!
//! Keys from the seed file do not count toward the quota or prevent DeleteUser, because programs
//! written for earlier releases never saw them.

use std::collections::BTreeMap;

use meridian_iam::signature::date;

use super::IamError;
use super::entities::{find, no_such};
use super::page::Page;
use super::plan::QueryContext;
use super::xml::Xml;
use crate::identity::ids::{LASTING, access_key_id};
use crate::identity::unique_ids::derived_entity_id;
use crate::identity::{AccessKey, Account, Entity, EntityKind, Kind, Revocation};

/// Access keys of one user (AWS resource quota).
const KEYS_MAX: usize = 2;

/// The user that a call means, by name, and its keys.
fn keys<'a>(
    account: &'a mut Account,
    cx: &QueryContext<'_>,
) -> Result<(String, &'a mut BTreeMap<String, AccessKey>), IamError> {
    let user = find(account, cx, EntityKind::User)?;
    let name = user.name.clone();
    match &mut user.kind {
        Kind::User { access_keys } => Ok((name, access_keys)),
        Kind::Role { .. } | Kind::Group { .. } | Kind::InstanceProfile { .. } => {
            Err(no_such(EntityKind::User, &name))
        }
    }
}

/// A key of the seed file as IAM shows it, if it belongs to this user and is not deleted.
fn seeded(account: &Account, cx: &QueryContext<'_>, user: &Entity, id: &str) -> Option<AccessKey> {
    let owner = derived_entity_id(&cx.known.directory.access_key(id)?.identity().principal)?;
    let revocation = account.revoked_seeded_keys.get(id);
    (owner == user.id && revocation != Some(&Revocation::Deleted)).then_some(AccessKey {
        active: revocation.is_none(),
        created: user.created,
    })
}

fn update_seeded(
    account: &mut Account,
    cx: &QueryContext<'_>,
    id: &str,
    revocation: Option<Revocation>,
) -> Result<(), IamError> {
    let user = find(account, cx, EntityKind::User)?.clone();
    seeded(account, cx, &user, id).ok_or_else(|| not_found(id))?;
    match revocation {
        Some(it) => account.revoked_seeded_keys.insert(id.to_owned(), it),
        None => account.revoked_seeded_keys.remove(id),
    };
    Ok(())
}

pub(super) fn create(account: &mut Account, cx: &mut QueryContext<'_>) -> Result<Xml, IamError> {
    let (user, keys) = keys(account, cx)?;
    if keys.len() >= KEYS_MAX {
        return Err(IamError::limit_exceeded(format!(
            "Cannot exceed quota for AccessKeysPerUser: {KEYS_MAX}"
        )));
    }
    let id = access_key_id(LASTING, cx.caller.account, cx.entropy);
    let key = AccessKey {
        active: true,
        created: cx.now.whole_seconds(),
    };
    let mut xml = Xml::default();
    xml.within("AccessKey", |xml| {
        write(xml, &user, (&id, &key));
        xml.text("SecretAccessKey", cx.vault.secret_access_key(&id).as_str());
    });
    keys.insert(id, key);
    Ok(xml)
}

fn write(xml: &mut Xml, user: &str, (id, key): (&String, &AccessKey)) {
    xml.text("UserName", user);
    xml.text("AccessKeyId", id);
    xml.text("Status", if key.active { "Active" } else { "Inactive" });
    xml.text("CreateDate", date(key.created.0));
}

pub(super) fn list(account: &mut Account, cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let user = find(account, cx, EntityKind::User)?.clone();
    let mut keys = user.access_keys().cloned().unwrap_or_default();
    for (id, _) in cx.known.directory.access_keys() {
        keys.extend(seeded(account, cx, &user, id).map(|key| (id.clone(), key)));
    }
    let page = Page::of(cx.request, keys.iter().map(|key| (key.0, key)))?;
    Ok(page.into_list("AccessKeyMetadata", |xml, key| write(xml, &user.name, key)))
}

fn not_found(id: &str) -> IamError {
    IamError::no_such_entity(format!("The Access Key with id {id} cannot be found."))
}

pub(super) fn update(account: &mut Account, cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let id = cx.request.required("AccessKeyId")?;
    let active = cx.request.required("Status")? == "Active";
    let (_, keys) = keys(account, cx)?;
    match keys.get_mut(id) {
        Some(key) => key.active = active,
        None => update_seeded(
            account,
            cx,
            id,
            (!active).then_some(Revocation::Deactivated),
        )?,
    }
    Ok(Xml::default())
}

pub(super) fn delete(account: &mut Account, cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let id = cx.request.required("AccessKeyId")?;
    let (_, keys) = keys(account, cx)?;
    if keys.remove(id).is_none() {
        update_seeded(account, cx, id, Some(Revocation::Deleted))?;
    }
    Ok(Xml::default())
}

/// Nobody notes when a key was used: it is as one that never was.
pub(super) fn last_used(account: &Account, cx: &QueryContext<'_>) -> Result<Xml, IamError> {
    let id = cx.request.required("AccessKeyId")?;
    let mut users = account.users.values();
    let user = users.find(|user| {
        user.access_keys().is_some_and(|it| it.contains_key(id))
            || seeded(account, cx, user, id).is_some()
    });
    let mut xml = Xml::default();
    xml.text("UserName", &user.ok_or_else(|| not_found(id))?.name);
    xml.within("AccessKeyLastUsed", |xml| {
        xml.text("ServiceName", "N/A");
        xml.text("Region", "N/A");
    });
    Ok(xml)
}
