//! Finds the keys that an application cannot use with test credentials.

use std::collections::BTreeSet;

use meridian_iam::{Conditions, Decision, Naming, PolicyDocument, Principal, Query, evaluate};
use meridian_kms::{KeyUsage, RegionName};

use crate::seed::{Seed, SeededKey};

const ADMINISTRATOR: &str = r#"{"Statement": {"Effect": "Allow", "Action": "*", "Resource": "*"}}"#;

/// Keys whose policy in some region does not let an administrator of their account use them.
#[derive(Default)]
pub struct RestrictedKeys<'a> {
    pub keys: Vec<&'a SeededKey>,
    /// The ARNs of the roles that their policies and grants name there.
    pub roles: BTreeSet<String>,
}

pub fn restricted_keys(seed: &Seed) -> RestrictedKeys<'_> {
    let administrator =
        [PolicyDocument::parse_identity(ADMINISTRATOR).expect("it is a valid policy")];
    let mut found = RestrictedKeys::default();
    for key in &seed.keys {
        let mut is_restricted = false;
        for region in key.regions() {
            let policy = key
                .policy_in(region)
                .and_then(|it| PolicyDocument::parse(&it).ok());
            if let Some(policy) = policy.filter(|it| !allows_use(key, region, it, &administrator)) {
                is_restricted = true;
                let named = policy
                    .identities()
                    .chain(key.grants_in(region).iter().map(|it| it.grantee()));
                found
                    .roles
                    .extend(named.filter(|it| it.contains(":role/")).map(String::from));
            }
        }
        found.keys.extend(is_restricted.then_some(key));
    }
    found
}

fn allows_use(
    key: &SeededKey,
    region: &RegionName,
    policy: &PolicyDocument,
    identity_policies: &[PolicyDocument],
) -> bool {
    let account = key.reference().account.to_string();
    let user = format!("arn:{}:iam::{account}:user/test", region.partition());
    let query = Query {
        principal: &Principal::parse(&user).expect("it is the ARN of a user"),
        action: match KeyUsage::from_name(key.usage()) {
            Some(KeyUsage::EncryptDecrypt) | None => "kms:Decrypt",
            Some(KeyUsage::SignVerify) => "kms:Sign",
            Some(KeyUsage::GenerateVerifyMac) => "kms:GenerateMac",
            Some(KeyUsage::KeyAgreement) => "kms:DeriveSharedSecret",
            Some(KeyUsage::EncapsulateDecapsulate) => "kms:Decapsulate",
        },
        resource: &key.reference().arn(region),
        resource_account: &account,
        conditions: &Conditions::default(),
        identity_policies,
        key_policy: Some(policy),
        granted: &|| Naming::Not,
    };
    evaluate(&query) == Decision::Allowed
}
