//! Every condition key has the value that `docs/reference/condition-keys.md` says.

use std::collections::BTreeSet;

use meridian_crypto::AttestationRoot;
use meridian_iam::Membership;
use meridian_iam::signature::date;
use serde_json::{Value, json};

use super::{allow, become_user};
use crate::fixture::{ACCOUNT, TestRegion, refusal};
use crate::identity::Issued;
use crate::{ClientInfo, Operation, Request, Timestamp};

const REFERENCE: &str = include_str!("../../../../../../docs/reference/condition-keys.md");
const ROOT: &str = include_str!("../../../../../meridian-crypto/tests/golden/attestation_root.pem");
const DOCUMENT: &str =
    include_str!("../../../../../meridian-crypto/tests/golden/attestation_document.hex");
const SOURCES: [&str; 3] = [
    include_str!("../../conditions.rs"),
    include_str!("../../global_conditions.rs"),
    include_str!("../../../iam/conditions.rs"),
];

const ROLE: &str = "arn:aws:iam::111122223333:role/app";
const SERVICE: &str = "logs.amazonaws.com";

/// The keys in the first column of a section's table.
fn documented(section: &str) -> BTreeSet<&'static str> {
    let (_, rest) = REFERENCE.split_once(&format!("## {section}\n")).unwrap();
    let rows = rest.split("\n## ").next().unwrap().lines();
    let cells = rows.filter_map(|row| row.strip_prefix("| ")?.split('|').next());
    cells
        .flat_map(|it| it.split('`').skip(1).step_by(2))
        .collect()
}

/// A key of the reference with an example in the place of its placeholder.
fn example(key: &str) -> String {
    key.replace("NAME", "stage").replace("PCRn", "PCR1")
}

/// A request, and the values that condition keys have in it; null for none.
struct Case {
    request: Request,
    values: Value,
}

fn case(operation: &str, members: &Value, values: Value) -> Case {
    let operation = Operation::from_name(operation).unwrap();
    let text = members.to_string();
    let request = Request::decode_json(operation, &serde_json::from_str(&text).unwrap()).unwrap();
    Case { request, values }
}

