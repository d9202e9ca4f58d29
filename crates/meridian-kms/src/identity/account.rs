//! An account as IAM knows it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use meridian_iam::{
    Identity, Limit, LimitKind, PolicyDocument, Principal, PrincipalKind, legacy_arn,
};
use serde::{Deserialize, Serialize};

use super::unique_ids::split_session;
use super::{EntityKind, Issued, OidcProvider, aws_managed, ids};
use crate::encoding::{FORMAT, FORMAT_4};
use crate::time::Timestamp;

/// What IAM has of an account. Of two values the greater one is newer.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Account {
    /// Grows by one with each change.
    pub version: u64,
    /// By name.
    pub users: BTreeMap<String, Entity>,
    /// By name.
    pub roles: BTreeMap<String, Entity>,
    /// By name.
    #[serde(default)]
    pub groups: BTreeMap<String, Entity>,
    /// By name.
    #[serde(default)]
    pub instance_profiles: BTreeMap<String, Entity>,
    /// Managed policies, by ARN.
    pub policies: BTreeMap<String, ManagedPolicy>,
    /// The access keys of the seed file that no longer work, by ID. Its other keys are not stored.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub revoked_seeded_keys: BTreeMap<String, Revocation>,
    /// By URL, without `https://`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub oidc_providers: BTreeMap<String, OidcProvider>,
}

/// What IAM has done to an access key of the seed file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Revocation {
    Deactivated,
    Deleted,
}

/// A user, a role, a group or an instance profile.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Entity {
    /// Unique among those of its kind.
    pub name: String,
    /// Its ARN, with its path.
    pub arn: String,
    /// Begins and ends with `/`.
    pub path: String,
    /// Its unique ID.
    pub id: String,
    /// When it was made.
    pub created: Timestamp,
    pub tags: BTreeMap<String, String>,
    /// The texts of its inline policies, by name.
    pub policies: BTreeMap<String, String>,
    /// The ARNs of the managed policies that are attached to it.
    pub attached: BTreeSet<String>,
    /// The ARN of the policy that says what it may do at most.
    pub boundary: Option<String>,
    pub kind: Kind,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kind {
    User {
        /// By ID.
        access_keys: BTreeMap<String, AccessKey>,
    },
    Role {
        /// The text of the policy that says who may assume it.
        trust: String,
        /// What somebody has said about it.
        description: String,
        /// How long a session may last, in seconds.
        session_seconds_max: u32,
    },
    /// Users whom the same policies allow something.
    Group {
        /// Their unique IDs.
        members: BTreeSet<String>,
    },
    /// What an EC2 instance gets a role by.
    InstanceProfile {
        /// The role's unique ID, if there is one.
        members: BTreeSet<String>,
    },
}

/// An access key of a user. Its secret follows from its ID.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AccessKey {
    /// Can it be used?
    pub active: bool,
    /// When it was made.
    pub created: Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ManagedPolicy {
    /// Unique in the account.
    pub name: String,
    /// Begins and ends with `/`.
    pub path: String,
    /// Its unique ID.
    pub id: String,
    /// What somebody has said about it.
    pub description: String,
    pub tags: BTreeMap<String, String>,
    /// By number.
    pub versions: BTreeMap<u32, PolicyVersion>,
    /// The number of the version that counts.
    pub default_version: u32,
    /// The number of the next version. None is ever used twice.
    pub next_version: u32,
}

/// A version of a managed policy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PolicyVersion {
    /// Its text.
    pub document: String,
    /// When it was made.
    pub created: Timestamp,
}

impl Entity {
    /// Its access keys by ID, if it is a user.
    pub(crate) fn access_keys(&self) -> Option<&BTreeMap<String, AccessKey>> {
        match &self.kind {
            Kind::User { access_keys } => Some(access_keys),
            Kind::Role { .. } | Kind::Group { .. } | Kind::InstanceProfile { .. } => None,
        }
    }

    /// Is somebody with this unique ID in it?
    pub(crate) fn has(&self, id: &str) -> bool {
        match &self.kind {
            Kind::Group { members } | Kind::InstanceProfile { members } => members.contains(id),
            Kind::User { .. } | Kind::Role { .. } => false,
        }
    }

