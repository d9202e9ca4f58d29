//! The part of the story about IAM: an account with one of everything.

use std::collections::{BTreeMap, BTreeSet};

use meridian_kms::identity::{AccessKey, Account, Entity, Kind, ManagedPolicy, PolicyVersion};

use crate::fixture::{ACCOUNT, START};

const NOTHING: &str = r#"{"Statement":{"Effect":"Deny","Action":"*","Resource":"*"}}"#;

/// It was changed once.
pub fn account() -> Account {
    let entity = |kind: Kind, resource: &str| {
        let arn = format!("arn:aws:iam::{ACCOUNT}:{resource}/golden");
        let mut entity = Entity::existing(kind, (arn, "/", "golden"), vec![NOTHING.into()]);
        entity.tags.insert("team".into(), "payments".into());
        entity.attached.insert(policy_arn());
        entity.boundary = Some(policy_arn());
        BTreeMap::from([("golden".to_owned(), entity)])
    };
    let access_key = AccessKey {
        active: true,
        created: START,
    };
    let version = PolicyVersion {
        document: NOTHING.into(),
        created: START,
    };
    let policy = ManagedPolicy {
        name: "golden".into(),
        path: "/".into(),
        id: "ANPAGOLDEN".into(),
        description: "golden".into(),
        tags: BTreeMap::new(),
        versions: BTreeMap::from([(1, version)]),
        default_version: 1,
        next_version: 2,
    };
    Account {
        version: 1,
        users: entity(
            Kind::User {
                access_keys: BTreeMap::from([("AKIAGOLDEN".into(), access_key)]),
            },
            "user",
        ),
        roles: entity(
            Kind::Role {
                trust: NOTHING.into(),
                description: "golden".into(),
                session_seconds_max: 3600,
            },
            "role",
        ),
        groups: entity(
            Kind::Group {
                members: BTreeSet::from(["AIDAGOLDEN".into()]),
            },
            "group",
        ),
        instance_profiles: entity(
            Kind::InstanceProfile {
                members: BTreeSet::from(["AROAGOLDEN".into()]),
            },
            "instance-profile",
        ),
        policies: BTreeMap::from([(policy_arn(), policy)]),
        revoked_seeded_keys: BTreeMap::new(),
        oidc_providers: BTreeMap::new(),
    }
}

fn policy_arn() -> String {
    format!("arn:aws:iam::{ACCOUNT}:policy/golden")
}
