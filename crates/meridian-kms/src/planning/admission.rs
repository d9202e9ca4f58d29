//! The fixed order of checks that every operation on a key passes: find it,
//! authorize, key usage, origin, role in its set, key state, key spec. Asked in `plan` and, on
//! the state of that moment, again in `apply`.

use std::sync::Arc;

use meridian_crypto::KeySpec;

use crate::arn::{KeyArn, KeyId, KeyRef};
use crate::error::{ErrorCode, KmsError};
use crate::key::Key;
use crate::key_set::{KeyState, Origin};
use crate::planning::state_reason::state_reason;
use crate::planning::{state_table, suitability};
use crate::reason::ReasonDetail;
use crate::region::Region;
use crate::request::{Context, Naming, Operation, required};

impl Region {
    /// Admits an operation on a key that is named by ID or ARN.
    pub(crate) fn admit(
        &self,
        cx: &Context<'_>,
        operation: Operation,
        key_id: &Option<String>,
    ) -> Result<&Arc<Key>, KmsError> {
        let key = self.find_allowed(cx, operation.action(), required(key_id)?, Naming::KeyOnly)?;
        self.check(operation, key)?;
        Ok(key)
    }

    /// Admits the use of a key that may be named by an alias.
    pub(crate) fn admit_use(
        &self,
        cx: &Context<'_>,
        operation: Operation,
        key_id: &Option<String>,
    ) -> Result<&Arc<Key>, KmsError> {
        self.admit_use_as(cx, operation, operation.action(), key_id)
    }

    /// Admits a use that takes a permission of another name than the
    /// operation's.
    pub(crate) fn admit_use_as(
        &self,
        cx: &Context<'_>,
        operation: Operation,
        action: &'static str,
        key_id: &Option<String>,
    ) -> Result<&Arc<Key>, KmsError> {
        let key = self.find_allowed(cx, action, required(key_id)?, Naming::KeyOrAlias)?;
        suitability::check_usage(operation, key, self.name())?;
        self.check(operation, key)?;
        Ok(key)
    }

    /// Admits a planned change to the key as it is at the moment of applying.
    pub(crate) fn readmit(&self, operation: Operation, key: &KeyRef) -> Result<Key, KmsError> {
        let key = self
            .key(key)
            .ok_or_else(|| KmsError::no_such_key(key, self.name()))?;
        self.check(operation, key)?;
        Ok(Key::clone(key))
    }

    /// Finds the key that a request names, if the caller may do this with it by
    /// the grant tokens that it shows, if any, or without.
    pub(crate) fn find_allowed(
        &self,
        cx: &Context<'_>,
        action: &'static str,
        key_id: &str,
        naming: Naming,
    ) -> Result<&Arc<Key>, KmsError> {
        let key = self.find_visible(cx, action, key_id, naming)?;
        self.authorize(cx, action, key)?;
        Ok(key)
    }

    /// Finds the key that a request names. Whether a key of another account
    /// exists is nobody's business.
    pub(crate) fn find_visible(
        &self,
        cx: &Context<'_>,
        action: &'static str,
        key_id: &str,
        naming: Naming,
    ) -> Result<&Arc<Key>, KmsError> {
        let (account, resource) = self.take_apart(cx.caller, key_id)?;
        let elsewhere = || self.denied_elsewhere(cx, action, key_id);
        let account = account.ok_or_else(elsewhere)?;
        let is_key_arn = resource.len() < key_id.len() && !resource.starts_with("alias/");
        let found = self.locate(account, resource, naming);
        found.map_err(|error| match account == cx.caller.account {
            // AWS quotes a malformed ID only if it is not part of an ARN.
            true if is_key_arn && resource.parse::<KeyId>().is_err() => {
                KmsError::not_found(format!("Invalid keyId {resource}"))
            }
            true => error,
            false => elsewhere(),
        })
    }

    /// Finds a key of the caller's own account.
    pub(crate) fn find_own(
        &self,
        cx: &Context<'_>,
        action: &'static str,
        key_id: &str,
    ) -> Result<&Arc<Key>, KmsError> {
        let key = self.find_visible(cx, action, key_id, Naming::KeyOnly)?;
        match key.key.account == cx.caller.account {
            true => Ok(key),
            false => Err(self.denied_elsewhere(cx, action, key_id)),
        }
    }

    /// The checks that `apply` repeats: origin, role in the set, key state and key spec.
    pub(crate) fn check(&self, operation: Operation, key: &Key) -> Result<(), KmsError> {
        self.check_nature(operation, key)?;
        self.check_state(operation, key)?;
        check_spec(operation, key)
    }

