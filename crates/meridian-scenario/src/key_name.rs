//! How a step names a key.

use meridian_kms::{AccountId, KeyId, KmsArn};

/// The parts of `orders`, `orders@eu-west-1`, `alias/orders`, a key ID, a key ARN or an alias ARN.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeyName<'a> {
    /// A key's name in a file, a key ID or an alias. A name may look like an ID, and then wins.
    pub name: &'a str,
    /// The region of an ARN, or the one after `@`.
    pub region: Option<&'a str>,
    /// The account of an ARN.
    pub account: Option<AccountId>,
}

impl KeyName<'_> {
    pub fn of(text: &str) -> KeyName<'_> {
        if let Ok(arn) = KmsArn::parse(text)
            && arn.account.is_some()
        {
            let name = arn.resource.strip_prefix("key/").unwrap_or(arn.resource);
            return KeyName {
                name,
                region: Some(arn.region),
                account: arn.account,
            };
        }
        let (name, region) = match text.split_once('@') {
            Some((name, region)) if !name.starts_with("alias/") => (name, Some(region)),
            _ => (text, None),
        };
        KeyName {
            name,
            region,
            account: None,
        }
    }

    pub fn is_alias(&self) -> bool {
        self.name.starts_with("alias/")
    }

    pub fn id(&self) -> Option<KeyId> {
        self.name.parse().ok()
    }
}