    /// A user or a role that IAM has not made, but takes over.
    pub fn existing(
        kind: Kind,
        (arn, path, name): (String, &str, &str),
        policies: Vec<String>,
    ) -> Entity {
        let prefix = EntityKind::from(&kind).id_prefix();
        let numbered = (1..).zip(policies);
        Entity {
            id: ids::unique_id_of(prefix, &arn),
            name: name.to_owned(),
            arn,
            path: path.to_owned(),
            created: Timestamp::default(),
            tags: BTreeMap::new(),
            policies: numbered
                .map(|(at, text)| (format!("seed-{at}"), text))
                .collect(),
            attached: BTreeSet::new(),
            boundary: None,
            kind,
        }
    }
}

impl ManagedPolicy {
    /// The text that counts.
    pub(crate) fn document(&self) -> &str {
        let version = self.versions.get(&self.default_version);
        version.map_or("", |version| &version.document)
    }
}

impl Account {
    /// The version of its record. An earlier release would let a revoked access key work again,
    /// and lose the providers.
    pub(crate) fn format(&self) -> u8 {
        match self.revoked_seeded_keys.is_empty() && self.oidc_providers.is_empty() {
            true => FORMAT,
            false => FORMAT_4,
        }
    }

    /// The user or the role of a session that a principal is. The ARN of a role is the role.
    pub(crate) fn entity(&self, principal: &Principal) -> Option<&Entity> {
        match &principal.kind {
            PrincipalKind::User { name } => {
                let user = self.users.get(name);
                user.filter(|user| legacy_arn::are_same(&user.arn, &principal.arn))
            }
            PrincipalKind::RoleSession { role_arn } => {
                let role = self.roles.get(role_arn.rsplit('/').next()?);
                // The ARN of a session does not have the path of its role.
                let is_session = principal.arn != *role_arn;
                role.filter(|role| is_session || legacy_arn::are_same(&role.arn, role_arn))
            }
            PrincipalKind::Root
            | PrincipalKind::FederatedUser
            | PrincipalKind::WebIdentity
            | PrincipalKind::Service { .. } => None,
        }
    }

    /// Everything that has a name.
    pub(crate) fn entities(&self) -> impl Iterator<Item = &Entity> {
        let kinds = EntityKind::ALL.into_iter();
        kinds.flat_map(|kind| kind.of(self).values())
    }

    /// A managed policy of this account or of AWS.
    pub(crate) fn policy(&self, arn: &str) -> Option<Cow<'_, ManagedPolicy>> {
        let own = self.policies.get(arn).map(Cow::Borrowed);
        own.or_else(|| aws_managed::policy(arn).map(Cow::Owned))
    }

    /// What somebody may do who holds a credential, if there is such a user or role.
    pub(crate) fn identity(
        &self,
        principal: Principal,
        issued: Option<&Issued>,
    ) -> Option<Identity> {
        let entity = self.entity(&principal)?;
        // The credential can be that of another user or role with the same name.
        if issued.is_some_and(|it| !it.id.is_empty() && split_session(&it.id).0 != entity.id) {
            return None;
        }
        let principal = match EntityKind::from(&entity.kind) == EntityKind::Role {
            true => principal.in_role(&entity.arn),
            false => principal,
        };
        let managed = |arn: &String| match self.policies.get(arn) {
            Some(own) => Some(read(own.document())?.named(arn)),
            None => aws_managed::document(arn),
        };
        let groups = self.groups.values().filter(|group| group.has(&entity.id));
        let all: Vec<&Entity> = groups.chain([entity]).collect();
        let attached = all.iter().flat_map(|it| &it.attached);
        let inline = all.iter().flat_map(|it| &it.policies);
        let inline = inline.filter_map(|(name, text)| Some(read(text)?.named(name)));
        let policies = inline.chain(attached.filter_map(managed)).collect();
        let mut identity = Identity::new(principal, policies);
        identity.tags.clone_from(&entity.tags);
        if let Some(boundary) = &entity.boundary {
            identity.limits.push(Limit {
                kind: LimitKind::PermissionsBoundary,
                policies: managed(boundary).into_iter().collect(),
            });
        }
        if let Some(issued) = issued {
            for (key, value) in &issued.tags {
                let lower = key.to_lowercase();
                identity.tags.retain(|it, _| it.to_lowercase() != lower);
                identity.tags.insert(key.clone(), value.clone());
            }
            let session_policy = |it: &String| managed(it).or_else(|| read(it));
            if !issued.policies.is_empty() {
                identity.limits.push(Limit {
                    kind: LimitKind::SessionPolicy,
                    policies: issued.policies.iter().filter_map(session_policy).collect(),
                });
            }
        }
        Some(identity)
    }
}

/// Parses a policy that was validated when it was stored.
fn read(text: &str) -> Option<PolicyDocument> {
    PolicyDocument::parse_identity(text).ok()
}
