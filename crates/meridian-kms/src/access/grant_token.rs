//! Grant tokens as requests carry them: they name grants of this region, and
//! make them usable before they have spread. Any other text is ignored, except by
//! RetireGrant.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use meridian_crypto::GrantToken;
use meridian_proto::MemberValue;

use crate::arn::KeyRef;
use crate::error::{ErrorCode, KmsError};
use crate::key::{Grant, GrantId};
use crate::region::Region;
use crate::request::Context;

/// A fresh token of a grant.
pub(crate) fn seal(cx: &mut Context<'_>, key: &KeyRef, id: GrantId) -> String {
    let token = GrantToken {
        grant: id.0,
        key: key.to_string(),
    };
    STANDARD.encode(cx.vault.seal_grant_token(&token, cx.entropy))
}

/// The grant that a token names, whether it still exists or not.
pub(crate) fn open(cx: &Context<'_>, token: &str) -> Result<(KeyRef, GrantId), KmsError> {
    let bytes = STANDARD.decode(token).ok();
    let token = bytes.and_then(|bytes| cx.vault.open_grant_token(&bytes));
    let named = token.and_then(|token| Some((token.key.parse().ok()?, GrantId(token.grant))));
    named.ok_or_else(invalid)
}

/// The grants that the tokens of the request name. A token can only add permissions.
// fidelity: assumed, CreateGrant, DescribeKey and GetPublicKey also ignore an invalid token.
pub(crate) fn named(cx: &Context<'_>) -> Vec<(KeyRef, GrantId)> {
    let tokens = match cx.request.member("GrantTokens") {
        Some(MemberValue::Texts(tokens)) => tokens,
        _ => &[],
    };
    tokens.iter().filter_map(|it| open(cx, it).ok()).collect()
}

impl Region {
    /// A grant of a key, if both are here.
    pub fn grant(&self, key: &KeyRef, id: GrantId) -> Option<&Grant> {
        self.key(key)?.grants.get(&id)
    }
}

fn invalid() -> KmsError {
    KmsError::bare(ErrorCode::InvalidGrantTokenException)
}