    /// Origin and role in the set.
    pub(crate) fn check_nature(&self, operation: Operation, key: &Key) -> Result<(), KmsError> {
        let here = self.name();
        let arn = key.key.arn_in(here);
        check_kind(operation, key, arn)?;
        check_role(operation, key, arn)
    }

    pub(crate) fn check_state(&self, operation: Operation, key: &Key) -> Result<(), KmsError> {
        let here = self.name();
        let arn = key.key.arn_in(here);
        let state = key.state(here);
        let admit = |state| {
            let admitted = state_table::admit(operation, state, arn);
            admitted.map_err(|error| error.with_reason(state_reason(key, state, here)))
        };
        // A restored region may wait long for the others, and needs its lost material meanwhile.
        let is_restoring = state == KeyState::Updating && key.has_given_up();
        if !is_restoring || operation != Operation::GetParametersForImport {
            admit(state)?;
        }
        if state == KeyState::Updating {
            // The move of the role hides what lies under it.
            admit(key.state_by_material())?;
        }
        Ok(())
    }
}

/// Does the operation exist for keys of this origin?
fn check_kind(operation: Operation, key: &Key, arn: KeyArn<'_>) -> Result<(), KmsError> {
    let origin = key.shared.origin;
    let only = match operation {
        Operation::GetParametersForImport
        | Operation::ImportKeyMaterial
        | Operation::DeleteImportedKeyMaterial => Origin::External,
        Operation::EnableKeyRotation | Operation::DisableKeyRotation => Origin::AwsKms,
        // What a custom key store holds does not rotate, and makes no pairs.
        Operation::GenerateDataKeyPair
        | Operation::GenerateDataKeyPairWithoutPlaintext
        | Operation::GetKeyRotationStatus
        | Operation::ListKeyRotations
        | Operation::RotateKeyOnDemand
            if origin.is_custom() =>
        {
            Origin::AwsKms
        }
        _ => return Ok(()),
    };
    if origin == only {
        return Ok(());
    }
    let origin = origin.name();
    Err(KmsError::unsupported(format!(
        "{arn} origin is {origin} which is not valid for this operation."
    )))
}

/// Does the operation exist for keys of this spec?
fn check_spec(operation: Operation, key: &Key) -> Result<(), KmsError> {
    let spec = key.shared.spec;
    let exists = match operation {
        // GetPublicKey itself reports missing material, which comes before the spec.
        Operation::GetPublicKey => {
            spec.is_asymmetric() || key.state_by_material() == KeyState::PendingImport
        }
        Operation::EnableKeyRotation | Operation::RotateKeyOnDemand => {
            spec == KeySpec::SymmetricDefault
        }
        _ => true,
    };
    if exists {
        return Ok(());
    }
    Err(KmsError::bare(ErrorCode::UnsupportedOperationException))
}

