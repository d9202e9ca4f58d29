//! Which key an identifier of a request means: an ID, an ARN, an alias or an alias ARN.

use std::sync::Arc;

use meridian_iam::legacy_arn;

use crate::arn::{AccountId, AliasName, AliasRef, KeyId, KeyRef, KmsArn, RegionName};
use crate::error::{ErrorCode, KmsError};
use crate::key::Key;
use crate::reason::{ReasonDetail, ReasonKind};
use crate::region::Region;
use crate::request::Caller;

/// May a request name the key by an alias?
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Naming {
    /// Key ID or key ARN.
    KeyOnly,
    /// Also alias name or alias ARN.
    KeyOrAlias,
}

impl Region {
    /// The tag with the ID that a key's creator has chosen, as it was spelled.
    pub const CUSTOM_ID_TAG: &str = "_custom_id_";

    /// The key that a caller means by an identifier, whether it is here or not;
    /// nothing for an alias that leads nowhere.
    pub fn meant(&self, caller: &Caller, key_id: &str) -> Option<KeyRef> {
        let (account, resource) = self.take_apart(caller, key_id).ok()?;
        self.reference(account?, resource, Naming::KeyOrAlias).ok()
    }

    /// The key with this ID: the account's own, or else another one's.
    pub(crate) fn key_by_id(&self, own: AccountId, id: KeyId) -> Option<&Arc<Key>> {
        let key = self.key(&KeyRef { account: own, id });
        key.or_else(|| {
            let mut account = AccountId::default();
            loop {
                let (found, key) = self.keys().range(KeyRef { account, id }..).next()?;
                if found.id == id {
                    return Some(key);
                }
                account = match found.account == account {
                    true => account.next()?,
                    false => found.account,
                };
            }
        })
    }

    pub(crate) fn locate(
        &self,
        account: AccountId,
        resource: &str,
        naming: Naming,
    ) -> Result<&Arc<Key>, KmsError> {
        let reference = self.reference(account, resource, naming)?;
        self.key(&reference)
            .ok_or_else(|| KmsError::no_such_key(&reference, self.name()))
    }

    fn reference(
        &self,
        account: AccountId,
        resource: &str,
        naming: Naming,
    ) -> Result<KeyRef, KmsError> {
        if resource.starts_with("alias/") {
            return self.alias_target(account, resource, naming);
        }
        let id = resource.parse().ok();
        let id = id.or_else(|| self.custom_id(account, resource));
        let id = id.ok_or_else(|| KmsError::not_found(format!("Invalid keyId '{resource}'")))?;
        Ok(KeyRef { account, id })
    }

    /// An ID with capitals names only a key that was created with this spelling.
    fn custom_id(&self, account: AccountId, text: &str) -> Option<KeyId> {
        let id = text.to_ascii_lowercase().parse().ok()?;
        let mut tags = self.key(&KeyRef { account, id })?.tags.iter();
        tags.any(|(name, value)| name == Region::CUSTOM_ID_TAG && value == text)
            .then_some(id)
    }

    /// The account, if there can be such a one, and the key ID or alias name, that an
    /// identifier names.
    pub(crate) fn take_apart<'k>(
        &self,
        caller: &Caller,
        key_id: &'k str,
    ) -> Result<(Option<AccountId>, &'k str), KmsError> {
        if !key_id.starts_with("arn:") {
            return Ok((Some(caller.account), key_id));
        }
        let malformed = || KmsError::invalid_arn(key_id);
        let arn = KmsArn::parse(key_id).map_err(|_| malformed())?;
        let resource = match arn.resource.strip_prefix("key/") {
            Some(id) => id,
            None if arn.resource.starts_with("alias/") => arn.resource,
            None => return Err(malformed()),
        };
        if arn.region != self.name().as_str() {
            return Err(KmsError::invalid_arn(arn.region));
        }
        // fidelity: assumed, AWS's answer to an ARN with another partition is not recorded.
        if !is_partition_of(arn.partition, self.name()) {
            return Err(malformed());
        }
        Ok((arn.account, resource))
    }

    fn alias_target(
        &self,
        account: AccountId,
        name: &str,
        naming: Naming,
    ) -> Result<KeyRef, KmsError> {
        if naming == Naming::KeyOnly {
            return Err(KmsError::new(
                ErrorCode::InvalidArnException,
                "Key Aliases are not supported for this operation.",
            ));
        }
        let name: AliasName = name
            .parse()
            .map_err(|_| KmsError::not_found(format!("Invalid keyId '{name}'")))?;
        let alias = AliasRef { account, name };
        match self.aliases().get(&alias) {
            Some(found) => Ok(KeyRef {
                account,
                id: found.target,
            }),
            None => Err(no_such_alias(&alias, self.name())),
        }
    }
}

/// Applications store legacy ARNs next to their ciphertexts.
fn is_partition_of(named: &str, region: &RegionName) -> bool {
    let own = region.partition();
    named == own || (named == "aws" && legacy_arn::was_aws(own))
}

/// The alias is not in this region.
pub(crate) fn no_such_alias(alias: &AliasRef, region: &RegionName) -> KmsError {
    let why = format!(
        "The caller's account has no such alias in {region}. Aliases are not replicated: create \
         one in each region."
    );
    KmsError::not_found(format!("Alias {} is not found.", alias.arn(region)))
        .because(ReasonKind::NotFound, why)
        .with_detail(ReasonDetail::AliasNotFound(alias.name.to_string()))
}

#[cfg(test)]
mod tests {
    use crate::fixture::{TestRegion, refusal};

    #[test]
    fn an_arn_of_another_partition_names_no_key() {
        for (region, own, other) in [
            ("us-east-1", "aws", "aws-cn"),
            ("cn-north-1", "aws-cn", "aws"),
            ("us-gov-west-1", "aws-us-gov", "aws"),
            ("us-iso-east-1", "aws-iso", "aws-iso-b"),
        ] {
            let mut here = TestRegion::new(region);
            let key = here.create();
            let arn = here.arn(&key);
            assert!(here.encrypt(&arn, "x").is_ok());
            let wrong = arn.replacen(own, other, 1);
            assert_eq!(
                refusal(here.encrypt(&wrong, "x")),
                format!("NotFoundException: Invalid arn {wrong}")
            );
        }
    }

    #[test]
    fn an_arn_from_an_earlier_release_still_names_its_key() {
        let mut here = TestRegion::new("eusc-de-east-1");
        let key = here.create();
        let arn = here.arn(&key);
        let rest = arn.strip_prefix("arn:aws-eusc:").unwrap();
        assert!(here.encrypt(&format!("arn:aws:{rest}"), "x").is_ok());
    }
}
