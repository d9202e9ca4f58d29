//! What it takes to make a replica, and to make it the primary.

use meridian_proto::v1::*;

use super::{allow, become_root, become_user};
use crate::fixture::{ACCOUNT, TestRegion, refusal};
use crate::{KeyState, PreflightAnswer, Request};

#[test]
fn tags_of_a_replica_take_the_permission_to_tag() {
    let mut us = TestRegion::new("us-east-1");
    become_root(&mut us);
    let key = us.create_multi_region();
    let replicate = |tags| ReplicateKeyRequest {
        key_id: Some(key.clone()),
        replica_region: Some("eu-west-1".into()),
        tags,
        ..Default::default()
    };
    let tag = Tag {
        tag_key: Some("team".into()),
        tag_value: Some("red".into()),
    };
    let may = allow(r#"["kms:ReplicateKey","kms:CreateKey"]"#);
    become_user(&mut us, ACCOUNT, "bob", &[may]);
    let answer = refusal(us.call(replicate(vec![tag])));
    assert!(answer.contains("kms:TagResource"), "{answer}");
    let answer = refusal(us.call(replicate(Vec::new())));
    assert!(!answer.starts_with("AccessDenied"), "{answer}");
}

#[test]
fn who_may_not_replicate_a_key_does_not_hear_of_the_key_to_be() {
    let mut us = TestRegion::new("us-east-1");
    become_root(&mut us);
    let key = us.create_multi_region();
    us.disable(&key).unwrap();
    let replicate = ReplicateKeyRequest {
        key_id: Some(key),
        replica_region: Some("eu-west-1".into()),
        ..Default::default()
    };
    for (allowed, asked) in [
        (r#""s3:*""#, "kms:ReplicateKey on resource: arn:"),
        (r#""kms:CreateKey""#, "kms:ReplicateKey on resource: arn:"),
        (r#""kms:ReplicateKey""#, "kms:CreateKey on resource: *"),
    ] {
        become_user(&mut us, ACCOUNT, "bob", &[allow(allowed)]);
        let answer = refusal(us.call(replicate.clone()));
        assert!(answer.starts_with("AccessDeniedException"), "{answer}");
        assert!(answer.contains(asked), "{answer}");
    }
    let both = allow(r#"["kms:ReplicateKey","kms:CreateKey"]"#);
    become_user(&mut us, ACCOUNT, "bob", &[both]);
    assert!(refusal(us.call(replicate)).starts_with("DisabledException"));
}

#[test]
fn the_region_that_is_to_become_the_primary_has_to_allow_it_too() {
    let mut us = TestRegion::new("us-east-1");
    us.answer = Some(PreflightAnswer::default());
    become_root(&mut us);
    let key = us.create_multi_region();
    let replicate = ReplicateKeyRequest {
        key_id: Some(key.clone()),
        replica_region: Some("eu-west-1".into()),
        ..Default::default()
    };
    us.call(replicate).unwrap();
    let update = UpdatePrimaryRegionRequest {
        key_id: Some(key),
        primary_region: Some("eu-west-1".into()),
    };
    let denied = PreflightAnswer {
        state: Some(KeyState::Disabled),
        denied: Some("nobody may".into()),
        ..PreflightAnswer::default()
    };
    let root = us.caller.clone();
    let answer = us.call_asking(update.clone(), |question| {
        assert_eq!(question.primary_for.as_ref(), Some(&root));
        Some(denied.clone())
    });
    assert_eq!(refusal(answer), "AccessDeniedException: nobody may");
    let answer = us.call_asking(update, |_| {
        Some(PreflightAnswer {
            state: Some(KeyState::Enabled),
            ..Default::default()
        })
    });
    assert_eq!(refusal(answer), "success");
}

#[test]
fn a_replica_is_created_by_a_request_in_its_own_region() {
    let mut us = TestRegion::new("us-east-1");
    become_root(&mut us);
    let key = us.create_multi_region();
    let replicate = ReplicateKeyRequest {
        key_id: Some(key),
        replica_region: Some("eu-west-1".into()),
        tags: vec![crate::key::tag::tests::tag("team", "red")],
        ..Default::default()
    };
    for (condition, is_allowed) in [
        (r#""aws:RequestedRegion":"us-east-1""#, false),
        (r#""aws:RequestedRegion":"eu-west-1""#, true),
        (r#""kms:MultiRegionKeyType":"PRIMARY""#, false),
        (r#""kms:MultiRegionKeyType":"REPLICA""#, true),
        (r#""kms:MultiRegion":"true""#, true),
        (r#""kms:KeySpec":"SYMMETRIC_DEFAULT""#, true),
        (r#""kms:ReplicaRegion":"eu-west-1""#, false),
    ] {
        let there = format!(
            r#"{{"Effect":"Allow","Action":["kms:CreateKey","kms:TagResource"],"Resource":"*",
                "Condition":{{"StringEquals":{{{condition}}}}}}}"#
        );
        let here = allow(r#""kms:ReplicateKey""#);
        become_user(&mut us, ACCOUNT, "bob", &[here, there]);
        let answer = refusal(us.plan_told(&Request::ReplicateKey(replicate.clone()), None, &[]));
        assert_eq!(answer == "success", is_allowed, "{condition}: {answer}");
    }
}

#[test]
fn the_lockout_check_of_a_replica_is_about_the_replica() {
    let mut us = TestRegion::new("us-east-1");
    let key = us.create_multi_region();
    let mut replicate = |region: &str| {
        refusal(us.call(ReplicateKeyRequest {
            key_id: Some(key.clone()),
            replica_region: Some("eu-west-1".into()),
            policy: Some(format!(
                r#"{{"Statement":{{"Effect":"Allow","Principal":{{"AWS":"{ACCOUNT}"}},
                    "Action":"kms:*","Resource":"arn:aws:kms:{region}:*:key/*"}}}}"#
            )),
            ..Default::default()
        }))
    };
    assert!(replicate("us-east-1").contains("will not allow you to update the key policy"));
    assert_eq!(replicate("eu-west-1"), "success");
}

#[test]
fn a_primary_key_needs_no_permission_in_iam() {
    let mut us = TestRegion::new("us-east-1");
    let primary = CreateKeyRequest {
        multi_region: Some(true),
        ..Default::default()
    };
    become_user(&mut us, ACCOUNT, "bob", &[allow(r#""kms:CreateKey""#)]);
    assert_eq!(refusal(us.call(primary)), "success");
}
