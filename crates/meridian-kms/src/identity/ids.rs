//! The IDs that IAM gives.

use meridian_crypto::Entropy;

use crate::arn::AccountId;

/// How the ID of a lasting access key begins.
pub(crate) const LASTING: &str = "AKIA";
/// How that of a temporary one does.
pub(crate) const TEMPORARY: &str = "ASIA";

const LETTERS: &[u8; 32] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/// Letters behind the first four of an access key ID.
const ACCESS_KEY_LETTERS: usize = 16;
/// Bits behind the account in them.
const CHANCE_BITS: u32 = 39;

/// The ID of a user (`AIDA…`), a role (`AROA…`) or a policy (`ANPA…`).
pub(crate) fn unique_id(prefix: &str, entropy: &mut dyn Entropy) -> String {
    let mut bytes = [0; 17];
    entropy.fill(&mut bytes);
    spelled(prefix, bytes)
}

/// The ID of somebody whom IAM did not make: it follows from the ARN.
pub(crate) fn unique_id_of(prefix: &str, arn: &str) -> String {
    // FNV-1a.
    let hash = arn
        .bytes()
        .fold(0x6c62_272e_07bb_0142_62b8_2175_6295_c58d, |hash, byte| {
            (hash ^ u128::from(byte)).wrapping_mul(0x0100_0000_0000_0000_0000_013b)
        });
    spelled(prefix, (0..17).map(|at| (hash >> (5 * at)) as u8))
}

fn spelled(prefix: &str, bytes: impl IntoIterator<Item = u8>) -> String {
    let letters = bytes
        .into_iter()
        .map(|byte| LETTERS[usize::from(byte % 32)]);
    prefix.chars().chain(letters.map(char::from)).collect()
}

/// A new access key ID. As with AWS it says whose account it is of: after one bit come the 40 of
/// the account, then chance.
pub(crate) fn access_key_id(prefix: &str, account: AccountId, entropy: &mut dyn Entropy) -> String {
    let mut chance = [0; 8];
    entropy.fill(&mut chance);
    let chance = u128::from(u64::from_be_bytes(chance)) % (1 << CHANCE_BITS);
    let number = (1 << 79) | (u128::from(account.number()) << CHANCE_BITS) | chance;
    let places = (0..ACCESS_KEY_LETTERS).rev();
    spelled(prefix, places.map(|at| ((number >> (5 * at)) & 31) as u8))
}

/// Can IAM or STS have made an access key with this ID here?
pub fn may_be_issued(access_key_id: &str) -> bool {
    account_of(access_key_id).is_some()
}

/// The account in an access key ID; nothing for one that was not made like this.
pub fn account_of(access_key_id: &str) -> Option<AccountId> {
    let letters = access_key_id
        .strip_prefix(LASTING)
        .or_else(|| access_key_id.strip_prefix(TEMPORARY))?;
    if letters.len() != ACCESS_KEY_LETTERS {
        return None;
    }
    let mut number = 0_u128;
    for letter in letters.bytes() {
        let value = LETTERS.iter().position(|it| *it == letter)?;
        number = (number << 5) | value as u128;
    }
    let account = (number >> CHANCE_BITS) & ((1 << 40) - 1);
    let account = (number >> 79 == 1).then(|| format!("{account:012}"));
    account?.parse().ok()
}

#[cfg(test)]
mod tests {
    use meridian_crypto::SeededEntropy;

    use super::*;

    #[test]
    fn an_access_key_id_says_whose_account_it_is_of() {
        let mut entropy = SeededEntropy::new(1);
        for text in ["000000000000", "111122223333", "999999999999"] {
            let account = text.parse().unwrap();
            let id = access_key_id(LASTING, account, &mut entropy);
            assert_eq!((id.len(), account_of(&id)), (20, Some(account)), "{id}");
        }
    }

    #[test]
    fn others_are_nobodys() {
        for id in ["", "test", "AKIAIOSFODNN7EXAMPLE", "AKIA0000000000000000"] {
            assert_eq!(account_of(id), None, "{id}");
        }
    }
}
