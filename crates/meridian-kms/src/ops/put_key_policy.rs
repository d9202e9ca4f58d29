//! PutKeyPolicy: replaces the policy of a key in this region, in every state
//! of the key.

use meridian_proto::v1::{PutKeyPolicyRequest, PutKeyPolicyResponse};
use serde::{Deserialize, Serialize};

use crate::access::{policy, resource_share};
use crate::arn::KeyRef;
use crate::error::KmsError;
use crate::region::Region;
use crate::request::{Context, Operation, Planned, required};

const OPERATION: Operation = Operation::PutKeyPolicy;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    key: KeyRef,
    policy: String,
}

/// Finds the key and checks the policy.
pub fn plan(
    region: &Region,
    cx: &mut Context<'_>,
    request: &PutKeyPolicyRequest,
) -> Result<Planned<Change, PutKeyPolicyResponse>, KmsError> {
    let found = region.admit(cx, OPERATION, &request.key_id)?;
    let key = found.key;
    match request.policy_name.as_deref() {
        None | Some(policy::NAME) => {}
        Some(resource_share::POLICY_NAME) => {
            return Err(KmsError::validation(
                "The AWS_RAM policy can only be managed by the RAM service",
            ));
        }
        Some(_) => return Err(policy::invalid_name()),
    }
    let policy = required(&policy::bound(cx, &request.policy))?.clone();
    let bypass = request.bypass_policy_lockout_safety_check;
    policy::check(region, cx, (&key, Some(found)), &request.policy, bypass)?;
    Ok(Planned::Commit(Change { key, policy }))
}

/// Replaces the policy.
pub fn apply(region: &mut Region, change: &Change) -> Result<PutKeyPolicyResponse, KmsError> {
    let mut key = region.readmit(OPERATION, &change.key)?;
    key.policy = Some(change.policy.clone()).into();
    key.has_lost_policy = false;
    region.put(key);
    Ok(PutKeyPolicyResponse {})
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::{GetKeyPolicyRequest, ListKeyPoliciesRequest, PutKeyPolicyRequest};

    use crate::fixture::{TestRegion, refusal};

    const POLICY: &str = r#"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":"111122223333"},"Action":"kms:*","Resource":"*"}]}"#;
    const SHOWN: &str = r#"{
  "Version" : "2012-10-17",
  "Statement" : [ {
    "Effect" : "Allow",
    "Principal" : {
      "AWS" : "arn:aws:iam::111122223333:root"
    },
    "Action" : "kms:*",
    "Resource" : "*"
  } ]
}"#;

    fn put(us: &mut TestRegion, key: &str, policy: &str) -> String {
        refusal(us.call(PutKeyPolicyRequest {
            key_id: Some(key.into()),
            policy: Some(policy.into()),
            ..Default::default()
        }))
    }

    fn get(us: &mut TestRegion, key: &str) -> String {
        let request = GetKeyPolicyRequest {
            key_id: Some(key.into()),
            ..Default::default()
        };
        let answer = us.call(request).unwrap();
        assert_eq!(answer.policy_name.as_deref(), Some("default"));
        answer.policy.unwrap()
    }

    #[test]
    fn a_policy_is_shown_as_aws_writes_it() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        assert!(get(&mut us, &key).contains(r#""Id" : "key-default-1""#));
        assert_eq!(put(&mut us, &key, POLICY), "success");
        assert_eq!(get(&mut us, &key), SHOWN);
    }

    #[test]
    fn a_policy_can_be_put_on_a_key_pending_deletion() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        us.schedule_deletion(&key).unwrap();
        assert_eq!(put(&mut us, &key, POLICY), "success");
        assert_eq!(get(&mut us, &key), SHOWN);
    }

    #[test]
    fn what_is_no_policy_and_what_is_too_long_are_refused() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        for text in ["", "[]", "{"] {
            let answer = put(&mut us, &key, text);
            assert_eq!(answer, "MalformedPolicyDocumentException");
        }
        let long = |length: usize| {
            let id = "a".repeat(length - POLICY.len() - r#""Id":"","#.len());
            POLICY.replacen('{', &format!(r#"{{ "Id": "{id}", "#), 1)
        };
        assert_eq!(put(&mut us, &key, &long(32_768)), "success");
        assert_eq!(
            put(&mut us, &key, &long(33_122)),
            "LimitExceededException: Keys support only policies up to 32768 characters long in \
             this region. The supplied policy was 33122 characters long."
        );
    }

    #[test]
    fn a_policy_names_only_who_exists_as_far_as_that_is_known() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        let naming = |who: &str| POLICY.replace(r#""111122223333""#, who);
        let both = r#"["111122223333","arn:aws:iam::111122223333:role/app"]"#;
        assert_eq!(put(&mut us, &key, &naming(both)), "success");
        us.know("arn:aws:iam::111122223333:user/alice");
        assert_eq!(
            put(&mut us, &key, &naming(both)),
            "MalformedPolicyDocumentException: Policy contains a statement with one or more \
             invalid principals."
        );
        us.know("arn:aws:iam::111122223333:role/app");
        assert_eq!(put(&mut us, &key, &naming(both)), "success");
    }

    #[test]
    fn nobody_locks_the_account_out_without_saying_so() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        let other = POLICY.replace("111122223333", "999999999999");
        assert_eq!(
            put(&mut us, &key, &other),
            "MalformedPolicyDocumentException: The new key policy will not allow you to update \
             the key policy in the future."
        );
        let bypass = PutKeyPolicyRequest {
            key_id: Some(key.clone()),
            policy: Some(other),
            bypass_policy_lockout_safety_check: Some(true),
            ..Default::default()
        };
        assert_eq!(refusal(us.call(bypass)), "success");
        assert_eq!(
            put(&mut us, &key, POLICY),
            format!(
                "AccessDeniedException: User: arn:aws:iam::111122223333:user/alice is not \
                 authorized to perform: kms:PutKeyPolicy on resource: {} because no \
                 resource-based policy allows the kms:PutKeyPolicy action",
                us.arn(&key)
            )
        );
    }

    #[test]
    fn there_is_one_policy_and_it_is_the_default() {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        let list = ListKeyPoliciesRequest {
            key_id: Some(key.clone()),
            ..Default::default()
        };
        let listed = us.call(list).unwrap();
        assert_eq!(listed.policy_names, ["default"]);
        assert_eq!(listed.truncated, Some(false));
        let named = |name: &str| PutKeyPolicyRequest {
            key_id: Some(key.clone()),
            policy: Some(POLICY.into()),
            policy_name: Some(name.into()),
            ..Default::default()
        };
        assert_eq!(refusal(us.call(named("default"))), "success");
        assert_eq!(
            refusal(us.call(named("AWS_RAM"))),
            "ValidationException: The AWS_RAM policy can only be managed by the RAM service"
        );
        let invalid = "ValidationException: Invalid policy name";
        assert_eq!(refusal(us.call(named("other"))), invalid);
        for (name, answer) in [
            ("other", invalid),
            ("AWS_RAM", "NotFoundException: No such policy exists"),
        ] {
            let get = GetKeyPolicyRequest {
                key_id: Some(key.clone()),
                policy_name: Some(name.into()),
            };
            assert_eq!(refusal(us.call(get)), answer);
        }
    }
}
