//! Requests that create a key of a scenario or a seed file.

use meridian_kms::{KeyId, RegionName};
use meridian_proto::v1::{
    CreateGrantRequest, CreateKeyRequest, GrantConstraints, ReplicateKeyRequest, Tag,
};

use crate::key::{KeyDefinition, KeyGrant};

/// Makes a key in its primary region.
pub fn create_key<M>(key: &KeyDefinition<M>) -> CreateKeyRequest {
    CreateKeyRequest {
        description: Some(key.description_in(&key.region).into()),
        key_spec: Some(key.spec().into()),
        key_usage: Some(key.usage().into()),
        origin: Some(key.origin.as_str().into()),
        multi_region: Some(key.is_multi_region()),
        policy: key.policy_in(&key.region),
        bypass_policy_lockout_safety_check: Some(true),
        tags: tags(key, &key.region),
        ..Default::default()
    }
}

/// Makes a replica of it.
pub fn replicate_key<M>(
    key: &KeyDefinition<M>,
    id: KeyId,
    region: &RegionName,
) -> ReplicateKeyRequest {
    ReplicateKeyRequest {
        key_id: Some(id.to_string()),
        replica_region: Some(region.to_string()),
        policy: key.policy_in(region),
        bypass_policy_lockout_safety_check: Some(true),
        description: Some(key.description_in(region).into()),
        tags: tags(key, region),
    }
}

fn tags<M>(key: &KeyDefinition<M>, region: &RegionName) -> Vec<Tag> {
    let tag = |(key, value): (&String, &String)| Tag {
        tag_key: Some(key.clone()),
        tag_value: Some(value.clone()),
    };
    key.tags_in(region).iter().map(tag).collect()
}

/// Makes a grant.
pub fn create_grant(id: KeyId, grant: &KeyGrant) -> CreateGrantRequest {
    let (subset, equals) = (&grant.context_subset, &grant.context_equals);
    let constrained = !subset.is_empty() || !equals.is_empty() || grant.source_arn.is_some();
    let constraints = constrained.then(|| GrantConstraints {
        encryption_context_subset: subset.clone(),
        encryption_context_equals: equals.clone(),
        source_arn: grant.source_arn.clone(),
    });
    CreateGrantRequest {
        key_id: Some(id.to_string()),
        grantee_principal: Some(grant.grantee.clone()).filter(|it| !it.is_empty()),
        grantee_service_principal: grant.grantee_service.clone(),
        retiring_service_principal: grant.retiring_service.clone(),
        retiring_principal: grant.retiring.clone(),
        operations: grant.operations.clone(),
        constraints,
        name: Some(grant.name.clone()).filter(|it| !it.is_empty()),
        ..Default::default()
    }
}
