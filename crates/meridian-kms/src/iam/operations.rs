//! The operations of IAM that are served.

use super::plan::QueryContext;
use super::xml::Xml;
use super::{
    IamError, access_keys, entities, entity_policies, managed_policies, memberships,
    oidc_providers, page, service_linked_roles,
};
use crate::identity::{Account, EntityKind};

/// Changes the account as the call says; nothing for an operation that is not served.
pub(super) fn carry_out(
    account: &mut Account,
    cx: &mut QueryContext<'_>,
) -> Option<Result<Xml, IamError>> {
    let action = cx.request.action();
    // What users, roles and the like have in common is one operation each.
    let mut kinds = EntityKind::ALL.into_iter();
    let kind = kinds.find(|kind| action.contains(kind.element()));
    let kind = kind.unwrap_or(EntityKind::User);
    dispatch(account, cx, kind)
}

/// Defines the names of the operations and their dispatch from one table.
macro_rules! operations {
    (|$account:ident, $cx:ident, $kind:ident| $($($name:literal)|+ => $body:expr,)+) => {
        /// The IAM operations that are served.
        pub const IAM_OPERATIONS: &[&str] = &[$($($name,)+)+];

        fn dispatch(
            $account: &mut Account,
            $cx: &mut QueryContext<'_>,
            $kind: EntityKind,
        ) -> Option<Result<Xml, IamError>> {
            Some(match $cx.request.action() {
                $($($name)|+ => $body,)+
                _ => return None,
            })
        }
    };
}

operations! { |account, cx, kind|
    "CreateUser" | "CreateRole" | "CreateGroup" | "CreateInstanceProfile" => {
        entities::create(account, cx, kind)
    },
    "GetUser" | "GetRole" | "GetGroup" | "GetInstanceProfile" => {
        entities::get(account, cx, kind)
    },
    "ListUsers" | "ListRoles" | "ListGroups" | "ListInstanceProfiles" => {
        entities::list(account, cx, kind)
    },
    "UpdateUser" | "UpdateGroup" => entities::rename(account, cx, kind),
    "UpdateRole" | "UpdateRoleDescription" | "UpdateAssumeRolePolicy" => {
        entities::update_role(account, cx)
    },
    "DeleteUser" | "DeleteRole" | "DeleteGroup" | "DeleteInstanceProfile" => {
        entities::delete(account, cx, kind)
    },
    "TagUser"
    | "TagRole"
    | "TagInstanceProfile"
    | "UntagUser"
    | "UntagRole"
    | "UntagInstanceProfile"
    | "ListUserTags"
    | "ListRoleTags"
    | "ListInstanceProfileTags" => entities::tags(account, cx, kind),
    "PutUserPermissionsBoundary"
    | "PutRolePermissionsBoundary"
    | "DeleteUserPermissionsBoundary"
    | "DeleteRolePermissionsBoundary" => entity_policies::set_boundary(account, cx, kind),
    "PutUserPolicy" | "PutRolePolicy" | "PutGroupPolicy" => {
        entity_policies::put(account, cx, kind)
    },
    "GetUserPolicy" | "GetRolePolicy" | "GetGroupPolicy" => {
        entity_policies::get(account, cx, kind)
    },
    "DeleteUserPolicy" | "DeleteRolePolicy" | "DeleteGroupPolicy" => {
        entity_policies::delete(account, cx, kind)
    },
    "ListUserPolicies" | "ListRolePolicies" | "ListGroupPolicies" => {
        entity_policies::list(account, cx, kind)
    },
    "AttachUserPolicy" | "AttachRolePolicy" | "AttachGroupPolicy" => {
        entity_policies::attach(account, cx, kind)
    },
    "DetachUserPolicy" | "DetachRolePolicy" | "DetachGroupPolicy" => {
        entity_policies::detach(account, cx, kind)
    },
    "ListAttachedUserPolicies" | "ListAttachedRolePolicies" | "ListAttachedGroupPolicies" => {
        entity_policies::list_attached(account, cx, kind)
    },
    "AddUserToGroup" | "AddRoleToInstanceProfile" => memberships::add(account, cx, kind),
    "RemoveUserFromGroup" | "RemoveRoleFromInstanceProfile" => {
        memberships::remove(account, cx, kind)
    },
    "ListGroupsForUser" | "ListInstanceProfilesForRole" => memberships::list(account, cx, kind),
    "ListMFADevices" => entities::list_nothing(account, cx, kind, "MFADevices"),
    "ListSigningCertificates" => entities::list_nothing(account, cx, kind, "Certificates"),
    "ListSSHPublicKeys" => entities::list_nothing(account, cx, kind, "SSHPublicKeys"),
    "ListServiceSpecificCredentials" => {
        entities::list_nothing(account, cx, kind, "ServiceSpecificCredentials")
    },
    "ListVirtualMFADevices" => page::empty(cx.request, "VirtualMFADevices"),
    "GetLoginProfile" | "DeleteLoginProfile" => entities::no_login_profile(account, cx),
    "CreateAccessKey" => access_keys::create(account, cx),
    "ListAccessKeys" => access_keys::list(account, cx),
    "UpdateAccessKey" => access_keys::update(account, cx),
    "DeleteAccessKey" => access_keys::delete(account, cx),
    "GetAccessKeyLastUsed" => access_keys::last_used(account, cx),
    "CreatePolicy" => managed_policies::create(account, cx),
    "GetPolicy" => managed_policies::get(account, cx),
    "ListPolicies" => managed_policies::list(account, cx),
    "DeletePolicy" => managed_policies::delete(account, cx),
    "CreatePolicyVersion" => managed_policies::create_version(account, cx),
    "GetPolicyVersion" => managed_policies::get_version(account, cx),
    "ListPolicyVersions" => managed_policies::list_versions(account, cx),
    "DeletePolicyVersion" => managed_policies::delete_version(account, cx),
    "SetDefaultPolicyVersion" => managed_policies::set_default_version(account, cx),
    "TagPolicy" | "UntagPolicy" | "ListPolicyTags" => managed_policies::tags(account, cx),
    "ListEntitiesForPolicy" => managed_policies::list_entities(account, cx),
    "CreateOpenIDConnectProvider" => oidc_providers::create(account, cx),
    "GetOpenIDConnectProvider" => oidc_providers::get(account, cx),
    "ListOpenIDConnectProviders" => Ok(oidc_providers::list(account)),
    "DeleteOpenIDConnectProvider" => oidc_providers::delete(account, cx),
    "AddClientIDToOpenIDConnectProvider" => oidc_providers::add_client_id(account, cx),
    "RemoveClientIDFromOpenIDConnectProvider" => oidc_providers::remove_client_id(account, cx),
    "UpdateOpenIDConnectProviderThumbprint" => oidc_providers::update_thumbprints(account, cx),
    "TagOpenIDConnectProvider" | "UntagOpenIDConnectProvider" | "ListOpenIDConnectProviderTags" => {
        oidc_providers::tags(account, cx)
    },
    "CreateServiceLinkedRole" => service_linked_roles::create(account, cx),
    "DeleteServiceLinkedRole" => service_linked_roles::delete(account, cx),
    "GetServiceLinkedRoleDeletionStatus" => service_linked_roles::deletion_status(cx),
}