/// Is the operation the primary's alone?
fn check_role(operation: Operation, key: &Key, arn: KeyArn<'_>) -> Result<(), KmsError> {
    let is_replica = key.acts_as_replica();
    match operation {
        Operation::EnableKeyRotation
        | Operation::DisableKeyRotation
        | Operation::RotateKeyOnDemand
            if is_replica =>
        {
            let operation = operation.name();
            Err(KmsError::unsupported(format!(
                "{arn} is a multi-region replica key which is not valid for {operation}."
            ))
            .with_detail(ReasonDetail::NotPrimary(key.key)))
        }
        Operation::ReplicateKey | Operation::UpdatePrimaryRegion if !key.shared.multi_region => {
            let why = format!("{arn} is not a multi-region key.");
            Err(KmsError::unsupported(why))
        }
        Operation::ReplicateKey if is_replica => Err(KmsError::unsupported(format!(
            "{arn} is not a multi-region primary key."
        ))
        .with_detail(ReasonDetail::NotPrimary(key.key))),
        Operation::UpdatePrimaryRegion if is_replica => Err(KmsError::invalid_state(format!(
            "{arn} is not a multi-Region primary key."
        ))
        .with_detail(ReasonDetail::NotPrimary(key.key))),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use meridian_proto::v1::{CreateAliasRequest, DescribeKeyRequest, EnableKeyRequest};

    use crate::fixture::{TestRegion, refusal};

    fn us_with_alias() -> (TestRegion, String) {
        let mut us = TestRegion::new("us-east-1");
        let key = us.create();
        us.call(CreateAliasRequest {
            alias_name: Some("alias/mine".into()),
            target_key_id: Some(key.clone()),
        })
        .unwrap();
        (us, key)
    }

    fn describe(us: &mut TestRegion, key_id: &str) -> String {
        let request = DescribeKeyRequest {
            key_id: Some(key_id.into()),
            ..Default::default()
        };
        match us.call(request) {
            Ok(described) => described.key_metadata.unwrap().key_id.unwrap(),
            Err(error) => error.to_string(),
        }
    }

    fn enable(us: &mut TestRegion, key_id: &str) -> String {
        refusal(us.call(EnableKeyRequest {
            key_id: Some(key_id.into()),
        }))
    }

    #[test]
    fn a_key_is_found_by_id_arn_alias_and_alias_arn() {
        let (mut us, key) = us_with_alias();
        let arn = us.arn(&key);
        let alias_arn = "arn:aws:kms:us-east-1:111122223333:alias/mine";
        for name in [key.as_str(), &arn, "alias/mine", alias_arn] {
            assert_eq!(describe(&mut us, name), key);
        }
        for name in [key.as_str(), &arn] {
            assert_eq!(enable(&mut us, name), "success");
        }
    }

    #[test]
    fn an_alias_is_refused_where_only_a_key_will_do() {
        let (mut us, _) = us_with_alias();
        for name in [
            "alias/mine",
            "arn:aws:kms:us-east-1:111122223333:alias/mine",
        ] {
            assert_eq!(
                enable(&mut us, name),
                "InvalidArnException: Key Aliases are not supported for this operation."
            );
        }
    }

    #[test]
    fn what_is_not_found_is_named_as_aws_names_it() {
        let (mut us, key) = us_with_alias();
        let unknown = "1234abcd-12ab-34cd-56ef-1234567890ab";
        for (name, answer) in [
            (
                "fake-key-id",
                "NotFoundException: Invalid keyId 'fake-key-id'".to_owned(),
            ),
            (
                "mrk-fake-key-id",
                "NotFoundException: Invalid keyId 'mrk-fake-key-id'".into(),
            ),
            (
                unknown,
                format!(
                    "NotFoundException: Key 'arn:aws:kms:us-east-1:111122223333:key/{unknown}' \
                     does not exist"
                ),
            ),
            (
                "alias/other",
                "NotFoundException: Alias arn:aws:kms:us-east-1:111122223333:alias/other is not \
                 found."
                    .into(),
            ),
            (
                &format!("arn:aws:kms:eu-west-1:111122223333:key/{key}"),
                "NotFoundException: Invalid arn eu-west-1".into(),
            ),
        ] {
            assert_eq!(describe(&mut us, name), answer);
        }
    }

    #[test]
    fn an_arn_that_is_none_is_refused() {
        let (mut us, key) = us_with_alias();
        for arn in [
            "arn:aws:kms".to_owned(),
            "arn:aws:kms:us-east-1:111122223333".to_owned(),
            format!("arn:aws:kms::us-east-1:111122223333:key/{key}"),
            format!("arn:aws:s3:us-east-1:111122223333:key/{key}"),
            format!("arn:aws:kms:us-east-1:111122223333:{key}"),
            format!("arn:aws:kms:us-east-1:111122223333:grant/{key}"),
        ] {
            let answer = describe(&mut us, &arn);
            assert_eq!(answer, format!("NotFoundException: Invalid arn {arn}"));
        }
    }

    #[test]
    fn nothing_is_said_about_another_account() {
        let (mut us, key) = us_with_alias();
        let denied = format!(
            "AccessDeniedException: User: {} is not authorized to perform: kms:DescribeKey on \
             this resource because the resource does not exist in this Region, no resource-based \
             policies allow access, or a resource-based policy explicitly denies access",
            us.caller.principal
        );
        let key_of = format!("key/{key}");
        for account in ["999999999999", "notanumericaccount"] {
            for resource in [&key_of, "alias/mine", "alias/none"] {
                let arn = format!("arn:aws:kms:us-east-1:{account}:{resource}");
                assert_eq!(describe(&mut us, &arn), denied);
            }
        }
        us.caller.account = "999999999999".parse().unwrap();
        assert!(
            describe(&mut us, &key).starts_with("NotFoundException"),
            "a bare ID is one's own"
        );
    }

    #[test]
    fn an_invalid_grant_token_does_not_hide_the_key_state() {
        let (mut us, key) = us_with_alias();
        us.disable(&key).unwrap();
        let disabled = format!("DisabledException: {} is disabled.", us.arn(&key));
        let request = meridian_proto::v1::EncryptRequest {
            key_id: Some(key),
            plaintext: Some("x".into()),
            grant_tokens: vec!["token".into()],
            ..Default::default()
        };
        assert_eq!(refusal(us.call(request)), disabled);
    }

    #[test]
    fn a_missing_key_id_is_refused() {
        let (mut us, _) = us_with_alias();
        let answer = refusal(us.call(EnableKeyRequest::default()));
        assert_eq!(
            answer,
            "ValidationException: A required parameter is missing."
        );
    }
}
