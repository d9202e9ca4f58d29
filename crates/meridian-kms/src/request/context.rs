//! One request while it is planned. `apply` gets none of this.

use meridian_crypto::{AttestationRoot, Entropy, ImportToken, Material, Vault, WrappingKey};
use zeroize::Zeroizing;

use crate::arn::{KeyId, RegionName};
use crate::identity::Known;
use crate::key::Key;
use crate::region::Region;
use crate::request::{
    Authority, Caller, Halt, Inquiry, PreflightAnswer, ProxyExchange, ProxyQuestion, Request,
};
use crate::time::Timestamp;

/// Who asks for what, what planning may use besides the region, and what faults do to it.
pub struct Context<'a> {
    /// Who asks.
    pub caller: &'a Caller,
    /// By what rules callers are let in.
    pub authority: Authority<'a>,
    /// Users and roles that are known to exist, if requests may name no others.
    pub principals: Option<Known<'a>>,
    /// What is asked.
    pub request: &'a Request,
    /// The key of a seed that CreateKey makes, or that ImportKeyMaterial imports
    /// the seed's material into; nothing for any other call.
    pub chosen: Option<Chosen>,

    /// The region's secrets.
    pub vault: &'a Vault,
    /// Randomness: the operating system in a node, a seed in a simulation.
    pub entropy: &'a mut dyn Entropy,
    /// The node's clock.
    pub now: Timestamp,
    /// Every region of the cluster.
    pub regions: &'a [RegionName],
    /// How imported material is wrapped.
    pub wrapping: Wrapping<'a>,
    /// What attestation documents have to lead back to; none is accepted without.
    pub attestation_root: Option<&'a AttestationRoot>,
    /// What others have answered so far.
    pub answers: &'a PlanAnswers,

    /// What faults do to planning.
    pub effects: PlanEffects<'a>,
}

/// How the material that a request brings is wrapped.
#[derive(Clone, Copy)]
pub struct Wrapping<'a> {
    /// A wrapping key made ahead, for GetParametersForImport.
    pub key: Option<&'a WrappingKey>,
    /// How material is unwrapped: by the token's own private key, but in the simulator, where
    /// RSA would take most of the time.
    pub unwrap: Unwrap<'a>,
}

/// Unwraps material; nothing if it was not wrapped for this token.
type Unwrap<'a> = &'a dyn Fn(&ImportToken, &[u8]) -> Option<Zeroizing<Vec<u8>>>;

/// What others have answered about a request, however often it is planned.
#[derive(Clone, Default)]
pub struct PlanAnswers {
    /// What another region has said.
    pub region: Option<PreflightAnswer>,
    /// What proxies of external key stores have said. None is asked the same again.
    pub proxies: Vec<ProxyExchange>,
}

/// What faults do to planning, and the time that things take.
#[derive(Clone, Copy, Default)]
pub struct PlanEffects<'a> {
    /// The state whose tags, aliases and grants authorize the request, if it is older than the rest.
    pub authorizing: Option<&'a Region>,
    /// The true state, if the request sees an older one. A grant token finds its grant there.
    pub newest: Option<&'a Region>,
    /// Only the kind of answer matters, so the slow work with private keys is left out.
    pub is_preview: bool,
    /// Import tokens older than this, in milliseconds, count as expired.
    pub tokens_expire_after_ms: Option<u64>,
    /// How long a rotation on demand takes, in milliseconds.
    pub rotation_takes_ms: u64,
}

/// A key that is made as it was before, elsewhere.
pub struct Chosen {
    pub id: KeyId,
    /// Its material, if KMS would generate it.
    pub material: Option<Material>,
}

impl<'a> Context<'a> {
    /// The copy of a key whose tags, aliases and grants authorize the request.
    pub(crate) fn authorizing<'k>(&'k self, key: &'k Key) -> &'k Key {
        let older = self.effects.authorizing.and_then(|it| it.key(&key.key));
        older.map_or(key, |it| it)
    }

    /// What a proxy said to this question, once it has been asked.
    pub(crate) fn ask(&self, question: ProxyQuestion) -> Result<&'a ProxyExchange, Halt> {
        let mut told = self.answers.proxies.iter();
        told.find(|told| told.question.is_same(&question))
            .ok_or_else(|| Halt::Ask(Inquiry::Proxy(Box::new(question))))
    }
}
