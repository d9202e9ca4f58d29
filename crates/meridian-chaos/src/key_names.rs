//! Matches the key that a fault names against the key of a call or a fact. Either side may use a
//! key ID, a key ARN, an alias name or an alias ARN.

use meridian_crypto::key_needed;
use meridian_kms::{Caller, KeyRef, KmsArn, Region, Request};

/// The key ID or the alias name in any identifier of a key.
pub fn short_key_name(identifier: &str) -> &str {
    match KmsArn::parse(identifier) {
        Ok(arn) => arn.resource.strip_prefix("key/").unwrap_or(arn.resource),
        Err(_) => identifier,
    }
}

/// The ID of a key, and its aliases in a region.
pub fn key_names(region: &Region, key: &KeyRef) -> Vec<String> {
    let aliases = region.key(key).into_iter().flat_map(|it| &it.aliases);
    let aliases = aliases.map(|alias| alias.as_str().to_owned());
    std::iter::once(key.id.to_string()).chain(aliases).collect()
}

/// All names of the keys that a call uses, including the key of a ciphertext that it decrypts.
pub fn call_key_names(region: &Region, caller: &Caller, request: &Request) -> Vec<String> {
    let ciphertext = match request {
        Request::Decrypt(it) => it.ciphertext_blob.as_deref(),
        Request::ReEncrypt(it) => it.ciphertext_blob.as_deref(),
        _ => None,
    };
    let account = caller.account;
    let decrypts_with = ciphertext.and_then(key_needed);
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
    wanted.is_none_or(|wanted| names.iter().any(|name| name == short_key_name(wanted)))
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
}