/// Whether a Deny with this condition applies to the request's own action.
fn is_denied(us: &mut TestRegion, request: &Request, condition: Value) -> bool {
    let action = format!("{}*", request.operation().action());
    let deny =
        json!({ "Effect": "Deny", "Action": action, "Resource": "*", "Condition": condition });
    become_user(us, ACCOUNT, "bob", &[allow(r#""*""#), deny.to_string()]);
    let tags = &mut us.identity.as_mut().unwrap().tags;
    tags.insert("stage".into(), "of bob".into());
    refusal(us.plan_told(request, None, &[])).contains("with an explicit deny")
}

fn check(us: &mut TestRegion, Case { request, values }: &Case) {
    for (key, value) in values.as_object().unwrap() {
        let (key, operation) = (example(key), request.operation().name());
        let is_missing = is_denied(us, request, json!({ "Null": { &key: true } }));
        assert_eq!(is_missing, value.is_null(), "{key} in {operation}");
        if !is_missing {
            let equals = json!({ "ForAllValues:StringEquals": { &key: value } });
            assert!(is_denied(us, request, equals), "{key} in {operation}");
        }
    }
}

/// A region with a tagged multi-Region key that is three days old and has an alias.
fn region() -> (TestRegion, String) {
    let mut us = TestRegion::new("us-east-1");
    us.attestation_root = Some(AttestationRoot::from_pem(ROOT).unwrap());
    us.know(ROLE);
    let membership = Membership::new("o-shop123456", Some("r-k9x2")).unwrap();
    us.principals.add_membership(ACCOUNT, membership);
    let key = us.create_multi_region();
    us.call(meridian_proto::v1::TagResourceRequest {
        key_id: Some(key.clone()),
        tags: vec![crate::key::tag::tests::tag("Stage", "of the key")],
    })
    .unwrap();
    us.call(meridian_proto::v1::CreateAliasRequest {
        alias_name: Some("alias/orders".into()),
        target_key_id: Some(key.clone()),
    })
    .unwrap();
    us.pass_days(3);
    us.caller.client = ClientInfo {
        timeout_ms: None,
        address: "::ffff:192.0.2.7".parse().ok(),
        port: None,
        user_agent: Some("shop/1.0".into()),
        referer: Some("https://shop.example.com/".into()),
        signed_region: None,
    };
    us.caller.issued = Some(Box::new(Issued {
        id: "AIDABOB".into(),
        source_identity: Some("robert".into()),
        issued_at: Some(Timestamp(86_400_000)),
        ..Issued::default()
    }));
    (us, key)
}

#[rustfmt::skip]
fn cases(us: &mut TestRegion, key: &str) -> Vec<Case> {
    let base64 = |bytes: &[u8]| base64::Engine::encode(&base64::prelude::BASE64_STANDARD, bytes);
    let blob = base64(&us.encrypt(key, "x").unwrap());
    let document = hex::decode(DOCUMENT.split_whitespace().collect::<String>()).unwrap();
    let recipient = json!({ "KeyEncryptionAlgorithm": "RSAES_OAEP_SHA_256", "AttestationDocument": base64(&document) });
    let grant = us.call(meridian_proto::v1::CreateGrantRequest {
        key_id: Some(key.into()),
        grantee_principal: Some(ROLE.into()),
        operations: vec!["Decrypt".into()],
        constraints: Some(meridian_proto::v1::GrantConstraints {
            encryption_context_equals: [("stage".to_owned(), "old".to_owned())].into(),
            ..Default::default()
        }),
        ..Default::default()
    });
    let token = grant.unwrap().grant_token;
    vec![
        case("CreateKey", &json!({}), json!({
            "kms:KeySpec": "SYMMETRIC_DEFAULT", "kms:CustomerMasterKeySpec": "SYMMETRIC_DEFAULT",
            "kms:KeyUsage": "ENCRYPT_DECRYPT", "kms:CustomerMasterKeyUsage": "ENCRYPT_DECRYPT",
            "kms:KeyOrigin": "AWS_KMS", "kms:MultiRegion": "false", "kms:MultiRegionKeyType": null,
            "kms:BypassPolicyLockoutSafetyCheck": null,
        })),
        case("CreateKey", &json!({
            "CustomerMasterKeySpec": "HMAC_256", "KeyUsage": "GENERATE_VERIFY_MAC", "Origin": "EXTERNAL",
            "MultiRegion": true, "BypassPolicyLockoutSafetyCheck": false,
            "Tags": [{ "TagKey": "stage", "TagValue": "new" }],
        }), json!({
            "kms:KeySpec": "HMAC_256", "kms:KeyUsage": "GENERATE_VERIFY_MAC", "kms:KeyOrigin": "EXTERNAL",
            "kms:MultiRegion": "true", "kms:MultiRegionKeyType": "PRIMARY",
            "kms:BypassPolicyLockoutSafetyCheck": "false", "aws:RequestTag/NAME": "new", "aws:TagKeys": "stage",
        })),
        case("ListKeys", &json!({}), json!({
            "kms:KeySpec": null, "kms:CallerAccount": ACCOUNT, "aws:CurrentTime": date(us.now.0),
            "aws:EpochTime": (us.now.0 / 1000).to_string(), "aws:MultiFactorAuthPresent": "false",
            "aws:PrincipalAccount": ACCOUNT, "aws:PrincipalArn": format!("arn:aws:iam::{ACCOUNT}:user/bob"),
            "aws:PrincipalIsAWSService": "false", "aws:PrincipalOrgID": "o-shop123456",
            "aws:PrincipalOrgPaths": "o-shop123456/r-k9x2/", "aws:PrincipalTag/NAME": "of bob",
            "aws:PrincipalType": "User", "aws:referer": "https://shop.example.com/",
            "aws:RequestedRegion": "us-east-1", "aws:SecureTransport": "true", "aws:SourceIdentity": "robert",
            "aws:SourceIp": "192.0.2.7", "aws:TokenIssueTime": "1970-01-02T00:00:00Z",
            "aws:UserAgent": "shop/1.0", "aws:userid": "AIDABOB", "aws:username": "bob", "aws:ViaAWSService": "false",
        })),
        case("GenerateDataKey", &json!({ "KeyId": "alias/orders", "KeySpec": "AES_256", "EncryptionContext": { "Stage": "test" } }), json!({
            "kms:KeySpec": "SYMMETRIC_DEFAULT", "kms:EncryptionAlgorithm": "SYMMETRIC_DEFAULT",
            "kms:EncryptionContext:NAME": "test", "kms:EncryptionContextKeys": "Stage",
            "kms:RequestAlias": "alias/orders", "kms:ResourceAliases": "alias/orders",
            "kms:MultiRegionKeyType": "PRIMARY", "kms:TrailingDaysWithoutKeyUsage": null,
            "kms:RecipientAttestation:PCRn": null, "aws:ResourceTag/NAME": "of the key",
            "aws:ResourceAccount": ACCOUNT, "aws:ResourceOrgID": "o-shop123456",
            "aws:ResourceOrgPaths": "o-shop123456/r-k9x2/",
        })),
        case("Decrypt", &json!({ "CiphertextBlob": blob, "Recipient": recipient }), json!({
            "kms:RecipientAttestation:ImageSha384": "00".repeat(48), "kms:RecipientAttestation:PCRn": "01".repeat(48),
        })),
        case("ReEncrypt", &json!({ "CiphertextBlob": blob, "DestinationKeyId": key }), json!({ "kms:ReEncryptOnSameKey": "true" })),
        case("GenerateDataKeyPair", &json!({ "KeyId": key, "KeyPairSpec": "ECC_NIST_P256" }), json!({ "kms:DataKeyPairSpec": "ECC_NIST_P256" })),
        case("Sign", &json!({ "KeyId": key, "Message": "eA==", "SigningAlgorithm": "ECDSA_SHA_256" }), json!({
            "kms:SigningAlgorithm": "ECDSA_SHA_256", "kms:MessageType": "RAW",
        })),
        case("GenerateMac", &json!({ "KeyId": key, "Message": "eA==", "MacAlgorithm": "HMAC_SHA_256" }), json!({ "kms:MacAlgorithm": "HMAC_SHA_256" })),
        case("DeriveSharedSecret", &json!({ "KeyId": key, "PublicKey": "eA==", "KeyAgreementAlgorithm": "ECDH" }), json!({ "kms:KeyAgreementAlgorithm": "ECDH" })),
        case("CreateGrant", &json!({
            "KeyId": key, "GranteePrincipal": ROLE, "RetiringPrincipal": ROLE, "Operations": ["Encrypt", "Decrypt"],
            "Constraints": { "EncryptionContextSubset": { "stage": "granted" } },
        }), json!({
            "kms:GranteePrincipal": ROLE, "kms:RetiringPrincipal": ROLE, "kms:GrantOperations": ["Encrypt", "Decrypt"],
            "kms:GrantConstraintType": "EncryptionContextSubset", "kms:GrantIsForAWSResource": "false",
            "kms:EncryptionContext:NAME": "granted", "kms:EncryptionContextKeys": "stage",
        })),
        case("CreateGrant", &json!({
            "KeyId": key, "GranteeServicePrincipal": SERVICE, "RetiringServicePrincipal": SERVICE, "Operations": ["Decrypt"],
            "Constraints": { "SourceArn": "arn:aws:logs:us-east-1:111122223333:log-group:app" },
        }), json!({
            "kms:GranteeServicePrincipal": SERVICE, "kms:RetiringServicePrincipal": SERVICE, "kms:GrantConstraintType": null,
            "kms:GrantConstraintSourceArn": "arn:aws:logs:us-east-1:111122223333:log-group:app",
        })),
        case("RetireGrant", &json!({ "GrantToken": token }), json!({
            "kms:GrantConstraintType": "EncryptionContextEquals", "kms:EncryptionContext:NAME": "old",
        })),
        case("ListGrants", &json!({ "KeyId": key, "GranteePrincipal": ROLE }), json!({
            "kms:GrantIsForAWSResource": "false", "kms:GranteePrincipal": null,
        })),
        case("GetKeyPolicy", &json!({ "KeyId": key }), json!({ "kms:PolicyName": "default" })),
        case("EnableKeyRotation", &json!({ "KeyId": key }), json!({ "kms:RotationPeriodInDays": "365" })),
        case("DisableKey", &json!({ "KeyId": key }), json!({ "kms:TrailingDaysWithoutKeyUsage": "3" })),
        case("ScheduleKeyDeletion", &json!({ "KeyId": key }), json!({
            "kms:ScheduleKeyDeletionPendingWindowInDays": "30", "kms:TrailingDaysWithoutKeyUsage": "3",
        })),
        case("ScheduleKeyDeletion", &json!({ "KeyId": key, "PendingWindowInDays": 7 }), json!({ "kms:ScheduleKeyDeletionPendingWindowInDays": "7" })),
        case("GetParametersForImport", &json!({ "KeyId": key, "WrappingAlgorithm": "RSAES_OAEP_SHA_256", "WrappingKeySpec": "RSA_2048" }), json!({
            "kms:WrappingAlgorithm": "RSAES_OAEP_SHA_256", "kms:WrappingKeySpec": "RSA_2048",
        })),
        case("ImportKeyMaterial", &json!({ "KeyId": key, "ImportToken": "eA==", "EncryptedKeyMaterial": "eA==", "ValidTo": us.now.0 / 1000 + 60 }), json!({
            "kms:ValidTo": (us.now.0 / 1000 + 60).to_string(), "kms:ExpirationModel": null,
        })),
        case("ImportKeyMaterial", &json!({ "KeyId": key, "ImportToken": "eA==", "EncryptedKeyMaterial": "eA==", "ExpirationModel": "KEY_MATERIAL_DOES_NOT_EXPIRE" }), json!({
            "kms:ExpirationModel": "KEY_MATERIAL_DOES_NOT_EXPIRE",
        })),
        case("ReplicateKey", &json!({ "KeyId": key, "ReplicaRegion": "eu-west-1" }), json!({
            "kms:ReplicaRegion": "eu-west-1", "aws:RequestedRegion": "us-east-1", "kms:MultiRegionKeyType": "PRIMARY",
        })),
        case("UpdatePrimaryRegion", &json!({ "KeyId": key, "PrimaryRegion": "eu-west-1" }), json!({ "kms:PrimaryRegion": "eu-west-1" })),
    ]
}

#[test]
fn every_documented_key_has_its_value() {
    let (mut us, key) = region();
    let cases = cases(&mut us, &key);
    cases.iter().for_each(|case| check(&mut us, case));
    let values = cases.iter().flat_map(|it| it.values.as_object().unwrap());
    let seen = values.filter(|it| !it.1.is_null()).map(|it| it.0.as_str());
    let listed = &documented("KMS keys") | &documented("Global keys");
    assert_eq!(seen.collect::<BTreeSet<_>>(), listed);
}

#[test]
fn absent_keys_have_no_value_in_any_request() {
    let (mut us, key) = region();
    let absent = documented("Absent keys");
    assert!(absent.contains("kms:ViaService"));
    let missing: serde_json::Map<_, _> =
        absent.iter().map(|it| (example(it), true.into())).collect();
    for Case { request, .. } in cases(&mut us, &key) {
        let is_missing = is_denied(&mut us, &request, json!({ "Null": missing }));
        assert!(is_missing, "{}", request.operation().name());
    }
}

#[test]
fn every_key_in_the_code_is_documented() {
    let of_iam = documented("IAM and STS keys");
    let listed = &(&documented("KMS keys") | &documented("Global keys")) | &of_iam;
    let texts = SOURCES
        .iter()
        .flat_map(|it| it.split('"').skip(1).step_by(2));
    let is_key = |text: &&str| text.find(':') == Some(3) && *text == text.to_lowercase();
    let used: Vec<&str> = texts.filter(is_key).collect();
    for key in &used {
        let is_listed = listed.iter().any(|it| it.to_lowercase().starts_with(key));
        assert!(is_listed, "{key} is not documented");
    }
    for key in of_iam {
        let name = key.replace("NAME", "").to_lowercase();
        assert!(used.contains(&name.as_str()), "{key} is not in the code");
    }
}

#[test]
fn a_long_term_access_key_has_no_issue_time() {
    let (mut us, _) = region();
    us.caller.issued = None;
    let none = json!({ "aws:TokenIssueTime": null, "aws:MultiFactorAuthPresent": null });
    check(&mut us, &case("ListKeys", &json!({}), none));
}
