//! Matches the key that a fault names against the key of a call or a fact. Either side may use a
//! key ID, a key ARN, an alias name or an alias ARN. A fault may also leave out `alias/`.

use meridian_crypto::key_needed;
use meridian_kms::{Caller, KeyId, KeyRef, KmsArn, Region, Request};

const ALIAS: &str = "alias/";

/// The key ID or the alias name in any identifier of a key.
pub fn short_key_name(identifier: &str) -> &str {
    match KmsArn::parse(identifier) {
        Ok(arn) => arn.resource.strip_prefix("key/").unwrap_or(arn.resource),
        Err(_) => identifier,
    }
}

/// The key ID or the alias name that a fault means, such as `alias/orders` for `orders`.
pub fn with_alias_prefix(identifier: &str) -> String {
    let name = short_key_name(identifier);
    match name.is_empty() || name.starts_with(ALIAS) || name.parse::<KeyId>().is_ok() {
        true => name.to_owned(),
        false => format!("{ALIAS}{name}"),
    }
}

/// The ID of a key, and its aliases in a region.
pub fn key_names(region: &Region, key: &KeyRef) -> Vec<String> {
    let aliases = region.key(key).into_iter().flat_map(|it| &it.aliases);
    let aliases = aliases.map(|alias| alias.as_str().to_owned());
    std::iter::once(key.id.to_string()).chain(aliases).collect()
}

/// The key that a request names, or the one that made the ciphertext which it decrypts.
pub fn request_key(region: &Region, caller: &Caller, request: &Request) -> Option<KeyRef> {
    let named = request.named_key().and_then(|it| region.meant(caller, it));
    named.or_else(|| {
        let (account, id) = (caller.account, key_needed(request.ciphertext()?)?);
        Some(KeyRef { account, id })
    })
}

/// All names of the keys that a call uses, including the key of a ciphertext that it decrypts.
pub fn call_key_names(region: &Region, caller: &Caller, request: &Request) -> Vec<String> {
    let account = caller.account;
    let decrypts_with = request.ciphertext().and_then(key_needed);
    let decrypts_with = decrypts_with.map(|id| KeyRef { account, id });
    let named = request.named_keys();
    let keys = named.filter_map(|name| region.meant(caller, name));
    let known = keys
        .chain(decrypts_with)
        .flat_map(|key| key_names(region, &key));
    // An alias that does not exist yet is a name too.
    let literal = request.named_keys().map(|it| short_key_name(it).to_owned());
    known.chain(literal).collect()
}

/// Whether a fault's key, if it has one, is among these names.
pub(crate) fn matches(wanted: Option<&str>, names: &[String]) -> bool {
    wanted.map(short_key_name).is_none_or(|wanted| {
        let is_it = |name: &String| name == wanted || name.strip_prefix(ALIAS) == Some(wanted);
        names.iter().any(is_it)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_arn_matches_the_key_id_or_the_alias_in_it() {
        let names = ["k".to_owned(), "alias/orders".to_owned()];
        let arn = "arn:aws:kms:eu-west-1:000000000000";
        for wanted in ["k", &format!("{arn}:key/k"), &format!("{arn}:alias/orders")] {
            assert!(matches(Some(wanted), &names), "{wanted}");
        }
        assert!(!matches(Some(&format!("{arn}:key/other")), &names));
        assert!(matches(None, &[]));
    }

    #[test]
    fn a_fault_may_name_an_alias_without_its_prefix() {
        let names = ["alias/shop/orders".to_owned()];
        assert!(matches(Some("shop/orders"), &names));
        assert!(!matches(Some("orders"), &names));
        let id = "mrk-0123456789abcdef0123456789abcdef";
        for (given, meant) in [("a", "alias/a"), ("alias/a", "alias/a"), (id, id)] {
            assert_eq!(with_alias_prefix(given), meant);
        }
    }
}
